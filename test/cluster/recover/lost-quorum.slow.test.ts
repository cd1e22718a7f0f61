import { test } from 'vitest'
import { Incident, incidentTimeoutMs as timeout } from './incident.js'

test('the quorum is lost, and the survivor is behind the backup', { timeout }, async () => {
  const incident = await Incident.start()
  await incident.operator.member('a').stop()
  await incident.write('b')
  await incident.archived()
  await incident.lose('b', 'c')

  for (const name of ['a', 'b', 'c']) await incident.recover(name)
  await incident.expectRecovered()
})

import { expect, test } from 'vitest'
import { MetastoreCluster } from '../../../../src/index.js'
import { runLine } from '../../../support/run-command.js'

test('status --check gives no all-clear for the endpoints of two clusters', async () => {
  await using kept = await MetastoreCluster.create(1)
  await using other = await MetastoreCluster.create(1)
  const both = [...kept.endpoints, ...other.endpoints]
  const status = (endpoints, flags = '--check') =>
    runLine(`status ${flags} --endpoints ${endpoints}`, {})
  const separate = expect.stringContaining('separate clusters')
  expect(await status(both)).toMatchObject({ code: 1, out: separate })
  expect(await status(both, '--check --json')).toMatchObject({ code: 1, err: separate })
  expect(await status(both, '--json')).toMatchObject({ code: 0 })

  const alias = kept.endpoints[0].replace('127.0.0.1', 'localhost')
  expect(await status([...kept.endpoints, alias])).toMatchObject({ code: 0 })
  await other.close()
  expect(await status(both)).toMatchObject({ code: 0 })
})

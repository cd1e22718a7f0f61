import { expect, test } from 'vitest'
import { crashesOf, layoutFlags, sweep } from '../scenarios/crash-points.js'
import { beforeAuth, expectSecured, securedSite } from './access-site.js'

const crashes = [{ from: 'local' } as const, beforeAuth].flatMap((source) =>
  crashesOf(['c'])
    .filter(({ engine, how }) => (engine === 'level') === (how === 'power'))
    .map((crash) => ({ ...crash, source })),
)

test.each(crashes)('no port opens with the access of $source after a $how crash', (crash) =>
  sweep(crash, async (point) => {
    const site = await securedSite(layoutFlags(crash, point))
    const { cluster } = site
    const machine = cluster.machine('c')
    const request = crash.source
    const end = machine.disk.changes + point
    const runUntil = (isOver: () => boolean) =>
      cluster.until(() => {
        expect(machine.port?.services.store.auth.status().enabled).not.toBe(false)
        return isOver()
      })
    const preparing = site.begin('c', request)
    await runUntil(() => machine.disk.changes >= end || machine.process === undefined)
    cluster.kill('c', crash.how)
    let wasInterrupted = (await preparing) === undefined
    if (wasInterrupted) await site.recover('c', request)
    else {
      site.launch('c')
      await runUntil(() => machine.disk.changes >= end || machine.member !== undefined)
      wasInterrupted = machine.member === undefined
      cluster.kill('c', crash.how)
    }
    site.launch('c')
    await runUntil(() => machine.member !== undefined)
    await site.join('a', 'b')
    await site.expectVoters()
    for (const name of site.names) await expectSecured(site, name)
    return wasInterrupted
  }),
)

import { expect, test } from 'vitest'
import { crashesOf, layoutFlags, sweep } from '../scenarios/crash-points.js'
import { read } from '../scenarios/requests.js'
import { Site } from './site.js'
import { keysOnlyFlags } from './topic-site.js'

const crashes = (['local', 'backup', 'join'] as const).flatMap((action) =>
  crashesOf([action === 'join' ? 'b' : 'a'])
    .filter(({ engine, how }) => (engine === 'level') === (how === 'power'))
    .map((crash) => ({ ...crash, action })),
)

test.each(crashes)('$action survives a $how crash with the $engine engine', (crash) =>
  sweep(crash, async (point) => {
    const { action, how, victims } = crash
    const [name] = victims
    // The record must survive on the disk.
    const site = await Site.start([...keysOnlyFlags, ...layoutFlags(crash, point)])
    const { cluster } = site
    const machine = cluster.machine(name)
    await site.createTopic()
    site.killAll()
    if (action === 'join') {
      await site.seed('a', 'local')
      await site.serve('a')
    }
    const prepare = () =>
      action === 'join' ? site.begin(name, { from: 'cluster' }) : site.beginSeed(name, action)
    const end = machine.disk.changes + point
    const isDue = () => machine.disk.changes >= end
    const preparing = prepare()
    await cluster.until(() => isDue() || machine.process === undefined)
    cluster.kill(name, how)
    let wasInterrupted = (await preparing) === undefined
    if (wasInterrupted) {
      const { facts } = await cluster.complete(site.begin(name, { isDryRun: true }))
      expect(facts.local.kind, 'the old data is still a source').toBe('data')
      await cluster.complete(prepare())
    } else {
      site.launch(name)
      await cluster.until(() => isDue() || machine.member !== undefined)
      wasInterrupted = machine.member === undefined
      cluster.kill(name, how)
    }
    await cluster.advance(3000)
    site.launch(name)
    await cluster.converged()
    await site.join(...site.names.filter((each) => !cluster.running.includes(each)))
    await site.expectVoters()
    expect(await read(cluster, name, 'key')).toBe('old')
    expect(await site.problems()).toEqual([])
    expect((await site.readTopic(name)).records).toEqual(['record'])
    return wasInterrupted
  }),
)

import { expect, test } from 'vitest'
import { silentLogger } from '../../../src/base/logging/logger.js'
import { systemDisk } from '../../../src/system/disk.js'
import { seededRandom } from '../../support/seeded-random.js'
import { SimulatedClock } from '../simulated-clock.js'
import { simulatedEnvironment } from './environment.js'
import { MachineDisk } from './machine-disk.js'
import { SimulatedNetwork } from './network.js'
import { SimulatedProcess } from './process.js'

// Tests are not type-checked, so nothing else notices when `MemberDisk` gains a method.
test('the simulated disk has every method of the real one', () => {
  const clock = new SimulatedClock()
  const random = seededRandom(1)
  const world = { clock, random, network: new SimulatedNetwork(clock, random) }
  const { disk } = simulatedEnvironment(world, {
    name: 'm1',
    process: new SimulatedProcess(clock, 1),
    disk: new MachineDisk(clock, random),
    logger: silentLogger,
    onPeers: () => {},
    onPort: () => {},
  })
  expect(Object.keys(disk).sort()).toEqual(Object.keys(systemDisk).sort())
})

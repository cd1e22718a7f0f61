import { expect, test } from 'vitest'
import { systemDisk } from '../../../src/member/system/disk.js'
import { seededRandom } from '../../support/seeded-random.js'
import { SimulatedClock } from '../simulated-clock.js'
import { MachineDisk, simulatedEnvironment } from './environment.js'
import { SimulatedProcess } from './process.js'

// Tests are not type-checked, so nothing else notices when `MemberDisk` gains a method.
test('the simulated disk has every method of the real one', () => {
  const clock = new SimulatedClock()
  const process = new SimulatedProcess(clock, 1)
  const { disk } = simulatedEnvironment(
    { clock },
    { process, disk: new MachineDisk(clock, seededRandom(1)) },
  )
  expect(Object.keys(disk).sort()).toEqual(Object.keys(systemDisk).sort())
})

import { SystemRandom } from '../../../src/base/random.js'
import { seededRandom } from '../../support/seeded-random.js'
import { patch } from '../check/patch.js'

/** The client takes the jitter of its retries from the system, which would make a seed's runs differ. */
export function seedJitter(seed: number): Disposable {
  const random = seededRandom(seed)
  return { [Symbol.dispose]: patch(SystemRandom.prototype, 'below', () => random.below) }
}

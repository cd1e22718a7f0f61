import { MetastoreError } from '../../base/errors/errors.js'
import { Watch } from './watch.js'

/**
 * A watch that fails with `connection-lost` instead of resuming, so that its owner reads the keys
 * again. After a restore, a resumed watch would miss the changes that reuse a revision.
 */
export class SingleStreamWatch extends Watch {
  interrupted(): void {
    this.ended(new MetastoreError('connection-lost'))
  }
}

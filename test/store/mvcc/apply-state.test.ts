import { expect, test } from 'vitest'
import { MemoryEngine } from '../../../src/store/engine/index.js'
import { restoreApplyState } from '../../../src/store/mvcc/apply-state.js'

test("a backup's apply state in a later row format is rejected", async () => {
  await expect(restoreApplyState(new MemoryEngine(), Buffer.of(255), 1)).rejects.toMatchObject({
    code: 'program-too-old',
  })
})

import { existsSync } from 'node:fs'
import { rm, writeFile } from 'node:fs/promises'
import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { cases } from '../../../support/effort.js'
import { openMemberStore } from '../../../support/member-store.js'
import { mutated, mutation } from '../../../support/mutations.js'
import { bytes, putOp } from '../../../support/requests.js'
import { snapshotCommand } from '../../../support/snapshot-command.js'
import { temporaryFolder } from '../../../support/temporary-folder.js'
import { turnOnAuth } from '../../../support/users.js'

const checksumBytes = 32
const pageBytes = 4096

/** Corrupts a bbolt file. `used` lists the offsets of its nonzero bytes. */
type Damage = (file: Buffer, used: readonly number[]) => Buffer

function replaced(file: Buffer, at: number, part: Uint8Array): Buffer {
  const end = Math.min(at + part.length, file.length)
  return Buffer.concat([
    file.subarray(0, at),
    part.subarray(0, Math.max(end - at, 0)),
    file.subarray(end),
  ])
}

const damage: fc.Arbitrary<Damage> = fc.oneof(
  { weight: 6, arbitrary: fc.tuple(fc.nat(), fc.nat(255)).map(changeByte) },
  { weight: 3, arbitrary: fc.tuple(fc.nat(), fc.constantFrom(2, 4, 8)).map(makeHuge) },
  { weight: 2, arbitrary: fc.tuple(fc.nat(), fc.nat()).map(copyPage) },
  { weight: 1, arbitrary: mutation.map((each) => (file: Buffer) => mutated(file, each)) },
  {
    weight: 1,
    arbitrary: fc.nat().map((at) => (file: Buffer) => file.subarray(0, at % file.length)),
  },
)

function changeByte([place, byte]: [number, number]): Damage {
  return (file, used) => replaced(file, used[place % used.length] as number, Uint8Array.of(byte))
}

function makeHuge([place, length]: [number, number]): Damage {
  return (file, used) =>
    replaced(file, used[place % used.length] as number, Buffer.alloc(length, 0xff))
}

function copyPage([from, to]: [number, number]): Damage {
  return (file) => {
    const start = (page: number) => (page % Math.ceil(file.length / pageBytes)) * pageBytes
    return replaced(file, start(to), file.subarray(start(from), start(from) + pageBytes))
  }
}

/**
 * Produces a put whose `mod_revision` marks it as a deletion while its `create_revision` does not.
 */
const zeroModRevision: Damage = (file) => {
  const untilModRevision = Buffer.from('0a036b3332102218', 'hex')
  const at = file.indexOf(Buffer.concat([untilModRevision, Uint8Array.of(94)]))
  expect(at).toBeGreaterThan(0)
  return replaced(file, at + untilModRevision.length, Uint8Array.of(0))
}

/** Changes a byte in the name of a user's record, but not in the record's key. */
function renameUser(offset: number, byte: number): Damage {
  return (file) => {
    const at = file.indexOf('\x0a\x03ann')
    expect(at).toBeGreaterThan(0)
    return replaced(file, at + offset, Uint8Array.of(byte))
  }
}

test('a damaged file is either restored, or rejected in one line without leftovers', async () => {
  await using folder = await temporaryFolder('damaged')
  const whole = await database()
  const used = [...whole.keys()].filter((at) => whole[at] !== 0)
  const [file, dataDirectory] = [`${folder.path}/snapshot.db`, `${folder.path}/data`]
  await fc.assert(
    fc.property(fc.array(damage, { minLength: 1, maxLength: 2 }), async (damages) => {
      await writeFile(
        file,
        damages.reduce((before, change) => change(before, used), whole),
      )
      const [status, said] = await snapshotCommand('status', file)
      const flags = ['--data-dir', dataDirectory, '--engine', 'memory']
      const [code, printed] = await snapshotCommand('restore', file, ...flags)
      expect(code, said + printed).toBe(status)
      expect(existsSync(dataDirectory)).toBe(code === 0)
      if (code !== 0) {
        // Earlier progress output was erased.
        const line = printed.split('\x1b[K').at(-1)
        expect(line).toMatch(new RegExp(`^metastore: ${file}: [^\n]+\n$`))
        // The two commands read in different orders, so each may find another of two faults first.
        if (damages.length === 1) expect(line).toBe(said.split('\x1b[K').at(-1))
      }
      await rm(dataDirectory, { recursive: true, force: true })
    }),
    {
      numRuns: cases(100),
      examples: [[[zeroModRevision]], [[renameUser(2, 0xff)]], [[renameUser(0, 0x2a)]]],
    },
  )
})

/** A database as left by a stopped etcd: it has no checksum, which would catch any corruption. */
async function database(): Promise<Buffer> {
  const store = await openMemberStore()
  await store.leaseGrant({ id: 5n, ttl: 600 })
  for (let index = 0; index < 100; index++) {
    await store.put({ key: bytes(`k${index % 60}`), value: bytes(`${index}`), lease: 5n })
  }
  await store.txn({ success: [putOp('a', '1'), putOp('b', '2')] })
  await store.deleteRange({ key: bytes('k7') })
  await store.compact({ revision: 20 })
  await turnOnAuth(store)
  const pieces: Buffer[] = []
  for await (const { blob } of store.snapshot()) pieces.push(blob)
  await store.close()
  return Buffer.concat(pieces).subarray(0, -checksumBytes)
}

import { expect, test } from 'vitest'
import type { AppliedEntry } from '../../../../src/consensus/driver/index.js'
import { MemoryEngine } from '../../../../src/store/engine/index.js'
import { ReplicatedState } from '../../../../src/store/replicated-state.js'
import {
  ChangeAuth,
  Command,
  CommandHeader,
  DeleteRangeRequest,
  PermissionType,
  PutRequest,
  RangeRequest,
  UserAddOptions,
} from '../../../../src/wire/index.js'
import { bytes } from '../../../support/requests.js'

function entry(index: number, command: Partial<Command>): AppliedEntry {
  const header = CommandHeader.create({ allRights: true })
  return {
    index,
    term: 1,
    payload: Command.encode(Command.create({ header, ...command })),
    attachment: undefined,
    respond: () => {},
    reject: (error) => {
      throw error
    },
  }
}

const change = (request: Partial<ChangeAuth>) => ({ changeAuth: ChangeAuth.create(request) })
const put = (key: string) => ({ put: PutRequest.create({ key: bytes(key), value: bytes('old') }) })
const deletion = (key: string, rangeEnd = '') => {
  const request = { key: bytes(key), rangeEnd: bytes(rangeEnd) }
  return { deleteRange: DeleteRangeRequest.create(request) }
}

function newUser(name: string) {
  const options = UserAddOptions.create({ noPassword: true })
  return change({ userAdd: { name, password: '', hashedPassword: '', options } })
}

test('a user granted access to a key does not see its earlier value', async () => {
  let goOn = () => {}
  const pause = () => {
    return new Promise<void>((resolve) => {
      goOn = resolve
    })
  }
  const state = await ReplicatedState.open(new MemoryEngine(), { pause })
  const prepared = [
    newUser('root'),
    newUser('ann'),
    change({ userGrantRole: { user: 'root', role: 'root' } }),
    change({ roleAdd: { name: 'reader' } }),
    change({ userGrantRole: { user: 'ann', role: 'reader' } }),
    change({ enable: {} }),
    put('secret'),
    ...Array.from({ length: 2000 }, (_, at) => put(`many ${at}`)),
  ]
  await state.apply(prepared.map((command, at) => entry(at + 1, command)))

  const perm = { permType: PermissionType.READ, key: bytes('secret'), rangeEnd: Buffer.alloc(0) }
  const grant = change({ roleGrantPermission: { name: 'reader', perm } })
  const commands = [deletion('secret'), grant, deletion('many', 'manz')]
  const applied = state.apply(
    commands.map((command, at) => entry(prepared.length + at + 1, command)),
  )
  // The last command deletes many keys, so it yields to the event loop.
  expect(applied).toBeInstanceOf(Promise)
  const request = RangeRequest.create({ key: bytes('secret') })
  const { keyValues } = await state.readsOf({ user: 'ann' }).range(request)
  expect(keyValues).toEqual([])

  let isApplied = false
  void Promise.resolve(applied).then(() => {
    isApplied = true
  })
  while (!isApplied) {
    goOn()
    await new Promise((resolve) => setImmediate(resolve))
  }
})

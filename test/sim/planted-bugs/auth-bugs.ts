import { program } from '../../../src/base/caller.js'
import type { CallOptions } from '../../../src/store/index.js'
import { AuthTable } from '../../../src/store/mvcc/auth/auth-table.js'
import { ReplicatedStore } from '../../../src/store/replicated-store.js'
import { HubStream } from '../../../src/store/watch/watch-stream.js'
import type { RangeRequest, RangeResponse } from '../../../src/wire/index.js'
import { patch } from '../check/patch.js'
import type { PlantedBug } from './planted-bug.js'

type Admit = AuthTable['admit']
type Range = (
  this: ReplicatedStore,
  request: Partial<RangeRequest>,
  options?: CallOptions,
) => Promise<RangeResponse>

export const authBugs: readonly PlantedBug[] = [
  {
    name: 'permissions not checked on apply',
    effect: 'logged commands are applied without a permission check',
    members: 3,
    scenario: { auth: true },
    inject: () => patch(AuthTable.prototype, 'admit', () => () => {}),
  },
  {
    name: 'stale permissions on apply',
    effect: 'a command is applied although permissions changed since it was proposed',
    members: 3,
    scenario: { auth: true },
    inject: () =>
      patch<Admit>(AuthTable.prototype, 'admit', (admit) => {
        return function (this: AuthTable, command, options) {
          const { authRevision = 0 } = command.header ?? {}
          if (authRevision === 0 || authRevision === this.revision) {
            admit.call(this, command, options)
          }
        }
      }),
  },
  {
    name: 'permissions forgotten',
    effect: 'a member loses its users and roles on restart or snapshot install',
    members: 3,
    scenario: { auth: true },
    inject: () => patch(AuthTable.prototype, 'replace', () => () => {}),
  },
  {
    name: 'read permission checked too early',
    effect: 'a range checks permissions on arrival instead of when it reads',
    members: 3,
    scenario: { auth: true },
    inject: () =>
      patch<Range>(ReplicatedStore.prototype, 'range', (range) => {
        return async function (request, options) {
          await range.call(this, { ...request, serializable: true }, options)
          return await range.call(this, request, { ...options, caller: program })
        }
      }),
  },
  {
    name: 'watch outlives its permissions',
    effect: 'a watch continues after its user loses read permission',
    members: 1,
    scenario: { auth: true },
    inject: () => patch(HubStream.prototype, 'permissionsChanged', () => () => {}),
  },
]

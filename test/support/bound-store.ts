// The internal store requires a caller. In these views of it, a request that names none is made as `program`.
import { program } from '../../src/base/caller.js'
import type { Member } from '../../src/member/member.js'
import type { CallerOptions, Store } from '../../src/store/store.js'
import type { Topics } from '../../src/topics/controller/index.js'

/** For a method, the index of its options among its arguments. For a part, that part's methods. */
interface Methods {
  readonly [name: string]: number | Methods
}

const optionsAt = (index: number, names: string): Methods =>
  Object.fromEntries(names.split(' ').map((name) => [name, index]))

const storeMethods: Methods = {
  ...optionsAt(1, 'range rangeStream changes put deleteRange txn watch compact alarm downgrade'),
  ...optionsAt(1, 'leased leaseGrant leaseRevoke leaseKeepAlive leaseTimeToLive'),
  leaseLeases: 0,
  auth: {
    ...optionsAt(1, 'change changeUser authenticate logOut user role'),
    ...optionsAt(0, 'status whoAmI users roles'),
  },
  cluster: optionsAt(1, 'addMember removeMember updateMember promoteMember'),
  history: optionsAt(1, 'list info resolve diff rollback'),
  imports: { apply: 1, check: 1 },
  rules: optionsAt(1, 'list schema change'),
}

const topicsMethods: Methods = {
  ...optionsAt(
    1,
    'create delete createPartitions alterConfig alterReplicas reassign electPreferred',
  ),
  ...optionsAt(1, 'describe acceptLoss quorum append appendMany read follow wait exportRecords'),
  catalog: { ...optionsAt(1, 'describe list reassignments'), find: 2 },
  brokers: { ...optionsAt(1, 'list register unregister'), registerAll: 0 },
}

type CallerOptional<F> = F extends (...args: [...infer Leading, infer Options]) => infer Result
  ? Options extends CallerOptions
    ? (...args: [...Leading, options?: Partial<Options>]) => Result
    : F
  : F

type Part =
  'store' | 'topics' | 'auth' | 'cluster' | 'history' | 'imports' | 'rules' | 'catalog' | 'brokers'

/** Gives each method that requires a caller an overload that does not. */
export type Bound<T> = T & { [K in keyof T]: K extends Part ? Bound<T[K]> : CallerOptional<T[K]> }

export const boundStore = <T extends Store>(store: T) => viewOf(store, storeMethods)
export const boundTopics = (topics: Topics) => viewOf(topics, topicsMethods)
export const withBoundStore = (member: Member) => viewOf(member, { store: storeMethods })

const originals = new WeakMap<object, object>()

/** Returns what is behind a view. Give this to the server's code, so that its omissions fail. */
export function unbound<T extends object>(view: T): T {
  return (originals.get(view) ?? view) as T
}

/** Assignments and spies reach `original`, and so affect the server too. */
function viewOf<T extends object>(original: T, methods: Methods): Bound<T> {
  const view = new Proxy(original, {
    get(_original, name) {
      const value = original[name]
      const entry = Object.hasOwn(methods, name) ? methods[name] : undefined
      if (entry === undefined) return typeof value === 'function' ? value.bind(original) : value
      if (typeof entry === 'object') return viewOf(value, entry)
      return (...args) => {
        if (args[entry]?.caller === undefined) args[entry] = { ...args[entry], caller: program }
        return value.apply(original, args)
      }
    },
  })
  originals.set(view, original)
  return view as Bound<T>
}

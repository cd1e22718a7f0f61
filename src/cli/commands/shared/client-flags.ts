import { MetastoreError } from '../../../base/errors/errors.js'
import { ProcessRef } from '../../../base/time/process-ref.js'
import { ConnectionSettings, connectStore, type RemoteStore } from '../../../client/index.js'
import type { clientFlags, ParsedCommand } from '../../parsing/command-definition.js'
import { type FlagValue, type FlagValues, isGiven } from '../../parsing/flag.js'
import type { CommandProcess } from '../../serve/serve.js'
import { stopSignals } from '../../stop-signals.js'

type ClientFlagName = keyof FlagValues<typeof clientFlags>

/** Reads the connection flags, and a command's `Own` flags, together with their variables. */
export class ClientFlags<Own extends string = never> extends ConnectionSettings<Own> {
  constructor(values: Readonly<Record<Own, FlagValue>>, env: CommandProcess['env']) {
    super(env, (name) => {
      const value = values[name as Own]
      return isGiven(value) ? String([value].flat().at(-1)) : undefined
    })
  }
}

/** Leaves out every variable from which a command reads a credential. */
export function withoutCredentials(env: CommandProcess['env']): CommandProcess['env'] {
  const credential = /^ETCDCTL_(FROM_|TO_)?(USER|PASSWORD|PASSWORD_FILE|AUTH_JWT_TOKEN|CERT|KEY)$/i
  return Object.fromEntries(Object.entries(env).filter(([name]) => !credential.test(name)))
}

/** Connects as the command's flags say, and keeps the process alive until `work` is done. */
export function withStore<T>(
  command: ParsedCommand<Readonly<Record<ClientFlagName, FlagValue>>>,
  process: CommandProcess,
  work: (store: RemoteStore, flags: ClientFlags) => Promise<T>,
  defaultTimeoutMs?: number,
): Promise<T> {
  const flags = new ClientFlags(command.flags, process.env)
  const store = connectStore(flags.endpoints(), {
    ...(defaultTimeoutMs !== undefined && { timeoutMs: defaultTimeoutMs }),
    ...flags.connectOptions(),
  })
  return new ProcessRef().during(work(store, flags)).finally(() => store.close())
}

/** Aborts when the process receives a shutdown signal, or one of `others`. */
export function stopSignal(
  process: CommandProcess,
  others: readonly NodeJS.Signals[] = [],
): AbortSignal {
  const stop = new AbortController()
  for (const name of [...stopSignals().map(([each]) => each), ...others]) {
    process.on(name, () =>
      stop.abort(new MetastoreError('request-canceled', `interrupted by ${name}`)),
    )
  }
  return stop.signal
}

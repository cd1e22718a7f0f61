import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { createBackupDirectory } from './backup-directory.js'
import { type Bound, withBoundStore } from './bound-store.js'
import { hostFlags } from './hosts.js'
import { type Line, recordingLogger } from './recording-logger.js'

export interface ServedMember extends AsyncDisposable {
  readonly member: Bound<Member>
  readonly url: string
  /** Everything the member has logged. */
  readonly lines: readonly Line[]
}

/**
 * Starts an in-process member from command-line flags. Without `--data-dir`, nothing is persisted.
 */
export async function serveMember(...flags: readonly string[]): Promise<ServedMember> {
  const words = ['--engine', 'memory', ...hostFlags(flags), ...flags]
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  createBackupDirectory(flags)
  const lines: Line[] = []
  const member = await Member.start(
    flags.includes('--data-dir')
      ? invocation.configuration
      : { ...invocation.configuration, dataDirectory: undefined },
    {
      ...system,
      logger: recordingLogger(lines),
      onFatal: () => {},
    },
  )
  const [url = ''] = member.clientUrls
  return { member: withBoundStore(member), url, lines, [Symbol.asyncDispose]: () => member.close() }
}

import { readInvocation } from '../../src/cli/parsing/command-line.js'
import { Member } from '../../src/member/member.js'
import { system } from '../../src/system/index.js'
import { type Line, recordingLogger } from '../support/recording-logger.js'

/** Small sizes, so that a few writes yield several segments, a snapshot and a saved index. */
const tuning = {
  storage: { segmentBytes: 64 * 1024, snapshotThresholdBytes: 128 * 1024 },
  indexSaving: { intervalMs: 500, leastChanges: 8 },
}

/** Starts a member in this process. Its log lines are added to `lines`. */
export function startSmallMember(words: readonly string[], lines: Line[] = []): Promise<Member> {
  const invocation = readInvocation({ words, environment: {}, readFile: () => '' })
  if (invocation.kind !== 'serve') throw new Error('nothing to serve')
  const onFatal = (error: Error) =>
    lines.push({ level: 'fatal', message: error.message, fields: undefined })
  const environment = { ...system, tuning, logger: recordingLogger(lines), onFatal }
  return Member.start(invocation.configuration, environment)
}

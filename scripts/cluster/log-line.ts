/** One line of a member's output, which may or may not be a log entry. */
export interface LogLine {
  /** The log level, as in etcd. Undefined if the line is not a log entry. */
  readonly level: string | undefined
  /** The message without its timestamp and fields. */
  readonly message: string
  readonly text: string
}

const quietLevels = ['debug', 'info']

/** Warnings caused by a member starting or stopping, which the script already reports. */
const expectedMessages = ['cannot reach peer']

/** Condenses a JSON log entry so that the interleaved output of several members stays readable. */
export function readLogLine(line: string): LogLine {
  let entry: unknown
  try {
    entry = JSON.parse(line)
  } catch {
    return { level: undefined, message: line, text: line }
  }
  if (typeof entry !== 'object' || entry === null)
    return { level: undefined, message: line, text: line }
  const { level, ts, msg, caller: _caller, ...fields } = entry as Record<string, unknown>
  const time = /T(\d\d:\d\d:\d\d\.\d{3})/.exec(String(ts))?.[1] ?? ''
  const described = Object.entries(fields).map(([name, value]) => `${name}=${textOf(value)}`)
  return {
    level: String(level),
    message: String(msg),
    text: [time, level, msg, ...described].join(' '),
  }
}

/** Whether to print the line without `--verbose`. */
export function isImportant({ level, message }: LogLine): boolean {
  return level === undefined || !(quietLevels.includes(level) || expectedMessages.includes(message))
}

function textOf(value: unknown): string {
  return typeof value === 'string' ? value : JSON.stringify(value)
}

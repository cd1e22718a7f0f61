import { toByteString } from '../../../base/encoding/bytes.js'
import { escapeControls } from '../../../base/encoding/quoting.js'
import { formatLocalTime } from '../../../base/time/point-in-time.js'
import { infoOf } from '../../../client/index.js'
import { type Event, EventType, type RevisionInfo } from '../../../wire/index.js'
import { describeKey, describeValue } from '../../output/diff-printing.js'
import { jsonOf } from '../../output/key-output.js'
import type { SecretScreen } from '../../output/secret-screen.js'
import { changeOf } from './diff-command.js'

/** Names and reasons are quoted, so that neither can pass for another field or line. */
export function describeRevision(info: RevisionInfo): string {
  const { revision, timeMs, author, address, reason } = info
  const { kind } = infoOf(info)
  const quoted = (text: string) => escapeControls(JSON.stringify(text))
  const fields = [`revision ${revision}`, timeMs > 0 ? formatLocalTime(timeMs) : 'unknown time']
  if (kind !== 'client' && kind !== 'unknown') fields.push(kind)
  if (author !== '') fields.push(`by ${quoted(author)}`)
  else if (kind === 'client') fields.push('anonymous')
  else if (kind === 'unknown') fields.push('unknown author')
  if (address !== '') fields.push(`from ${escapeControls(address)}`)
  if (reason !== '') fields.push(`reason ${quoted(reason)}`)
  return fields.join('  ')
}

export function describeEvent({ type, kv }: Event, secrets: SecretScreen): string {
  const key = describeKey(toByteString(kv.key))
  if (type !== EventType.PUT) return `del ${key}`
  const { after = '' } = secrets.mask(changeOf(undefined, kv))
  return `put ${key} = ${describeValue(after)}`
}

export function jsonOfEvent({ type, kv }: Event, secrets: SecretScreen): Record<string, unknown> {
  const isPut = type === EventType.PUT
  return {
    type: isPut ? 'put' : 'delete',
    ...(isPut && secrets.jsonOf(changeOf(undefined, kv)).after),
    ...jsonOf(kv, false),
  }
}

export function jsonOfInfo(info: RevisionInfo): Record<string, unknown> {
  const { time, kind, author, address, reason } = infoOf(info)
  return { time: time?.toISOString(), kind, author, address, reason }
}

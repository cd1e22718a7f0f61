import { hasCode } from '../../base/errors/errors.js'
import { AlarmType, CommandHeader } from '../../wire/index.js'
import { type KeyValueState, quotaBypassVersion, Rejection } from '../mvcc/index.js'

/**
 * Proposes a write that must succeed under the NOSPACE alarm. The flag is set only after the alarm
 * has rejected the plain command, so such writes still raise the alarm and respect a full disk.
 */
export async function withQuotaBypass<Response>(
  alarms: Pick<KeyValueState['alarms'], 'has'>,
  header: CommandHeader,
  propose: (header: CommandHeader) => Promise<Response>,
): Promise<Response> {
  try {
    return await propose(header)
  } catch (error) {
    // Only a Rejection proves that the command had no effect.
    if (!(error instanceof Rejection && hasCode(error, 'no-space'))) throw error
    if (!alarms.has(AlarmType.NOSPACE)) return withQuotaBypass(alarms, header, propose)
    const flagged = CommandHeader.create({
      ...header,
      bypassesQuota: true,
      requiredVersion: quotaBypassVersion,
    })
    return propose(flagged)
  }
}

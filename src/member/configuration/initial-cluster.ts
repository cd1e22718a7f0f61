import { quote } from '../../base/encoding/quoting.js'
import { MetastoreError } from '../../base/errors/errors.js'
import { redactUrl } from '../../base/network/redact-url.js'
import type { SettingValues } from './settings/settings.js'
import { differingUrls, type InitialMember, parseInitialMembers } from './syntax/urls.js'

/** Why `--initial-cluster` cannot be used. It is an error only for a member without data. */
export interface InitialClusterProblem {
  readonly message: string
  /** There is no problem if this member's initial URLs resolve to the same addresses as these. */
  readonly unlessSameAs?: readonly string[] | undefined
}

export interface InitialCluster {
  readonly members: readonly InitialMember[]
  /** This member's URLs as the others spell them, since its ID is derived from the text. */
  readonly ownUrls: readonly string[]
  readonly problem: InitialClusterProblem | undefined
}

/** etcd's default, which it replaces as if it were unset once the member has a name. */
const etcdDefault = 'default=http://localhost:2380'

/** `origin` names the flag, variable or file key. */
export function readInitialCluster(values: SettingValues, origin: string): InitialCluster {
  const { name, 'initial-cluster': text } = values
  const advertised = values['initial-advertise-peer-urls'].map((url) => url.text)
  const alone = (problem?: InitialClusterProblem): InitialCluster => ({
    members: [{ name, peerUrls: advertised }],
    ownUrls: advertised,
    problem,
  })
  const describe = (problem: string) => `${origin}: ${problem}, in ${quote(redactUrl(text))}`
  if (text === '' || (text === etcdDefault && name !== 'default')) return alone()
  const members = parseInitialMembers(text)
  if (typeof members === 'string') return alone({ message: describe(members) })
  const listed = members.find((member) => member.name === name)?.peerUrls
  if (listed === undefined) {
    const missing = `couldn't find local name ${quote(name)} in the initial cluster configuration`
    return alone({ message: describe(missing) })
  }
  const difference = differingUrls(name, listed, advertised)
  if (difference === undefined) return { members, ownUrls: advertised, problem: undefined }
  const problem = trustsListedUrls(values, advertised)
    ? undefined
    : { message: describe(difference), unlessSameAs: advertised }
  return { members, ownUrls: listed, problem }
}

/**
 * etcd does not compare the URLs of a member that joins. For one that listens on every address, it
 * replaces the default advertised URL with an address of the machine.
 */
function trustsListedUrls(values: SettingValues, advertised: readonly string[]): boolean {
  if (values['initial-cluster-state'] === 'existing') return values.replace === ''
  const listensEverywhere = values['listen-peer-urls']?.some(
    (url) => 'host' in url && url.host === '0.0.0.0',
  )
  return listensEverywhere === true && advertised.join() === 'http://localhost:2380'
}

/** A problem with the bootstrap flags, which can be judged only after reading the data directory. */
export class BootstrapFlagsError extends MetastoreError {
  constructor(message: string) {
    super('configuration-invalid', message)
  }
}

import type { RawValues, SettingName, SettingValues } from './settings/settings.js'

/** Where a member without data finds the initial members, instead of `--initial-cluster`. */
export type DiscoveryConfiguration =
  | { readonly kind: 'srv'; readonly domain: string; readonly serviceName: string }
  /** etcd's discovery service, which is not supported. `origin` is the setting that selects it. */
  | { readonly kind: 'service'; readonly origin: string }

const serviceSettings: readonly SettingName[] = [
  'discovery',
  'discovery-endpoints',
  'discovery-token',
]

/** etcd's default, which a configuration file may spell out beside `discovery-srv`. */
const defaultInitialCluster = 'default=http://localhost:2380'

export function discoveryConfiguration(
  raw: RawValues,
  values: SettingValues,
): DiscoveryConfiguration | undefined {
  const service = serviceSettings.find((name) => values[name] !== '')
  if (service !== undefined) {
    return { kind: 'service', origin: raw.get(service)?.origin ?? `--${service}` }
  }
  const { 'discovery-srv': domain, 'discovery-srv-name': serviceName } = values
  return domain === '' ? undefined : { kind: 'srv', domain, serviceName }
}

/** Returns why `--discovery-srv` conflicts with the other settings, if it does. */
export function discoveryConflict(values: SettingValues): string | undefined {
  const isListed = !['', defaultInitialCluster].includes(values['initial-cluster'])
  return isListed && values['discovery-srv'] !== ''
    ? 'multiple discovery or bootstrap flags are set; remove either this or --initial-cluster'
    : undefined
}

import { BlockList, isIP } from 'node:net'
import type { SettingName, SettingValues } from './settings/settings.js'
import type { ListenUrl } from './syntax/urls.js'

/** The names of the TLS settings for clients or for peers. */
export interface TlsSettingNames {
  readonly urls: SettingName
  readonly auto: SettingName
  readonly certificate: SettingName
  readonly key: SettingName
  readonly requires: SettingName
  readonly authorities: SettingName
  readonly revocationList: SettingName
  readonly allowedHosts: SettingName
  readonly allowedCommonNames: SettingName | undefined
}

/** A setting, and a predicate about it. */
export type Finding = readonly [SettingName, string]

/** What a combination of TLS settings means. */
export interface TlsCombination {
  /** Where the certificate comes from. Undefined if there is none, or nothing would use it. */
  readonly certificate: 'files' | 'generated' | undefined
  readonly verifiesCallers: boolean
  /** The first reason to reject the combination. */
  readonly problem: Finding | undefined
  readonly warnings: readonly Finding[]
  /** Warnings about settings that have no effect. */
  readonly ineffective: readonly Finding[]
}

/**
 * Gives TLS settings the meaning that they have in etcd. Where etcd would let callers in without
 * the check that the settings ask for, that is accepted only if they must be on this machine.
 * `hasOtherUse` is whether the certificate may be needed even if none of `urls` is secure.
 */
export function combineTlsSettings(
  values: SettingValues,
  names: TlsSettingNames,
  urls: readonly ListenUrl[],
  hasOtherUse: boolean,
): TlsCombination {
  const isGiven = (name: SettingName | undefined): name is SettingName =>
    name !== undefined && values[name] !== undefined && values[name] !== false
  const { auto, certificate, key, requires, authorities, revocationList } = names
  const secureUrl = urls.find(({ isSecure }) => isSecure)
  const isUsed = secureUrl !== undefined || hasOtherUse
  const fileSetting = [certificate, key].find(isGiven)
  const source = fileSetting ?? [auto].find(isGiven)
  const requiring = [requires, authorities].find(isGiven)
  const verifiesCallers = fileSetting !== undefined && requiring !== undefined
  const problems: Finding[] = []
  const warnings: Finding[] = []
  const ineffective: Finding[] = []

  if (isUsed && isGiven(certificate) !== isGiven(key)) {
    problems.push(
      isGiven(key) ? [key, `requires --${certificate}`] : [certificate, `requires --${key}`],
    )
  }
  if (secureUrl !== undefined && source === undefined) {
    problems.push([names.urls, `${secureUrl.text} requires --${certificate} and --${key}`])
  }
  if (fileSetting !== undefined && isGiven(auto)) {
    ineffective.push([auto, `has no effect beside --${fileSetting}`])
  }
  if (isUsed && verifiesCallers && !isGiven(authorities)) {
    const asking = [revocationList].find(isGiven) ?? requires
    problems.push([asking, `requires --${authorities} to verify certificates`])
  }

  const check =
    requiring ?? [revocationList, names.allowedHosts, names.allowedCommonNames].find(isGiven)
  if (check !== undefined) {
    const remedy = fileSetting
      ? `set --${authorities}`
      : `set --${certificate} and --${key} instead of --${auto}`
    if (urls.length === 0 && !verifiesCallers) {
      ineffective.push([check, `has no effect without --${certificate} and --${authorities}`])
    }
    for (const url of urls.filter(({ isSecure }) => !isSecure || !verifiesCallers)) {
      const gap = `connections without a certificate despite --${check}`
      if (isLocal(url)) warnings.push([names.urls, `${url.text} accepts local ${gap}`])
      else {
        const advice = url.isSecure ? remedy : 'use https'
        problems.push([names.urls, `${url.text} would accept ${gap}; ${advice}`])
      }
    }
  } else if (source !== undefined && secureUrl === undefined && urls.length > 0) {
    ineffective.push([source, `has no effect on --${names.urls}, which has no https URL`])
  }
  const kind = fileSetting === undefined ? 'generated' : 'files'
  return {
    certificate: source !== undefined && isUsed ? kind : undefined,
    verifiesCallers,
    problem: problems[0],
    warnings,
    ineffective,
  }
}

/** Whether only processes on this machine can connect. */
export function isLocal(url: ListenUrl): boolean {
  if ('path' in url || url.host === 'localhost') return true
  const loopback = new BlockList()
  loopback.addSubnet('127.0.0.0', 8)
  loopback.addAddress('::1', 'ipv6')
  return loopback.check(url.host.replace(/%.*/, ''), isIP(url.host) === 6 ? 'ipv6' : 'ipv4')
}

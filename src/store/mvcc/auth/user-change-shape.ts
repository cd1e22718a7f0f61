// The checks of a user change that need no state. Apply runs them, so they are part of the log format.

import { quote } from '../../../base/encoding/quoting.js'
import { reservedPrefix } from '../../../domain/keys/reserved-prefix.js'
import { ownerLimits } from '../../../domain/rules/owner-limits.js'
import { type ChangeUserRequest, PermissionType, TokenBinding } from '../../../wire/index.js'
import { Rejection } from '../rejection.js'
import { isValidRange } from './entries.js'

/** Every token has these, so they do not tell one job from another. */
const commonClaims = ['iss', 'aud', 'exp', 'nbf', 'iat', 'jti']
const permissionTypes: readonly number[] = Object.values(PermissionType)
/** bcrypt's limit. A hash is shorter. */
const maxPasswordBytes = 72

export function invalidUserChange(problem: string): Rejection {
  return new Rejection('invalid-user-change', `invalid user change: ${problem}`)
}

export function setsLogin({ password, noPassword, binding }: ChangeUserRequest): boolean {
  return password !== undefined || noPassword !== undefined || binding !== undefined
}

export function countAccessChanges({ grant, revoke, own, disown }: ChangeUserRequest): number {
  return grant.length + revoke.length + own.length + disown.length
}

/** @throws Rejection `invalid-user-change`, `user-name-empty`, `password-too-long` */
export function requireWellFormed(request: ChangeUserRequest): void {
  if (request.name === '') throw new Rejection('user-name-empty')
  if (Buffer.byteLength(request.password ?? '') > maxPasswordBytes) {
    throw new Rejection('password-too-long')
  }
  const problem = userProblem(request) ?? loginProblem(request) ?? accessProblem(request)
  if (problem !== undefined) throw invalidUserChange(problem)
}

function userProblem(request: ChangeUserRequest): string | undefined {
  const { name, create, remove } = request
  if (remove && (create || setsLogin(request) || countAccessChanges(request) > 0)) {
    return 'removing a user excludes all other changes'
  }
  if (!create) return undefined
  if (!setsLogin(request)) return 'a new user needs a password, no_password or a token binding'
  return textProblem('the name', name, ownerLimits.nameBytes)
}

function loginProblem({ password, noPassword, binding }: ChangeUserRequest): string | undefined {
  if ([password, noPassword, binding].filter((each) => each !== undefined).length > 1) {
    return 'give only one of a password, no_password and a token binding'
  }
  if (password === '') return 'the password is empty'
  if (noPassword === false) return 'no_password must be true or absent'
  return binding && bindingProblem(binding)
}

function bindingProblem(binding: TokenBinding): string | undefined {
  const { issuer, claims } = binding
  const { claims: maxClaims, bindingBytes } = ownerLimits
  if (claims.length > maxClaims) return `a token binding has at most ${maxClaims} claims`
  if (TokenBinding.encode(binding).length > bindingBytes) {
    return `a token binding has at most ${bindingBytes} bytes`
  }
  const texts = [issuer, ...claims.flatMap(({ name, value }) => [name, value])]
  if (!texts.every((text) => text !== '' && isPrintable(text))) {
    return 'the issuer and the name and value of each claim must be printable text, and not empty'
  }
  const names = new Set(claims.map(({ name }) => name))
  if (names.size < claims.length) return 'a claim is given twice'
  if (claims.some(({ name }) => !commonClaims.includes(name))) return undefined
  return `a token binding needs a claim other than ${commonClaims.join(', ')}`
}

function accessProblem(request: ChangeUserRequest): string | undefined {
  const { grant, revoke, own, disown } = request
  const { requestItems, keyBytes } = ownerLimits
  if (countAccessChanges(request) > requestItems) {
    return `a request changes at most ${requestItems} permissions and ownerships`
  }
  if (![...grant, ...revoke].every(isValidRange)) return 'a permission has an empty key or range'
  if (grant.some(({ permType }) => !permissionTypes.includes(permType))) {
    return 'a permission has an unknown type'
  }
  if (grant.some(({ key, rangeEnd }) => Math.max(key.length, rangeEnd.length) > keyBytes)) {
    return `a permission's key and range end have at most ${keyBytes} bytes each`
  }
  return [...own, ...disown].map(prefixProblem).find((problem) => problem !== undefined)
}

function prefixProblem(prefix: string): string | undefined {
  if (prefix === '/' || !prefix.endsWith('/') || prefix.startsWith(reservedPrefix)) {
    return `${quote(prefix)} cannot be owned: use a name that ends with "/", outside ${reservedPrefix}`
  }
  return textProblem('an owned prefix', prefix, ownerLimits.keyBytes)
}

function textProblem(what: string, text: string, maxBytes: number): string | undefined {
  if (Buffer.byteLength(text) > maxBytes) return `${what} has more than ${maxBytes} bytes`
  return isPrintable(text) ? undefined : `${what} must be printable text`
}

/** What an owner writes ends up on root's terminal. */
function isPrintable(text: string): boolean {
  return !/[\p{Cc}\p{Cs}]/u.test(text)
}

// Generated from proto/ by `npm run generate`. Do not edit.
import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'
import { Permission, TokenBinding } from './authpb-auth.js'
import { ResponseHeader } from './etcdserverpb-header.js'

export interface ChangeUserRequest {
  name: string
  create: boolean
  remove: boolean
  password: string | undefined
  noPassword: boolean | undefined
  binding: TokenBinding | undefined
  grant: readonly Permission[]
  revoke: readonly Permission[]
  own: readonly string[]
  disown: readonly string[]
  trustTeam: boolean
  dryRun: boolean
}

export const ChangeUserRequest: MessageCodec<ChangeUserRequest> = {
  name: 'metastore.v1.ChangeUserRequest',
  create: (init = {}) => ({
    name: init.name ?? '',
    create: init.create ?? false,
    remove: init.remove ?? false,
    password: init.password,
    noPassword: init.noPassword,
    binding: init.binding,
    grant: init.grant ?? [],
    revoke: init.revoke ?? [],
    own: init.own ?? [],
    disown: init.disown ?? [],
    trustTeam: init.trustTeam ?? false,
    dryRun: init.dryRun ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeChangeUserRequest(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readChangeUserRequest(new Reader(bytes)),
  read: readChangeUserRequest,
  write: writeChangeUserRequest,
}

function readChangeUserRequest(reader: Reader): ChangeUserRequest {
  let name = ''
  let create = false
  let remove = false
  let password: string | undefined
  let noPassword: boolean | undefined
  let binding: TokenBinding | undefined
  const grant: Permission[] = []
  const revoke: Permission[] = []
  const own: string[] = []
  const disown: string[] = []
  let trustTeam = false
  let dryRun = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.string()
        break
      case 16:
        create = reader.bool()
        break
      case 24:
        remove = reader.bool()
        break
      case 34:
        password = reader.string()
        noPassword = undefined
        binding = undefined
        break
      case 40:
        noPassword = reader.bool()
        password = undefined
        binding = undefined
        break
      case 50: {
        const outer = reader.enter()
        reader.once(binding)
        binding = TokenBinding.read(reader)
        password = undefined
        noPassword = undefined
        reader.leave(outer)
        break
      }
      case 58: {
        const outer = reader.enter()
        grant.push(Permission.read(reader))
        reader.leave(outer)
        break
      }
      case 66: {
        const outer = reader.enter()
        revoke.push(Permission.read(reader))
        reader.leave(outer)
        break
      }
      case 74:
        own.push(reader.string())
        break
      case 82:
        disown.push(reader.string())
        break
      case 88:
        trustTeam = reader.bool()
        break
      case 96:
        dryRun = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    create,
    remove,
    password,
    noPassword,
    binding,
    grant,
    revoke,
    own,
    disown,
    trustTeam,
    dryRun,
  }
}

function writeChangeUserRequest(message: ChangeUserRequest, writer: Writer): void {
  if (message.dryRun) writer.bool(96, message.dryRun)
  if (message.trustTeam) writer.bool(88, message.trustTeam)
  for (let index = message.disown.length - 1; index >= 0; index--) {
    writer.string(82, message.disown[index] as string)
  }
  for (let index = message.own.length - 1; index >= 0; index--) {
    writer.string(74, message.own[index] as string)
  }
  for (let index = message.revoke.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    Permission.write(message.revoke[index] as Permission, writer)
    writer.message(66, mark)
  }
  for (let index = message.grant.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    Permission.write(message.grant[index] as Permission, writer)
    writer.message(58, mark)
  }
  if (message.binding !== undefined) {
    const mark = writer.mark()
    TokenBinding.write(message.binding, writer)
    writer.message(50, mark)
  }
  if (message.noPassword !== undefined) writer.bool(40, message.noPassword)
  if (message.password !== undefined) writer.string(34, message.password)
  if (message.remove) writer.bool(24, message.remove)
  if (message.create) writer.bool(16, message.create)
  if (message.name !== '') writer.string(10, message.name)
}

export interface ChangeUserResponse {
  header: ResponseHeader | undefined
  loginIssuers: readonly string[]
}

export const ChangeUserResponse: MessageCodec<ChangeUserResponse> = {
  name: 'metastore.v1.ChangeUserResponse',
  create: (init = {}) => ({
    header: init.header,
    loginIssuers: init.loginIssuers ?? [],
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeChangeUserResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readChangeUserResponse(new Reader(bytes)),
  read: readChangeUserResponse,
  write: writeChangeUserResponse,
}

function readChangeUserResponse(reader: Reader): ChangeUserResponse {
  let header: ResponseHeader | undefined
  const loginIssuers: string[] = []
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        reader.once(header)
        header = ResponseHeader.read(reader)
        reader.leave(outer)
        break
      }
      case 18:
        loginIssuers.push(reader.string())
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    header,
    loginIssuers,
  }
}

function writeChangeUserResponse(message: ChangeUserResponse, writer: Writer): void {
  for (let index = message.loginIssuers.length - 1; index >= 0; index--) {
    writer.string(18, message.loginIssuers[index] as string)
  }
  if (message.header !== undefined) {
    const mark = writer.mark()
    ResponseHeader.write(message.header, writer)
    writer.message(10, mark)
  }
}

export type ListUsersRequest = Record<string, never>

export const ListUsersRequest: MessageCodec<ListUsersRequest> = {
  name: 'metastore.v1.ListUsersRequest',
  create: () => ({}),
  encode: () => emptyBuffer,
  decode: (bytes) => readListUsersRequest(new Reader(bytes)),
  read: readListUsersRequest,
  write: () => undefined,
}

function readListUsersRequest(reader: Reader): ListUsersRequest {
  while (reader.more()) reader.skip(reader.tag())
  return {}
}

export interface ListUsersResponse {
  header: ResponseHeader | undefined
  users: readonly UserAccess[]
}

export const ListUsersResponse: MessageCodec<ListUsersResponse> = {
  name: 'metastore.v1.ListUsersResponse',
  create: (init = {}) => ({
    header: init.header,
    users: init.users ?? [],
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeListUsersResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readListUsersResponse(new Reader(bytes)),
  read: readListUsersResponse,
  write: writeListUsersResponse,
}

function readListUsersResponse(reader: Reader): ListUsersResponse {
  let header: ResponseHeader | undefined
  const users: UserAccess[] = []
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        reader.once(header)
        header = ResponseHeader.read(reader)
        reader.leave(outer)
        break
      }
      case 18: {
        const outer = reader.enter()
        users.push(readUserAccess(reader))
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    header,
    users,
  }
}

function writeListUsersResponse(message: ListUsersResponse, writer: Writer): void {
  for (let index = message.users.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeUserAccess(message.users[index] as UserAccess, writer)
    writer.message(18, mark)
  }
  if (message.header !== undefined) {
    const mark = writer.mark()
    ResponseHeader.write(message.header, writer)
    writer.message(10, mark)
  }
}

export interface UserAccess {
  name: string
  permissions: readonly Permission[]
  ownedPrefixes: readonly string[]
  isRoot: boolean
  ownerPrefix: string
  binding: TokenBinding | undefined
}

export const UserAccess: MessageCodec<UserAccess> = {
  name: 'metastore.v1.UserAccess',
  create: (init = {}) => ({
    name: init.name ?? '',
    permissions: init.permissions ?? [],
    ownedPrefixes: init.ownedPrefixes ?? [],
    isRoot: init.isRoot ?? false,
    ownerPrefix: init.ownerPrefix ?? '',
    binding: init.binding,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeUserAccess(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readUserAccess(new Reader(bytes)),
  read: readUserAccess,
  write: writeUserAccess,
}

function readUserAccess(reader: Reader): UserAccess {
  let name = ''
  const permissions: Permission[] = []
  const ownedPrefixes: string[] = []
  let isRoot = false
  let ownerPrefix = ''
  let binding: TokenBinding | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.string()
        break
      case 18: {
        const outer = reader.enter()
        permissions.push(Permission.read(reader))
        reader.leave(outer)
        break
      }
      case 26:
        ownedPrefixes.push(reader.string())
        break
      case 32:
        isRoot = reader.bool()
        break
      case 42:
        ownerPrefix = reader.string()
        break
      case 50: {
        const outer = reader.enter()
        reader.once(binding)
        binding = TokenBinding.read(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    permissions,
    ownedPrefixes,
    isRoot,
    ownerPrefix,
    binding,
  }
}

function writeUserAccess(message: UserAccess, writer: Writer): void {
  if (message.binding !== undefined) {
    const mark = writer.mark()
    TokenBinding.write(message.binding, writer)
    writer.message(50, mark)
  }
  if (message.ownerPrefix !== '') writer.string(42, message.ownerPrefix)
  if (message.isRoot) writer.bool(32, message.isRoot)
  for (let index = message.ownedPrefixes.length - 1; index >= 0; index--) {
    writer.string(26, message.ownedPrefixes[index] as string)
  }
  for (let index = message.permissions.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    Permission.write(message.permissions[index] as Permission, writer)
    writer.message(18, mark)
  }
  if (message.name !== '') writer.string(10, message.name)
}

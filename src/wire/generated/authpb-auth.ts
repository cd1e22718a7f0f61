// Generated from proto/ by `npm run generate`. Do not edit.
import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'

export const PermissionType = {
  READ: 0,
  WRITE: 1,
  READWRITE: 2,
} as const

export interface UserAddOptions {
  noPassword: boolean
}

export const UserAddOptions: MessageCodec<UserAddOptions> = {
  name: 'authpb.UserAddOptions',
  create: (init = {}) => ({
    noPassword: init.noPassword ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeUserAddOptions(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readUserAddOptions(new Reader(bytes)),
  read: readUserAddOptions,
  write: writeUserAddOptions,
}

function readUserAddOptions(reader: Reader): UserAddOptions {
  let noPassword = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        noPassword = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    noPassword,
  }
}

function writeUserAddOptions(message: UserAddOptions, writer: Writer): void {
  if (message.noPassword) writer.bool(8, message.noPassword)
}

export interface Claim {
  name: string
  value: string
}

export const Claim: MessageCodec<Claim> = {
  name: 'authpb.Claim',
  create: (init = {}) => ({
    name: init.name ?? '',
    value: init.value ?? '',
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeClaim(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readClaim(new Reader(bytes)),
  read: readClaim,
  write: writeClaim,
}

function readClaim(reader: Reader): Claim {
  let name = ''
  let value = ''
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.string()
        break
      case 18:
        value = reader.string()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    value,
  }
}

function writeClaim(message: Claim, writer: Writer): void {
  if (message.value !== '') writer.string(18, message.value)
  if (message.name !== '') writer.string(10, message.name)
}

export interface TokenBinding {
  issuer: string
  claims: readonly Claim[]
}

export const TokenBinding: MessageCodec<TokenBinding> = {
  name: 'authpb.TokenBinding',
  create: (init = {}) => ({
    issuer: init.issuer ?? '',
    claims: init.claims ?? [],
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeTokenBinding(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readTokenBinding(new Reader(bytes)),
  read: readTokenBinding,
  write: writeTokenBinding,
}

function readTokenBinding(reader: Reader): TokenBinding {
  let issuer = ''
  const claims: Claim[] = []
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        issuer = reader.string()
        break
      case 18: {
        const outer = reader.enter()
        claims.push(readClaim(reader))
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    issuer,
    claims,
  }
}

function writeTokenBinding(message: TokenBinding, writer: Writer): void {
  for (let index = message.claims.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeClaim(message.claims[index] as Claim, writer)
    writer.message(18, mark)
  }
  if (message.issuer !== '') writer.string(10, message.issuer)
}

export interface User {
  name: Buffer
  password: Buffer
  roles: readonly string[]
  options: UserAddOptions | undefined
  binding: TokenBinding | undefined
  ownerPrefix: string | undefined
}

export const User: MessageCodec<User> = {
  name: 'authpb.User',
  create: (init = {}) => ({
    name: init.name ?? emptyBuffer,
    password: init.password ?? emptyBuffer,
    roles: init.roles ?? [],
    options: init.options,
    binding: init.binding,
    ownerPrefix: init.ownerPrefix,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeUser(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readUser(new Reader(bytes)),
  read: readUser,
  write: writeUser,
}

function readUser(reader: Reader): User {
  let name = emptyBuffer
  let password = emptyBuffer
  const roles: string[] = []
  let options: UserAddOptions | undefined
  let binding: TokenBinding | undefined
  let ownerPrefix: string | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.bytes()
        break
      case 18:
        password = reader.bytes()
        break
      case 26:
        roles.push(reader.string())
        break
      case 34: {
        const outer = reader.enter()
        reader.once(options)
        options = readUserAddOptions(reader)
        reader.leave(outer)
        break
      }
      case 8002: {
        const outer = reader.enter()
        reader.once(binding)
        binding = readTokenBinding(reader)
        reader.leave(outer)
        break
      }
      case 8010:
        ownerPrefix = reader.string()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    password,
    roles,
    options,
    binding,
    ownerPrefix,
  }
}

function writeUser(message: User, writer: Writer): void {
  if (message.ownerPrefix !== undefined) writer.string(8010, message.ownerPrefix)
  if (message.binding !== undefined) {
    const mark = writer.mark()
    writeTokenBinding(message.binding, writer)
    writer.message(8002, mark)
  }
  if (message.options !== undefined) {
    const mark = writer.mark()
    writeUserAddOptions(message.options, writer)
    writer.message(34, mark)
  }
  for (let index = message.roles.length - 1; index >= 0; index--) {
    writer.string(26, message.roles[index] as string)
  }
  if (message.password.length > 0) writer.bytes(18, message.password)
  if (message.name.length > 0) writer.bytes(10, message.name)
}

export interface Permission {
  permType: number
  key: Buffer
  rangeEnd: Buffer
}

export const Permission: MessageCodec<Permission> = {
  name: 'authpb.Permission',
  create: (init = {}) => ({
    permType: init.permType ?? 0,
    key: init.key ?? emptyBuffer,
    rangeEnd: init.rangeEnd ?? emptyBuffer,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePermission(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPermission(new Reader(bytes)),
  read: readPermission,
  write: writePermission,
}

function readPermission(reader: Reader): Permission {
  let permType = 0
  let key = emptyBuffer
  let rangeEnd = emptyBuffer
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        permType = reader.int32()
        break
      case 18:
        key = reader.bytes()
        break
      case 26:
        rangeEnd = reader.bytes()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    permType,
    key,
    rangeEnd,
  }
}

function writePermission(message: Permission, writer: Writer): void {
  if (message.rangeEnd.length > 0) writer.bytes(26, message.rangeEnd)
  if (message.key.length > 0) writer.bytes(18, message.key)
  if (message.permType !== 0) writer.int32(8, message.permType)
}

export interface Role {
  name: Buffer
  keyPermission: readonly Permission[]
  ownedPrefixes: readonly string[]
}

export const Role: MessageCodec<Role> = {
  name: 'authpb.Role',
  create: (init = {}) => ({
    name: init.name ?? emptyBuffer,
    keyPermission: init.keyPermission ?? [],
    ownedPrefixes: init.ownedPrefixes ?? [],
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeRole(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readRole(new Reader(bytes)),
  read: readRole,
  write: writeRole,
}

function readRole(reader: Reader): Role {
  let name = emptyBuffer
  const keyPermission: Permission[] = []
  const ownedPrefixes: string[] = []
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.bytes()
        break
      case 18: {
        const outer = reader.enter()
        keyPermission.push(readPermission(reader))
        reader.leave(outer)
        break
      }
      case 8002:
        ownedPrefixes.push(reader.string())
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    keyPermission,
    ownedPrefixes,
  }
}

function writeRole(message: Role, writer: Writer): void {
  for (let index = message.ownedPrefixes.length - 1; index >= 0; index--) {
    writer.string(8002, message.ownedPrefixes[index] as string)
  }
  for (let index = message.keyPermission.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writePermission(message.keyPermission[index] as Permission, writer)
    writer.message(18, mark)
  }
  if (message.name.length > 0) writer.bytes(10, message.name)
}

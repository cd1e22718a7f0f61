// Generated from proto/ by `npm run generate`. Do not edit.
import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'
import { ResponseHeader } from './etcdserverpb-header.js'

export interface PrefixSchema {
  files: readonly SchemaFile[]
  expands: boolean
  exactFormats: boolean
}

export const PrefixSchema: MessageCodec<PrefixSchema> = {
  name: 'metastore.v1.PrefixSchema',
  create: (init = {}) => ({
    files: init.files ?? [],
    expands: init.expands ?? false,
    exactFormats: init.exactFormats ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePrefixSchema(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPrefixSchema(new Reader(bytes)),
  read: readPrefixSchema,
  write: writePrefixSchema,
}

function readPrefixSchema(reader: Reader): PrefixSchema {
  const files: SchemaFile[] = []
  let expands = false
  let exactFormats = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        files.push(readSchemaFile(reader))
        reader.leave(outer)
        break
      }
      case 16:
        expands = reader.bool()
        break
      case 24:
        exactFormats = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    files,
    expands,
    exactFormats,
  }
}

function writePrefixSchema(message: PrefixSchema, writer: Writer): void {
  if (message.exactFormats) writer.bool(24, message.exactFormats)
  if (message.expands) writer.bool(16, message.expands)
  for (let index = message.files.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeSchemaFile(message.files[index] as SchemaFile, writer)
    writer.message(10, mark)
  }
}

export interface SchemaFile {
  name: string
  json: string
}

export const SchemaFile: MessageCodec<SchemaFile> = {
  name: 'metastore.v1.SchemaFile',
  create: (init = {}) => ({
    name: init.name ?? '',
    json: init.json ?? '',
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeSchemaFile(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readSchemaFile(new Reader(bytes)),
  read: readSchemaFile,
  write: writeSchemaFile,
}

function readSchemaFile(reader: Reader): SchemaFile {
  let name = ''
  let json = ''
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        name = reader.string()
        break
      case 18:
        json = reader.string()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    name,
    json,
  }
}

function writeSchemaFile(message: SchemaFile, writer: Writer): void {
  if (message.json !== '') writer.string(18, message.json)
  if (message.name !== '') writer.string(10, message.name)
}

export interface PrefixQuota {
  bytes: number
  writesPerSecond: number
}

export const PrefixQuota: MessageCodec<PrefixQuota> = {
  name: 'metastore.v1.PrefixQuota',
  create: (init = {}) => ({
    bytes: init.bytes ?? 0,
    writesPerSecond: init.writesPerSecond ?? 0,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePrefixQuota(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPrefixQuota(new Reader(bytes)),
  read: readPrefixQuota,
  write: writePrefixQuota,
}

function readPrefixQuota(reader: Reader): PrefixQuota {
  let bytes = 0
  let writesPerSecond = 0
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        bytes = reader.uint64()
        break
      case 16:
        writesPerSecond = reader.uint64()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    bytes,
    writesPerSecond,
  }
}

function writePrefixQuota(message: PrefixQuota, writer: Writer): void {
  if (message.writesPerSecond !== 0) writer.uint64(16, message.writesPerSecond)
  if (message.bytes !== 0) writer.uint64(8, message.bytes)
}

export interface PrefixRule {
  prefix: Buffer
  schema: PrefixSchema | undefined
  quota: PrefixQuota | undefined
  changedRevision: number
}

export const PrefixRule: MessageCodec<PrefixRule> = {
  name: 'metastore.v1.PrefixRule',
  create: (init = {}) => ({
    prefix: init.prefix ?? emptyBuffer,
    schema: init.schema,
    quota: init.quota,
    changedRevision: init.changedRevision ?? 0,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePrefixRule(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPrefixRule(new Reader(bytes)),
  read: readPrefixRule,
  write: writePrefixRule,
}

function readPrefixRule(reader: Reader): PrefixRule {
  let prefix = emptyBuffer
  let schema: PrefixSchema | undefined
  let quota: PrefixQuota | undefined
  let changedRevision = 0
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        prefix = reader.bytes()
        break
      case 18: {
        const outer = reader.enter()
        reader.once(schema)
        schema = readPrefixSchema(reader)
        reader.leave(outer)
        break
      }
      case 26: {
        const outer = reader.enter()
        reader.once(quota)
        quota = readPrefixQuota(reader)
        reader.leave(outer)
        break
      }
      case 32:
        changedRevision = reader.int64()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    prefix,
    schema,
    quota,
    changedRevision,
  }
}

function writePrefixRule(message: PrefixRule, writer: Writer): void {
  if (message.changedRevision !== 0) writer.int64(32, message.changedRevision)
  if (message.quota !== undefined) {
    const mark = writer.mark()
    writePrefixQuota(message.quota, writer)
    writer.message(26, mark)
  }
  if (message.schema !== undefined) {
    const mark = writer.mark()
    writePrefixSchema(message.schema, writer)
    writer.message(18, mark)
  }
  if (message.prefix.length > 0) writer.bytes(10, message.prefix)
}

export interface ListRulesRequest {
  withUsage: boolean
  reportPrefix: Buffer
}

export const ListRulesRequest: MessageCodec<ListRulesRequest> = {
  name: 'metastore.v1.ListRulesRequest',
  create: (init = {}) => ({
    withUsage: init.withUsage ?? false,
    reportPrefix: init.reportPrefix ?? emptyBuffer,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeListRulesRequest(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readListRulesRequest(new Reader(bytes)),
  read: readListRulesRequest,
  write: writeListRulesRequest,
}

function readListRulesRequest(reader: Reader): ListRulesRequest {
  let withUsage = false
  let reportPrefix = emptyBuffer
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        withUsage = reader.bool()
        break
      case 18:
        reportPrefix = reader.bytes()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    withUsage,
    reportPrefix,
  }
}

function writeListRulesRequest(message: ListRulesRequest, writer: Writer): void {
  if (message.reportPrefix.length > 0) writer.bytes(18, message.reportPrefix)
  if (message.withUsage) writer.bool(8, message.withUsage)
}

export interface ListRulesResponse {
  header: ResponseHeader | undefined
  rules: readonly RuleSummary[]
  fullPrefixes: readonly Buffer[]
  exactFormats: boolean
}

export const ListRulesResponse: MessageCodec<ListRulesResponse> = {
  name: 'metastore.v1.ListRulesResponse',
  create: (init = {}) => ({
    header: init.header,
    rules: init.rules ?? [],
    fullPrefixes: init.fullPrefixes ?? [],
    exactFormats: init.exactFormats ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeListRulesResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readListRulesResponse(new Reader(bytes)),
  read: readListRulesResponse,
  write: writeListRulesResponse,
}

function readListRulesResponse(reader: Reader): ListRulesResponse {
  let header: ResponseHeader | undefined
  const rules: RuleSummary[] = []
  const fullPrefixes: Buffer[] = []
  let exactFormats = false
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
        rules.push(readRuleSummary(reader))
        reader.leave(outer)
        break
      }
      case 26:
        fullPrefixes.push(reader.bytes())
        break
      case 32:
        exactFormats = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    header,
    rules,
    fullPrefixes,
    exactFormats,
  }
}

function writeListRulesResponse(message: ListRulesResponse, writer: Writer): void {
  if (message.exactFormats) writer.bool(32, message.exactFormats)
  for (let index = message.fullPrefixes.length - 1; index >= 0; index--) {
    writer.bytes(26, message.fullPrefixes[index] as Buffer)
  }
  for (let index = message.rules.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeRuleSummary(message.rules[index] as RuleSummary, writer)
    writer.message(18, mark)
  }
  if (message.header !== undefined) {
    const mark = writer.mark()
    ResponseHeader.write(message.header, writer)
    writer.message(10, mark)
  }
}

export interface RuleSummary {
  prefix: Buffer
  schemaBytes: number
  quota: PrefixQuota | undefined
  usedBytes: number
  schemaExpands: boolean
}

export const RuleSummary: MessageCodec<RuleSummary> = {
  name: 'metastore.v1.RuleSummary',
  create: (init = {}) => ({
    prefix: init.prefix ?? emptyBuffer,
    schemaBytes: init.schemaBytes ?? 0,
    quota: init.quota,
    usedBytes: init.usedBytes ?? 0,
    schemaExpands: init.schemaExpands ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeRuleSummary(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readRuleSummary(new Reader(bytes)),
  read: readRuleSummary,
  write: writeRuleSummary,
}

function readRuleSummary(reader: Reader): RuleSummary {
  let prefix = emptyBuffer
  let schemaBytes = 0
  let quota: PrefixQuota | undefined
  let usedBytes = 0
  let schemaExpands = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        prefix = reader.bytes()
        break
      case 16:
        schemaBytes = reader.int64()
        break
      case 26: {
        const outer = reader.enter()
        reader.once(quota)
        quota = readPrefixQuota(reader)
        reader.leave(outer)
        break
      }
      case 32:
        usedBytes = reader.int64()
        break
      case 40:
        schemaExpands = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    prefix,
    schemaBytes,
    quota,
    usedBytes,
    schemaExpands,
  }
}

function writeRuleSummary(message: RuleSummary, writer: Writer): void {
  if (message.schemaExpands) writer.bool(40, message.schemaExpands)
  if (message.usedBytes !== 0) writer.int64(32, message.usedBytes)
  if (message.quota !== undefined) {
    const mark = writer.mark()
    writePrefixQuota(message.quota, writer)
    writer.message(26, mark)
  }
  if (message.schemaBytes !== 0) writer.int64(16, message.schemaBytes)
  if (message.prefix.length > 0) writer.bytes(10, message.prefix)
}

export interface GetSchemaRequest {
  prefix: Buffer
}

export const GetSchemaRequest: MessageCodec<GetSchemaRequest> = {
  name: 'metastore.v1.GetSchemaRequest',
  create: (init = {}) => ({
    prefix: init.prefix ?? emptyBuffer,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeGetSchemaRequest(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readGetSchemaRequest(new Reader(bytes)),
  read: readGetSchemaRequest,
  write: writeGetSchemaRequest,
}

function readGetSchemaRequest(reader: Reader): GetSchemaRequest {
  let prefix = emptyBuffer
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        prefix = reader.bytes()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    prefix,
  }
}

function writeGetSchemaRequest(message: GetSchemaRequest, writer: Writer): void {
  if (message.prefix.length > 0) writer.bytes(10, message.prefix)
}

export interface GetSchemaResponse {
  header: ResponseHeader | undefined
  schema: PrefixSchema | undefined
}

export const GetSchemaResponse: MessageCodec<GetSchemaResponse> = {
  name: 'metastore.v1.GetSchemaResponse',
  create: (init = {}) => ({
    header: init.header,
    schema: init.schema,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeGetSchemaResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readGetSchemaResponse(new Reader(bytes)),
  read: readGetSchemaResponse,
  write: writeGetSchemaResponse,
}

function readGetSchemaResponse(reader: Reader): GetSchemaResponse {
  let header: ResponseHeader | undefined
  let schema: PrefixSchema | undefined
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
        reader.once(schema)
        schema = readPrefixSchema(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    header,
    schema,
  }
}

function writeGetSchemaResponse(message: GetSchemaResponse, writer: Writer): void {
  if (message.schema !== undefined) {
    const mark = writer.mark()
    writePrefixSchema(message.schema, writer)
    writer.message(18, mark)
  }
  if (message.header !== undefined) {
    const mark = writer.mark()
    ResponseHeader.write(message.header, writer)
    writer.message(10, mark)
  }
}

export interface ChangeRuleRequest {
  prefix: Buffer
  setSchema: PrefixSchema | undefined
  removeSchema: boolean | undefined
  setQuota: PrefixQuota | undefined
  removeQuota: boolean | undefined
  setExpandingSchema: PrefixSchema | undefined
  keepBytes: boolean
  keepWritesPerSecond: boolean
}

export const ChangeRuleRequest: MessageCodec<ChangeRuleRequest> = {
  name: 'metastore.v1.ChangeRuleRequest',
  create: (init = {}) => ({
    prefix: init.prefix ?? emptyBuffer,
    setSchema: init.setSchema,
    removeSchema: init.removeSchema,
    setQuota: init.setQuota,
    removeQuota: init.removeQuota,
    setExpandingSchema: init.setExpandingSchema,
    keepBytes: init.keepBytes ?? false,
    keepWritesPerSecond: init.keepWritesPerSecond ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeChangeRuleRequest(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readChangeRuleRequest(new Reader(bytes)),
  read: readChangeRuleRequest,
  write: writeChangeRuleRequest,
}

function readChangeRuleRequest(reader: Reader): ChangeRuleRequest {
  let prefix = emptyBuffer
  let setSchema: PrefixSchema | undefined
  let removeSchema: boolean | undefined
  let setQuota: PrefixQuota | undefined
  let removeQuota: boolean | undefined
  let setExpandingSchema: PrefixSchema | undefined
  let keepBytes = false
  let keepWritesPerSecond = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        prefix = reader.bytes()
        break
      case 18: {
        const outer = reader.enter()
        reader.once(setSchema)
        setSchema = readPrefixSchema(reader)
        removeSchema = undefined
        setQuota = undefined
        removeQuota = undefined
        setExpandingSchema = undefined
        reader.leave(outer)
        break
      }
      case 24:
        removeSchema = reader.bool()
        setSchema = undefined
        setQuota = undefined
        removeQuota = undefined
        setExpandingSchema = undefined
        break
      case 34: {
        const outer = reader.enter()
        reader.once(setQuota)
        setQuota = readPrefixQuota(reader)
        setSchema = undefined
        removeSchema = undefined
        removeQuota = undefined
        setExpandingSchema = undefined
        reader.leave(outer)
        break
      }
      case 40:
        removeQuota = reader.bool()
        setSchema = undefined
        removeSchema = undefined
        setQuota = undefined
        setExpandingSchema = undefined
        break
      case 66: {
        const outer = reader.enter()
        reader.once(setExpandingSchema)
        setExpandingSchema = readPrefixSchema(reader)
        setSchema = undefined
        removeSchema = undefined
        setQuota = undefined
        removeQuota = undefined
        reader.leave(outer)
        break
      }
      case 48:
        keepBytes = reader.bool()
        break
      case 56:
        keepWritesPerSecond = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    prefix,
    setSchema,
    removeSchema,
    setQuota,
    removeQuota,
    setExpandingSchema,
    keepBytes,
    keepWritesPerSecond,
  }
}

function writeChangeRuleRequest(message: ChangeRuleRequest, writer: Writer): void {
  if (message.setExpandingSchema !== undefined) {
    const mark = writer.mark()
    writePrefixSchema(message.setExpandingSchema, writer)
    writer.message(66, mark)
  }
  if (message.keepWritesPerSecond) writer.bool(56, message.keepWritesPerSecond)
  if (message.keepBytes) writer.bool(48, message.keepBytes)
  if (message.removeQuota !== undefined) writer.bool(40, message.removeQuota)
  if (message.setQuota !== undefined) {
    const mark = writer.mark()
    writePrefixQuota(message.setQuota, writer)
    writer.message(34, mark)
  }
  if (message.removeSchema !== undefined) writer.bool(24, message.removeSchema)
  if (message.setSchema !== undefined) {
    const mark = writer.mark()
    writePrefixSchema(message.setSchema, writer)
    writer.message(18, mark)
  }
  if (message.prefix.length > 0) writer.bytes(10, message.prefix)
}

export interface ChangeRuleResponse {
  header: ResponseHeader | undefined
  quota: PrefixQuota | undefined
}

export const ChangeRuleResponse: MessageCodec<ChangeRuleResponse> = {
  name: 'metastore.v1.ChangeRuleResponse',
  create: (init = {}) => ({
    header: init.header,
    quota: init.quota,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeChangeRuleResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readChangeRuleResponse(new Reader(bytes)),
  read: readChangeRuleResponse,
  write: writeChangeRuleResponse,
}

function readChangeRuleResponse(reader: Reader): ChangeRuleResponse {
  let header: ResponseHeader | undefined
  let quota: PrefixQuota | undefined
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
        reader.once(quota)
        quota = readPrefixQuota(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    header,
    quota,
  }
}

function writeChangeRuleResponse(message: ChangeRuleResponse, writer: Writer): void {
  if (message.quota !== undefined) {
    const mark = writer.mark()
    writePrefixQuota(message.quota, writer)
    writer.message(18, mark)
  }
  if (message.header !== undefined) {
    const mark = writer.mark()
    ResponseHeader.write(message.header, writer)
    writer.message(10, mark)
  }
}

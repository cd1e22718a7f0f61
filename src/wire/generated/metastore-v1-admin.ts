// Generated from proto/ by `npm run generate`. Do not edit.
import { emptyBuffer } from '../../base/bytes.js'
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'
import { StatusResponse } from './etcdserverpb-maintenance.js'

export type GetClusterStatusRequest = Record<string, never>

export const GetClusterStatusRequest: MessageCodec<GetClusterStatusRequest> = {
  name: 'metastore.v1.GetClusterStatusRequest',
  create: () => ({}),
  encode: () => emptyBuffer,
  decode: (bytes) => readGetClusterStatusRequest(new Reader(bytes)),
  read: readGetClusterStatusRequest,
  write: () => undefined,
}

function readGetClusterStatusRequest(reader: Reader): GetClusterStatusRequest {
  while (reader.more()) reader.skip(reader.tag())
  return {}
}

export interface GetClusterStatusResponse {
  members: readonly MemberStatus[]
}

export const GetClusterStatusResponse: MessageCodec<GetClusterStatusResponse> = {
  name: 'metastore.v1.GetClusterStatusResponse',
  create: (init = {}) => ({
    members: init.members ?? [],
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeGetClusterStatusResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readGetClusterStatusResponse(new Reader(bytes)),
  read: readGetClusterStatusResponse,
  write: writeGetClusterStatusResponse,
}

function readGetClusterStatusResponse(reader: Reader): GetClusterStatusResponse {
  const members: MemberStatus[] = []
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        members.push(readMemberStatus(reader))
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    members,
  }
}

function writeGetClusterStatusResponse(message: GetClusterStatusResponse, writer: Writer): void {
  for (let index = message.members.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeMemberStatus(message.members[index] as MemberStatus, writer)
    writer.message(10, mark)
  }
}

export interface MemberStatus {
  memberId: bigint
  status: StatusResponse | undefined
  certificates: readonly CertificateStatus[]
  backups: BackupStatus | undefined
}

export const MemberStatus: MessageCodec<MemberStatus> = {
  name: 'metastore.v1.MemberStatus',
  create: (init = {}) => ({
    memberId: init.memberId ?? 0n,
    status: init.status,
    certificates: init.certificates ?? [],
    backups: init.backups,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeMemberStatus(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readMemberStatus(new Reader(bytes)),
  read: readMemberStatus,
  write: writeMemberStatus,
}

function readMemberStatus(reader: Reader): MemberStatus {
  let memberId = 0n
  let status: StatusResponse | undefined
  const certificates: CertificateStatus[] = []
  let backups: BackupStatus | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        memberId = reader.unsignedId()
        break
      case 18: {
        const outer = reader.enter()
        reader.once(status)
        status = StatusResponse.read(reader)
        reader.leave(outer)
        break
      }
      case 26: {
        const outer = reader.enter()
        certificates.push(readCertificateStatus(reader))
        reader.leave(outer)
        break
      }
      case 34: {
        const outer = reader.enter()
        reader.once(backups)
        backups = readBackupStatus(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    memberId,
    status,
    certificates,
    backups,
  }
}

function writeMemberStatus(message: MemberStatus, writer: Writer): void {
  if (message.backups !== undefined) {
    const mark = writer.mark()
    writeBackupStatus(message.backups, writer)
    writer.message(34, mark)
  }
  for (let index = message.certificates.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    writeCertificateStatus(message.certificates[index] as CertificateStatus, writer)
    writer.message(26, mark)
  }
  if (message.status !== undefined) {
    const mark = writer.mark()
    StatusResponse.write(message.status, writer)
    writer.message(18, mark)
  }
  if (message.memberId !== 0n) writer.id(8, message.memberId)
}

export interface BackupStatus {
  ageSeconds: number
  failing: boolean
}

export const BackupStatus: MessageCodec<BackupStatus> = {
  name: 'metastore.v1.BackupStatus',
  create: (init = {}) => ({
    ageSeconds: init.ageSeconds ?? 0,
    failing: init.failing ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeBackupStatus(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readBackupStatus(new Reader(bytes)),
  read: readBackupStatus,
  write: writeBackupStatus,
}

function readBackupStatus(reader: Reader): BackupStatus {
  let ageSeconds = 0
  let failing = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        ageSeconds = reader.int64()
        break
      case 16:
        failing = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    ageSeconds,
    failing,
  }
}

function writeBackupStatus(message: BackupStatus, writer: Writer): void {
  if (message.failing) writer.bool(16, message.failing)
  if (message.ageSeconds !== 0) writer.int64(8, message.ageSeconds)
}

export interface CertificateStatus {
  shownTo: string
  validUntil: number
}

export const CertificateStatus: MessageCodec<CertificateStatus> = {
  name: 'metastore.v1.CertificateStatus',
  create: (init = {}) => ({
    shownTo: init.shownTo ?? '',
    validUntil: init.validUntil ?? 0,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeCertificateStatus(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readCertificateStatus(new Reader(bytes)),
  read: readCertificateStatus,
  write: writeCertificateStatus,
}

function readCertificateStatus(reader: Reader): CertificateStatus {
  let shownTo = ''
  let validUntil = 0
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        shownTo = reader.string()
        break
      case 16:
        validUntil = reader.int64()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    shownTo,
    validUntil,
  }
}

function writeCertificateStatus(message: CertificateStatus, writer: Writer): void {
  if (message.validUntil !== 0) writer.int64(16, message.validUntil)
  if (message.shownTo !== '') writer.string(10, message.shownTo)
}

export type GetRaftStatusRequest = Record<string, never>

export const GetRaftStatusRequest: MessageCodec<GetRaftStatusRequest> = {
  name: 'metastore.v1.GetRaftStatusRequest',
  create: () => ({}),
  encode: () => emptyBuffer,
  decode: (bytes) => readGetRaftStatusRequest(new Reader(bytes)),
  read: readGetRaftStatusRequest,
  write: () => undefined,
}

function readGetRaftStatusRequest(reader: Reader): GetRaftStatusRequest {
  while (reader.more()) reader.skip(reader.tag())
  return {}
}

export interface GetRaftStatusResponse {
  nodeId: bigint
  term: number
  leaderId: bigint
  state: string
  applied: number
  commit: number
}

export const GetRaftStatusResponse: MessageCodec<GetRaftStatusResponse> = {
  name: 'metastore.v1.GetRaftStatusResponse',
  create: (init = {}) => ({
    nodeId: init.nodeId ?? 0n,
    term: init.term ?? 0,
    leaderId: init.leaderId ?? 0n,
    state: init.state ?? '',
    applied: init.applied ?? 0,
    commit: init.commit ?? 0,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeGetRaftStatusResponse(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readGetRaftStatusResponse(new Reader(bytes)),
  read: readGetRaftStatusResponse,
  write: writeGetRaftStatusResponse,
}

function readGetRaftStatusResponse(reader: Reader): GetRaftStatusResponse {
  let nodeId = 0n
  let term = 0
  let leaderId = 0n
  let state = ''
  let applied = 0
  let commit = 0
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        nodeId = reader.unsignedId()
        break
      case 16:
        term = reader.uint64()
        break
      case 24:
        leaderId = reader.unsignedId()
        break
      case 34:
        state = reader.string()
        break
      case 40:
        applied = reader.uint64()
        break
      case 48:
        commit = reader.uint64()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    nodeId,
    term,
    leaderId,
    state,
    applied,
    commit,
  }
}

function writeGetRaftStatusResponse(message: GetRaftStatusResponse, writer: Writer): void {
  if (message.commit !== 0) writer.uint64(48, message.commit)
  if (message.applied !== 0) writer.uint64(40, message.applied)
  if (message.state !== '') writer.string(34, message.state)
  if (message.leaderId !== 0n) writer.id(24, message.leaderId)
  if (message.term !== 0) writer.uint64(16, message.term)
  if (message.nodeId !== 0n) writer.id(8, message.nodeId)
}

// Generated from proto/ by `npm run generate`. Do not edit.
import { emptyBuffer } from '../../base/encoding/bytes.js'
import type { MessageCodec } from '../message-codec.js'
import { Reader } from '../reader.js'
import { messageWriter, type Writer } from '../writer.js'
import {
  LeaseKeepAliveRequest,
  LeaseLeasesRequest,
  LeaseTimeToLiveRequest,
} from './etcdserverpb-lease.js'
import { PeerError, PeerSnapshotMember } from './metastore-v1-peer.js'
import { TakenPartRequest } from './metastore-v1-request.js'

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface LeaderQuestion {
  leaseKeepAlive: LeaseKeepAliveRequest | undefined
  leaseTimeToLive: LeaseTimeToLiveRequest | undefined
  leaseLeases: LeaseLeasesRequest | undefined
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const LeaderQuestion: MessageCodec<LeaderQuestion> = {
  name: 'metastore.v1.LeaderQuestion',
  create: (init = {}) => ({
    leaseKeepAlive: init.leaseKeepAlive,
    leaseTimeToLive: init.leaseTimeToLive,
    leaseLeases: init.leaseLeases,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeLeaderQuestion(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readLeaderQuestion(new Reader(bytes)),
  read: readLeaderQuestion,
  write: writeLeaderQuestion,
}

function readLeaderQuestion(reader: Reader): LeaderQuestion {
  let leaseKeepAlive: LeaseKeepAliveRequest | undefined
  let leaseTimeToLive: LeaseTimeToLiveRequest | undefined
  let leaseLeases: LeaseLeasesRequest | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        reader.once(leaseKeepAlive)
        leaseKeepAlive = LeaseKeepAliveRequest.read(reader)
        leaseTimeToLive = undefined
        leaseLeases = undefined
        reader.leave(outer)
        break
      }
      case 18: {
        const outer = reader.enter()
        reader.once(leaseTimeToLive)
        leaseTimeToLive = LeaseTimeToLiveRequest.read(reader)
        leaseKeepAlive = undefined
        leaseLeases = undefined
        reader.leave(outer)
        break
      }
      case 26: {
        const outer = reader.enter()
        reader.once(leaseLeases)
        leaseLeases = LeaseLeasesRequest.read(reader)
        leaseKeepAlive = undefined
        leaseTimeToLive = undefined
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    leaseKeepAlive,
    leaseTimeToLive,
    leaseLeases,
  }
}

function writeLeaderQuestion(message: LeaderQuestion, writer: Writer): void {
  if (message.leaseLeases !== undefined) writer.message(26, writer.mark())
  if (message.leaseTimeToLive !== undefined) {
    const mark = writer.mark()
    LeaseTimeToLiveRequest.write(message.leaseTimeToLive, writer)
    writer.message(18, mark)
  }
  if (message.leaseKeepAlive !== undefined) {
    const mark = writer.mark()
    LeaseKeepAliveRequest.write(message.leaseKeepAlive, writer)
    writer.message(10, mark)
  }
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface ProcessQuestion {
  takenPart: TakenPartRequest | undefined
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const ProcessQuestion: MessageCodec<ProcessQuestion> = {
  name: 'metastore.v1.ProcessQuestion',
  create: (init = {}) => ({
    takenPart: init.takenPart,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writeProcessQuestion(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readProcessQuestion(new Reader(bytes)),
  read: readProcessQuestion,
  write: writeProcessQuestion,
}

function readProcessQuestion(reader: Reader): ProcessQuestion {
  let takenPart: TakenPartRequest | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        reader.once(takenPart)
        takenPart = TakenPartRequest.read(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    takenPart,
  }
}

function writeProcessQuestion(message: ProcessQuestion, writer: Writer): void {
  if (message.takenPart !== undefined) {
    const mark = writer.mark()
    TakenPartRequest.write(message.takenPart, writer)
    writer.message(10, mark)
  }
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface PeerReceipt {
  receivedBytes: number
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const PeerReceipt: MessageCodec<PeerReceipt> = {
  name: 'metastore.v1.PeerReceipt',
  create: (init = {}) => ({
    receivedBytes: init.receivedBytes ?? 0,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePeerReceipt(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPeerReceipt(new Reader(bytes)),
  read: readPeerReceipt,
  write: writePeerReceipt,
}

function readPeerReceipt(reader: Reader): PeerReceipt {
  let receivedBytes = 0
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        receivedBytes = reader.uint64()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    receivedBytes,
  }
}

function writePeerReceipt(message: PeerReceipt, writer: Writer): void {
  if (message.receivedBytes !== 0) writer.uint64(8, message.receivedBytes)
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface PeerQuestion {
  groupId: bigint
  question: Buffer
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const PeerQuestion: MessageCodec<PeerQuestion> = {
  name: 'metastore.v1.PeerQuestion',
  create: (init = {}) => ({
    groupId: init.groupId ?? 0n,
    question: init.question ?? emptyBuffer,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePeerQuestion(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPeerQuestion(new Reader(bytes)),
  read: readPeerQuestion,
  write: writePeerQuestion,
}

function readPeerQuestion(reader: Reader): PeerQuestion {
  let groupId = 0n
  let question = emptyBuffer
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        groupId = reader.unsignedId()
        break
      case 18:
        question = reader.bytes()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    groupId,
    question,
  }
}

function writePeerQuestion(message: PeerQuestion, writer: Writer): void {
  if (message.question.length > 0) writer.bytes(18, message.question)
  if (message.groupId !== 0n) writer.id(8, message.groupId)
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface PeerAnswer {
  answer: Buffer | undefined
  error: PeerError | undefined
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const PeerAnswer: MessageCodec<PeerAnswer> = {
  name: 'metastore.v1.PeerAnswer',
  create: (init = {}) => ({
    answer: init.answer,
    error: init.error,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePeerAnswer(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPeerAnswer(new Reader(bytes)),
  read: readPeerAnswer,
  write: writePeerAnswer,
}

function readPeerAnswer(reader: Reader): PeerAnswer {
  let answer: Buffer | undefined
  let error: PeerError | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10:
        answer = reader.bytes()
        error = undefined
        break
      case 18: {
        const outer = reader.enter()
        reader.once(error)
        error = PeerError.read(reader)
        answer = undefined
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    answer,
    error,
  }
}

function writePeerAnswer(message: PeerAnswer, writer: Writer): void {
  if (message.error !== undefined) {
    const mark = writer.mark()
    PeerError.write(message.error, writer)
    writer.message(18, mark)
  }
  if (message.answer !== undefined) writer.bytes(10, message.answer)
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface PeerSnapshotHead {
  groupId: bigint
  term: number
  snapshotIndex: number
  snapshotTerm: number
  members: readonly PeerSnapshotMember[]
  autoLeave: boolean
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const PeerSnapshotHead: MessageCodec<PeerSnapshotHead> = {
  name: 'metastore.v1.PeerSnapshotHead',
  create: (init = {}) => ({
    groupId: init.groupId ?? 0n,
    term: init.term ?? 0,
    snapshotIndex: init.snapshotIndex ?? 0,
    snapshotTerm: init.snapshotTerm ?? 0,
    members: init.members ?? [],
    autoLeave: init.autoLeave ?? false,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePeerSnapshotHead(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPeerSnapshotHead(new Reader(bytes)),
  read: readPeerSnapshotHead,
  write: writePeerSnapshotHead,
}

function readPeerSnapshotHead(reader: Reader): PeerSnapshotHead {
  let groupId = 0n
  let term = 0
  let snapshotIndex = 0
  let snapshotTerm = 0
  const members: PeerSnapshotMember[] = []
  let autoLeave = false
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 8:
        groupId = reader.unsignedId()
        break
      case 16:
        term = reader.uint64()
        break
      case 24:
        snapshotIndex = reader.uint64()
        break
      case 32:
        snapshotTerm = reader.uint64()
        break
      case 42: {
        const outer = reader.enter()
        members.push(PeerSnapshotMember.read(reader))
        reader.leave(outer)
        break
      }
      case 48:
        autoLeave = reader.bool()
        break
      default:
        reader.skip(tag)
    }
  }
  return {
    groupId,
    term,
    snapshotIndex,
    snapshotTerm,
    members,
    autoLeave,
  }
}

function writePeerSnapshotHead(message: PeerSnapshotHead, writer: Writer): void {
  if (message.autoLeave) writer.bool(48, message.autoLeave)
  for (let index = message.members.length - 1; index >= 0; index--) {
    const mark = writer.mark()
    PeerSnapshotMember.write(message.members[index] as PeerSnapshotMember, writer)
    writer.message(42, mark)
  }
  if (message.snapshotTerm !== 0) writer.uint64(32, message.snapshotTerm)
  if (message.snapshotIndex !== 0) writer.uint64(24, message.snapshotIndex)
  if (message.term !== 0) writer.uint64(16, message.term)
  if (message.groupId !== 0n) writer.id(8, message.groupId)
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export interface PeerSnapshotReceipt {
  error: PeerError | undefined
}

/** @deprecated An internal message of 0.1.0 that the server no longer uses. */
export const PeerSnapshotReceipt: MessageCodec<PeerSnapshotReceipt> = {
  name: 'metastore.v1.PeerSnapshotReceipt',
  create: (init = {}) => ({
    error: init.error,
  }),
  encode: (message) => {
    const writer = messageWriter.begin()
    writePeerSnapshotReceipt(message, writer)
    return writer.finish()
  },
  decode: (bytes) => readPeerSnapshotReceipt(new Reader(bytes)),
  read: readPeerSnapshotReceipt,
  write: writePeerSnapshotReceipt,
}

function readPeerSnapshotReceipt(reader: Reader): PeerSnapshotReceipt {
  let error: PeerError | undefined
  while (reader.more()) {
    const tag = reader.tag()
    switch (tag) {
      case 10: {
        const outer = reader.enter()
        reader.once(error)
        error = PeerError.read(reader)
        reader.leave(outer)
        break
      }
      default:
        reader.skip(tag)
    }
  }
  return {
    error,
  }
}

function writePeerSnapshotReceipt(message: PeerSnapshotReceipt, writer: Writer): void {
  if (message.error !== undefined) {
    const mark = writer.mark()
    PeerError.write(message.error, writer)
    writer.message(10, mark)
  }
}

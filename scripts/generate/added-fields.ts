import type protobuf from 'protobufjs'
import { hasPresence, messageOf, propertyName } from './field-kind.js'

/**
 * Fields that were added to a released message. A literal in an older program lacks them, so they
 * are written only if truthy, and `encode` does not require them. Give a new one presence, which
 * makes it optional in the message's type too.
 */
const addedFields: Record<string, readonly string[]> = {
  AddedMember: ['isReadmitted', 'membershipId'],
  AppendRequest: ['topicId'],
  ArchiveStatus: ['checkedMs', 'records'],
  BackupStatus: ['encrypted', 'overdue'],
  BrokerRequest: [
    'acceptLoss',
    'admission',
    'archive',
    'copies',
    'exportRecords',
    'impairments',
    'resume',
    'roomBytes',
    'topic',
    'wait',
  ],
  CertificateStatus: ['caValidFrom', 'caValidUntil', 'trusted', 'validFrom'],
  ChangeAuth: ['remembersName'],
  CommandHeader: [
    'allRights',
    'bypassesQuota',
    'expiredGrant',
    'keepsTopics',
    'limitsScan',
    'mayUseReservedPrefix',
    'requiredVersion',
  ],
  ForwardedRequest: ['user'],
  GetClusterStatusResponse: ['problems'],
  Introduction: [
    'bootstrapId',
    'expectsData',
    'lastWriteMs',
    'restoredHash',
    'revision',
    'youAreOverruled',
  ],
  ListHistoryRequest: ['skipLeased'],
  MemberChangeRequest: ['confirmAuthOff'],
  MemberStatus: [
    'recovery',
    'archive',
    'hasMemoryAlarm',
    'historySeconds',
    'links',
    'problems',
    'version',
  ],
  Partition: ['impaired', 'isOffline', 'isUnderReplicated'],
  PeerAcknowledgement: ['protocolVersion'],
  PeerAppendRequest: ['permit'],
  PeerCluster: [
    'appliedIndex',
    'history',
    'isEmpty',
    'isServing',
    'lineages',
    'recovery',
    'recoveryOffer',
    'restoredRevision',
    'seedOffer',
  ],
  PeerClusterMember: ['hasRun'],
  PeerClusterRequest: [
    'mayBeRemoved',
    'membershipId',
    'strandedOffer',
    'wantsLineages',
    'wantsRecoveryOffer',
    'wantsSeedOffer',
  ],
  PeerHeartbeatRequest: ['revokedToken'],
  PeerHeartbeatResponse: ['report'],
  PeerHistory: ['ancestry'],
  PeerMessage: ['processHeartbeat'],
  ProcessRequest: ['clientActivity', 'wallClock'],
  PublishMember: ['apiVersion', 'directoryId', 'replacedId', 'version'],
  ReadRequest: ['topicId', 'withEpochs'],
  ReadResponse: ['lineage'],
  ReplicaStatus: ['impaired'],
  SearchRequest: ['end', 'ignoreCase', 'start'],
  Stamp: ['glitch'],
  TakenPartRequest: ['introduction'],
  TakenPartResponse: ['introduction'],
}

/** Every later field of `Command` counts as added, so a new log command needs no entry above. */
const lastOriginalCommandField = 9

export function isAdded(field: protobuf.Field): boolean {
  if (field.parent?.name === 'Command') return field.id > lastOriginalCommandField
  return addedFields[field.parent?.name ?? '']?.includes(propertyName(field)) ?? false
}

/** Returns the names of the added fields without presence, in a message and those nested in it. */
export function omissibleNames(type: protobuf.Type): string[] {
  const types = new Set([type])
  const names = new Set<string>()
  for (const { fieldsArray } of types) {
    for (const field of fieldsArray) {
      if (isAdded(field) && !hasPresence(field)) names.add(propertyName(field))
      types.add(messageOf(field) ?? type)
    }
  }
  return [...names].sort()
}

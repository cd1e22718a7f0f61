import type { MethodRow } from '../../src/wire/methods.js'

const labels = { everyone: 'Anyone', users: 'Any user', owners: 'Root, or an owner', root: 'Root' }

/** The methods whose handlers check permissions, by what they require. A service stands for the rest of its methods. */
const checkedByHandler: Readonly<Record<string, readonly string[]>> = {
  Anyone: ['Auth.Authenticate', 'Auth.AuthStatus'],
  'Any user': ['Lease.LeaseGrant', 'History.Resolve', 'Keys.Leased'],
  'Any user; with `--anonymous-client-urls`, anyone gets the client URLs': ['Cluster.MemberList'],
  'Any user to list; root to change': ['Maintenance.Alarm'],
  'Any user who may write the attached keys': ['Lease.LeaseRevoke', 'Lease.LeaseKeepAlive'],
  'Any user; `keys` needs read permission on them': ['Lease.LeaseTimeToLive'],
  'Any user who may read all leased keys': ['Lease.LeaseLeases'],
  'Any user; an unreadable topic counts as ready': ['Topics.Wait'],
  'Any user; lists only readable prefixes': ['Rules.List'],
  Root: ['Auth', 'KV.Compact'],
  'Root, or that user': ['Auth.UserGet'],
  'Root, or a user with that role': ['Auth.RoleGet'],
  'Readers of the keys': [
    'KV.Range',
    'Watch.Watch',
    'Election.Leader',
    'Election.Observe',
    'History.List',
    'History.Info',
    'History.Diff',
    'History.Revision',
    'Keys.List',
    'Keys.Page',
    'Keys.Changes',
    'Keys.Search',
    'Rules.GetSchema',
  ],
  'Writers of the keys': [
    'KV.Put',
    'KV.DeleteRange',
    'Lock.Unlock',
    'History.Rollback',
    'Keys.Check',
  ],
  'Users who may read and write the keys': [
    'Election.Campaign',
    'Election.Proclaim',
    'Election.Resign',
    'Lock.Lock',
    'Keys.Import',
  ],
  'Users who may read the compared keys and run both lists': ['KV.Txn'],
  'Readers of the topic': [
    'Topics.DescribeTopic',
    'Topics.DescribeQuorum',
    'Topics.Read',
    'Topics.Follow',
  ],
  'Readers of all topics': ['Topics.ListTopics'],
  'Readers of the named topic, or else of all': ['Topics.ListReassignments'],
  'Writers of the topic': [
    'Topics.CreateTopic',
    'Topics.DeleteTopic',
    'Topics.CreatePartitions',
    'Topics.AlterTopicConfig',
    'Topics.AlterReplicas',
    'Topics.ReassignPartitions',
    'Topics.ElectPreferredLeaders',
    'Topics.AcceptDataLoss',
    'Topics.Append',
  ],
}

/** Describes who may call a method while authentication is on. */
export function callersOf(service: string, method: string, { callers }: MethodRow): string {
  const find = (name: string) =>
    Object.entries(checkedByHandler).find(([, names]) => names.includes(name))?.[0]
  const label =
    find(`${service}.${method}`) ?? (callers === 'by-keys' ? find(service) : labels[callers])
  if (label === undefined)
    throw new Error(`add ${service}.${method} to scripts/generate/route-callers.ts`)
  return label
}

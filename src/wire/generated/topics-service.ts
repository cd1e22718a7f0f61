// Generated from proto/ by `npm run generate`. Do not edit.
import {
  AcceptDataLossRequest,
  AcceptDataLossResponse,
  AlterReplicasRequest,
  AlterReplicasResponse,
  AlterTopicConfigRequest,
  AlterTopicConfigResponse,
  AppendManyRequest,
  AppendManyResponse,
  AppendRequest,
  AppendResponse,
  CreatePartitionsRequest,
  CreatePartitionsResponse,
  CreateTopicRequest,
  CreateTopicResponse,
  DeleteTopicRequest,
  DeleteTopicResponse,
  DescribeQuorumRequest,
  DescribeQuorumResponse,
  DescribeTopicRequest,
  DescribeTopicResponse,
  ElectPreferredLeadersRequest,
  ElectPreferredLeadersResponse,
  ExportRecordsRequest,
  ExportRecordsResponse,
  ListBrokersRequest,
  ListBrokersResponse,
  ListReassignmentsRequest,
  ListReassignmentsResponse,
  ListTopicsRequest,
  ListTopicsResponse,
  ReadRequest,
  ReadResponse,
  ReassignPartitionsRequest,
  ReassignPartitionsResponse,
  RegisterBrokerRequest,
  RegisterBrokerResponse,
  UnregisterBrokerRequest,
  UnregisterBrokerResponse,
  WaitRequest,
  WaitResponse,
} from '../index.js'

export const registerBrokerMethod = {
  path: '/metastore.v1.Topics/RegisterBroker',
  kind: 'unary',
  request: RegisterBrokerRequest,
  response: RegisterBrokerResponse,
} as const

export const unregisterBrokerMethod = {
  path: '/metastore.v1.Topics/UnregisterBroker',
  kind: 'unary',
  request: UnregisterBrokerRequest,
  response: UnregisterBrokerResponse,
} as const

export const listBrokersMethod = {
  path: '/metastore.v1.Topics/ListBrokers',
  kind: 'unary',
  request: ListBrokersRequest,
  response: ListBrokersResponse,
} as const

export const createTopicMethod = {
  path: '/metastore.v1.Topics/CreateTopic',
  kind: 'unary',
  request: CreateTopicRequest,
  response: CreateTopicResponse,
} as const

export const deleteTopicMethod = {
  path: '/metastore.v1.Topics/DeleteTopic',
  kind: 'unary',
  request: DeleteTopicRequest,
  response: DeleteTopicResponse,
} as const

export const describeTopicMethod = {
  path: '/metastore.v1.Topics/DescribeTopic',
  kind: 'unary',
  request: DescribeTopicRequest,
  response: DescribeTopicResponse,
} as const

export const listTopicsMethod = {
  path: '/metastore.v1.Topics/ListTopics',
  kind: 'unary',
  request: ListTopicsRequest,
  response: ListTopicsResponse,
} as const

export const createPartitionsMethod = {
  path: '/metastore.v1.Topics/CreatePartitions',
  kind: 'unary',
  request: CreatePartitionsRequest,
  response: CreatePartitionsResponse,
} as const

export const alterTopicConfigMethod = {
  path: '/metastore.v1.Topics/AlterTopicConfig',
  kind: 'unary',
  request: AlterTopicConfigRequest,
  response: AlterTopicConfigResponse,
} as const

export const alterReplicasMethod = {
  path: '/metastore.v1.Topics/AlterReplicas',
  kind: 'unary',
  request: AlterReplicasRequest,
  response: AlterReplicasResponse,
} as const

export const reassignPartitionsMethod = {
  path: '/metastore.v1.Topics/ReassignPartitions',
  kind: 'unary',
  request: ReassignPartitionsRequest,
  response: ReassignPartitionsResponse,
} as const

export const listReassignmentsMethod = {
  path: '/metastore.v1.Topics/ListReassignments',
  kind: 'unary',
  request: ListReassignmentsRequest,
  response: ListReassignmentsResponse,
} as const

export const electPreferredLeadersMethod = {
  path: '/metastore.v1.Topics/ElectPreferredLeaders',
  kind: 'unary',
  request: ElectPreferredLeadersRequest,
  response: ElectPreferredLeadersResponse,
} as const

export const describeQuorumMethod = {
  path: '/metastore.v1.Topics/DescribeQuorum',
  kind: 'unary',
  request: DescribeQuorumRequest,
  response: DescribeQuorumResponse,
} as const

export const acceptDataLossMethod = {
  path: '/metastore.v1.Topics/AcceptDataLoss',
  kind: 'unary',
  request: AcceptDataLossRequest,
  response: AcceptDataLossResponse,
} as const

export const appendMethod = {
  path: '/metastore.v1.Topics/Append',
  kind: 'unary',
  request: AppendRequest,
  response: AppendResponse,
} as const

export const appendManyMethod = {
  path: '/metastore.v1.Topics/AppendMany',
  kind: 'server-stream',
  request: AppendManyRequest,
  response: AppendManyResponse,
} as const

export const readMethod = {
  path: '/metastore.v1.Topics/Read',
  kind: 'unary',
  request: ReadRequest,
  response: ReadResponse,
} as const

export const followMethod = {
  path: '/metastore.v1.Topics/Follow',
  kind: 'server-stream',
  request: ReadRequest,
  response: ReadResponse,
} as const

export const waitMethod = {
  path: '/metastore.v1.Topics/Wait',
  kind: 'unary',
  request: WaitRequest,
  response: WaitResponse,
} as const

export const exportRecordsMethod = {
  path: '/metastore.v1.Topics/ExportRecords',
  kind: 'unary',
  request: ExportRecordsRequest,
  response: ExportRecordsResponse,
} as const

export const TopicsService = {
  registerBroker: registerBrokerMethod,
  unregisterBroker: unregisterBrokerMethod,
  listBrokers: listBrokersMethod,
  createTopic: createTopicMethod,
  deleteTopic: deleteTopicMethod,
  describeTopic: describeTopicMethod,
  listTopics: listTopicsMethod,
  createPartitions: createPartitionsMethod,
  alterTopicConfig: alterTopicConfigMethod,
  alterReplicas: alterReplicasMethod,
  reassignPartitions: reassignPartitionsMethod,
  listReassignments: listReassignmentsMethod,
  electPreferredLeaders: electPreferredLeadersMethod,
  describeQuorum: describeQuorumMethod,
  acceptDataLoss: acceptDataLossMethod,
  append: appendMethod,
  appendMany: appendManyMethod,
  read: readMethod,
  follow: followMethod,
  wait: waitMethod,
  exportRecords: exportRecordsMethod,
} as const

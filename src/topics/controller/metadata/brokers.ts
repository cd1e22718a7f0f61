import { topicController } from '../../../base/caller.js'
import { prefixRange } from '../../../base/encoding/bytes.js'
import { MetastoreError } from '../../../base/errors/errors.js'
import { toHexId } from '../../../base/ids.js'
import type {
  CallerOptions,
  CallOptions,
  MemberInfo,
  ReplicatedStore,
} from '../../../store/index.js'
import {
  Broker,
  isCreatedAt,
  type KeyValue,
  type ListBrokersRequest,
  ListBrokersResponse,
  type RegisterBrokerRequest,
  RegisterBrokerResponse,
  type ResponseHeader,
  type UnregisterBrokerRequest,
  UnregisterBrokerResponse,
} from '../../../wire/index.js'
import { rangeMetadata, readMetadata } from './metadata-reads.js'
import {
  allHostsOf,
  brokerKey,
  decodeBroker,
  decodeTopic,
  encodeBroker,
  folders,
  idIn,
  limitKey,
  onlineKey,
} from './metadata-schema.js'
import { allModifiedUpTo, put, range, remove, txn } from './requests.js'

/** The members that host partitions. */
export class Brokers {
  readonly #store: ReplicatedStore

  constructor(store: ReplicatedStore) {
    this.#store = store
  }

  /** @throws MetastoreError `member-not-found`, `reserved-prefix-in-use` */
  async register(
    request: RegisterBrokerRequest,
    options: CallerOptions,
  ): Promise<RegisterBrokerResponse> {
    const id = this.#idIn(request)
    const members = await this.#store.members({ ...options, linearizable: true })
    const member = members.find((each) => each.id === id)
    if (member === undefined) throw new MetastoreError('member-not-found')
    this.#store.requireReservablePrefix()
    const header = await this.#add(id, member.name, options)
    return RegisterBrokerResponse.create({ header })
  }

  /** Registers all voting members as brokers. */
  async registerAll(options: CallerOptions): Promise<void> {
    const voters = await this.#voters(options)
    await Promise.all(voters.map(({ id, name }) => this.#add(id, name, options)))
  }

  /** The members that {@link registerAll} would register. */
  async voters(options?: CallOptions): Promise<bigint[]> {
    return (await this.#voters(options)).map(({ id }) => id)
  }

  async #voters(options?: CallOptions): Promise<MemberInfo[]> {
    const members = await this.#store.members({ ...options, linearizable: true })
    this.#store.requireReservablePrefix()
    return members.filter(({ isLearner }) => !isLearner)
  }

  /** @throws MetastoreError `broker-in-use` */
  async unregister(
    request: UnregisterBrokerRequest,
    options: CallerOptions,
  ): Promise<UnregisterBrokerResponse> {
    const id = this.#idIn(request)
    const asController = { ...options, caller: topicController }
    const topics = await rangeMetadata(this.#store, prefixRange(folders.topics), asController)
    if (!this.#store.status.isPrefixReserved) {
      return UnregisterBrokerResponse.create({ header: topics.header })
    }
    const used = topics.kvs.map(decodeTopic).find((topic) => allHostsOf(topic).includes(id))
    if (used !== undefined) {
      const message = `broker ${toHexId(id)} hosts partitions of topic ${used.name}`
      throw new MetastoreError('broker-in-use', message)
    }
    const { header, succeeded } = await this.#store.txn(
      txn(
        [allModifiedUpTo(folders.topics, topics.header?.revision ?? 0)],
        [remove(brokerKey(id)), remove(onlineKey(id)), remove(limitKey(id))],
      ),
      asController,
    )
    // Retry if a topic was created or changed concurrently.
    return succeeded
      ? UnregisterBrokerResponse.create({ header })
      : this.unregister(request, options)
  }

  async list(
    { linearizable }: ListBrokersRequest,
    options: CallerOptions,
  ): Promise<ListBrokersResponse> {
    const ranges = brokerRanges(!linearizable)
    const { header, responses } = await readMetadata(this.#store, ranges, {
      ...options,
      caller: topicController,
    })
    const [registered = [], online = []] = responses.map((each) => each.responseRange?.kvs)
    return ListBrokersResponse.create({ header, brokers: readBrokers(registered, online) })
  }

  async #add(
    id: bigint,
    name: string,
    options: CallerOptions,
  ): Promise<ResponseHeader | undefined> {
    const key = brokerKey(id)
    const request = txn([isCreatedAt(key, 0)], [put(key, encodeBroker(name))])
    return (await this.#store.txn(request, { ...options, caller: topicController })).header
  }

  #idIn({ brokerId }: { readonly brokerId: bigint }): bigint {
    return brokerId === 0n ? this.#store.getRaftStatus().nodeId : brokerId
  }
}

/** Returns the range requests for {@link readBrokers}. */
export function brokerRanges(serializable: boolean) {
  return [range(folders.brokers, { serializable }), range(folders.online, { serializable })]
}

export function readBrokers(registered: readonly KeyValue[], online: readonly KeyValue[]) {
  const onlineIds = new Set(online.map(({ key }) => idIn(key)))
  return registered.map((kv) => {
    const brokerId = idIn(kv.key)
    return Broker.create({ brokerId, name: decodeBroker(kv), isOnline: onlineIds.has(brokerId) })
  })
}

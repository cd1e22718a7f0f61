import type { CallContext } from '../../../net/rpc/call-context.js'
import { type Route, stream, unary } from '../../../net/rpc/method.js'
import type { AppendOptions, Topics } from '../../../topics/controller/index.js'
import { TopicsService } from '../../../wire/generated/services.js'
import { callOptions, storeRoute, streamingRoute } from '../call-options.js'
import { sendResults } from './append-results.js'

/** metastore.v1.Topics. */
export function topicsRoutes(topics: Topics): Route[] {
  const { brokers, catalog } = topics
  const service = TopicsService
  return [
    storeRoute(service.registerBroker, (request, options) => brokers.register(request, options)),
    storeRoute(service.unregisterBroker, (request, options) =>
      brokers.unregister(request, options),
    ),
    storeRoute(service.listBrokers, (request, options) => brokers.list(request, options)),
    storeRoute(service.createTopic, (request, options) => topics.create(request, options)),
    storeRoute(service.deleteTopic, (request, options) => topics.delete(request, options)),
    storeRoute(service.describeTopic, (request, options) => topics.describe(request, options)),
    storeRoute(service.listTopics, (request, options) => catalog.list(request, options)),
    storeRoute(service.createPartitions, (request, options) =>
      topics.createPartitions(request, options),
    ),
    storeRoute(service.alterTopicConfig, (request, options) =>
      topics.alterConfig(request, options),
    ),
    storeRoute(service.alterReplicas, (request, options) => topics.alterReplicas(request, options)),
    storeRoute(service.reassignPartitions, (request, options) => topics.reassign(request, options)),
    storeRoute(service.listReassignments, (request, options) =>
      catalog.reassignments(request, options),
    ),
    storeRoute(service.electPreferredLeaders, (request, options) =>
      topics.electPreferred(request, options),
    ),
    storeRoute(service.describeQuorum, (request, options) => topics.quorum(request, options)),
    storeRoute(service.acceptDataLoss, (request, options) => topics.acceptLoss(request, options)),
    storeRoute(service.exportRecords, (request, options) => topics.exportRecords(request, options)),
    unary(service.append, (request, context) => topics.append(request, appendOptions(context))),
    stream({ ...service.appendMany, isBrief: true }, async (requests, sink, context) => {
      for await (const request of requests) {
        return sendResults(await topics.appendMany(request, appendOptions(context)), sink)
      }
    }),
    storeRoute(service.read, (request, options) => topics.read(request, options)),
    storeRoute(service.wait, (request, options) => topics.wait(request, options)),
    streamingRoute(
      service.follow,
      (request, options) => topics.follow(request, options),
      (response) => {
        response.records = []
      },
    ),
  ]
}

function appendOptions(context: CallContext): AppendOptions {
  return {
    ...callOptions(context),
    timeoutMs: context.timeoutMs,
    watchUploads: () => context.watchUploads?.(),
  }
}

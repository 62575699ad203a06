// The client library that cluster components use to access the API. It has a typed client, informers, work queues,
// leader election and an event recorder.

export { deletionOf, lastChangeOf, lastChangeOfNamed, writeIdOf, writeOf } from '../aspects/index.js'
export { ApiClient, type ClientContext, type ClientTiming } from './api-client.js'
export type { ConnectionStatus } from './api-connection.js'
export type { ApiProtocol, ApiRef, ApiRequest, ApiResponse, CpuOwnerProtocol } from './api-protocol.js'
export { BackOff } from './back-off.js'
export { EventRecorder } from './event-recorder.js'
export { EventSeriesRecorder } from './event-series-recorder.js'
export { referenceOf } from './events.js'
export { cachingIn, Expectations } from './expectations.js'
export { describeFailure, withoutRejectedName } from './failed-requests.js'
export { type Hold, Holds, nameInSentence } from './holds.js'
export { Informer, type InformerOptions, type KindInformerOptions } from './informer.js'
export { indexers, type Lister } from './informer-cache.js'
export {
  type ContainerDiskUsage,
  type ContainerUsage,
  type KubeletProtocol,
  type KubeletRef,
  type KubeletRejection,
  type LogRequest,
  type NodeUsage,
  type PodUsage,
  type ResourceUsage,
  usageWindowMs
} from './kubelet-protocol.js'
export { type CandidateProtocol, type ElectionTiming, LeaderElector } from './leader-elector.js'
export { forEachPage } from './pager.js'
export type { ThrottlingObserver } from './rate-limiter.js'
export { RequestFailures } from './request-failures.js'
export {
  formatQuery,
  groupResource,
  type ObjectName,
  type Query,
  type Resource,
  resourcePath,
  resources
} from './resource.js'
export {
  type ApiError,
  type ApiResult,
  failed,
  isAlreadyExists,
  isConflict,
  isExpired,
  isNamespaceTerminating,
  isNotFound,
  isStatus,
  ok,
  statusError
} from './result.js'
export { SharedInformers } from './shared-informers.js'
export type { SharedInformersProtocol } from './subscription.js'
export { noRateLimit, type RateLimit, TokenBucket } from './token-bucket.js'
export { decodeWatchEvents, type WatchEvent } from './watch-decoder.js'
export { type QueueObserver, type QueueOptions, retryLimitDefault, WorkQueue } from './work-queue.js'

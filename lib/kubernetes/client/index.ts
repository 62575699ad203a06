// The client library that cluster components use to access the API. It has a typed client, informers, work queues,
// leader election and an event recorder.

export { ApiClient, type ClientContext } from './api-client.js'
export type { ApiProtocol, ApiRef, ApiRequest, ApiResponse } from './api-protocol.js'
export { BackOff } from './back-off.js'
export { Elector, electionDefaults, identityOf } from './elector.js'
export { Informer, type InformerOptions } from './informer.js'
export {
  type ContainerUsage,
  type KubeletProtocol,
  type KubeletRef,
  type KubeletRefusal,
  type LogRequest,
  type NodeUsage,
  type PodUsage,
  type Usage,
  usageWindowMs,
  type Written
} from './kubelet-protocol.js'
export { indexers, type Lister } from './object-store.js'
export { OwnWrites } from './own-writes.js'
export { forEachPage } from './pages.js'
export { Recorder, referenceOf } from './recorder.js'
export { groupResource, type ObjectName, queryText, type Resource, resourcePath, resources } from './resource.js'
export {
  type ApiError,
  failed,
  isAlreadyExists,
  isConflict,
  isExpired,
  isNamespaceTerminating,
  isNotFound,
  isStatus,
  ok,
  type Result,
  statusError
} from './result.js'
export { type WatchEvent, watchEvents } from './watch-lines.js'
export { type QueueOptions, WorkQueue } from './work-queue.js'

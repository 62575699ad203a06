// Serves pods/log by proxying the log from the kubelet of the pod's node. It uses actor messages, or HTTPS for an
// external node.

import type { OutgoingHeaders } from '../../../io/sockets/index.js'
import { type Failure, type Flow, open } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import type { KubeletRef, KubeletRejection, LogRequest } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { errors, type StatusError } from '../../object/index.js'
import { queryFlag } from '../request/request-info.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { formatStoreFailure } from '../storage/store-client.js'
import { getEntry } from '../verbs/get-entry.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { isExternalNode, kubeletRouteOf, sendRelay } from './kubelet-connection.js'
import { parseLogOptions, resolveContainerName } from './log-options.js'

const openTimeoutMs = 10_000
const windowItems = 16

export interface LogChannel {
  begin(status?: 204): void
  /** Returns false if the client has disconnected. */
  send(bytes: Uint8Array): Flow<boolean>
  /**
   * This is set for an HTTP client. It holds the request ID, the response headers, and a callback for when the HTTP
   * port starts sending the response itself.
   */
  readonly direct?: { readonly id: number; head(): OutgoingHeaders; onStarted(): void }
}

/** Streams a container's log. It throws a `StatusError` only before the response has started. */
export function* servePodLogs(registry: Registry, call: ResourceCall, channel: LogChannel): Flow<void> {
  const { resource, target } = call
  const options = parseLogOptions(call)
  const entry = yield* getEntry(registry, call)
  if (entry === undefined) throw errors.notFound(resource.groupResource, target.name)
  const pod = entry.object() as Pod
  const request: LogRequest = {
    ...options,
    namespace: target.namespace,
    pod: target.name,
    container: resolveContainerName(pod, options.container)
  }
  const node = pod.spec.nodeName
  if (!node) return channel.begin(204) // An unscheduled pod has no log yet. Upstream also responds with 204.
  if (isExternalNode(registry, node)) return yield* relayLog(registry, call, node, request, channel)
  const opened = yield* open(`${node}/kubelet` as KubeletRef, openTimeoutMs, 'logs', request, windowItems)
  if (!opened.ok) throw kubeletLogError(opened.error, target.name, node)
  const source = opened.value
  channel.begin()
  try {
    for (;;) {
      const batch = yield* source.next()
      if (batch.kind === 'idle') continue
      if (batch.kind !== 'items') return
      for (const bytes of batch.items) if (!(yield* channel.send(bytes))) return
    }
  } finally {
    source.close()
  }
}

const rejectionCodeByStatus: Readonly<Record<number, KubeletRejection>> = { 400: 'bad request', 404: 'not found' }
const alwaysVerifiedHint = '; kabuki verifies a kubelet also with insecureSkipTLSVerifyBackend'

function* relayLog(
  registry: Registry,
  call: ResourceCall,
  node: string,
  request: LogRequest,
  { direct }: LogChannel
): Flow<void> {
  const kubelet = kubeletRouteOf(registry, node)
  if (direct === undefined) throw errors.badRequest(`node ${node} runs elsewhere: ask for its logs over HTTPS`)
  const { namespace, pod, container, ...options } = request
  const query = Object.entries(options).flatMap(([name, value]) =>
    value === false ? [] : `${name}=${encodeURIComponent(value)}`
  )
  const path = `/containerLogs/${namespace}/${pod}/${container}?${query.join('&')}`
  const httpRequest = {
    method: 'GET',
    path,
    headers: { host: joinHostPort(kubelet.address, kubelet.port) },
    body: new Uint8Array(0)
  }
  const advice = queryFlag(call.query, 'insecureSkipTLSVerifyBackend') ? alwaysVerifiedHint : ''
  const { status, withheld } = yield* sendRelay(
    registry,
    { ...kubelet, ...httpRequest, id: direct.id, bodyUnder: direct.head() },
    advice
  )
  if (withheld === undefined) return direct.onStarted()
  const [code, detail] = [rejectionCodeByStatus[status], withheld.trim()]
  if (code !== undefined) throw kubeletLogError({ code, detail, definite: true }, pod, node)
  throw errors.internalError(`the kubelet of node ${node} answered ${status}: ${detail}`)
}

/**
 * Maps a kubelet's rejection to the same error as upstream (GenericHttpResponseChecker). Any other failure is reported
 * as an unresponsive kubelet.
 */
export function kubeletLogError({ code, detail }: Failure, pod: string, node: string): StatusError {
  switch (code as KubeletRejection) {
    case 'bad request':
      return errors.badRequest(detail)
    case 'not found': {
      const error = errors.notFound({ group: '', resource: 'pods/log' }, pod)
      error.status.message = `the server could not find the requested resource ( pods/log ${pod})`
      return error
    }
    case 'not supported':
      return errors.serviceUnavailable(detail)
    default:
      return errors.internalError(
        `the kubelet of node ${node} does not answer: ${formatStoreFailure({ code, detail, definite: false })}`
      )
  }
}

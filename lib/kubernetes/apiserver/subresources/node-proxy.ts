// Serves nodes/proxy, which relays a request to the kubelet's own server, as in `kubectl get --raw
// /api/v1/nodes/worker-1/proxy/stats/summary`.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { awaitAllKinds } from '../verbs/wait-for-resource-version.js'
import { kubeletRouteOf, type RelayRoute } from './kubelet-connection.js'

/** Matches a node name with an optional scheme and port, such as `worker-1` or `https:worker-1:10250`. */
const nodeNamePattern = /^(?:https:)?([^:]+)(?::(\d*))?$/
const proxyUrlPattern = /^\/api\/v1\/nodes\/[^/]+\/proxy([^?]*)(\?.*)?$/s

export function* proxyNode(registry: Registry, call: ResourceCall, { url }: IncomingRequest): Flow<RelayRoute> {
  const { target } = call
  yield* awaitAllKinds(registry, call)
  const [, name = '', port = ''] = nodeNamePattern.exec(target.name) ?? []
  if (name === '') throw errors.badRequest(`invalid node request ${JSON.stringify(target.name)}`)
  const kubelet = kubeletRouteOf(registry, name)
  // Only the kubelet's port is known to belong to the node.
  if (port !== '' && Number(port) !== kubelet.port) throw errors.badRequest('address not allowed')
  const [, path = '', query = ''] = proxyUrlPattern.exec(url) ?? []
  return { ...kubelet, path: `${path || '/'}${query}` }
}

// Serves nodes/proxy, which relays a request to the kubelet's own server, as in `kubectl get --raw
// /api/v1/nodes/worker-1/proxy/stats/summary`.

import type { Flow } from '../../../runtime/actor/index.js'
import { errors } from '../../object/index.js'
import type { Call } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import type { Registry } from '../verbs/registry.js'
import { awaitRevision } from '../verbs/revision.js'
import { kubeletOf, type Way } from './kubelets.js'

/** Matches a node name with an optional scheme and port, such as `worker-1` or `https:worker-1:10250`. */
const named = /^(?:https:)?([^:]+)(?::(\d*))?$/
const addressed = /^\/api\/v1\/nodes\/[^/]+\/proxy([^?]*)(\?.*)?$/s

export function* proxyNode(registry: Registry, { target, deadlineMs }: Call, { url }: Incoming): Flow<Way> {
  yield* awaitRevision(registry, '', deadlineMs)
  const [, name = '', port = ''] = named.exec(target.name) ?? []
  if (name === '') throw errors.badRequest(`invalid node request ${JSON.stringify(target.name)}`)
  const kubelet = kubeletOf(registry, name)
  // Only the kubelet's port is known to belong to the node.
  if (port !== '' && Number(port) !== kubelet.port) throw errors.badRequest('address not allowed')
  const [, path = '', query = ''] = addressed.exec(url) ?? []
  return { ...kubelet, path: `${path || '/'}${query}` }
}

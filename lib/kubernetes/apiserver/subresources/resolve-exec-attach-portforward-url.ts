// Resolves the kubelet URL to which a pods/exec, pods/attach or pods/portforward request is relayed
// (registry/core/pod/strategy.go, streamLocation).

import type { RequestedStreams } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import { errors } from '../../object/index.js'
import { isUpgrade } from '../request/content-negotiation.js'
import type { IncomingRequest } from '../request/incoming-request.js'
import { type Query, queryFlag } from '../request/request-info.js'
import type { ResourceCall } from '../request/resource-request-and-response.js'
import { getEntry } from '../verbs/get-entry.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import { isBuiltInNode, kubeletRouteOf, type RelayRoute } from './kubelet-connection.js'
import { resolveContainerName } from './log-options.js'
import { findStubbedExec, type StubbedExec } from './stubbed-exec.js'

/** Maps the API's stream parameters to the names that a kubelet uses. */
const kubeletStreamNames = { stdin: 'input', stdout: 'output', stderr: 'error', tty: 'tty' }

export function* resolveStreamRoute(
  registry: Registry,
  call: ResourceCall,
  incoming: IncomingRequest
): Flow<RelayRoute | StubbedExec> {
  const { resource, target, query } = call
  const entry = yield* getEntry(registry, call)
  const pod = entry?.object() as Pod | undefined
  if (pod === undefined) throw errors.notFound(resource.groupResource, target.name)
  const isPortForward = target.subresource === 'portforward'
  const container = isPortForward ? '' : resolveContainerName(pod, query.get('container') ?? '')
  const { nodeName = '' } = pod.spec
  if (nodeName === '') throw errors.badRequest(`pod ${target.name} does not have a host assigned`)
  const isCommand = target.subresource === 'exec' && isUpgrade(incoming.headers)
  const stubbed = isCommand ? findStubbedExec(registry, pod, container, query) : undefined
  if (stubbed !== undefined) return stubbed
  const kubelet = kubeletRouteOf(registry, nodeName)
  if (!isUpgrade(incoming.headers)) throw errors.badRequest('Upgrade request required')
  const parameters = isPortForward
    ? query.all('ports').map(port => ['port', port])
    : [
        ...query.all('command').map(arg => ['command', arg]),
        ...Object.entries(kubeletStreamNames).flatMap(([name, kubeletParameter]) =>
          queryFlag(query, name) ? [[kubeletParameter, '1']] : []
        )
      ]
  const text = parameters.map(([name = '', value = '']) => `${name}=${encodeURIComponent(value)}`).join('&')
  const path = `/${isPortForward ? 'portForward' : target.subresource}/${target.namespace}/${target.name}${container && `/${container}`}`
  const route = { ...kubelet, path: text === '' ? path : `${path}?${text}` }
  // kabuki's kubelets support all streaming protocols, so they need no translation.
  return isBuiltInNode(registry, nodeName)
    ? route
    : { ...route, translates: isPortForward ? 'ports' : requestedStreams(query) }
}

function requestedStreams(query: Query): Omit<RequestedStreams, 'id'> {
  const [stdin, stdout, stderr, tty] = [
    queryFlag(query, 'stdin'),
    queryFlag(query, 'stdout'),
    queryFlag(query, 'stderr'),
    queryFlag(query, 'tty')
  ]
  return { stdin, stdout, stderr: stderr && !tty, tty }
}

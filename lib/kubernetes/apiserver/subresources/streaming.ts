// Resolves the kubelet URL to which a pods/exec, pods/attach or pods/portforward request is relayed
// (registry/core/pod/strategy.go, streamLocation).

import type { WantedStreams } from '../../../io/http/index.js'
import type { Flow } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import { isOwnNodeName } from '../../names/index.js'
import { errors } from '../../object/index.js'
import type { Call } from '../request/call.js'
import type { Incoming } from '../request/incoming.js'
import { isUpgrade } from '../request/negotiation.js'
import { flag, type Query } from '../request/request-info.js'
import { keyOf } from '../resources/catalogue.js'
import type { Registry } from '../verbs/registry.js'
import { awaitRevision } from '../verbs/revision.js'
import { type AnsweredCommand, answeredCommand } from './answered-commands.js'
import { kubeletOf, type Way } from './kubelets.js'
import { containerOf } from './log-options.js'

/** Maps the API's stream parameters to the names that a kubelet uses. */
const streams = { stdin: 'input', stdout: 'output', stderr: 'error', tty: 'tty' }

export function* streamed(registry: Registry, call: Call, incoming: Incoming): Flow<Way | AnsweredCommand> {
  const { resource, target, query } = call
  yield* awaitRevision(registry, '', call.deadlineMs)
  const pod = call.cacher.get(keyOf(resource, target.namespace, target.name))?.object() as Pod | undefined
  if (pod === undefined) throw errors.notFound(resource.groupResource, target.name)
  const isForwarding = target.subresource === 'portforward'
  const container = isForwarding ? '' : containerOf(pod, query.get('container') ?? '')
  const { nodeName = '' } = pod.spec
  if (nodeName === '') throw errors.badRequest(`pod ${target.name} does not have a host assigned`)
  const isCommand = target.subresource === 'exec' && isUpgrade(incoming.headers)
  const answered = isCommand ? answeredCommand(registry, pod, container, query) : undefined
  if (answered !== undefined) return answered
  const kubelet = kubeletOf(registry, nodeName)
  if (!isUpgrade(incoming.headers)) throw errors.badRequest('Upgrade request required')
  const wanted = isForwarding
    ? query.all('ports').map(port => ['port', port])
    : [
        ...query.all('command').map(word => ['command', word]),
        ...Object.entries(streams).flatMap(([name, theirs]) => (flag(query, name) ? [[theirs, '1']] : []))
      ]
  const text = wanted.map(([name = '', value = '']) => `${name}=${encodeURIComponent(value)}`).join('&')
  const path = `/${isForwarding ? 'portForward' : target.subresource}/${target.namespace}/${target.name}${container && `/${container}`}`
  const way = { ...kubelet, path: text === '' ? path : `${path}?${text}` }
  // kabuki's kubelets support all streaming protocols, so they need no translation.
  return isOwnNodeName(nodeName) ? way : { ...way, translates: isForwarding ? 'ports' : wantedStreams(query) }
}

function wantedStreams(query: Query): Omit<WantedStreams, 'id'> {
  const [stdin, stdout, stderr, tty] = [flag(query, 'stdin'), flag(query, 'stdout'), flag(query, 'stderr'), flag(query, 'tty')]
  return { stdin, stdout, stderr: stderr && !tty, tty }
}

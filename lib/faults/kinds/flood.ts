// The `flood` fault sends requests to the API, or calls to a Service, at a set rate, whether or not they are answered.

import type { FlooderProtocol } from '../../kubernetes/flood/index.js'
import { flooderActor } from '../../kubernetes/names/index.js'
import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import { formatDuration } from '../../runtime/std/index.js'
import type { FaultConditions } from '../combined-fault-effects.js'
import { FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatFloodResults } from '../flood-results.js'
import { formatNames, formatUntil } from '../message-formatting.js'
import { isServiceTarget, serviceKeyOf } from '../targets/services.js'
import { apiRateMax, checkFlood, type FloodFault, type FloodOptions, parseRequest, verbs } from './flood-options.js'

const rateMax = 10_000_000
const rampMsMax = 86_400_000
/** This limit applies to all clients of a flood together. */
const watchersMax = 10_000
const retriesMax = 100
const waitMsMax = 600_000
const sizeBytesMax = 1_000_000
const timeoutMsDefault = 10_000
const startTimeoutMs = 30_000
const startPollMs = 1
const sizeBytesDefault = 100
/** The default FlowSchemas put such a service account in the priority level workload-low. */
const userDefault = 'system:serviceaccount:default:flood'

export const flood: FaultKind<'flood', FloodOptions> = {
  name: 'flood',
  summary: 'send requests to a Service or the API, answered or not',
  targetType: 'server',
  activeMax: 16,
  countsHits: true,
  options: {
    request: {
      type: 'text',
      flag: 'request',
      help: `for the API: VERB RESOURCE[/NAME], such as 'list pods'; the verbs are ${verbs.join(', ')}`
    },
    rate: { type: 'number', flag: 'rate', help: 'requests a second from each client', min: 0.01, max: rateMax },
    toRate: { type: 'number', flag: 'to-rate', help: 'change the rate evenly to this one', min: 0.01, max: rateMax },
    overMs: { type: 'duration', flag: 'over', help: 'how long that change takes', min: 1, max: rampMsMax },
    watchers: {
      type: 'integer',
      flag: 'watchers',
      help: 'instead of --rate: the watches that each client holds open',
      min: 1,
      max: watchersMax
    },
    namespace: { type: 'text', flag: 'namespace', help: 'default: all for a list or watch, otherwise `default`' },
    selector: { type: 'text', flag: 'selector', help: 'only objects with these labels, such as app=web' },
    encoding: { type: 'choice', flag: 'encoding', help: 'default: json', choices: ['json', 'protobuf'] },
    fromCache: { type: 'flag', flag: 'from-cache', help: 'read with resourceVersion=0' },
    sizeBytes: {
      type: 'integer',
      flag: 'size-bytes',
      help: `the data in each created ConfigMap or Secret; default: ${sizeBytesDefault}`,
      min: 0,
      max: sizeBytesMax
    },
    user: { type: 'text', flag: 'user', help: `default: ${userDefault}` },
    fromNodes: { type: 'flag', flag: 'from-nodes', help: 'run a client on each node, instead of one outside' },
    timeoutMs: {
      type: 'duration',
      flag: 'timeout',
      help: 'how long a client waits for a response, or holds a watch; default: 10s',
      min: 1,
      max: waitMsMax
    },
    retries: {
      type: 'integer',
      flag: 'retries',
      help: 'repeat a request this often after 429, 5xx or no response',
      min: 0,
      max: retriesMax
    },
    backoffMs: {
      type: 'duration',
      flag: 'backoff',
      help: 'the wait before the first retry, which then doubles; default: none',
      min: 0,
      max: waitMsMax
    }
  },
  check: checkFlood,
  rejection({ fault, hit }, { parts, runtimes }) {
    const other = hit.parts.find(({ name }) => parts.find(({ address }) => address === name)?.role !== 'apiserver')
    if (other !== undefined)
      return `${other.name} is not an API server: name apiserver, '*/apiserver' for all, or service/NAME`
    if (hit.service !== undefined && runtimes?.includes('runc') === true)
      return 'a flood makes no real calls, so it cannot load real containers: run a load generator in a pod'
    if (fault.fromNodes !== true) return undefined
    const nodes = hit.clients?.length ?? 0
    if (nodes === 0) return 'the cluster has no node to send from: remove --from-nodes'
    if (hit.service === undefined && nodes * Math.max(fault.rate ?? 0, fault.toRate ?? 0) > apiRateMax)
      return `${nodes} nodes would send more than ${apiRateMax} requests a second: lower --rate`
    if (nodes * (fault.watchers ?? 0) > watchersMax)
      return `${nodes} nodes would hold more than ${watchersMax} watches: lower --watchers`
    return undefined
  },
  warnings: ({ hit }, { areCallsFree }) =>
    hit.service !== undefined && areCallsFree === true
      ? ['with quick timing, calls take no time and overload no pod: use the timing `kubernetes`']
      : [],
  addConditions(conditions, { id, fault, hit }) {
    const clients = {
      id,
      nodes: hit.clients,
      timeoutMs: fault.timeoutMs ?? timeoutMsDefault,
      retries: fault.retries ?? 0,
      backoffMs: fault.backoffMs || undefined
    }
    const ramp = fault.toRate !== undefined && { ramp: { toRate: fault.toRate, overMs: fault.overMs as number } }
    const rate = { rate: fault.rate as number, ...ramp }
    if (hit.service !== undefined) {
      const { apiservers, ...service } = hit.service
      return void conditions.floods.push({ ...clients, apiservers, service, load: rate })
    }
    conditions.floods.push({
      ...clients,
      apiservers: hit.parts.map(({ name }) => name),
      ...parseRequest(fault.request as string),
      namespace: fault.namespace,
      selector: fault.selector,
      isProtobuf: fault.encoding === 'protobuf',
      isFromCache: fault.fromCache === true,
      sizeBytes: fault.sizeBytes ?? sizeBytesDefault,
      user: fault.user ?? userDefault,
      load: fault.watchers === undefined ? rate : { watchers: fault.watchers }
    })
  },
  actions: ({ hit }) => [
    { act: 'run', flow: (id, conditions) => awaitStart(id, conditions, hit.service ? ['targets', 0] : ['request']) }
  ],
  resultMessage(resolved) {
    const { service, parts } = resolved.hit
    const servers = service === undefined ? formatNames(parts.map(({ name }) => name)) : serviceKeyOf(service)
    return `${resolved.id}: flooding ${servers} with ${describeLoad(resolved.fault)}, ${formatUntil(resolved)}`
  },
  formatCounts: ({ flood }) => flood && formatFloodResults(flood),
  // The end closes the watches, and the last requests finish after it.
  countsAtEnd: ({ flood }) => flood && { flood: { ...flood, watching: 0 } },
  sentence: fault => `You flood ${fault.targets[0]} with ${describeLoad(fault)}`,
  random: { roles: ['apiserver'], options: [{ request: 'list pods', rate: 20 }], isOptIn: true }
}

/** Waits until the flood sends requests. It fails if the flood has no objects. */
function* awaitStart(
  id: string,
  conditions: () => FaultConditions,
  path: FaultError['path']
): Flow<string | FaultError> {
  for (let waitedMs = 0; conditions().floods.some(flood => flood.id === id); waitedMs += startPollMs) {
    const reply = yield* ask(flooderActor as Ref<FlooderProtocol>, startTimeoutMs, 'awaitStart', { id })
    if (reply.ok && reply.value.problem === undefined) break
    if (reply.ok) return new FaultError(reply.value.problem as string, path)
    if (!reply.error.definite || waitedMs > startTimeoutMs)
      return new FaultError(`${flooderActor} does not respond: \`kabuki status --all\` shows its state`)
    yield* sleep('monotonic', startPollMs)
  }
  return `${id} has started`
}

function describeLoad({ targets, request, rate, toRate, overMs = 0, watchers, user, fromNodes }: FloodFault): string {
  const noun = isServiceTarget(targets[0]) ? 'call' : 'request'
  const load =
    watchers === undefined
      ? `${rate} ${noun}${rate === 1 ? '' : 's'} a second`
      : `${watchers} ${watchers === 1 ? 'watcher' : 'watchers'}`
  return [
    load,
    request !== undefined && ` (${request})`,
    user !== undefined && ` as ${user}`,
    fromNodes === true && ' from each node',
    toRate !== undefined &&
      `, ${toRate < (rate ?? 0) ? 'falling' : 'rising'} to ${toRate} over ${formatDuration(overMs)}`
  ]
    .filter(Boolean)
    .join('')
}

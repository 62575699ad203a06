// The `flood` fault sends requests to the API at a fixed rate, whether or not they are answered.

import type { FlooderProtocol, FloodSpec, FloodVerb } from '../../kubernetes/flood/index.js'
import { flooderActor, type KindNames, kabukiGroup, names } from '../../kubernetes/names/index.js'
import { parseLabelSelector } from '../../kubernetes/object/index.js'
import { ask, type Flow, type Ref, sleep } from '../../runtime/actor/index.js'
import type { FaultConditions } from '../combined-fault-effects.js'
import { type FaultBase, FaultError } from '../fault.js'
import type { FaultKind } from '../fault-kind-definition.js'
import { formatFloodResults } from '../flood-results.js'
import { formatNames, formatUntil } from '../message-formatting.js'

export interface FloodOptions {
  /** A verb and a resource, such as `list pods` or `patch configmaps/settings`. */
  readonly request: string
  readonly rate?: number
  readonly watchers?: number
  readonly namespace?: string
  readonly selector?: string
  readonly encoding?: 'json' | 'protobuf'
  readonly fromCache?: boolean
  readonly sizeBytes?: number
  readonly user?: string
  readonly fromNodes?: boolean
  readonly timeoutMs?: number
  readonly retries?: number
  readonly backoffMs?: number
}
type FloodFault = FaultBase & FloodOptions

/** These two limits apply to all clients of a flood together. */
const rateMax = 10_000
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
const verbs: readonly FloodVerb[] = ['get', 'list', 'watch', 'create', 'update', 'patch']
const readVerbs: readonly FloodVerb[] = ['get', 'list', 'watch']
const creatable = ['configmaps', 'secrets', 'pods']

export const flood: FaultKind<'flood', FloodOptions> = {
  name: 'flood',
  summary: 'send requests to the API at a fixed rate, answered or not',
  targetType: 'apiserver',
  activeMax: 16,
  countsHits: true,
  options: {
    request: {
      type: 'text',
      flag: 'request',
      help: `VERB RESOURCE[/NAME], such as 'list pods'; the verbs are ${verbs.join(', ')}`,
      isRequired: true
    },
    rate: { type: 'number', flag: 'rate', help: 'requests a second from each client', min: 0.01, max: rateMax },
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
  check(fault) {
    const request = parseRequest(fault.request)
    checkLoad(fault, request.verb)
    checkSelection(fault, request)
    checkVerbOptions(fault, request)
  },
  rejection({ fault, hit }, { parts }) {
    const other = hit.parts.find(({ name }) => parts.find(({ address }) => address === name)?.role !== 'apiserver')
    if (other !== undefined) return `${other.name} is not an API server: name apiserver, or '*/apiserver' for all`
    if (fault.fromNodes !== true) return undefined
    const nodes = hit.clients?.length ?? 0
    if (nodes === 0) return 'the cluster has no node to send from: remove --from-nodes'
    if (nodes * (fault.rate ?? 0) > rateMax)
      return `${nodes} nodes would send more than ${rateMax} requests a second: lower --rate`
    if (nodes * (fault.watchers ?? 0) > watchersMax)
      return `${nodes} nodes would hold more than ${watchersMax} watches: lower --watchers`
    return undefined
  },
  addConditions(conditions, { id, fault, hit }) {
    conditions.floods.push({
      id,
      apiservers: hit.parts.map(({ name }) => name),
      nodes: hit.clients,
      ...parseRequest(fault.request),
      namespace: fault.namespace,
      selector: fault.selector,
      isProtobuf: fault.encoding === 'protobuf',
      isFromCache: fault.fromCache === true,
      sizeBytes: fault.sizeBytes ?? sizeBytesDefault,
      user: fault.user ?? userDefault,
      load: fault.watchers === undefined ? { rate: fault.rate as number } : { watchers: fault.watchers },
      timeoutMs: fault.timeoutMs ?? timeoutMsDefault,
      retries: fault.retries ?? 0,
      backoffMs: fault.backoffMs || undefined
    })
  },
  actions: () => [{ act: 'run', flow: awaitStart }],
  resultMessage(resolved) {
    const servers = formatNames(resolved.hit.parts.map(({ name }) => name))
    return `${resolved.id}: flooding ${servers} with ${describeLoad(resolved.fault)}, ${formatUntil(resolved)}`
  },
  formatCounts: ({ flood }) => flood && formatFloodResults(flood),
  // The end closes the watches, and the last requests finish after it.
  countsAtEnd: ({ flood }) => flood && { flood: { ...flood, watching: 0 } },
  sentence: fault => `You flood ${fault.targets[0]} with ${describeLoad(fault)}`,
  random: { roles: ['apiserver'], options: [{ request: 'list pods', rate: 20 }], isOptIn: true }
}

/** Waits until the flood sends requests. It fails if the flood has no objects. */
function* awaitStart(id: string, conditions: () => FaultConditions): Flow<string | FaultError> {
  for (let waitedMs = 0; conditions().floods.some(flood => flood.id === id); waitedMs += startPollMs) {
    const reply = yield* ask(flooderActor as Ref<FlooderProtocol>, startTimeoutMs, 'awaitStart', { id })
    if (reply.ok && reply.value.problem === undefined) break
    if (reply.ok) return new FaultError(reply.value.problem as string, ['request'])
    if (!reply.error.definite || waitedMs > startTimeoutMs)
      return new FaultError(`${flooderActor} does not respond: \`kabuki status --all\` shows its state`)
    yield* sleep('monotonic', startPollMs)
  }
  return `${id} has started`
}

function describeLoad({ request, rate, watchers, user, fromNodes }: FloodFault): string {
  const load =
    watchers === undefined
      ? `${rate} ${rate === 1 ? 'request' : 'requests'} a second`
      : `${watchers} ${watchers === 1 ? 'watcher' : 'watchers'}`
  return `${load} (${request})${user === undefined ? '' : ` as ${user}`}${fromNodes === true ? ' from each node' : ''}`
}

// Validation

type FloodRequest = Pick<FloodSpec, 'verb' | 'resource' | 'name'>

function reject(field: string, reason: string): never {
  throw new FaultError(`${field}: ${reason}`, [field])
}

function parseRequest(text: string): FloodRequest {
  const [, verbText, plural, group, name] = /^(\S+) +([\w-]+)(?:\.([a-z0-9.-]+))?(?:\/([\w.:-]+))?$/.exec(text) ?? []
  if (plural === undefined) reject('request', "expected VERB RESOURCE[/NAME], such as 'list pods' or 'get pods/web-0'")
  const verb = verbs.find(known => known === verbText) ?? reject('request', `expected one of ${verbs.join(', ')}`)
  return { verb, resource: findResource(plural, group), name }
}

function findResource(plural: string, group: string | undefined): FloodSpec['resource'] {
  if (group === kabukiGroup) reject('request', `the group ${kabukiGroup} cannot be flooded, because it ends faults`)
  const kinds = (Object.values(names) as KindNames[]).filter(kind => group === undefined || kind.group === group)
  const builtIn = kinds.find(kind => kind.plural === plural)
  if (builtIn !== undefined) {
    const { group, version, kind, namespaced } = builtIn
    return { group, version, kind, plural, namespaced }
  }
  const lowerCased = plural.toLowerCase()
  const similar = kinds.find(kind => [kind.plural, kind.kind.toLowerCase(), ...kind.shortNames].includes(lowerCased))
  if (similar !== undefined) reject('request', `expected the plural, as in RBAC: ${similar.plural}`)
  if (group === undefined) reject('request', `${plural} is not built in: add its group, as in ${plural}.example.com`)
  return { group, plural }
}

function checkLoad({ rate, watchers, retries, backoffMs }: FloodFault, verb: FloodVerb): void {
  if (watchers !== undefined && verb !== 'watch') reject('watchers', `applies to watch, not to ${verb}: use rate`)
  if (watchers !== undefined && rate !== undefined) reject('watchers', 'takes the place of rate: remove one')
  if (watchers === undefined && rate === undefined)
    throw new FaultError(`flood needs rate${verb === 'watch' ? ' or watchers' : ''}: the requests in each second`)
  if (backoffMs !== undefined && retries === undefined) reject('backoff', 'has no effect without retries: add them')
}

function checkSelection({ namespace, selector }: FloodFault, { verb, resource, name }: FloodRequest): void {
  if (namespace !== undefined && 'namespaced' in resource && !resource.namespaced)
    reject('namespace', `${resource.plural} are not namespaced`)
  if (namespace !== undefined && !/^[a-z0-9-]+$/.test(namespace))
    reject('namespace', 'expected the name of a namespace')
  if (selector === undefined) return
  if (name !== undefined || verb === 'create')
    reject('selector', 'does not apply to a named or a new object: remove it')
  const parsed = parseLabelSelector(selector)
  if (!parsed.ok) reject('selector', parsed.fault)
}

function checkVerbOptions(
  { fromCache, sizeBytes, encoding }: FloodFault,
  { verb, resource, name }: FloodRequest
): void {
  if (fromCache === true && !readVerbs.includes(verb)) reject('fromCache', `applies to reads, not to ${verb}`)
  if (encoding === 'protobuf' && !('version' in resource)) reject('encoding', 'custom resources have only json')
  if (verb === 'create' && (name !== undefined || resource.group !== '' || !creatable.includes(resource.plural)))
    reject('request', `a flood creates ${creatable.join(', ')}, and chooses their names`)
  if (sizeBytes !== undefined && (verb !== 'create' || resource.plural === 'pods'))
    reject('sizeBytes', 'applies only to `create configmaps` and `create secrets`')
}

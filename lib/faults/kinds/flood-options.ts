// Checks that the options of a flood fit each other and its target.

import type { FloodSpec, FloodVerb } from '../../kubernetes/flood/index.js'
import { type KindNames, kabukiGroup, names } from '../../kubernetes/names/index.js'
import { parseLabelSelector } from '../../kubernetes/object/index.js'
import { type FaultBase, FaultError } from '../fault.js'
import { isServiceTarget, parseServiceTarget } from '../targets/services.js'

export interface FloodOptions {
  /** A verb and a resource, such as `list pods` or `patch configmaps/settings`. */
  readonly request?: string
  readonly rate?: number
  readonly toRate?: number
  readonly overMs?: number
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
export type FloodFault = FaultBase & FloodOptions

/** This limit applies to all clients of a flood together. */
export const apiRateMax = 10_000
export const verbs: readonly FloodVerb[] = ['get', 'list', 'watch', 'create', 'update', 'patch']
const readVerbs: readonly FloodVerb[] = ['get', 'list', 'watch']
const creatable = ['configmaps', 'secrets', 'pods']
const apiOptions = ['request', 'watchers', 'selector', 'encoding', 'fromCache', 'sizeBytes', 'user', 'pick'] as const

export function checkFlood(fault: FloodFault): void {
  const { toRate, overMs, retries, backoffMs } = fault
  if (toRate !== undefined && overMs === undefined) reject('toRate', 'needs over: the time in which the rate changes')
  if (overMs !== undefined && toRate === undefined) reject('over', 'has no effect without toRate: add it')
  if (backoffMs !== undefined && retries === undefined) reject('backoff', 'has no effect without retries: add them')
  if (isServiceTarget(fault.targets[0])) return checkServiceFlood(fault)
  if (fault.request === undefined)
    throw new FaultError(
      "flood needs request for an API server, such as 'list pods'. To load pods, name their service/NAME"
    )
  const request = parseRequest(fault.request)
  checkLoad(fault, request.verb)
  checkSelection(fault, request)
  checkVerbOptions(fault, request)
}

function checkServiceFlood(fault: FloodFault): void {
  parseServiceTarget(fault.targets[0] as string, fault.namespace)
  const apiOption = apiOptions.find(field => fault[field] !== undefined)
  if (apiOption !== undefined) reject(apiOption, 'applies to a flood of the API, not of a Service: remove it')
  if (fault.rate === undefined) throw new FaultError('flood needs rate: the calls in each second')
}

type FloodRequest = Pick<FloodSpec, 'verb' | 'resource' | 'name'>

function reject(field: string, reason: string): never {
  throw new FaultError(`${field}: ${reason}`, [field])
}

export function parseRequest(text: string): FloodRequest {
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

function checkLoad(fault: FloodFault, verb: FloodVerb): void {
  const { rate, toRate, watchers } = fault
  if (watchers !== undefined && verb !== 'watch') reject('watchers', `applies to watch, not to ${verb}: use rate`)
  if (watchers !== undefined && rate !== undefined) reject('watchers', 'takes the place of rate: remove one')
  if (watchers === undefined && rate === undefined)
    throw new FaultError(`flood needs rate${verb === 'watch' ? ' or watchers' : ''}: the requests in each second`)
  if (watchers !== undefined && toRate !== undefined) reject('toRate', 'applies to rate, not to watchers')
  const excess = (['rate', 'toRate'] as const).find(field => (fault[field] ?? 0) > apiRateMax)
  if (excess !== undefined) reject(excess, `expected at most ${apiRateMax} requests a second to the API`)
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

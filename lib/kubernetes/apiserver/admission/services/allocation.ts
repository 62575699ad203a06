// Service allocation: the cluster IP and the node ports of a Service. Upstream's registry of Services does this, after admission.
//
// An address that is taken is an IPAddress, which is written and deleted in the transaction that writes the Service. A port is taken as long as a
// Service has it. So two apiservers cannot give one away twice, and a crash leaves none behind. What is free is guessed from the watch cache
// before validating admission, which sees it, and decided by the transaction.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { familyOf, formatIp, integerBelow, parseIp } from '../../../../runtime/std/index.js'
import type { StoreOp } from '../../../../store/storage/index.js'
import { type Service, settleFamilies } from '../../../kinds/index.js'
import { type ApiObject, cloneJson, errors, type FieldError, field } from '../../../object/index.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, PluginContext, TxnPart } from '../plugin.js'
import { addressPrefix, encodedAddress, familiesOf, isAddressTaken, readyRanges } from './addresses.js'
import { addressAt, type Cidr } from './cidr.js'
import { portsOf, portsTxnPart, takenPorts } from './node-ports.js'

export const serviceAllocation: Plugin = {
  name: 'ServiceAllocation',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE'], group: '', resources: ['services'] }],
  allocate: (context, { object, old }) => allocated(context, object as Service, old as Service | undefined),
  txnPart: changes
}

const guesses = 64
// Upstream leaves the lower part of a range to addresses chosen by hand (KEP-3070, KEP-3668).
const staticAddressesMax = 256
const staticPortsMax = 128

/** Servers whose last transaction for a Service failed: their cache may not know yet what is taken. */
const behind = new WeakSet<PluginContext>()

/** A copy with what it needs. Throws if something demanded cannot be had. */
function* allocated(context: PluginContext, asked: Service, old: Service | undefined): Flow<Service> {
  const service = cloneJson(asked) // What is picked in one attempt must not be demanded in the next.
  // Whoever had what it asks for may have been deleted a moment ago.
  if (behind.delete(context) || demandFault(context, service, old) !== undefined) {
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    const fault = demandFault(context, service, old)
    if (fault !== undefined) throw invalid(service, fault)
  }
  const unable = settleFamilies(service, old?.spec, familiesOf(context))
  if (unable.length > 0) throw invalid(service, ...unable)
  assignAddresses(context, service)
  assignPorts(context, service)
  return service
}

/** If the transaction finds something taken, the next attempt picks anew or refuses. */
function* changes(context: PluginContext, { object, old, dryRun }: Admission): Flow<TxnPart> {
  const service = object as Service | undefined
  const [before, after] = [keysOf(old as Service | undefined), keysOf(service)]
  const keys = [...after].filter(key => !before.has(key))
  const had = portsOf(old as Service | undefined)
  const ports = [...portsOf(service)].filter(port => !had.has(port))
  const ofPorts = ports.length === 0 || dryRun ? undefined : yield* portsTxnPart(context, ports)
  return {
    keys: [],
    compares: [...keys.map(key => ({ key, target: 'create', result: 'equal', operand: 0 }) as const), ...(ofPorts?.compares ?? [])],
    ops: [
      ...keys.map((key): StoreOp => ({ type: 'put', key, value: encodedAddress(context, key, service as Service) })),
      ...[...before].filter(key => !after.has(key)).map((key): StoreOp => ({ type: 'delete', key })),
      ...(ofPorts?.ops ?? [])
    ],
    settled(revision) {
      ofPorts?.settled?.(revision)
      if (revision === undefined) behind.add(context)
    }
  }
}

const hasAddress = ({ spec }: Service): boolean => spec.type !== 'ExternalName' && spec.clusterIP !== 'None'

const hasNodePorts = ({ spec }: Service): boolean =>
  spec.type === 'NodePort' || (spec.type === 'LoadBalancer' && spec.allocateLoadBalancerNodePorts !== false)

/** By its one canonical form. */
function keyOfAddress(address: string): string {
  const ip = parseIp(address)
  return addressPrefix + (ip === undefined ? address : formatIp(ip))
}

const addressesOf = (service: Service | undefined): readonly string[] =>
  service === undefined || !hasAddress(service) ? [] : (service.spec.clusterIPs ?? (service.spec.clusterIP ? [service.spec.clusterIP] : []))

const keysOf = (service: Service | undefined): ReadonlySet<string> => new Set(addressesOf(service).map(keyOfAddress))

/** Why an address or a port that it asks for anew cannot be had, as far as the cache knows. */
function demandFault(context: PluginContext, service: Service, old: Service | undefined): FieldError | undefined {
  const before = keysOf(old)
  for (const ip of addressesOf(service)) {
    const key = keyOfAddress(ip)
    if (before.has(key)) continue
    const refuse = (why: string): FieldError =>
      field.invalid('spec.clusterIPs', addressesOf(service), `failed to allocate IP ${ip}: ${why}`)
    if (!readyRanges(context).some(range => range.contains(ip))) return refuse('the provided network does not match the current range')
    if (isAddressTaken(context, key.slice(addressPrefix.length))) return refuse('provided IP is already allocated')
  }
  const had = portsOf(old)
  const wanted = [...portsOf(service)].filter(port => !had.has(port))
  if (wanted.length === 0) return undefined
  const { nodePortFirst: first, nodePortLast: last } = context.ranges
  const taken = takenPorts(context)
  const port = wanted.find(one => one < first || one > last || taken.has(one))
  if (port === undefined) return undefined
  const why = taken.has(port) ? 'is already allocated' : `is not in the valid range. The range of valid ports is ${first}-${last}`
  const index = (service.spec.ports ?? []).findIndex(({ nodePort }) => nodePort === port)
  if (index < 0) throw errors.internalError(`failed to allocate requested HealthCheck NodePort ${port}: provided port ${why}`)
  return field.invalid(`spec.ports[${index}].nodePort`, port, `provided port ${why}`)
}

/** One of each of its families, unless it brings one. */
function assignAddresses(context: PluginContext, service: Service): void {
  const { spec } = service
  if (spec.type === 'ExternalName') return
  if (spec.clusterIP === 'None') {
    spec.clusterIPs = ['None']
    return
  }
  const given = spec.clusterIPs ?? (spec.clusterIP ? [spec.clusterIP] : [])
  const families = spec.ipFamilies ?? (given.length > 0 ? given.map(familyOf) : familiesOf(context).slice(0, 1))
  const addresses = families.map((family, index) => given[index] || addressOf(context, service, family))
  spec.clusterIPs = addresses
  spec.clusterIP = addresses[0] ?? ''
}

function addressOf(context: PluginContext, { metadata }: Service, family: string): string {
  for (const range of readyRanges(context)) {
    const address = range.family === family ? freeAddress(context, range) : undefined
    if (address !== undefined) return address
  }
  const whose = context.gates.has('AllocationErrorNamesService') ? ` for Service "${metadata.name}"` : ''
  throw errors.internalError(`failed to allocate a serviceIP${whose}: range is full`)
}

function freeAddress(context: PluginContext, range: Cidr): string | undefined {
  const last = range.size - 2
  const reserved = Math.min(staticAddressesMax, Math.max(16, range.size >>> 4))
  const index = pick(context, 1, Math.min(reserved, last), last, at => !isAddressTaken(context, addressAt(range, at)))
  return index === undefined ? undefined : addressAt(range, index)
}

function assignPorts(context: PluginContext, service: Service): void {
  const { spec } = service
  const { nodePortFirst, nodePortLast } = context.ranges
  let taken: Set<number> | undefined // Most Services need none.
  const next = (): number => {
    taken ??= new Set([...takenPorts(context), ...portsOf(service)])
    const reserved = Math.min(staticPortsMax, Math.max(16, (nodePortLast - nodePortFirst) >>> 5))
    const found = pick(context, nodePortFirst, nodePortFirst + reserved, nodePortLast, port => !taken?.has(port))
    if (found === undefined) throw errors.internalError('failed to allocate a nodePort: range is full')
    taken.add(found)
    return found
  }
  if (hasNodePorts(service)) {
    // The same port over TCP and UDP gets the same node port, as upstream tries.
    const byPort = new Map((spec.ports ?? []).flatMap(({ port, nodePort }) => (nodePort ? [[port, nodePort] as const] : [])).reverse())
    for (const port of spec.ports ?? []) {
      port.nodePort ||= byPort.get(port.port) ?? next()
      if (!byPort.has(port.port)) byPort.set(port.port, port.nodePort)
    }
  }
  if (spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local' && !spec.healthCheckNodePort) {
    spec.healthCheckNodePort = next()
  }
}

/** One that is free as far as we know: from the upper part by chance, else the first of all. */
function pick(context: PluginContext, first: number, upper: number, last: number, isFree: (index: number) => boolean): number | undefined {
  for (let guess = 0; guess < guesses; guess++) {
    const index = upper + integerBelow(() => context.ctx.random(), last - upper + 1)
    if (isFree(index)) return index
  }
  for (let index = last; index >= first; index--) if (isFree(index)) return index
  return undefined
}

const invalid = (object: ApiObject, ...faults: readonly FieldError[]) =>
  errors.invalid({ group: '', kind: 'Service' }, object.metadata.name ?? '', faults)

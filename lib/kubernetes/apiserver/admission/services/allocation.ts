// Allocates the cluster IPs and node ports of a Service. Upstream does this in the Service registry, after mutating
// admission.
//
// An allocated address is an IPAddress object, which is created and deleted in the same transaction as the Service. A
// port is allocated as long as a Service lists it. So two apiservers cannot allocate the same value, and a crash leaks
// nothing. Free values are picked from the watch cache before validating admission, which therefore sees them, and are
// confirmed by the transaction.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { familyOf, formatIp, integerBelow, parseIp } from '../../../../runtime/std/index.js'
import type { StoreOp } from '../../../../store/storage/index.js'
import { initIpFamilies, type Service } from '../../../kinds/index.js'
import { type ApiObject, cloneJson, errors, type FieldError, field } from '../../../object/index.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import type { Admission, AdmissionPlugin, PluginContext, TxnPart } from '../plugin.js'
import { addressAt, type Cidr } from './cidr.js'
import { addressPrefix, encodeIpAddress, familiesOf, isAddressTaken, readyRanges } from './look-up-ranges-and-ips.js'
import { portsOf, portsTxnPart, takenPorts } from './node-ports.js'

export const serviceAllocation: AdmissionPlugin = {
  name: 'ServiceAllocation',
  handles: [{ operations: ['CREATE', 'UPDATE', 'DELETE'], group: '', resources: ['services'] }],
  allocate: (context, { object, old }) => allocateService(context, object as Service, old as Service | undefined),
  txnPart: allocationTxnPart
}

const randomTriesMax = 64
// Upstream leaves the lower part of a range to addresses chosen by hand (KEP-3070, KEP-3668).
const staticAddressesMax = 256
const staticPortsMax = 128

/** The servers whose last Service transaction failed. Their cache may be missing recent allocations. */
const staleCaches = new WeakSet<PluginContext>()

/** Returns a copy of the Service with its IPs and ports set. Throws if a requested value is unavailable. */
function* allocateService(context: PluginContext, requested: Service, old: Service | undefined): Flow<Service> {
  // Work on a copy, so that values picked in one attempt do not count as requested in the next.
  const service = cloneJson(requested)
  // Let the cache catch up first, because the Service that held a requested value may have just been deleted.
  if (staleCaches.delete(context) || checkRequestedValues(context, service, old) !== undefined) {
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    const fieldError = checkRequestedValues(context, service, old)
    if (fieldError !== undefined) throw invalid(service, fieldError)
  }
  const familyErrors = initIpFamilies(service, old?.spec, familiesOf(context))
  if (familyErrors.length > 0) throw invalid(service, ...familyErrors)
  assignAddresses(context, service)
  assignPorts(context, service)
  return service
}

/** If the transaction finds a value already allocated, the next attempt picks another or rejects the request. */
function* allocationTxnPart(context: PluginContext, { object, old, dryRun }: Admission): Flow<TxnPart> {
  const service = object as Service | undefined
  const [before, after] = [keysOf(old as Service | undefined), keysOf(service)]
  const keys = [...after.difference(before)]
  const oldPorts = portsOf(old as Service | undefined)
  const ports = [...portsOf(service).difference(oldPorts)]
  const portsPart = ports.length === 0 || dryRun ? undefined : yield* portsTxnPart(context, ports)
  return {
    keys: [],
    compares: [
      ...keys.map(key => ({ key, target: 'create', result: 'equal', operand: 0 }) as const),
      ...(portsPart?.compares ?? [])
    ],
    ops: [
      ...keys.map((key): StoreOp => ({ type: 'put', key, value: encodeIpAddress(context, key, service as Service) })),
      ...[...before.difference(after)].map((key): StoreOp => ({ type: 'delete', key })),
      ...(portsPart?.ops ?? [])
    ],
    onSettled(revision) {
      portsPart?.onSettled?.(revision)
      if (revision === undefined) staleCaches.add(context)
    }
  }
}

const hasAddress = ({ spec }: Service): boolean => spec.type !== 'ExternalName' && spec.clusterIP !== 'None'

const hasNodePorts = ({ spec }: Service): boolean =>
  spec.type === 'NodePort' || (spec.type === 'LoadBalancer' && spec.allocateLoadBalancerNodePorts !== false)

/** The key uses the canonical form of the address. */
function keyOfAddress(address: string): string {
  const ip = parseIp(address)
  return addressPrefix + (ip === undefined ? address : formatIp(ip))
}

const addressesOf = (service: Service | undefined): readonly string[] =>
  service === undefined || !hasAddress(service)
    ? []
    : (service.spec.clusterIPs ?? (service.spec.clusterIP ? [service.spec.clusterIP] : []))

const keysOf = (service: Service | undefined): ReadonlySet<string> => new Set(addressesOf(service).map(keyOfAddress))

/** Returns an error if a newly requested address or port is unavailable according to the cache. */
function checkRequestedValues(
  context: PluginContext,
  service: Service,
  old: Service | undefined
): FieldError | undefined {
  const before = keysOf(old)
  for (const ip of addressesOf(service)) {
    const key = keyOfAddress(ip)
    if (before.has(key)) continue
    const allocationError = (reason: string): FieldError =>
      field.invalid('spec.clusterIPs', addressesOf(service), `failed to allocate IP ${ip}: ${reason}`)
    if (!readyRanges(context).some(range => range.contains(ip)))
      return allocationError('the provided network does not match the current range')
    if (isAddressTaken(context, key.slice(addressPrefix.length)))
      return allocationError('provided IP is already allocated')
  }
  const oldPorts = portsOf(old)
  const newPorts = [...portsOf(service).difference(oldPorts)]
  if (newPorts.length === 0) return undefined
  const { nodePortFirst: first, nodePortLast: last } = context.ranges
  const taken = takenPorts(context)
  const port = newPorts.find(candidate => candidate < first || candidate > last || taken.has(candidate))
  if (port === undefined) return undefined
  const reason = taken.has(port)
    ? 'is already allocated'
    : `is not in the valid range. The range of valid ports is ${first}-${last}`
  const index = (service.spec.ports ?? []).findIndex(({ nodePort }) => nodePort === port)
  if (index < 0)
    throw errors.internalError(`failed to allocate requested HealthCheck NodePort ${port}: provided port ${reason}`)
  return field.invalid(`spec.ports[${index}].nodePort`, port, `provided port ${reason}`)
}

/** Assigns an address for each of the Service's IP families that does not already have one. */
function assignAddresses(context: PluginContext, service: Service): void {
  const { spec } = service
  if (spec.type === 'ExternalName') return
  if (spec.clusterIP === 'None') {
    spec.clusterIPs = ['None']
    return
  }
  const specified = spec.clusterIPs ?? (spec.clusterIP ? [spec.clusterIP] : [])
  const families = spec.ipFamilies ?? (specified.length > 0 ? specified.map(familyOf) : familiesOf(context).slice(0, 1))
  const addresses = families.map((family, index) => specified[index] || pickAddress(context, service, family))
  spec.clusterIPs = addresses
  spec.clusterIP = addresses[0] ?? ''
}

function pickAddress(context: PluginContext, { metadata }: Service, family: string): string {
  for (const range of readyRanges(context)) {
    const address = range.family === family ? freeAddress(context, range) : undefined
    if (address !== undefined) return address
  }
  const serviceSuffix = context.gates.has('AllocationErrorNamesService') ? ` for Service "${metadata.name}"` : ''
  throw errors.internalError(`failed to allocate a serviceIP${serviceSuffix}: range is full`)
}

function freeAddress(context: PluginContext, range: Cidr): string | undefined {
  const last = range.size - 2
  const reserved = Math.min(staticAddressesMax, Math.max(16, range.size >>> 4))
  const index = pick(
    context,
    1,
    Math.min(reserved, last),
    last,
    offset => !isAddressTaken(context, addressAt(range, offset))
  )
  return index === undefined ? undefined : addressAt(range, index)
}

function assignPorts(context: PluginContext, service: Service): void {
  const { spec } = service
  const { nodePortFirst, nodePortLast } = context.ranges
  let taken: Set<number> | undefined // This is computed lazily, because most Services need no node port.
  const next = (): number => {
    taken ??= new Set([...takenPorts(context), ...portsOf(service)])
    const reserved = Math.min(staticPortsMax, Math.max(16, (nodePortLast - nodePortFirst) >>> 5))
    const found = pick(context, nodePortFirst, nodePortFirst + reserved, nodePortLast, port => !taken?.has(port))
    if (found === undefined) throw errors.internalError('failed to allocate a nodePort: range is full')
    taken.add(found)
    return found
  }
  if (hasNodePorts(service)) {
    // As upstream, TCP and UDP ports with the same number share a node port.
    const byPort = new Map(
      (spec.ports ?? []).flatMap(({ port, nodePort }) => (nodePort ? [[port, nodePort] as const] : [])).reverse()
    )
    for (const port of spec.ports ?? []) {
      port.nodePort ||= byPort.get(port.port) ?? next()
      byPort.getOrInsert(port.port, port.nodePort)
    }
  }
  if (spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local' && !spec.healthCheckNodePort) {
    spec.healthCheckNodePort = next()
  }
}

/**
 * Picks a free value. It first tries random values in the upper part of the range, and then scans the whole range
 * downwards.
 */
function pick(
  context: PluginContext,
  first: number,
  upper: number,
  last: number,
  isFree: (index: number) => boolean
): number | undefined {
  for (let guess = 0; guess < randomTriesMax; guess++) {
    const index = upper + integerBelow(() => context.ctx.random(), last - upper + 1)
    if (isFree(index)) return index
  }
  for (let index = last; index >= first; index--) if (isFree(index)) return index
  return undefined
}

const invalid = (object: ApiObject, ...fieldErrors: readonly FieldError[]) =>
  errors.invalid({ group: '', kind: 'Service' }, object.metadata.name ?? '', fieldErrors)

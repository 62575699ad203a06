// Pure functions that build the subsets of a Service's legacy Endpoints object, which group ready and unready addresses
// by port.

import { memoizeByObject } from '../../../runtime/std/index.js'
import type { EndpointAddress, EndpointSubset, Pod, Service } from '../../kinds/index.js'
import { compareText, isPodReady } from '../pods/pod-status-predicates.js'
import { addressesOf, addressTypesOf, portsOf, shouldPodBeInEndpoints } from './endpoint-plan.js'

export const overCapacityAnnotation = 'endpoints.kubernetes.io/over-capacity'
export const endpointsManagedByLabel = 'endpoints.kubernetes.io/managed-by'
export const endpointsManager = 'endpoint-controller'
// Upstream has the same limit. Further addresses are dropped, and the over-capacity annotation is set.
const addressesMax = 1000

type SubsetPort = NonNullable<EndpointSubset['ports']>[number]

interface AddressEntry {
  readonly address: EndpointAddress
  readonly ready: boolean
  /** Holds a single undefined entry for a headless Service without ports. */
  readonly ports: readonly (SubsetPort | undefined)[]
}

/**
 * Builds the subsets so that ports with the same addresses share one, like upstream's RepackSubsets. `truncated` is
 * true if addresses were dropped because of the limit.
 */
export function endpointSubsets(
  service: Service,
  pods: readonly Pod[]
): { readonly subsets: EndpointSubset[]; readonly truncated: boolean } {
  const entries = entriesOf(service, pods)
  const truncated = entries.length > addressesMax
  const retained = truncated
    ? new Set(entries.toSorted((a, b) => Number(b.ready) - Number(a.ready)).slice(0, addressesMax))
    : undefined
  const byPort = new Map<string, { readonly port: SubsetPort | undefined; readonly entries: AddressEntry[] }>()
  for (const entry of entries) {
    if (retained?.has(entry) === false) continue
    for (const port of entry.ports) {
      const key = port === undefined ? '' : portKeyOf(port)
      byPort.getOrInsert(key, { port, entries: [] }).entries.push(entry)
    }
  }
  const subsets = new Map<string, EndpointSubset>()
  for (const [, { port, entries: portEntries }] of [...byPort].sort(([a], [b]) => compareText(a, b))) {
    const key = portEntries.map(({ address, ready }) => `${address.ip}/${address.targetRef?.uid}/${ready}`).join()
    const subset = subsets.getOrInsertComputed(key, () => subsetOf(portEntries))
    if (port !== undefined) subset.ports = [...(subset.ports ?? []), port]
  }
  return { subsets: [...subsets.values()], truncated }
}

/** Returns one entry for each eligible pod, sorted by IP address. */
function entriesOf(service: Service, pods: readonly Pod[]): AddressEntry[] {
  const entries = pods.map(entryFinderOf(service)).filter(entry => entry !== undefined)
  return entries.sort(
    (a, b) => compareText(a.address.ip, b.address.ip) || compareText(a.address.targetRef?.uid, b.address.targetRef?.uid)
  )
}

/** A sync follows the change of a few pods, so the entries of all others are kept. */
const entryFinderOf = memoizeByObject((service: Service) => memoizeByObject((pod: Pod) => entryOf(service, pod)))

function entryOf(service: Service, pod: Pod): AddressEntry | undefined {
  const publishesNotReady = service.spec.publishNotReadyAddresses === true
  const isPortless = (service.spec.ports ?? []).length === 0
  const ip = addressesOf(pod, addressTypesOf(service)[0] ?? 'IPv4')[0]
  if (!shouldPodBeInEndpoints(pod, publishesNotReady) || ip === undefined) return undefined
  const ports = portsOf(service, pod).map(
    ({ name = '', ...rest }) => ({ ...(name === '' ? {} : { name }), ...rest }) as SubsetPort
  )
  if (ports.length === 0 && !isPortless) return undefined
  return {
    address: addressOf(service, pod, ip),
    ready: publishesNotReady || isPodReady(pod),
    ports: isPortless ? [undefined] : ports
  }
}

const portKeyOf = memoizeByObject((port: SubsetPort): string => JSON.stringify(port))

function subsetOf(entries: readonly AddressEntry[]): EndpointSubset {
  const ready = entries.filter(entry => entry.ready).map(({ address }) => address)
  const notReady = entries.filter(entry => !entry.ready).map(({ address }) => address)
  return {
    ...(ready.length === 0 ? {} : { addresses: ready }),
    ...(notReady.length === 0 ? {} : { notReadyAddresses: notReady })
  }
}

function addressOf(service: Service, pod: Pod, ip: string): EndpointAddress {
  const { namespace, name, uid } = pod.metadata
  const { hostname, subdomain, nodeName } = pod.spec
  const hasHostname = (hostname ?? '') !== '' && subdomain === service.metadata.name
  return {
    ip,
    ...(hasHostname ? { hostname: hostname as string } : {}),
    ...(nodeName === undefined ? {} : { nodeName }),
    targetRef: { kind: 'Pod', namespace: namespace ?? '', name: name ?? '', uid: uid ?? '' }
  }
}

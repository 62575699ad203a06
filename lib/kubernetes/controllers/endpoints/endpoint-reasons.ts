// Pure functions that say why a Service has no ready endpoint, for `kabuki why`.

import type { Cause } from '../../../runtime/actor/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import { deletionOf, type Hold, lastChangeOf } from '../../client/index.js'
import type { Node, Pod, Service } from '../../kinds/index.js'
import { isBeingDeleted } from '../../object/index.js'
import { isPodReady, isPodTerminal } from '../pods/pod-status-predicates.js'
import { addressesOf, addressTypesOf, type EndpointGroup, portsOf } from './endpoint-plan.js'

/** What one sync of a Service has read and computed. */
export interface EndpointState {
  readonly service: Service
  /** The pods that the selector matches. */
  readonly pods: readonly Pod[]
  /** The desired endpoints of all address types. */
  readonly groups: readonly EndpointGroup[]
  readonly nodeOf: (name: string) => Node | undefined
}

/** Why a selected pod is not a ready endpoint. */
export type Exclusion = 'terminating' | 'finished' | 'notReady' | 'noAddress' | 'noNode' | 'noPort'

export const podCausesMax = 5

/** The words that follow one pod, and those that follow several. */
const predicates: Readonly<Record<Exclusion, readonly [string, string]>> = {
  terminating: ['is terminating', 'are terminating'],
  finished: ['has finished', 'have finished'],
  notReady: ['is not ready', 'are not ready'],
  noAddress: ["has no address in the Service's IP family", "have no address in the Service's IP family"],
  noNode: ['is on a node that does not exist', 'are on nodes that do not exist'],
  noPort: ['has no', 'have no']
}

export const formatSelector = ({ spec }: Service): string =>
  Object.entries(spec.selector ?? {})
    .map(([key, value]) => `${key}=${value}`)
    .sort()
    .join(',')

/** Names the target ports, as in `TCP port named http`. */
export const describeTargetPorts = (ports: Service['spec']['ports'] = []): string =>
  ports.map(({ protocol = 'TCP', targetPort }) => `${protocol} port named ${targetPort}`).join(' or ')

/** Returns the UIDs of the pods that get traffic. An endpoint that has none of the Service's ports gets none. */
export function readyUidsOf(
  service: Service,
  groups: readonly { readonly [Field in keyof EndpointGroup]?: EndpointGroup[Field] | undefined }[]
): Set<string> {
  const needsPort = (service.spec.ports ?? []).length > 0
  const uids = new Set<string>()
  for (const { ports, endpoints } of groups) {
    if (needsPort && (ports ?? []).length === 0) continue
    for (const { conditions, targetRef } of endpoints ?? [])
      if (conditions?.ready === true) uids.add(targetRef?.uid ?? '')
  }
  return uids
}

/** Applies the conditions of `desiredEndpoints` to one pod. Returns undefined for a ready endpoint. */
export function exclusionOf({ service, nodeOf }: EndpointState, pod: Pod): Exclusion | undefined {
  const needsReadiness = service.spec.publishNotReadyAddresses !== true
  if (needsReadiness && isBeingDeleted(pod)) return 'terminating'
  if (isPodTerminal(pod)) return 'finished'
  if (needsReadiness && !isPodReady(pod)) return 'notReady'
  if (addressTypesOf(service).every(type => addressesOf(pod, type).length === 0)) return 'noAddress'
  if (needsReadiness && nodeOf(pod.spec.nodeName ?? '') === undefined) return 'noNode'
  const lacksPorts = (service.spec.ports ?? []).length > 0 && portsOf(service, pod).length === 0
  return lacksPorts ? 'noPort' : undefined
}

export function causeOfExclusion(service: Service, pod: Pod, exclusion: Exclusion): Cause {
  switch (exclusion) {
    case 'terminating':
      return lastChangeOf(pod, 'terminating')
    case 'finished':
      return lastChangeOf(pod, 'phase')
    case 'notReady':
    case 'noAddress':
      return lastChangeOf(pod, 'Ready')
    case 'noNode':
      return deletionOf({ apiVersion: 'v1', kind: 'Node', metadata: { name: pod.spec.nodeName ?? '' } })
    case 'noPort':
      return lastChangeOf(service, 'targetPorts')
  }
}

/** For a Service whose endpoints this controller leaves alone. */
export function holdOfUnmanaged({ spec }: Service): Hold {
  const reason = spec.type === 'ExternalName' ? 'its type is ExternalName' : 'it has no selector'
  return { text: `does not manage the endpoints of {}, because ${reason}` }
}

/** For a Service without a ready endpoint. `lossCauses` are the changes that took its last ones away. */
export function holdWithoutEndpoints(state: EndpointState, lossCauses: readonly Cause[]): Hold {
  const { service, pods } = state
  const start = `finds no ready endpoint for {}: its selector ${formatSelector(service)} matches`
  if (pods.length === 0) {
    const causes = lossCauses.length > 0 ? lossCauses : [lastChangeOf(service, 'selector')]
    return { text: `${start} no pod in its namespace`, causes }
  }
  const counts = new Map<Exclusion, number>()
  const causes: Cause[] = []
  const waitsFor: Pod[] = []
  for (const pod of pods) {
    const exclusion = exclusionOf(state, pod)
    if (exclusion === undefined) continue
    counts.set(exclusion, (counts.get(exclusion) ?? 0) + 1)
    if (causes.length < podCausesMax) causes.push(causeOfExclusion(service, pod, exclusion))
    if (exclusion === 'notReady' || exclusion === 'noAddress') waitsFor.push(pod)
  }
  return { text: `${start} ${formatCount(pods.length, 'pod')}, ${describeCounts(service, counts)}`, causes, waitsFor }
}

function describeCounts(service: Service, counts: ReadonlyMap<Exclusion, number>): string {
  const clauses = [...counts].map(([exclusion, count]) => {
    const verb = predicates[exclusion][count === 1 ? 0 : 1]
    const predicate = exclusion === 'noPort' ? `${verb} ${describeTargetPorts(service.spec.ports)}` : verb
    return counts.size === 1 ? predicate : `${count} ${predicate}`
  })
  return `${counts.size === 1 ? 'which' : 'of which'} ${clauses.join(' and ')}`
}

/** For a Service with ready endpoints. Returns undefined if each of its ports has one. */
export function holdOfUnservedPort({ service, groups }: EndpointState): Hold | undefined {
  const serving = groups.filter(({ endpoints }) => endpoints.some(({ conditions }) => conditions?.ready === true))
  const served = new Set(serving.flatMap(({ ports }) => ports.map(({ name }) => name)))
  const unserved = service.spec.ports?.find(({ name = '' }) => !served.has(name))
  if (unserved === undefined) return undefined
  return {
    text: `finds no ready endpoint for port ${unserved.port} of {}: none of its ready pods has a ${describeTargetPorts([unserved])}`,
    causes: [lastChangeOf(service, 'targetPorts')]
  }
}

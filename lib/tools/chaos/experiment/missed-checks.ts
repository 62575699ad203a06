// Decides whether a part of its target that a fault missed could have changed a check. Where that cannot be told, it
// could.
//
// A program can call or control anything, so every check of the application may depend on a pod that runs one. A
// simulated container calls nothing, so only the checks that select its pod do.

import type { FaultMiss } from '../../../faults/index.js'
import type { Resource } from '../../../kubernetes/client/index.js'
import type { Pod, Service } from '../../../kubernetes/kinds/index.js'
import { matchesLabels, parseLabelSelector, selectorOfMap } from '../../../kubernetes/object/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import type { Imitation } from './cluster-interface.js'
import type { ObjectSelection } from './expected-condition.js'
import type { ProbeWithBounds } from './experiment.js'

/** What a check looks at. */
export type Observed =
  | { readonly of: 'components' | 'recovery' | 'workload' | 'command' | 'anything' }
  | { readonly of: 'objects'; readonly selection: ObjectSelection; readonly resource: Resource | undefined }
  | { readonly of: 'calls'; readonly call: ProbeWithBounds['call'] }

interface ServedPod {
  readonly pod: Pod
  /** The Services of its namespace that may lead to it. */
  readonly services: readonly string[]
}

export interface MissedPod extends ServedPod {
  /** A container that runs its own program has null. */
  readonly imitations: readonly (Imitation | null)[]
}

export interface MissContext {
  readonly isSimulator: boolean
  /** A webhook lets any request to the API depend on a pod. */
  readonly hasWebhooks: boolean
}

/** `pods` is undefined if the pods could not be read. Then any pod may be among them. */
export function couldChange(
  { aspect }: FaultMiss,
  pods: readonly MissedPod[] | undefined,
  observed: Observed,
  { isSimulator, hasWebhooks }: MissContext
): boolean {
  const mayHavePod = (matches: (missed: MissedPod) => boolean): boolean => pods?.some(matches) ?? true
  const isOfApplication = observed.of !== 'components'
  const dependsOn = (missed: MissedPod): boolean =>
    isSimulated(missed) && !hasWebhooks ? isSelected(missed, observed) : isOfApplication
  switch (aspect) {
    case 'cluster':
      return true
    case 'pods':
      return mayHavePod(dependsOn)
    case 'host network':
      return mayHavePod(missed => missed.pod.spec.hostNetwork === true && dependsOn(missed))
    case 'calls':
      return !isSimulator && isOfTraffic(observed) && mayHavePod(dependsOn)
    case 'programs':
      return mayHavePod(({ imitations }) => (imitations.includes(null) ? isOfApplication : looksInside(observed)))
    case 'node ports':
      return observed.of === 'calls' && typeof observed.call !== 'string' && observed.call.via === 'nodePort'
    // A workload has its own rule for this, which knows the pods that hold its data.
    case 'unsynced data':
      return looksInside(observed) && mayHavePod(hasVolumeOnDisk)
    case 'failed syncs':
      return pods?.length !== 0 && (looksInside(observed) || observed.of === 'workload')
  }
}

const isSimulated = ({ imitations }: MissedPod): boolean => imitations.every(imitation => imitation === 'simulated')

const hasVolumeOnDisk = ({ pod }: MissedPod): boolean =>
  (pod.spec.volumes ?? []).some(({ persistentVolumeClaim, ephemeral, hostPath }) =>
    [persistentVolumeClaim, ephemeral, hostPath].some(source => source !== undefined)
  )

const isOfTraffic = (observed: Observed): boolean =>
  observed.of === 'calls'
    ? typeof observed.call !== 'string'
    : !['components', 'objects', 'recovery'].includes(observed.of)

/** Whether a check can see what a container has stored or computed. */
function looksInside(observed: Observed): boolean {
  if (observed.of !== 'calls') return observed.of === 'command'
  return typeof observed.call !== 'string' && (observed.call.command ?? observed.call.body) !== undefined
}

/** Whether a check can depend on a pod that calls nothing. */
export function isSelected(missed: ServedPod, observed: Observed): boolean {
  switch (observed.of) {
    case 'components':
      return false
    case 'recovery':
      return (missed.pod.metadata.ownerReferences ?? []).length > 0
    case 'objects':
      return isPartOf(missed, observed.selection, observed.resource)
    case 'calls':
      return isCalled(missed, observed.call)
    default:
      return true
  }
}

/** Whether the state of the selected objects can follow from that of the pod. */
function isPartOf({ pod, services }: ServedPod, selection: ObjectSelection, resource: Resource | undefined): boolean {
  const { name = '', namespace, labels } = pod.metadata
  if (resource === undefined) return true
  if (!resource.namespaced || selection.namespace !== namespace) return false
  if (resource.kind === 'Pod') {
    const parsed = parseLabelSelector(selection.selector)
    return (selection.name ?? name) === name && parsed.ok && matchesLabels(parsed.selector, labels)
  }
  if (selection.name === undefined) return true
  if (['apps', 'batch'].includes(resource.group)) return name.startsWith(`${selection.name}-`)
  return !['Service', 'Endpoints'].includes(resource.kind) || services.includes(selection.name)
}

function isCalled({ pod: { metadata }, services }: ServedPod, call: ProbeWithBounds['call']): boolean {
  if (typeof call === 'string') return false
  const isCaller =
    call.from?.namespace === metadata.namespace && matchesGlob(call.from?.name ?? '', metadata.name ?? '')
  return isCaller || (call.namespace === metadata.namespace && services.includes(call.name))
}

/** A Service without a selector may lead to any pod. */
export const servicesOf = ({ metadata }: Pod, services: readonly Service[]): string[] =>
  services
    .filter(service => service.metadata.namespace === metadata.namespace)
    .filter(({ spec }) => matchesLabels(selectorOfMap(spec.selector), metadata.labels))
    .map(service => service.metadata.name ?? '')

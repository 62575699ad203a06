// A `PodInfo` holds a pod and the values that the scheduler's plugins derive from it. It is computed whenever the pod
// is added or updated.

import type { Pod, PodAffinityTerm, Toleration, TopologySpreadConstraint } from '../../kinds/index.js'
import {
  controllerOf,
  everything,
  type LabelOperator,
  matchesLabels,
  nothing,
  type OwnerReference,
  objectKey,
  type Selector,
  selectorOf
} from '../../object/index.js'
import { claimNamesOf } from '../../volumes/index.js'
import { type CompiledTerm, compileRequired, compileTerm, type RequiredNodeAffinity } from './node-selector.js'
import { podRequests, type Resources } from './resources.js'

export type Labels = Readonly<Record<string, string>>

export interface HostPort {
  readonly ip: string // '0.0.0.0' means all addresses.
  readonly protocol: string
  readonly port: number
}

/** One of a pod's affinity or anti-affinity terms. */
export interface AffinityTerm {
  readonly topologyKey: string
  readonly selector: Selector
  readonly namespaces: ReadonlySet<string>
  /** Selects namespaces by label, in addition to the named ones. */
  readonly namespaceSelector: Selector | undefined
  readonly weight: number // Required terms have weight 0.
}

export interface PodAffinityTerms {
  readonly key: string // Pods with identical terms have the same key.
  readonly affinity: readonly AffinityTerm[]
  readonly antiAffinity: readonly AffinityTerm[]
  readonly preferred: readonly AffinityTerm[] // Preferred anti-affinity terms have negative weights.
}

export interface SpreadConstraint {
  readonly maxSkew: number
  readonly topologyKey: string
  readonly selector: Selector
  readonly minDomains: number
  readonly honorAffinity: boolean
  readonly honorTaints: boolean
}

export interface PodInfo {
  readonly pod: Pod
  readonly key: string // namespace/name
  readonly uid: string
  readonly namespace: string
  readonly labels: Labels
  readonly priority: number
  readonly terminating: boolean
  readonly controller: OwnerReference | undefined
  readonly requests: Resources
  readonly nonZeroMilliCpu: number
  readonly nonZeroMemory: number
  readonly ports: readonly HostPort[]
  readonly claims: readonly string[] // The keys of the PersistentVolumeClaims that the pod uses.
  readonly images: readonly string[]
  readonly imageCount: number // Counts containers and init containers, whether or not they name an image.
  readonly tolerations: readonly Toleration[]
  readonly nodeAffinity: RequiredNodeAffinity | undefined
  readonly preferredNodes: readonly { readonly term: CompiledTerm; readonly weight: number }[]
  readonly affinity: PodAffinityTerms | undefined // Undefined if the pod has neither pod affinity nor anti-affinity.
  readonly spreadRequired: readonly SpreadConstraint[]
  readonly spreadPreferred: readonly SpreadConstraint[]
  /** Whether the pod has its own spread constraints, in which case the cluster's defaults do not apply. */
  readonly spreads: boolean
}

const noLabels: Labels = Object.freeze({})
const emptyList: readonly never[] = []

/** Replaces an empty list with a shared one. This saves memory, because most lists of most pods are empty. */
const orSharedEmpty = <T>(list: readonly T[]): readonly T[] => (list.length === 0 ? emptyList : list)

export function podInfo(pod: Pod): PodInfo {
  const { metadata, spec } = pod
  const constraints = spec.topologySpreadConstraints ?? []
  const labels = metadata.labels ?? noLabels
  const affinity = spec.affinity?.nodeAffinity
  const { requests, nonZeroMilliCpu, nonZeroMemory } = podRequests(spec)
  const spreadOf = (action: string): SpreadConstraint[] =>
    constraints
      .filter(({ whenUnsatisfiable }) => whenUnsatisfiable === action)
      .map(constraint => compileConstraint(constraint, labels))
  return {
    pod,
    key: objectKey(metadata),
    uid: uidOf(pod),
    namespace: metadata.namespace ?? '',
    labels,
    priority: spec.priority ?? 0,
    terminating: metadata.deletionTimestamp !== undefined,
    controller: controllerOf(pod),
    requests,
    nonZeroMilliCpu,
    nonZeroMemory,
    ports: orSharedEmpty(hostPorts(pod)),
    claims: orSharedEmpty(claimNamesOf(pod).map(name => `${metadata.namespace}/${name}`)),
    images: imagesOf(pod),
    imageCount: spec.containers.length + (spec.initContainers?.length ?? 0),
    tolerations: spec.tolerations ?? [],
    nodeAffinity: compileRequired(
      spec.nodeSelector,
      affinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms
    ),
    preferredNodes: orSharedEmpty(compilePreferred(affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [])),
    affinity: compileAffinity(pod),
    spreadRequired: orSharedEmpty(spreadOf('DoNotSchedule')),
    spreadPreferred: orSharedEmpty(spreadOf('ScheduleAnyway')),
    spreads: constraints.length > 0
  }
}

export const uidOf = ({ metadata }: Pod): string => metadata.uid ?? objectKey(metadata)

/** Whether the affinity term matches the pod's labels and namespace. */
export function selectsPod(
  term: AffinityTerm,
  pod: Pick<PodInfo, 'namespace' | 'labels'>,
  namespaceLabels: Labels | undefined
): boolean {
  if (!matchesLabels(term.selector, pod.labels)) return false
  if (term.namespaces.has(pod.namespace)) return true
  return term.namespaceSelector !== undefined && matchesLabels(term.namespaceSelector, namespaceLabels)
}

/** Returns the host ports that the pod's containers use. */
export function hostPorts({ spec }: Pod): HostPort[] {
  const found: HostPort[] = []
  // As in upstream since 1.29, sidecars count because they run alongside the regular containers. Other init containers
  // have exited by then.
  const sidecars = (spec.initContainers ?? []).filter(({ restartPolicy }) => restartPolicy === 'Always')
  for (const { ports = [] } of [...spec.containers, ...sidecars]) {
    for (const { hostPort = 0, hostIP = '', protocol = 'TCP' } of ports) {
      if (hostPort > 0) found.push({ ip: hostIP === '' ? '0.0.0.0' : hostIP, protocol, port: hostPort })
    }
  }
  return found
}

function imagesOf({ spec }: Pod): string[] {
  const found: string[] = []
  for (const { image } of [...(spec.initContainers ?? []), ...spec.containers])
    if (image !== undefined) found.push(withDefaultTag(image))
  return found.slice() // Copying drops the spare capacity that `push` allocated.
}

/** Adds `:latest` to an untagged image name, because the names in a node's status always have a tag. */
function withDefaultTag(image: string): string {
  return image.lastIndexOf(':') <= image.lastIndexOf('/') ? `${image}:latest` : image
}

function compilePreferred(
  preferred: readonly { preference: Parameters<typeof compileTerm>[0]; weight: number }[]
): PodInfo['preferredNodes'] {
  const found: { term: CompiledTerm; weight: number }[] = []
  for (const { preference, weight } of preferred) {
    const term = compileTerm(preference)
    if (term !== undefined && weight !== 0) found.push({ term, weight })
  }
  return found
}

function compileConstraint(constraint: TopologySpreadConstraint, labels: Labels): SpreadConstraint {
  return {
    maxSkew: constraint.maxSkew,
    topologyKey: constraint.topologyKey,
    selector: withLabels(selectorOf(constraint.labelSelector), labels, constraint.matchLabelKeys ?? [], 'in'),
    minDomains: constraint.minDomains ?? 1,
    honorAffinity: (constraint.nodeAffinityPolicy ?? 'Honor') === 'Honor',
    honorTaints: constraint.nodeTaintsPolicy === 'Honor'
  }
}

/** Adds a requirement to the selector for each of `keys`, using the pod's own value of that label. */
function withLabels(selector: Selector, labels: Labels, keys: readonly string[], operator: LabelOperator): Selector {
  const extraRequirements = keys
    .filter(key => Object.hasOwn(labels, key))
    .map(key => ({ key, operator, values: [labels[key] as string] }))
  if (extraRequirements.length === 0 || selector.nothing === true) return selector
  return { requirements: [...selector.requirements, ...extraRequirements] }
}

function compileAffinity(pod: Pod): PodAffinityTerms | undefined {
  const { podAffinity, podAntiAffinity } = pod.spec.affinity ?? {}
  if (podAffinity === undefined && podAntiAffinity === undefined) return undefined
  const required = (terms: readonly PodAffinityTerm[] | undefined): AffinityTerm[] =>
    (terms ?? []).map(term => compileAffinityTerm(pod, term, 0))
  const preferred = (side: typeof podAffinity, sign: 1 | -1): AffinityTerm[] =>
    (side?.preferredDuringSchedulingIgnoredDuringExecution ?? []).map(({ podAffinityTerm, weight }) =>
      compileAffinityTerm(pod, podAffinityTerm, sign * weight)
    )
  const affinityJson = JSON.stringify([podAffinity, podAntiAffinity])
  const { namespace, labels } = pod.metadata
  return {
    // With `matchLabelKeys` or `mismatchLabelKeys`, the terms depend on the pod's own labels, so the key must include
    // them.
    key: JSON.stringify([namespace, affinityJson, affinityJson.includes('atchLabelKeys') ? labels : undefined]),
    affinity: required(podAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    antiAffinity: required(podAntiAffinity?.requiredDuringSchedulingIgnoredDuringExecution),
    preferred: [...preferred(podAffinity, 1), ...preferred(podAntiAffinity, -1)]
  }
}

function compileAffinityTerm(pod: Pod, term: PodAffinityTerm, weight: number): AffinityTerm {
  const labels = pod.metadata.labels ?? noLabels
  let selector = selectorOf(term.labelSelector)
  // The apiserver merges these keys into the selector at creation; merging twice does no harm.
  selector = withLabels(selector, labels, term.matchLabelKeys ?? [], 'in')
  selector = withLabels(selector, labels, term.mismatchLabelKeys ?? [], 'notin')
  const namespaceNames = term.namespaces ?? []
  // A term without namespaces or a namespace selector applies to the pod's own namespace. An empty selector matches all
  // namespaces.
  const usesPodNamespace = namespaceNames.length === 0 && term.namespaceSelector === undefined
  const namespaceSelector = term.namespaceSelector === undefined ? nothing : selectorOf(term.namespaceSelector)
  return {
    topologyKey: term.topologyKey,
    selector,
    namespaces: new Set(usesPodNamespace ? [pod.metadata.namespace ?? ''] : namespaceNames),
    namespaceSelector:
      namespaceSelector.nothing === true
        ? undefined
        : namespaceSelector.requirements.length === 0
          ? everything
          : namespaceSelector,
    weight
  }
}

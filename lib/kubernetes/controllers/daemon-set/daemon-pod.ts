// Daemon pod: a pod of a DaemonSet, made for one node, and which nodes want one. Pure. Upstream's daemonset_util.go.

import type { DaemonSet, Node, Pod, Taint, Toleration } from '../../kinds/index.js'
import { compileRequired, matchesRequired, toleratesTaint } from '../../scheduler/index.js'
import { type NewPod, podOf } from '../pods/pod-control.js'

export const hashLabel = 'controller-revision-hash'
const generationLabel = 'pod-template-generation'
const generationAnnotation = 'deprecated.daemonset.template.generation'
const nameField = 'metadata.name'

export interface Fitness {
  readonly shouldRun: boolean
  readonly mayStay: boolean // A pod that is there already.
}

export function fitnessOf(node: Node, set: DaemonSet): Fitness {
  const { nodeName = '', nodeSelector, affinity, tolerations, hostNetwork } = set.spec.template.spec
  const { name = '', labels = {} } = node.metadata
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  const wanted = compileRequired(nodeSelector, required?.nodeSelectorTerms)
  const isSelected = wanted === undefined || matchesRequired(wanted, { labels, fields: { [nameField]: name } })
  if ((nodeName !== '' && nodeName !== name) || !isSelected) return { shouldRun: false, mayStay: false }
  const tolerated = withDaemonTolerations(tolerations, hostNetwork === true)
  const keepsOff = (effects: readonly string[]): boolean =>
    (node.spec?.taints ?? []).some((taint: Taint) => effects.includes(taint.effect) && !toleratesTaint(tolerated, taint))
  return { shouldRun: !keepsOff(['NoSchedule', 'NoExecute']), mayStay: !keepsOff(['NoExecute']) }
}

/** The scheduler binds it to that node, and to no other. */
export function daemonPod(set: DaemonSet, nodeName: string, hash: string): NewPod {
  const { metadata, spec } = podOf(set, set.spec.template)
  const generation = set.metadata.annotations?.[generationAnnotation]
  const { nodeAffinity } = spec.affinity ?? {}
  const nodeSelectorTerms = [{ matchFields: [{ key: nameField, operator: 'In', values: [nodeName] }] }]
  return {
    metadata: {
      ...metadata,
      labels: { ...metadata.labels, ...(generation === undefined ? {} : { [generationLabel]: generation }), [hashLabel]: hash }
    },
    spec: {
      ...spec,
      tolerations: withDaemonTolerations(spec.tolerations, spec.hostNetwork === true),
      affinity: {
        ...spec.affinity,
        nodeAffinity: { ...nodeAffinity, requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } }
      }
    }
  }
}

/** Where it runs, or will. */
export function nodeOf({ spec }: Pod): string | undefined {
  if ((spec.nodeName ?? '') !== '') return spec.nodeName
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  const field = terms.flatMap(({ matchFields = [] }) => matchFields).find(({ key, operator }) => key === nameField && operator === 'In')
  return field?.values?.length === 1 ? field.values[0] : undefined
}

/** By its hash; or by its generation, for pods of before there were hashes. */
export function isUpdated({ metadata }: Pod, set: DaemonSet, hash: string): boolean {
  const generation = set.metadata.annotations?.[generationAnnotation]
  return metadata.labels?.[hashLabel] === hash || (generation !== undefined && metadata.labels?.[generationLabel] === generation)
}

const troubles: readonly (readonly [key: string, effect: string])[] = [
  ['not-ready', 'NoExecute'],
  ['unreachable', 'NoExecute'],
  ['disk-pressure', 'NoSchedule'],
  ['memory-pressure', 'NoSchedule'],
  ['pid-pressure', 'NoSchedule'],
  ['unschedulable', 'NoSchedule']
]

/** They stay on a node in trouble, and come to it. */
function withDaemonTolerations(own: readonly Toleration[] = [], isOnHostNetwork: boolean): Toleration[] {
  const all = isOnHostNetwork ? [...troubles, ['network-unavailable', 'NoSchedule'] as const] : troubles
  const added = all.map(([key, effect]) => ({ key: `node.kubernetes.io/${key}`, operator: 'Exists', effect }))
  const isSame = (one: Toleration, { key, effect }: Toleration): boolean =>
    one.key === key && one.effect === effect && (one.value ?? '') === '' && one.operator === 'Exists'
  // One that the template has keeps its place, and loses its time limit.
  const replaced = own.map(one => added.find(other => isSame(one, other)) ?? one)
  return [...replaced, ...added.filter(one => !replaced.includes(one))]
}

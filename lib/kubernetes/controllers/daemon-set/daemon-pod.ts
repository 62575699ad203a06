// Pure functions that build a DaemonSet's pod for a node, and decide which nodes should run such a pod. They follow
// upstream's daemonset_util.go.

import type { DaemonSet, Node, Pod, Taint, Toleration } from '../../kinds/index.js'
import { compileRequired, matchesRequired, toleratesTaint } from '../../scheduler/index.js'
import { type NewPod, podFromTemplate } from '../pods/pod-control.js'

export const hashLabel = 'controller-revision-hash'
const generationLabel = 'pod-template-generation'
const generationAnnotation = 'deprecated.daemonset.template.generation'
const nameField = 'metadata.name'

export interface NodeEligibility {
  readonly shouldRun: boolean
  readonly shouldContinueRunning: boolean // Whether a pod that is already on the node may keep running.
}

export function checkNodeEligibility(node: Node, set: DaemonSet): NodeEligibility {
  const { nodeName = '', nodeSelector, affinity, tolerations, hostNetwork } = set.spec.template.spec
  const { name = '', labels = {} } = node.metadata
  const required = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution
  const requirements = compileRequired(nodeSelector, required?.nodeSelectorTerms)
  const isSelected =
    requirements === undefined || matchesRequired(requirements, { labels, fields: { [nameField]: name } })
  if ((nodeName !== '' && nodeName !== name) || !isSelected) return { shouldRun: false, shouldContinueRunning: false }
  const allTolerations = withDaemonTolerations(tolerations, hostNetwork === true)
  const hasUntoleratedTaint = (effects: readonly string[]): boolean =>
    (node.spec?.taints ?? []).some(
      (taint: Taint) => effects.includes(taint.effect) && !toleratesTaint(allTolerations, taint)
    )
  return {
    shouldRun: !hasUntoleratedTaint(['NoSchedule', 'NoExecute']),
    shouldContinueRunning: !hasUntoleratedTaint(['NoExecute'])
  }
}

/** Builds a daemon pod whose node affinity lets the scheduler bind it only to `nodeName`. */
export function buildDaemonPod(set: DaemonSet, nodeName: string, hash: string): NewPod {
  const { metadata, spec } = podFromTemplate(set, set.spec.template)
  const generation = set.metadata.annotations?.[generationAnnotation]
  const { nodeAffinity } = spec.affinity ?? {}
  const nodeSelectorTerms = [{ matchFields: [{ key: nameField, operator: 'In', values: [nodeName] }] }]
  return {
    metadata: {
      ...metadata,
      labels: {
        ...metadata.labels,
        ...(generation === undefined ? {} : { [generationLabel]: generation }),
        [hashLabel]: hash
      }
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

/** Returns the node that the pod is bound to, or else the node that its affinity targets. */
export function targetNodeOf({ spec }: Pod): string | undefined {
  if ((spec.nodeName ?? '') !== '') return spec.nodeName
  const terms = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  const field = terms
    .flatMap(({ matchFields = [] }) => matchFields)
    .find(({ key, operator }) => key === nameField && operator === 'In')
  return field?.values?.length === 1 ? field.values[0] : undefined
}

/**
 * Returns whether the pod has the current template, which is the case if either its revision hash or its legacy
 * template generation matches.
 */
export function isUpdated({ metadata }: Pod, set: DaemonSet, hash: string): boolean {
  const generation = set.metadata.annotations?.[generationAnnotation]
  return (
    metadata.labels?.[hashLabel] === hash ||
    (generation !== undefined && metadata.labels?.[generationLabel] === generation)
  )
}

const toleratedNodeTaints: readonly (readonly [key: string, effect: string])[] = [
  ['not-ready', 'NoExecute'],
  ['unreachable', 'NoExecute'],
  ['disk-pressure', 'NoSchedule'],
  ['memory-pressure', 'NoSchedule'],
  ['pid-pressure', 'NoSchedule'],
  ['unschedulable', 'NoSchedule']
]

/** Adds the tolerations that let daemon pods be scheduled to, and stay on, unhealthy or cordoned nodes. */
function withDaemonTolerations(
  templateTolerations: readonly Toleration[] = [],
  isOnHostNetwork: boolean
): Toleration[] {
  const taints = isOnHostNetwork
    ? [...toleratedNodeTaints, ['network-unavailable', 'NoSchedule'] as const]
    : toleratedNodeTaints
  const added = taints.map(([key, effect]) => ({ key: `node.kubernetes.io/${key}`, operator: 'Exists', effect }))
  const isSame = (toleration: Toleration, { key, effect }: Toleration): boolean =>
    toleration.key === key &&
    toleration.effect === effect &&
    (toleration.value ?? '') === '' &&
    toleration.operator === 'Exists'
  // A matching toleration from the template is replaced in place, which drops its `tolerationSeconds`.
  const replaced = templateTolerations.map(toleration => added.find(other => isSame(toleration, other)) ?? toleration)
  return [...replaced, ...added.filter(toleration => !replaced.includes(toleration))]
}

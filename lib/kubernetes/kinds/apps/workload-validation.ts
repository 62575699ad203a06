// The validation and table columns that the apps/v1 workloads share for their selector, pod template and replica
// counts.

import {
  type ApiObject,
  ageColumn,
  column,
  type FieldError,
  formatSelector,
  type IntOrString,
  type LabelSelector,
  matchesLabels,
  nameColumn,
  selectorOf,
  wideColumn
} from '../../object/index.js'
import type { PodTemplateSpec } from '../core/pod-spec-interfaces.js'
import { checkPodTemplate } from '../core/pod-validation.js'
import { FieldValidator, sortedByKey } from '../field-validator.js'
import type { ScaleMapping } from '../kind.js'

/** Deployments use the rules and error messages of ReplicaSets. */
type Workload = 'DaemonSet' | 'ReplicaSet' | 'StatefulSet'

/** The selector must be present, must not be empty, and must match the template's labels. */
export function checkSelectorAndTemplate(
  validator: FieldValidator,
  selector: LabelSelector | undefined,
  template: PodTemplateSpec,
  workload: Workload = 'ReplicaSet'
): void {
  const errorCount = validator.errors.length
  validator.labelSelector('selector', selector)
  const isSelectorValid = validator.errors.length === errorCount
  if (selector !== undefined) {
    const size = Object.keys(selector.matchLabels ?? {}).length + (selector.matchExpressions ?? []).length
    // Upstream's message says "deployment" even for a ReplicaSet.
    const displayed = workload === 'ReplicaSet' ? 'deployment' : workload.toLowerCase()
    if (size === 0) validator.invalid('selector', selector, `empty selector is invalid for ${displayed}`)
  } else if (workload !== 'DaemonSet') validator.required('selector')
  const { labels } = template.metadata ?? {}
  if (isSelectorValid && !matchesLabels(selectorOf(selector), labels))
    validator.selectorMismatch('template.metadata.labels', labels)
  if (!isSelectorValid && workload !== 'DaemonSet') {
    const { matchLabels, ...others } = selector ?? {}
    const displayed = { ...(matchLabels && { matchLabels: sortedByKey(matchLabels) }), ...others }
    validator.invalid('selector', displayed, workload === 'StatefulSet' ? '' : 'invalid label selector')
    if (workload === 'ReplicaSet') return // Upstream also skips the remaining checks.
  } else validator.within('template', template, checkPodTemplate)
  const { restartPolicy, activeDeadlineSeconds } = template.spec
  if (restartPolicy !== 'Always') validator.notSupported('template.spec.restartPolicy', restartPolicy, ['Always'])
  if (activeDeadlineSeconds !== undefined) {
    validator.forbidden('template.spec.activeDeadlineSeconds', `activeDeadlineSeconds in ${workload} is not Supported`)
  }
}

interface RollingStrategy {
  readonly type: string | undefined
  readonly rollingUpdate: { readonly maxSurge?: IntOrString; readonly maxUnavailable?: IntOrString } | undefined
}

/** Upstream's error messages print its internal type, with Go field names. */
export const toInternalStrategy = ({ type = '', rollingUpdate }: RollingStrategy): object => ({
  Type: type,
  RollingUpdate: rollingUpdate
    ? { MaxUnavailable: rollingUpdate.maxUnavailable ?? 0, MaxSurge: rollingUpdate.maxSurge ?? 0 }
    : null
})

interface Scalable extends ApiObject {
  spec: { replicas?: number; selector: LabelSelector }
  status?: { replicas?: number }
}

export const replicaScale: ScaleMapping<Scalable> = {
  specReplicas: object => object.spec.replicas ?? 0,
  statusReplicas: object => object.status?.replicas ?? 0,
  selector: object => formatSelector(selectorOf(object.spec.selector)),
  setReplicas: (object, replicas) => {
    object.spec.replicas = replicas
  }
}

const replicaSubsetFields = ['fullyLabeledReplicas', 'readyReplicas', 'availableReplicas'] as const

interface Replicated extends ApiObject {
  status?: { replicas: number; observedGeneration?: number; terminatingReplicas?: number } & {
    [name in (typeof replicaSubsetFields)[number]]?: number
  }
}

/**
 * Validates the status of a ReplicaSet or ReplicationController. The fully labeled, ready and available counts may not
 * exceed `replicas`.
 */
export function validateReplicaStatus({ status = { replicas: 0 } }: Replicated): readonly FieldError[] {
  const validator = new FieldValidator('status')
  const { replicas = 0, readyReplicas = 0, availableReplicas = 0 } = status
  for (const name of ['replicas', ...replicaSubsetFields, 'observedGeneration', 'terminatingReplicas'] as const)
    validator.nonNegative(name, status[name])
  for (const name of replicaSubsetFields) {
    const count = status[name] ?? 0
    if (count > replicas) validator.invalid(name, count, 'cannot be greater than status.replicas')
  }
  if (availableReplicas > readyReplicas)
    validator.invalid('availableReplicas', availableReplicas, 'cannot be greater than readyReplicas')
  return validator.errors
}

/** The columns that `-o wide` adds for a pod template. */
export const containerColumns = [
  wideColumn('Containers', 'Names of each container in the template.'),
  wideColumn('Images', 'Images referenced by each container in the template.')
]

/** The columns of ReplicaSets and ReplicationControllers. */
export const replicaColumns = [
  nameColumn,
  column('Desired', 'How many pods there should be.', 'integer'),
  column('Current', 'How many there are.', 'integer'),
  column('Ready', 'How many are ready.', 'integer'),
  ageColumn,
  ...containerColumns,
  wideColumn('Selector', 'The labels of the pods it keeps.')
]

export const containerCells = (template: PodTemplateSpec): [string, string] => [
  template.spec.containers.map(container => container.name).join(','),
  template.spec.containers.map(container => container.image ?? '').join(',')
]

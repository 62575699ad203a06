// Defines the ReplicationController kind, the predecessor of ReplicaSet, which keeps a number of identical pods
// running.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  type Condition,
  dns1123SubdomainErrors,
  type FieldError,
  formatLabelSelector,
  formatSelector,
  matchesLabels,
  selectorOfMap
} from '../../object/index.js'
import { containerCells, replicaColumns, validateReplicaStatus } from '../apps/workload-validation.js'
import { rewordInBytes } from '../declarative-validation.js'
import { defineKind, scaleSubresource, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { defaultPodTemplate } from './pod-defaults.js'
import type { PodTemplateSpec } from './pod-spec-interfaces.js'
import { checkPodTemplate } from './pod-validation.js'
import { workloadWarnings } from './pod-warnings.js'

export interface ReplicationController extends ApiObject {
  spec: ReplicationControllerSpec
  status?: ReplicationControllerStatus
}

export interface ReplicationControllerSpec {
  minReadySeconds?: number
  replicas?: number
  selector?: Record<string, string>
  template?: PodTemplateSpec
}

export interface ReplicationControllerStatus {
  availableReplicas?: number
  conditions?: Condition[]
  fullyLabeledReplicas?: number
  observedGeneration?: number
  readyReplicas?: number
  replicas: number
}

export const replicationControllerKind: Kind<ReplicationController> = defineKind<ReplicationController>({
  ...names.replicationControllers,
  orphansDependents: true,
  subresources: [scaleSubresource, statusSubresource('ReplicationController')],
  overridesForGates: gates => (gates.has('ReplicationControllerLongName') ? { validateName: validateLongName } : {}),
  defaults: defaultController,
  prepareForCreate: controller => {
    controller.status = { replicas: 0 }
  },
  generationChanged: specChanged,
  validate: validateController,
  validateStatusUpdate: validateReplicaStatus,
  warnings: (controller, old) => {
    const { template } = controller.spec
    if (template === undefined || (old !== undefined && !specChanged(controller, old))) return []
    return workloadWarnings(controller.metadata.name, template, old === undefined)
  },
  selectableFields: ['status.replicas'],
  fields: ({ status }) => ({ 'status.replicas': String(status?.replicas ?? 0) }),
  columns: replicaColumns,
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.replicas ?? 0,
    status?.replicas ?? 0,
    status?.readyReplicas ?? 0,
    age(metadata.creationTimestamp, nowMs),
    ...containerCells(spec.template ?? { spec: { containers: [] } }),
    formatLabelSelector({ matchLabels: spec.selector ?? {} })
  ],
  scale: {
    specReplicas: ({ spec }) => spec.replicas ?? 0,
    statusReplicas: ({ status }) => status?.replicas ?? 0,
    selector: ({ spec }) => formatSelector(selectorOfMap(spec.selector)),
    setReplicas: ({ spec }, replicas) => {
      spec.replicas = replicas
    }
  }
})

/** Checks the full name only. A `generateName` prefix is not checked by itself. */
const validateLongName = (name: string, isPrefix: boolean): string[] =>
  isPrefix ? [] : dns1123SubdomainErrors(name).map(rewordInBytes)

/** The labels and the selector default to the labels of the template. */
function defaultController(controller: ReplicationController): void {
  controller.spec ??= {}
  controller.status ??= { replicas: 0 }
  const { metadata, spec } = controller
  if (spec.template !== undefined) defaultPodTemplate(spec.template)
  const labels = spec.template?.metadata?.labels
  if (labels !== undefined) {
    if (Object.keys(spec.selector ?? {}).length === 0) spec.selector = { ...labels }
    if (Object.keys(metadata?.labels ?? {}).length === 0) controller.metadata = { ...metadata, labels: { ...labels } }
  }
  spec.replicas ??= 1
}

function validateController({ spec }: ReplicationController, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  validator.nonNegative('minReadySeconds', spec.minReadySeconds)
  const { selector = {}, template } = spec
  if (Object.keys(selector).length === 0) validator.required('selector')
  validator.nonNegative('replicas', spec.replicas)
  if (template === undefined) {
    validator.required('template')
    return validator.errors
  }
  const { labels } = template.metadata ?? {}
  if (!matchesLabels(selectorOfMap(selector), labels)) validator.selectorMismatch('template.metadata.labels', labels)
  validator.within('template', template, checkPodTemplate)
  const { restartPolicy, activeDeadlineSeconds } = template.spec
  if (restartPolicy !== 'Always') validator.notSupported('template.spec.restartPolicy', restartPolicy, ['Always'])
  if (activeDeadlineSeconds !== undefined) {
    validator.forbidden(
      'template.spec.activeDeadlineSeconds',
      'activeDeadlineSeconds in ReplicationController is not Supported'
    )
  }
  return validator.errors
}

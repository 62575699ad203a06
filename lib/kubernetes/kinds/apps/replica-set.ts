// Defines the ReplicaSet kind, which keeps a number of identical pods running.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  type Condition,
  type FieldError,
  formatLabelSelector,
  type LabelSelector
} from '../../object/index.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import type { PodTemplateSpec } from '../core/pod-spec-interfaces.js'
import { workloadWarnings } from '../core/pod-warnings.js'
import { defineKind, scaleSubresource, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { validateImmutable } from '../validation.js'
import {
  checkSelectorAndTemplate,
  containerCells,
  replicaColumns,
  replicaScale,
  validateReplicaStatus
} from './workload-validation.js'

export interface ReplicaSet extends ApiObject {
  spec: ReplicaSetSpec
  status?: ReplicaSetStatus
}

export interface ReplicaSetSpec {
  minReadySeconds?: number
  replicas?: number
  selector: LabelSelector
  template: PodTemplateSpec
}

export interface ReplicaSetStatus {
  availableReplicas?: number
  conditions?: Condition[]
  fullyLabeledReplicas?: number
  observedGeneration?: number
  readyReplicas?: number
  replicas: number
  terminatingReplicas?: number
}

export const replicaSetKind: Kind<ReplicaSet> = defineKind<ReplicaSet>({
  ...names.replicaSets,
  subresources: [scaleSubresource, statusSubresource('ReplicaSet')],
  defaults: set => {
    set.spec ??= {} as ReplicaSetSpec
    set.status ??= { replicas: 0 }
    set.spec.template ??= { spec: { containers: [] } }
    defaultPodTemplate(set.spec.template)
    set.spec.replicas ??= 1
  },
  prepareForCreate: set => {
    set.status = { replicas: 0 }
  },
  generationChanged: specChanged,
  validate: validateReplicaSet,
  validateUpdate: (set, old) => validateImmutable('spec.selector', set.spec.selector, old.spec.selector),
  validateStatusUpdate: validateReplicaStatus,
  warnings: (set, old) =>
    old !== undefined && !specChanged(set, old)
      ? []
      : workloadWarnings(set.metadata.name, set.spec.template, old === undefined),
  columns: replicaColumns,
  cells: (set, nowMs) => [
    set.metadata.name ?? '',
    set.spec.replicas ?? 0,
    set.status?.replicas ?? 0,
    set.status?.readyReplicas ?? 0,
    age(set.metadata.creationTimestamp, nowMs),
    ...containerCells(set.spec.template),
    formatLabelSelector(set.spec.selector)
  ],
  scale: replicaScale
})

function validateReplicaSet({ spec }: ReplicaSet, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  validator.nonNegative('replicas', spec.replicas)
  validator.nonNegative('minReadySeconds', spec.minReadySeconds)
  checkSelectorAndTemplate(validator, spec.selector, spec.template)
  return validator.errors
}

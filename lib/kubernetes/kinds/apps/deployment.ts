// Defines the Deployment kind, which runs a number of identical pods and replaces them gradually when the template
// changes.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  type FieldError,
  formatSelector,
  type IntOrString,
  type LabelSelector,
  nameColumn,
  selectorOf,
  semanticEqual,
  wideColumn
} from '../../object/index.js'
import { defaultPodTemplate } from '../core/pod-defaults.js'
import type { PodTemplateSpec } from '../core/pod-spec-interfaces.js'
import { workloadWarnings } from '../core/pod-warnings.js'
import { defineKind, keepAllButStatus, keepMetadata, scaleSubresource, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import {
  checkAtMost100Percent,
  checkCountOrPercent,
  checkNotDecremented,
  intOrPercentValue,
  validateImmutable
} from '../validation.js'
import {
  checkSelectorAndTemplate,
  containerCells,
  containerColumns,
  replicaScale,
  toInternalStrategy
} from './workload-validation.js'

export interface Deployment extends ApiObject {
  spec: DeploymentSpec
  status?: DeploymentStatus
}

export interface DeploymentSpec {
  minReadySeconds?: number
  paused?: boolean
  progressDeadlineSeconds?: number
  replicas?: number
  revisionHistoryLimit?: number
  selector: LabelSelector
  strategy?: DeploymentStrategy
  template: PodTemplateSpec
}

export interface DeploymentStrategy {
  type?: string // RollingUpdate, Recreate
  rollingUpdate?: { maxSurge?: IntOrString; maxUnavailable?: IntOrString }
}

export interface DeploymentStatus {
  availableReplicas?: number
  collisionCount?: number
  conditions?: Condition[]
  observedGeneration?: number
  readyReplicas?: number
  replicas?: number
  terminatingReplicas?: number
  unavailableReplicas?: number
  updatedReplicas?: number
}

export const deploymentKind: Kind<Deployment> = defineKind<Deployment>({
  ...names.deployments,
  statusResetFields: { 'f:spec': {}, 'f:metadata': { 'f:labels': {} } },
  subresources: [scaleSubresource, statusSubresource('Deployment')],
  defaults: defaultDeployment,
  prepareForStatusUpdate: (deployment, old) => {
    keepAllButStatus(deployment, old)
    keepMetadata(deployment, old, ['labels'])
  },
  // Upstream also increments the generation when annotations change. The revision is stored in an annotation.
  generationChanged: (deployment, old) =>
    !semanticEqual(deployment.spec, old.spec) ||
    !semanticEqual(deployment.metadata.annotations, old.metadata.annotations),
  validate: validateDeployment,
  validateUpdate: (deployment, old) => validateImmutable('spec.selector', deployment.spec.selector, old.spec.selector),
  validateStatusUpdate: validateDeploymentStatus,
  warnings: ({ metadata, spec }, old) =>
    old !== undefined && semanticEqual(spec, old.spec)
      ? []
      : workloadWarnings(metadata.name, spec.template, old === undefined),
  columns: [
    nameColumn,
    column('Ready', 'Number of the pod with ready state'),
    column('Up-to-date', 'Pods of the newest template.', 'string'),
    column('Available', 'Pods ready for long enough.', 'string'),
    ageColumn,
    ...containerColumns,
    wideColumn('Selector', 'The labels of the pods it keeps.')
  ],
  cells: (deployment, nowMs) => [
    deployment.metadata.name ?? '',
    `${deployment.status?.readyReplicas ?? 0}/${deployment.spec.replicas ?? 0}`,
    deployment.status?.updatedReplicas ?? 0,
    deployment.status?.availableReplicas ?? 0,
    age(deployment.metadata.creationTimestamp, nowMs),
    ...containerCells(deployment.spec.template),
    formatSelector(selectorOf(deployment.spec.selector))
  ],
  scale: replicaScale
})

const progressDeadlineSeconds = 600
const revisionHistoryLimit = 10

function defaultDeployment(deployment: Deployment): void {
  deployment.spec ??= {} as DeploymentSpec
  deployment.status ??= {}
  const { spec } = deployment
  spec.template ??= { spec: { containers: [] } }
  defaultPodTemplate(spec.template)
  spec.replicas ??= 1
  spec.strategy ??= {}
  spec.strategy.type ||= 'RollingUpdate'
  if (spec.strategy.type === 'RollingUpdate') {
    spec.strategy.rollingUpdate ??= {}
    spec.strategy.rollingUpdate.maxUnavailable ??= '25%'
    spec.strategy.rollingUpdate.maxSurge ??= '25%'
  }
  spec.revisionHistoryLimit ??= revisionHistoryLimit
  spec.progressDeadlineSeconds ??= progressDeadlineSeconds
}

/**
 * The annotation `deprecated.deployment.rollback.to` holds a field of older API versions, and upstream validates it as
 * that field.
 */
function checkRollback(validator: FieldValidator, revision: string | undefined): void {
  if (!revision) return
  if (/^[-+]?\d+$/.test(revision)) validator.nonNegative('rollback.version', Number(revision))
  else
    validator.invalid('rollback.version', revision, 'the annotation deprecated.deployment.rollback.to must be a number')
}

function validateDeployment({ metadata, spec }: Deployment, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  checkRollback(validator, metadata.annotations?.['deprecated.deployment.rollback.to'])
  validator.nonNegative('replicas', spec.replicas)
  checkSelectorAndTemplate(validator, spec.selector, spec.template)
  checkStrategy(validator, spec.strategy ?? {})
  validator.nonNegative('minReadySeconds', spec.minReadySeconds)
  validator.nonNegative('revisionHistoryLimit', spec.revisionHistoryLimit)
  validator.nonNegative('progressDeadlineSeconds', spec.progressDeadlineSeconds)
  const { progressDeadlineSeconds: seconds } = spec
  if (seconds !== undefined && seconds <= (spec.minReadySeconds ?? 0)) {
    validator.invalid('progressDeadlineSeconds', seconds, 'must be greater than minReadySeconds')
  }
  return validator.errors
}

const strategies = ['Recreate', 'RollingUpdate']

function checkStrategy(validator: FieldValidator, { type, rollingUpdate }: DeploymentStrategy): void {
  if (type === 'Recreate') {
    if (rollingUpdate === undefined) return
    return validator.forbidden('strategy.rollingUpdate', "may not be specified when strategy `type` is 'Recreate'")
  }
  if (type !== 'RollingUpdate')
    return validator.notSupported('strategy', toInternalStrategy({ type, rollingUpdate }), strategies)
  const { maxUnavailable, maxSurge } = rollingUpdate ?? {}
  validator.enter('strategy.rollingUpdate')
  checkCountOrPercent(validator, 'maxUnavailable', maxUnavailable)
  checkCountOrPercent(validator, 'maxSurge', maxSurge)
  if (intOrPercentValue(maxUnavailable) === 0 && intOrPercentValue(maxSurge) === 0) {
    validator.invalid('maxUnavailable', maxUnavailable, 'may not be 0 when `maxSurge` is 0')
  }
  checkAtMost100Percent(validator, 'maxUnavailable', maxUnavailable)
  validator.leave()
}

const countFields = [
  'observedGeneration',
  'replicas',
  'updatedReplicas',
  'readyReplicas',
  'availableReplicas',
  'unavailableReplicas'
] as const
const replicaSubsetFields = ['updatedReplicas', 'readyReplicas', 'availableReplicas'] as const

function validateDeploymentStatus({ status = {} }: Deployment, old: Deployment): readonly FieldError[] {
  const validator = new FieldValidator('status')
  for (const name of countFields) validator.nonNegative(name, status[name])
  validator.nonNegative('terminatingReplicas', status.terminatingReplicas)
  validator.nonNegative('collisionCount', status.collisionCount)
  for (const name of replicaSubsetFields) {
    const count = status[name] ?? 0
    if (count > (status.replicas ?? 0)) validator.invalid(name, count, 'cannot be greater than status.replicas')
  }
  if ((status.availableReplicas ?? 0) > (status.readyReplicas ?? 0)) {
    validator.invalid('availableReplicas', status.availableReplicas, 'cannot be greater than readyReplicas')
  }
  checkNotDecremented(validator, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return validator.errors
}

// Defines the Deployment kind, which runs a number of identical pods and replaces them gradually when the template changes.

import type { Gates } from '../../gates/index.js'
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
import type { PodTemplateSpec } from '../core/pod-spec.js'
import { workloadWarnings } from '../core/pod-warnings.js'
import { defineKind, keepAllButStatus, keepMetadata, scaleSubresource, statusSubresource } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { amountOf, checkAtMostWhole, checkCountOrPercent, checkNotDecremented, immutable } from '../validation.js'
import { checkSelectorAndTemplate, containerCells, containerColumns, replicaScale, shownStrategy } from './workload-validation.js'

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
  statusResets: { 'f:spec': {}, 'f:metadata': { 'f:labels': {} } },
  subresources: [scaleSubresource, statusSubresource('Deployment')],
  defaults: defaultDeployment,
  prepareForStatusUpdate: (deployment, old) => {
    keepAllButStatus(deployment, old)
    keepMetadata(deployment, old, ['labels'])
  },
  // Upstream also increments the generation when annotations change. The revision is stored in an annotation.
  generationChanged: (deployment, old) =>
    !semanticEqual(deployment.spec, old.spec) || !semanticEqual(deployment.metadata.annotations, old.metadata.annotations),
  validate: validateDeployment,
  validateUpdate: (deployment, old) => immutable('spec.selector', deployment.spec.selector, old.spec.selector),
  validateStatusUpdate: validateDeploymentStatus,
  warnings: ({ metadata, spec }, old) =>
    old !== undefined && semanticEqual(spec, old.spec) ? [] : workloadWarnings(metadata.name, spec.template, old === undefined),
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

/** The annotation `deprecated.deployment.rollback.to` holds a field of older API versions, and upstream validates it as that field. */
function checkRollback(faults: Faults, revision: string | undefined): void {
  if (!revision) return
  if (/^[-+]?\d+$/.test(revision)) faults.nonNegative('rollback.version', Number(revision))
  else faults.invalid('rollback.version', revision, 'the annotation deprecated.deployment.rollback.to must be a number')
}

function validateDeployment({ metadata, spec }: Deployment, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  checkRollback(faults, metadata.annotations?.['deprecated.deployment.rollback.to'])
  faults.nonNegative('replicas', spec.replicas)
  checkSelectorAndTemplate(faults, spec.selector, spec.template)
  checkStrategy(faults, spec.strategy ?? {})
  faults.nonNegative('minReadySeconds', spec.minReadySeconds)
  faults.nonNegative('revisionHistoryLimit', spec.revisionHistoryLimit)
  faults.nonNegative('progressDeadlineSeconds', spec.progressDeadlineSeconds)
  const { progressDeadlineSeconds: seconds } = spec
  if (seconds !== undefined && seconds <= (spec.minReadySeconds ?? 0)) {
    faults.invalid('progressDeadlineSeconds', seconds, 'must be greater than minReadySeconds')
  }
  return faults.errors
}

const strategies = ['Recreate', 'RollingUpdate']

function checkStrategy(faults: Faults, { type, rollingUpdate }: DeploymentStrategy): void {
  if (type === 'Recreate') {
    if (rollingUpdate === undefined) return
    return faults.forbidden('strategy.rollingUpdate', "may not be specified when strategy `type` is 'Recreate'")
  }
  if (type !== 'RollingUpdate') return faults.notSupported('strategy', shownStrategy({ type, rollingUpdate }), strategies)
  const { maxUnavailable, maxSurge } = rollingUpdate ?? {}
  faults.enter('strategy.rollingUpdate')
  checkCountOrPercent(faults, 'maxUnavailable', maxUnavailable)
  checkCountOrPercent(faults, 'maxSurge', maxSurge)
  if (amountOf(maxUnavailable) === 0 && amountOf(maxSurge) === 0) {
    faults.invalid('maxUnavailable', maxUnavailable, 'may not be 0 when `maxSurge` is 0')
  }
  checkAtMostWhole(faults, 'maxUnavailable', maxUnavailable)
  faults.leave()
}

const counts = ['observedGeneration', 'replicas', 'updatedReplicas', 'readyReplicas', 'availableReplicas', 'unavailableReplicas'] as const
const parts = ['updatedReplicas', 'readyReplicas', 'availableReplicas'] as const

function validateDeploymentStatus({ status = {} }: Deployment, old: Deployment): readonly FieldError[] {
  const faults = new Faults('status')
  for (const name of counts) faults.nonNegative(name, status[name])
  faults.nonNegative('terminatingReplicas', status.terminatingReplicas)
  faults.nonNegative('collisionCount', status.collisionCount)
  for (const name of parts) {
    const count = status[name] ?? 0
    if (count > (status.replicas ?? 0)) faults.invalid(name, count, 'cannot be greater than status.replicas')
  }
  if ((status.availableReplicas ?? 0) > (status.readyReplicas ?? 0)) {
    faults.invalid('availableReplicas', status.availableReplicas, 'cannot be greater than readyReplicas')
  }
  checkNotDecremented(faults, 'collisionCount', status.collisionCount, old.status?.collisionCount)
  return faults.errors
}

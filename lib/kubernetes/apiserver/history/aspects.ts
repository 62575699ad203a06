// Summarizes an object as its aspects: the few values whose changes people ask about. The history keeps these, and
// never an object's data.
//
// Every kind has `terminating`, `finalizers`, `owner`, `spec` (the generation), `replicas`, `suspended`, `phase` and
// some conditions, as far as it has those fields. `labels` and `template` have no value, and only change. So does
// `annotations`, which says that a new generation has the same spec.

import type {
  CronJob,
  CustomResourceDefinition,
  DaemonSet,
  Deployment,
  Job,
  Lease,
  Node,
  Pod,
  Service,
  StatefulSet,
  Taint
} from '../../kinds/index.js'
import {
  type ApiObject,
  type Condition,
  controllerOf,
  deepEqual,
  findCondition,
  readJson,
  writeJson
} from '../../object/index.js'
import { type SpecChanges, SpecDiff } from './spec-changes.js'

type Values = Record<string, string>

export interface Aspects {
  readonly values: Values
  /** The aspects that have no value are compared as text, because a verb may change the old object in place. */
  readonly labels?: string | undefined
  readonly template?: string
  /** The spec without its template. The two are kept apart, so that scaling does not parse the template. */
  readonly settings?: string
}

/** The fields that many kinds share. A custom resource may give them any type. */
interface CommonFields {
  readonly spec?: {
    readonly replicas?: unknown
    readonly template?: unknown
    readonly suspend?: unknown
    readonly paused?: unknown
  }
  readonly status?: { readonly phase?: unknown; readonly conditions?: unknown; readonly observedGeneration?: unknown }
}

const conditionTypes = new Set([
  'Ready',
  'Available',
  'Complete',
  'Failed',
  'MemoryPressure',
  'DiskPressure',
  'PIDPressure'
])
const valueLengthMax = 256

const addKindValues = new Map<string, (values: Values, object: never) => void>([
  ['Pod', addPodValues],
  ['Node', addNodeValues],
  ['Service', addServiceValues],
  ['Deployment.apps', (values, { spec }: Deployment) => setNumber(values, 'historyLimit', spec.revisionHistoryLimit)],
  ['StatefulSet.apps', addStatefulSetValues],
  ['DaemonSet.apps', (values, { spec }: DaemonSet) => setText(values, 'updateStrategy', spec.updateStrategy?.type)],
  ['Job.batch', addJobValues],
  ['CronJob.batch', (values, { spec }: CronJob) => setText(values, 'schedule', spec.schedule)],
  ['Lease.coordination.k8s.io', (values, { spec }: Lease) => setText(values, 'holder', spec?.holderIdentity)],
  [
    'CustomResourceDefinition.apiextensions.k8s.io',
    (values, { spec }: CustomResourceDefinition) => setText(values, 'shortNames', spec.names?.shortNames?.join(','))
  ]
])

/**
 * `kind` includes the group. A write to the status can change neither labels nor a spec, so those are then skipped.
 */
export function aspectsOf(kind: string, object: ApiObject, isStatusWrite: boolean): Aspects {
  const { metadata } = object
  const { spec, status } = object as CommonFields
  const values: Values = {}
  if (metadata.deletionTimestamp !== undefined) values.terminating = 'true'
  setText(values, 'finalizers', metadata.finalizers?.join(','))
  const owner = controllerOf(object)
  if (owner !== undefined) setText(values, 'owner', `${owner.kind}/${owner.name}`)
  if (metadata.generation !== undefined && kind !== 'Pod') values.spec = String(metadata.generation)
  if (typeof spec?.replicas === 'number') values.replicas = String(spec.replicas)
  if (spec?.suspend === true || spec?.paused === true) values.suspended = 'true'
  setText(values, 'phase', status?.phase)
  if (Array.isArray(status?.conditions)) addConditions(values, status.conditions)
  addKindValues.get(kind)?.(values, object as never)
  if (isStatusWrite) return { values }
  const labels = JSON.stringify(metadata.labels)
  // A Lease is renewed all the time, and its holder is all that matters.
  if (spec === undefined || kind === 'Lease.coordination.k8s.io') return { values, labels }
  if (spec?.template === undefined) return { values, labels, settings: writeJson(spec) }
  return { values, labels, template: writeJson(spec.template), settings: writeJson({ ...spec, template: undefined }) }
}

export interface AspectChanges extends SpecChanges {
  /** The names of the aspects that differ. */
  readonly changes: string[]
}

/** The result has `fields` if the spec or the generation has changed. */
export function compareAspects(kind: string, before: Aspects, after: Aspects): AspectChanges {
  const changes = changedValues(before.values, after.values)
  if (!isSameJson(before.labels, after.labels)) changes.push('labels')
  const isNewGeneration = changes.includes('spec')
  if (!isNewGeneration && before.template === after.template && before.settings === after.settings) return { changes }
  const diff = new SpecDiff()
  if (before.template !== after.template) diff.compare('template', parse(before.template), parse(after.template))
  if (diff.count > 0) changes.push('template')
  if (before.settings !== after.settings) diff.compare('', parse(before.settings) ?? {}, parse(after.settings) ?? {})
  if (diff.count === 0 && !isNewGeneration) return { changes }
  // A Deployment's generation also counts changes of its annotations.
  if (diff.count === 0 && kind === 'Deployment.apps') changes.push('annotations')
  return { changes, ...diff.changes }
}

function changedValues(before: Values, after: Values): string[] {
  const changes: string[] = []
  for (const name in after) if (after[name] !== before[name]) changes.push(name)
  for (const name in before) if (after[name] === undefined) changes.push(name)
  // A deletion raises the generation, although it leaves the spec as it is.
  return changes.includes('terminating') ? changes.filter(name => name !== 'spec' && name !== 'edits') : changes
}

const parse = (text: string | undefined): unknown => (text === undefined ? undefined : readJson(text))

/** Clients choose the order of fields, so different texts may hold the same value. */
const isSameJson = (a: string | undefined, b: string | undefined): boolean =>
  a === b || deepEqual(parse(a) ?? {}, parse(b) ?? {})

function setText(values: Values, name: string, value: unknown): void {
  if (typeof value === 'string' && value !== '') values[name] = value.slice(0, valueLengthMax)
}

function setNumber(values: Values, name: string, value: number | undefined): void {
  if (value !== undefined) values[name] = String(value)
}

function addStatefulSetValues(values: Values, { spec }: StatefulSet): void {
  const { type, rollingUpdate } = spec.updateStrategy ?? {}
  setText(
    values,
    'updateStrategy',
    rollingUpdate?.partition === undefined ? type : `${type} with partition ${rollingUpdate.partition}`
  )
  setNumber(values, 'firstOrdinal', spec.ordinals?.start)
}

function addJobValues(values: Values, { spec, status }: Job): void {
  setNumber(values, 'parallelism', spec.parallelism)
  setNumber(values, 'deadline', spec.activeDeadlineSeconds)
  for (const type of ['FailureTarget', 'SuccessCriteriaMet'])
    setText(values, type, findCondition(status?.conditions, type)?.status)
}

function addConditions(values: Values, conditions: readonly (Condition | null)[]): void {
  for (const condition of conditions) {
    if (conditionTypes.has(condition?.type ?? '')) setText(values, condition?.type ?? '', condition?.status)
    else if (condition?.type === 'Progressing' && condition.status === 'False') values.Progressing = 'False'
  }
}

function addPodValues(values: Values, { metadata, spec, status }: Pod): void {
  if ((metadata.deletionGracePeriodSeconds ?? 0) > 0) values.grace = String(metadata.deletionGracePeriodSeconds)
  if (spec.terminationGracePeriodSeconds === 0) values.graceless = 'true'
  setText(values, 'node', spec.nodeName)
  // A pod's generation also counts its deletion, so it is not its `spec` aspect. It is kept from the first edit on.
  if ((metadata.generation ?? 1) > 1 && metadata.deletionTimestamp === undefined)
    values.edits = String(metadata.generation)
  if (spec.schedulerName !== 'default-scheduler') setText(values, 'scheduler', spec.schedulerName)
  setText(values, 'gates', spec.schedulingGates?.map(({ name }) => name).join(','))
  let restarts = 0
  for (const { restartCount } of status?.initContainerStatuses ?? []) restarts += restartCount ?? 0
  for (const { restartCount } of status?.containerStatuses ?? []) restarts += restartCount ?? 0
  if (restarts > 0) values.restarts = String(restarts)
}

function addNodeValues(values: Values, { spec }: Node): void {
  const keysOf = (effect: Taint['effect']) =>
    spec?.taints?.flatMap(taint => (taint.effect === effect ? [taint.key] : [])).join(',')
  setText(values, 'NoExecute', keysOf('NoExecute'))
  setText(values, 'NoSchedule', keysOf('NoSchedule'))
  if (spec?.taints?.some(({ key }) => key === 'node.kubernetes.io/out-of-service') === true)
    values.outOfService = 'true'
  if (spec?.unschedulable === true) values.unschedulable = 'true'
}

function addServiceValues(values: Values, { spec }: Service): void {
  const requirements = Object.entries(spec.selector ?? {}).map(([key, value]) => `${key}=${value}`)
  setText(values, 'selector', requirements.sort().join(','))
  setText(values, 'targetPorts', spec.ports?.map(({ targetPort, protocol }) => `${targetPort}/${protocol}`).join(','))
  if (spec.publishNotReadyAddresses === true) values.publishesNotReady = 'true'
}

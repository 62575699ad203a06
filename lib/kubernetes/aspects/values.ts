// Summarizes an object as its aspects: the few values whose changes people ask about. The history keeps these, and
// never an object's data.
//
// Every kind has `terminating`, `finalizers`, `owner`, `spec` (the generation), `replicas`, `suspended`, `phase` and
// some conditions, as far as it has those fields.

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
} from '../kinds/index.js'
import { type ApiObject, type Condition, controllerOf, findCondition } from '../object/index.js'

type Values = Record<string, string>

/** The fields that many kinds share. A custom resource may give them any type. */
interface CommonFields {
  readonly spec?: {
    readonly replicas?: unknown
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

/** `kind` includes the group. */
export function aspectValuesOf(kind: string, object: ApiObject): Values {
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
  return values
}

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

// Determines whether a spec works, and whether the operator reports in a status why it does not apply a spec.

import { type ApiObject, isCustomResource, isMap } from '../../../../kubernetes/object/index.js'
import type { StepSample } from '../fault-free-reference.js'
import type { NormalizedRun } from '../normalized-run.js'
import { describeFailingRequest } from '../offending-write.js'
import { describeLateMount } from './late-mounts.js'

export const errorTextPattern =
  /invalid|immutable|unsupported|not (?:supported|allowed|permitted|found|possible)|can(?:no|')t|unable|refus|reject|forbid|denied|error|fail|ignor|degrad/i

/** The user's custom objects are those that the operator did not create. */
export const isUserObject = (normalized: NormalizedRun, object: ApiObject): boolean =>
  isCustomResource(object) && normalized.lifetimeOf(object)?.creation === undefined

export const isUserKey = ({ normalized, state }: StepSample, key: string): boolean =>
  state.get(key)?.objects.some(object => isUserObject(normalized, object)) === true

export const userObjectsIn = ({ normalized, step }: StepSample): ApiObject[] =>
  step.objects.filter(object => isUserObject(normalized, object))

/** Returns the texts in the statuses of the user's objects that report a problem. */
export function statusErrorsIn(sample: StepSample): string[] {
  const texts = (value: unknown): string[] => {
    if (typeof value === 'string') return [value]
    if (Array.isArray(value)) return value.flatMap(texts)
    if (!isMap(value)) return []
    const { type, status, reason, message } = value
    if (typeof type !== 'string' || typeof status !== 'string') return Object.values(value).flatMap(texts)
    // A condition such as Degraded=False reports that all is well.
    if (status === 'False' && errorTextPattern.test(type)) return []
    return [`${type}=${status}${reason ? `, ${reason}` : ''}${message ? `: ${message}` : ''}`]
  }
  const { names } = sample.normalized
  return userObjectsIn(sample)
    .flatMap(object => texts((object as { status?: unknown }).status))
    .filter(text => errorTextPattern.test(text))
    .map(text => names.normalizeText(names.withoutSecrets(text), new Set(sample.normalized.lifetimes.keys())))
}

/** Returns a problem that the status reports in `sample`, but in none of the others. */
export function findNewStatusError(sample: StepSample, ...others: readonly StepSample[]): string | undefined {
  const otherErrors = others.flatMap(statusErrorsIn)
  return statusErrorsIn(sample).find(text => !otherErrors.includes(text))
}

interface Workload extends ApiObject {
  readonly spec?: { readonly replicas?: number }
  readonly status?: {
    readonly readyReplicas?: number
    readonly phase?: string
    readonly conditions?: readonly Record<string, unknown>[]
  }
}

export function isUnready({ apiVersion, kind, spec, status }: Workload): boolean {
  if (apiVersion === 'apps/v1' && ['Deployment', 'StatefulSet'].includes(kind))
    return (status?.readyReplicas ?? 0) < (spec?.replicas ?? 0)
  if (apiVersion !== 'v1' || kind !== 'Pod' || status?.phase === 'Succeeded') return false
  return status?.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') !== true
}

const childrenIn = ({ normalized, state }: StepSample): string[] =>
  [...state]
    .filter(([, { objects }]) => objects.some(object => normalized.lifetimeOf(object)?.creation !== undefined))
    .map(([key]) => key)

/**
 * Returns the step's last request that was invalid or forbidden. Conflict and NotFound errors are ignored, because they
 * are normal.
 */
export const lastRejectedRequest = ({ step }: StepSample) =>
  step.requests.findLast(({ code }) => code === 400 || code === 403 || code === 422)

/**
 * Returns whether the spec in `sample` does not work, by comparing it with `baseline`, which is the result of a
 * different spec.
 */
export function isSpecBroken(sample: StepSample, baseline: StepSample): boolean {
  const unready = ({ step }: StepSample): number => step.objects.filter(isUnready).length
  const isRejected = lastRejectedRequest(sample) !== undefined && lastRejectedRequest(baseline) === undefined
  return isRejected || unready(sample) > unready(baseline) || findNewStatusError(sample, baseline) !== undefined
}

/**
 * Describes why a spec does not work, unless the operator explains that itself or the spec refers to an object that
 * kabuki made up.
 */
export function describeSilentFailure(sample: StepSample, baseline: StepSample): string | undefined {
  const { normalized, step } = sample
  if (!isSpecBroken(sample, baseline))
    return describeLateMount(baseline) === undefined ? describeLateMount(sample) : undefined
  const specs = JSON.stringify(userObjectsIn(sample).map(object => (object as Workload).spec))
  if (findNewStatusError(sample, baseline) !== undefined || specs.includes('"kabuki')) return undefined
  // A pod that is not ready says little by itself, because it may need more nodes.
  const missing = childrenIn(baseline).find(key => !sample.state.has(key))
  return describeFailingRequest(normalized, step) ?? (missing && `${missing} is missing`)
}

/**
 * Returns whether the operator may have stopped before creating all children. An operator that cannot parse a value may
 * stop halfway and only log an error.
 */
export function mayHaveGivenUp(fresh: StepSample, baseline: StepSample, isGuess: boolean): boolean {
  const [children, baselineChildren] = [childrenIn(fresh), childrenIn(baseline)]
  if (children.length >= baselineChildren.length || !children.every(key => baselineChildren.includes(key))) return false
  const hasLostPods = hasPods(baseline) && !hasPods(fresh) && statusFieldCount(fresh) < statusFieldCount(baseline)
  return children.length === 0 || isGuess || hasLostPods
}

const hasPods = ({ step }: StepSample): boolean => step.objects.some(({ kind }) => kind === 'Pod')

const statusFieldCount = (sample: StepSample): number =>
  userObjectsIn(sample)
    .flatMap(object => [...(sample.state.get(sample.normalized.names.key(object))?.fields.keys() ?? [])])
    .filter(path => path.startsWith('.status')).length

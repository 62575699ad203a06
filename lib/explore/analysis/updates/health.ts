// Determines whether a spec works, and whether the operator reports in a status why it does not apply a spec.

import { type ApiObject, isCustom, isMap } from '../../../kubernetes/object/index.js'
import type { Reading } from '../reading.js'
import type { Sample } from '../reference.js'

export const trouble =
  /invalid|immutable|unsupported|not (?:supported|allowed|permitted|found|possible)|can(?:no|')t|unable|refus|reject|forbid|denied|error|fail|ignor|degrad/i

/** The user's custom objects are those that the operator did not create. */
export const isUsers = (reading: Reading, object: ApiObject): boolean => isCustom(object) && reading.lifeOf(object)?.creation === undefined

export const usersIn = ({ reading, step }: Sample): ApiObject[] => step.objects.filter(object => isUsers(reading, object))

/** Returns the texts in the statuses of the user's objects that report a problem. */
function complaintsIn(sample: Sample): string[] {
  const texts = (value: unknown): string[] => {
    if (typeof value === 'string') return [value]
    if (Array.isArray(value)) return value.flatMap(texts)
    if (!isMap(value)) return []
    const { type, status, reason, message } = value
    if (typeof type !== 'string' || typeof status !== 'string') return Object.values(value).flatMap(texts)
    // A condition such as Degraded=False reports that all is well.
    if (status === 'False' && trouble.test(type)) return []
    return [`${type}=${status}${reason ? `, ${reason}` : ''}${message ? `: ${message}` : ''}`]
  }
  const { names } = sample.reading
  return usersIn(sample)
    .flatMap(object => texts((object as { status?: unknown }).status))
    .filter(text => trouble.test(text))
    .map(text => names.text(names.withoutSecrets(text), new Set()))
}

/** Returns a problem that the status reports in `sample`, but in none of the others. */
export function complaintOf(sample: Sample, ...others: readonly Sample[]): string | undefined {
  const known = others.flatMap(complaintsIn)
  return complaintsIn(sample).find(text => !known.includes(text))
}

interface Workload extends ApiObject {
  readonly spec?: { readonly replicas?: number }
  readonly status?: { readonly readyReplicas?: number; readonly phase?: string; readonly conditions?: readonly Record<string, unknown>[] }
}

function isUnready({ apiVersion, kind, spec, status }: Workload): boolean {
  if (apiVersion === 'apps/v1' && ['Deployment', 'StatefulSet'].includes(kind)) return (status?.readyReplicas ?? 0) < (spec?.replicas ?? 0)
  if (apiVersion !== 'v1' || kind !== 'Pod' || status?.phase === 'Succeeded') return false
  return status?.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') !== true
}

const childrenIn = ({ reading, state }: Sample): string[] =>
  [...state].filter(([, { objects }]) => objects.some(object => reading.lifeOf(object)?.creation !== undefined)).map(([key]) => key)

/** Returns the step's last request that was invalid or forbidden. Conflict and NotFound errors are ignored, because they are normal. */
export const rejectedIn = ({ step }: Sample) => step.requests.findLast(({ code }) => code === 400 || code === 403 || code === 422)

/** Returns whether the spec in `sample` does not work, by comparing it with `usual`, which is the result of a different spec. */
export function isBroken(sample: Sample, usual: Sample): boolean {
  const unready = ({ step }: Sample): number => step.objects.filter(isUnready).length
  const isRejected = rejectedIn(sample) !== undefined && rejectedIn(usual) === undefined
  return isRejected || unready(sample) > unready(usual) || complaintOf(sample, usual) !== undefined
}

/**
 * Returns whether the operator may have stopped before creating all children. An operator that cannot parse a value may
 * stop halfway and only log an error.
 */
export function isCutShort(fresh: Sample, usual: Sample, isGuess: boolean): boolean {
  const [has, had] = [childrenIn(fresh), childrenIn(usual)]
  return has.length < had.length && (has.length === 0 || (isGuess && has.every(key => had.includes(key))))
}

// Keeps an operator from being blamed for holding back a rollout while it waits for an application that never starts.

import { isMap } from '../../../kubernetes/object/index.js'
import type { Reference, StepSample } from '../fault-free-reference.js'
import { isUnready, userObjectsIn } from './check-whether-spec-works.js'

const waitingPattern = /^(pending|creating|initiali[sz]ing|starting|provisioning|progressing|reconciling|updating|waiting)$/i

function describeWaiting(status: unknown): string[] {
  if (!isMap(status)) return []
  const conditions: readonly unknown[] = Array.isArray(status.conditions) ? status.conditions : []
  if (conditions.some(item => isMap(item) && item.type === 'Ready' && item.status === 'False')) return ['Ready=False']
  return Object.entries(status).flatMap(([name, value]) =>
    /(phase|state|status|progress)$/i.test(name) && waitingPattern.test(String(value)) ? `${name}=${value}` : []
  )
}

/** Returns an explanation if the user's object stays unfinished although its pods are ready. The first state with ready pods decides. */
export function describeUnreadySample({ steps }: Reference, ...preferred: readonly StepSample[]): string | undefined {
  const samples = [...preferred, ...[...steps.values()].map(expected => expected.samples[0])]
  const fresh = samples.find(sample => userObjectsIn(sample).length > 0 && !sample.step.objects.some(isUnready))
  if (fresh === undefined) return undefined
  const [waiting] = userObjectsIn(fresh).flatMap(object => describeWaiting((object as { status?: unknown }).status))
  return (
    waiting &&
    `Your object stays at ${waiting}, so the operator may wait for its application. Supply a mock as an image, or pass --runtime runc.`
  )
}

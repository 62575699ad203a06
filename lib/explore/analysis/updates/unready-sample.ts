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

/** Returns an explanation if the user's object stays unfinished. The first state with ready pods decides, or else the first of all. */
export function describeUnreadySample({ steps }: Reference, ...preferred: readonly StepSample[]): string | undefined {
  const expected = [...steps.values()].map(({ samples }) => samples[0])
  const hasUserObjects = (sample: StepSample): boolean => userObjectsIn(sample).length > 0
  const ready = [...preferred, ...expected].find(sample => hasUserObjects(sample) && !sample.step.objects.some(isUnready))
  const fresh = ready ?? expected.find(hasUserObjects)
  if (fresh === undefined) return undefined
  const [waiting] = userObjectsIn(fresh).flatMap(object => describeWaiting((object as { status?: unknown }).status))
  const cause =
    ready === undefined
      ? 'and its pods never become ready, so the operator may wait for them. If they need more nodes, set cluster.nodes in a module.'
      : 'so the operator may wait for its application. Supply a mock as an image, or pass --runtime runc.'
  return waiting && `Your object stays at ${waiting}, ${cause}`
}

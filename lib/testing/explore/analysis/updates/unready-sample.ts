// Keeps an operator from being blamed for holding back a rollout while it waits for an application that never starts.

import { isMap } from '../../../../kubernetes/object/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import type { Reference, StepSample } from '../fault-free-reference.js'
import { isUnready, userObjectsIn } from './check-whether-spec-works.js'

const waitingPattern =
  /^(pending|creating|initiali[sz]ing|starting|provisioning|progressing|reconciling|updating|waiting)$/i

function describeWaiting(status: unknown): string[] {
  if (!isMap(status)) return []
  const conditions: readonly unknown[] = Array.isArray(status.conditions) ? status.conditions : []
  if (conditions.some(item => isMap(item) && item.type === 'Ready' && item.status === 'False')) return ['Ready=False']
  return Object.entries(status).flatMap(([name, value]) =>
    /(phase|state|status|progress)$/i.test(name) && waitingPattern.test(String(value)) ? `${name}=${value}` : []
  )
}

/**
 * Returns an explanation if the user's object stays unfinished. The first state with ready pods decides, or else the
 * first of all.
 */
export function describeUnreadySample(reference: Reference, ...preferred: readonly StepSample[]): string | undefined {
  const expected = [...reference.steps.values()].map(({ samples }) => samples[0])
  const hasUserObjects = (sample: StepSample): boolean => userObjectsIn(sample).length > 0
  const ready = [...preferred, ...expected].find(
    sample => hasUserObjects(sample) && !sample.step.objects.some(isUnready)
  )
  const fresh = ready ?? expected.find(hasUserObjects)
  if (fresh === undefined) return undefined
  const [waiting] = userObjectsIn(fresh).flatMap(object => describeWaiting((object as { status?: unknown }).status))
  if (waiting === undefined) return undefined
  if (ready === undefined)
    return `Your object stays at ${waiting}, and its pods never become ready, so the operator may wait for them. If they need more nodes, set cluster.nodes in a module.`
  if (mayMissApplication(reference))
    return `Your object stays at ${waiting}, so the operator may wait for its application. Supply a mock as an image, or pass --runtime runc.`
  const [field = '', value] = waiting.split('=')
  const uids = userObjectsIn(fresh).map(({ metadata }) => metadata.uid)
  const earlier = fresh.step.changes
    .flatMap(({ object }) =>
      uids.includes(object.metadata.uid)
        ? (getOwn((object as { status?: Record<string, unknown> }).status ?? {}, field) ?? [])
        : []
    )
    .findLast(other => other !== value)
  return `Your object ${earlier === undefined ? 'stays at' : `went from ${earlier} to`} ${waiting}${earlier === undefined ? '' : ' and stays there'}, although its pods are ready and no call failed.`
}

/** A command in a simulated pod succeeds, but without the output that the operator may need. */
const mayMissApplication = ({ inputRuns }: Reference): boolean =>
  inputRuns.some(
    ({ hasUnseenCalls, steps }) =>
      hasUnseenCalls || steps.some(({ failedCalls = [], commands }) => failedCalls.length + commands.length > 0)
  )

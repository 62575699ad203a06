// Keeps an operator from being blamed for holding back a rollout while it waits for an application that never starts.

import { isMap } from '../../kubernetes/object/index.js'
import type { Reference } from './fault-free-reference.js'
import type { Finding } from './findings.js'
import { isUnready, userObjectsIn } from './updates/check-whether-spec-works.js'

const waitingPattern = /^(pending|creating|initiali[sz]ing|starting|provisioning|progressing|reconciling|updating|waiting)$/i

function describeWaiting(status: unknown): string[] {
  if (!isMap(status)) return []
  const conditions: readonly unknown[] = Array.isArray(status.conditions) ? status.conditions : []
  if (conditions.some(item => isMap(item) && item.type === 'Ready' && item.status === 'False')) return ['Ready=False']
  return Object.entries(status).flatMap(([name, value]) =>
    /(phase|state|status|progress)$/i.test(name) && waitingPattern.test(String(value)) ? `${name}=${value}` : []
  )
}

/** Turns an update that does not reach a workload into a note, if even a fresh start with ready pods stays unfinished. */
export function accountForUnreadySample({ steps }: Reference, finding: Finding): Finding {
  if (!finding.isHeldBackRollout || finding.verdict === 'note') return finding
  const creation = [...steps.values()].map(({ samples }) => samples[0]).find(({ step }) => step.role === 'user' && step.requests.length > 0)
  if (creation === undefined || creation.step.objects.some(isUnready)) return finding
  const [waiting] = userObjectsIn(creation).flatMap(object => describeWaiting((object as { status?: unknown }).status))
  if (waiting === undefined) return finding
  const why = `The sample stays at ${waiting}, so the operator may wait for its application. Supply a mock as an image, or pass --runtime runc.`
  return { ...finding, verdict: 'note', why, isBlocked: true }
}

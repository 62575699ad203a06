// Notices that what rejected a component's request has changed since. The component learns that only at its next
// attempt, which can be minutes away.

import type { Step } from './chain.js'
import { type History, isWrite, type Recorded } from './history.js'
import { isSubstantial } from './importance.js'
import { describeObject, parseObjectName } from './names.js'

const admissionKinds = /^(?:LimitRange|ResourceQuota|\w+AdmissionPolicy(?:Binding)?|\w+WebhookConfiguration)$/

/** `steps` led to the hold. Returns a sentence to add to it, or an empty string. */
export function describeChangeSince(history: History, hold: Recorded, steps: readonly Step[]): string {
  for (const { object = '' } of steps) {
    if (!admissionKinds.test(parseObjectName(object).kind)) continue
    const last = history.changesOf(object).findLast(change => isWrite(change) && isSubstantial(history, change))
    if (last === undefined || !isWrite(last) || last.position < hold.position) continue
    const verb = last.entry.changes.includes('deleted') ? 'been deleted' : 'changed'
    return ` ${describeObject(object, '')} has ${verb} since this was first reported, so the next attempt may succeed.`
  }
  return ''
}

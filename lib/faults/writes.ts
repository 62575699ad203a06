// Determines which faults can block a user's writes to the API.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import { machineOf } from '../runtime/actor/index.js'
import { kindOf } from './catalogue.js'
import type { Placed } from './part-conditions.js'
import type { FaultRecord } from './record.js'

const administrator = { user: 'kubernetes-admin', groups: ['system:masters', 'system:authenticated'] }
const writeVerbs = ['create', 'update', 'patch']
const writeActors = ['apiserver', 'store', 'etcd-storage']

/** How long these rules hold up every write of the administrator. Infinity: none succeeds. A rule that spares some writes does not count. */
export function writeDelayMs(rules: readonly ApiRule[]): number {
  return rules.filter(hitsEveryWrite).reduce((sum, { effect }) => {
    if (effect.is === 'watch' || effect.is === 'stale') return sum
    return sum + ((effect.is === 'wait' ? effect.delayMs : undefined) ?? Number.POSITIVE_INFINITY)
  }, 0)
}

const hitsEveryWrite = ({ from, user, group, verbs, resource, namespace, name, nth, times, share = 1 }: ApiRule): boolean =>
  [from, namespace, name, nth, times].every(limit => limit === undefined) &&
  share === 1 &&
  (user === undefined || user === administrator.user) &&
  (group === undefined || administrator.groups.includes(group)) &&
  (verbs === undefined || writeVerbs.every(verb => verbs.includes(verb))) &&
  (resource === undefined || resource.split(',').every(text => text.startsWith('-')))

/** Whether a fault, or a healing, hits something that every write passes. */
export function concernsWrites(
  { id, fault, targets }: Pick<FaultRecord, 'id' | 'fault' | 'targets'>,
  parts: readonly (Placed & { readonly actor: string })[],
  rules: readonly ApiRule[]
): boolean {
  if (fault.action === 'api') return writeDelayMs(rules.filter(rule => rule.id === id)) > 0
  if (targets.length === 0) return true
  const passed = parts
    .filter(({ actor }) => writeActors.includes(actor))
    .flatMap(({ address, thread }) => [address, thread, machineOf(address)])
  const hit = new Set(targets.filter(name => passed.includes(name)))
  // No write crosses the link between a node and the control plane.
  return hit.size >= (kindOf(fault).takes === 'link' ? fault.targets.length : 1)
}

// Determines which faults can block a user's writes to the API.

import type { ApiRule } from '../kubernetes/apiserver/index.js'
import { machineOf } from '../runtime/actor/index.js'
import { faultKindOf, hasTrait } from './catalogue.js'
import type { PlacedComponent } from './down-and-paused-actors.js'
import type { FaultRecord } from './fault-status-record.js'

const administrator = { user: 'kubernetes-admin', groups: ['system:masters', 'system:authenticated'] }
const writeVerbs = ['create', 'update', 'patch']
const writeActors = ['apiserver', 'store', 'etcd-storage']

/**
 * Returns how long these rules delay every write by the administrator, or Infinity if no write can succeed. Rules that
 * match only some writes are ignored.
 */
export function writeDelayMs(rules: readonly ApiRule[]): number {
  return rules.filter(matchesEveryWrite).reduce((sum, { effect }) => {
    if (effect.is === 'watch' || effect.is === 'stale') return sum
    return sum + ((effect.is === 'wait' ? effect.delayMs : undefined) ?? Number.POSITIVE_INFINITY)
  }, 0)
}

const matchesEveryWrite = ({
  from,
  user,
  group,
  verbs,
  resource,
  namespace,
  name,
  nth,
  times,
  share = 1
}: ApiRule): boolean =>
  [from, namespace, name, nth, times].every(limit => limit === undefined) &&
  share === 1 &&
  (user === undefined || user === administrator.user) &&
  (group === undefined || administrator.groups.includes(group)) &&
  (verbs === undefined || writeVerbs.every(verb => verbs.includes(verb))) &&
  (resource === undefined || resource.split(',').every(text => text.startsWith('-')))

/** Returns whether a fault, or the healing of one, affects a component through which every write passes. */
export function affectsWritePath(
  { id, fault, targets }: Pick<FaultRecord, 'id' | 'fault' | 'targets'>,
  components: readonly (PlacedComponent & { readonly actor: string })[],
  rules: readonly ApiRule[]
): boolean {
  if (hasTrait(fault, 'rule')) return writeDelayMs(rules.filter(rule => rule.id === id)) > 0
  if (targets.length === 0) return true
  const writePath = components
    .filter(({ actor }) => writeActors.includes(actor))
    .flatMap(({ address, thread }) => [address, thread, machineOf(address)])
  const affected = new Set(targets.filter(name => writePath.includes(name)))
  // A link fault counts only if every end that it names is on the write path. A user's writes do not cross the link to
  // a node.
  return affected.size >= (faultKindOf(fault).targetType === 'link' ? fault.targets.length : 1)
}

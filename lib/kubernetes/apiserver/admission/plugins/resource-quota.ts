// The ResourceQuota plugin rejects requests that would exceed a quota of their namespace.
//
// A quota's usage is updated in the same transaction as the object. Concurrent requests therefore cannot exceed it,
// even on different apiservers, and a failed request uses no quota. Deleted and finished objects release their usage in
// the same way. A controller also recalculates the usage.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../../../runtime/std/index.js'
import { deviceClassKind, podKind, type ResourceQuota, resourceQuotaKind } from '../../../kinds/index.js'
import { names } from '../../../names/index.js'
import { type ApiObject, addQuantities, compareQuantities, formatQuantity, quantity, subtractQuantities } from '../../../object/index.js'
import { countsFor, extendedUsageOf, type Usage, unstated, usageOf } from '../../../usage/index.js'
import { cachedEntry, entriesOf } from '../../storage/lookup.js'
import type { Entry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, PluginContext, TxnPart } from '../plugin.js'
import { refusal } from '../refusal.js'

export const resourceQuota: Plugin = {
  name: 'ResourceQuota',
  handles: [
    { operations: ['CREATE', 'DELETE'], resources: ['*'], namespaced: true },
    { operations: ['UPDATE'], group: '', resources: ['persistentvolumeclaims', 'persistentvolumeclaims/status', 'services'] },
    { operations: ['UPDATE'], group: '', resources: ['pods', 'pods/resize', 'pods/status'] }
  ],
  txnPart(context, admission) {
    const { resource, target } = admission.call
    // A standalone server leaves the release of usage to upstream's controller.
    if (context.isPlain && !isDemand(admission)) return undefined
    if (resource.kind.plural === 'events' || entriesOf(context, resourceQuotaKind, target.namespace).length === 0) return undefined
    return admission.dryRun ? tried(context, admission) : counted(context, admission)
  }
}

function* tried(context: PluginContext, admission: Admission): Flow<undefined> {
  yield* plan(context, admission)
}

function* counted(context: PluginContext, admission: Admission): Flow<TxnPart | undefined> {
  if (!takesAny(context, admission)) return undefined
  const { keyedQueue } = context
  const ticket = yield* keyedQueue.take(`quotas of ${admission.call.target.namespace}`)
  let part: TxnPart | undefined
  try {
    const changes = yield* plan(context, admission)
    if (changes.length === 0) return undefined
    part = {
      keys: [],
      compares: changes.map(({ entry: { key, revision } }) => ({ key, target: 'mod', result: 'equal', operand: revision })),
      ops: changes.map(({ entry: { key }, value }) => ({ type: 'put', key, value })),
      settled: revision => keyedQueue.leave(ticket, revision ?? Number.POSITIVE_INFINITY)
    }
    return part
  } finally {
    if (part === undefined) keyedQueue.leave(ticket, 0)
  }
}

// The functions below compute the change in usage.

interface Change {
  readonly entry: Entry
  readonly value: Uint8Array
}

/** Before rejecting a request, waits for the cache to catch up with the store and checks again. */
function* plan(context: PluginContext, admission: Admission): Flow<readonly Change[]> {
  try {
    return changesOf(context, admission)
  } catch {
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    return changesOf(context, admission)
  }
}

const quotasOf = (context: PluginContext, { call }: Admission): readonly Entry[] => {
  const { namespace, name, resource } = call.target
  // A quota that is itself being written or deleted cannot also have its usage updated in the same transaction.
  return entriesOf(context, resourceQuotaKind, namespace).filter(({ key }) => resource !== 'resourcequotas' || !key.endsWith(`/${name}`))
}

/** A new pod is always checked, even if it uses nothing, because a quota may require it to specify requests or limits. */
const takesAny = (context: PluginContext, admission: Admission): boolean =>
  isNewPod(admission) || quotasOf(context, admission).some(entry => deltaOf(context, entry.object() as ResourceQuota, admission).size > 0)

function changesOf(context: PluginContext, admission: Admission): readonly Change[] {
  const { format } = context.cache.cacherOf(resourceQuotaKind)
  return quotasOf(context, admission).flatMap(entry => {
    const quota = entry.object() as ResourceQuota
    const delta = deltaOf(context, quota, admission)
    if (isDemand(admission)) check(quota, delta, admission)
    if (delta.size === 0) return []
    const used = { ...quota.status?.used }
    for (const [name, amount] of delta) {
      const sum = addQuantities(quantity(getOwn(used, name) ?? '0'), amount)
      setOwn(used, name, formatQuantity(sum.nano < 0n ? { ...sum, nano: 0n } : sum))
    }
    return [{ entry, value: format.encode({ ...quota, status: { ...quota.status, used } } as ApiObject) }]
  })
}

/** Returns the change in usage for each resource that the quota limits. */
function deltaOf(context: PluginContext, quota: ResourceQuota, { call, object, old }: Admission): Usage {
  const { kind } = call.resource
  const { gates } = context
  const usage = (one: ApiObject | undefined): Usage => {
    if (one === undefined || !countsFor(quota, kind, one)) return new Map()
    const own = usageOf(kind, one, gates.has('DRAImplicitResourceQuota'))
    // A claim's usage of extended resources depended on its pod and the device classes at the time, so only the controller releases it.
    if (one === old || kind.schemaName !== names.resourceClaims.schemaName || !gates.has('DRAExtendedResource')) return own
    const { namespace } = call.target
    const extended = extendedUsageOf(one, {
      classes: entriesOf(context, deviceClassKind).map(entry => entry.object()),
      pod: name => cachedEntry(context, podKind, name, namespace)?.object(),
      claims: () => entriesOf(context, kind, namespace).map(entry => entry.object())
    })
    return new Map([...own, ...extended])
  }
  const [after, before] = [usage(object), usage(old)]
  const delta = new Map<string, ReturnType<typeof quantity>>()
  const nothing = quantity('0')
  for (const name in quota.status?.hard) {
    const more = subtractQuantities(after.get(name) ?? nothing, before.get(name) ?? nothing)
    if (more.nano !== 0n) delta.set(name, more)
  }
  return delta
}

// The functions below enforce the limits.

/** Only creations and spec changes can be rejected, never status updates or deletions. */
function isDemand({ operation, call }: Admission): boolean {
  const { resource, subresource } = call.target
  return operation === 'CREATE' || (operation === 'UPDATE' && subresource === (resource === 'pods' ? 'resize' : ''))
}

const isNewPod = ({ operation, call }: Admission): boolean => operation === 'CREATE' && call.target.resource === 'pods'

function check(quota: ResourceQuota, delta: Usage, admission: Admission): void {
  const { call, object } = admission
  const { hard = {}, used = {} } = quota.status ?? {}
  const name = quota.metadata.name ?? ''
  const refuse = (why: string): Error => refusal(admission, why)
  if (isNewPod(admission) && countsFor(quota, call.resource.kind, object as ApiObject)) {
    const faults = unstated(object as Parameters<typeof unstated>[0], Object.keys(hard))
    if (faults !== undefined) throw refuse(`failed quota: ${name}: must specify ${faults}`)
  }
  const unknown = [...delta.keys()].filter(resource => getOwn(used, resource) === undefined).sort()
  if (unknown.length > 0) throw refuse(`status unknown for quota: ${name}, resources: ${unknown.join(',')}`)
  const exceeded = [...delta].filter(([resource, more]) => {
    const sum = addQuantities(quantity(getOwn(used, resource) ?? '0'), more)
    return more.nano > 0n && compareQuantities(sum, quantity(getOwn(hard, resource) ?? '0')) > 0
  })
  if (exceeded.length === 0) return
  exceeded.sort(([a], [b]) => (a < b ? -1 : 1))
  const list = (amount: (entry: (typeof exceeded)[number]) => string): string =>
    exceeded.map(entry => `${entry[0]}=${amount(entry)}`).join(',')
  const requested = list(([, more]) => formatQuantity(more))
  const taken = list(([resource]) => getOwn(used, resource) ?? '0')
  throw refuse(
    `exceeded quota: ${name}, requested: ${requested}, used: ${taken}, limited: ${list(([resource]) => getOwn(hard, resource) ?? '0')}`
  )
}

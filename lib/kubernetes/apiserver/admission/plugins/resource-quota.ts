// The ResourceQuota plugin rejects requests that would exceed a quota of their namespace.
//
// A quota's usage is updated in the same transaction as the object. Concurrent requests therefore cannot exceed it,
// even on different apiservers, and a failed request uses no quota. Deleted and finished objects release their usage in
// the same way. A controller also recalculates the usage, and only it releases a pod that is stuck terminating.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../../../runtime/std/index.js'
import { lastChangeOfNamed } from '../../../aspects/index.js'
import { deviceClassKind, podKind, type ResourceQuota, resourceQuotaKind } from '../../../kinds/index.js'
import { names } from '../../../names/index.js'
import {
  type ApiObject,
  addQuantities,
  compareQuantities,
  formatQuantity,
  quantity,
  subtractQuantities
} from '../../../object/index.js'
import {
  describeMissingResources,
  extendedUsageOf,
  matchesQuotaScopes,
  type Usage,
  usageAt
} from '../../../usage/index.js'
import { causedBy } from '../../history/rejection-causes.js'
import { cachedEntry, entriesOf } from '../../storage/cache-lookup.js'
import type { CacheEntry } from '../../storage/watch-cache/entry.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin, PluginContext, TxnPart } from '../plugin.js'

export const resourceQuota: AdmissionPlugin = {
  name: 'ResourceQuota',
  handles: [
    { operations: ['CREATE', 'DELETE'], resources: ['*'], namespaced: true },
    {
      operations: ['UPDATE'],
      group: '',
      resources: ['persistentvolumeclaims', 'persistentvolumeclaims/status', 'services']
    },
    { operations: ['UPDATE'], group: '', resources: ['pods', 'pods/resize', 'pods/status'] }
  ],
  txnPart(context, admission) {
    const { resource, target } = admission.call
    // A standalone server leaves the release of usage to upstream's controller.
    if (context.isPlain && !isEnforced(admission)) return undefined
    if (resource.kind.plural === 'events' || entriesOf(context, resourceQuotaKind, target.namespace).length === 0)
      return undefined
    return admission.dryRun ? checkDryRun(context, admission) : chargeQuotas(context, admission)
  }
}

function* checkDryRun(context: PluginContext, admission: Admission): Flow<undefined> {
  yield* planUpdates(context, admission)
}

function* chargeQuotas(context: PluginContext, admission: Admission): Flow<TxnPart | undefined> {
  if (!affectsQuota(context, admission)) return undefined
  const { keyedQueue } = context
  const ticket = yield* keyedQueue.acquire(
    `quotas of ${admission.call.target.namespace}`,
    context.cache.cacherOf(resourceQuotaKind).prefix
  )
  let part: TxnPart | undefined
  try {
    const changes = yield* planUpdates(context, admission)
    if (changes.length === 0) return undefined
    part = {
      keys: [],
      compares: changes.map(({ entry: { key, revision } }) => ({
        key,
        target: 'mod',
        result: 'equal',
        operand: revision
      })),
      ops: changes.map(({ entry: { key }, value }) => ({ type: 'put', key, value })),
      onSettled: revision => keyedQueue.release(ticket, revision ?? Number.POSITIVE_INFINITY)
    }
    return part
  } finally {
    if (part === undefined) keyedQueue.release(ticket, 0)
  }
}

// The functions below compute the change in usage.

interface QuotaUpdate {
  readonly entry: CacheEntry
  readonly value: Uint8Array
}

/** Before rejecting a request, waits for the cache to catch up with the store and checks again. */
function* planUpdates(context: PluginContext, admission: Admission): Flow<readonly QuotaUpdate[]> {
  try {
    return changesOf(context, admission)
  } catch {
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    return changesOf(context, admission)
  }
}

const quotasOf = (context: PluginContext, { call }: Admission): readonly CacheEntry[] => {
  const { namespace, name, resource } = call.target
  // A quota that is itself being written or deleted cannot also have its usage updated in the same transaction.
  return entriesOf(context, resourceQuotaKind, namespace).filter(
    ({ key }) => resource !== 'resourcequotas' || !key.endsWith(`/${name}`)
  )
}

/**
 * A new pod is always checked, even if it uses nothing, because a quota may require it to specify requests or limits.
 */
const affectsQuota = (context: PluginContext, admission: Admission): boolean =>
  isNewPod(admission) ||
  quotasOf(context, admission).some(entry => deltaOf(context, entry.object() as ResourceQuota, admission).size > 0)

function changesOf(context: PluginContext, admission: Admission): readonly QuotaUpdate[] {
  const { format } = context.cache.cacherOf(resourceQuotaKind)
  return quotasOf(context, admission).flatMap(entry => {
    const quota = entry.object() as ResourceQuota
    const delta = deltaOf(context, quota, admission)
    if (isEnforced(admission)) check(quota, delta, admission)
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
  const usage = (counted: ApiObject | undefined): Usage => {
    if (counted === undefined || !matchesQuotaScopes(quota, kind, counted)) return new Map()
    const baseUsage = usageAt(context.ctx.clusterMs, kind, counted, gates.has('DRAImplicitResourceQuota'))
    // A claim's usage of extended resources depended on its pod and the device classes at the time, so only the
    // controller releases it.
    if (counted === old || kind.schemaName !== names.resourceClaims.schemaName || !gates.has('DRAExtendedResource'))
      return baseUsage
    const { namespace } = call.target
    const extended = extendedUsageOf(counted, {
      classes: entriesOf(context, deviceClassKind).map(entry => entry.object()),
      pod: name => cachedEntry(context, podKind, name, namespace)?.object(),
      claims: () => entriesOf(context, kind, namespace).map(entry => entry.object())
    })
    return new Map([...baseUsage, ...extended])
  }
  const [after, before] = [usage(object), usage(old)]
  const delta = new Map<string, ReturnType<typeof quantity>>()
  const zero = quantity('0')
  for (const name in quota.status?.hard) {
    const increase = subtractQuantities(after.get(name) ?? zero, before.get(name) ?? zero)
    if (increase.nano !== 0n) delta.set(name, increase)
  }
  return delta
}

// The functions below enforce the limits.

/**
 * A quota can only reject creations, pod resizes, and updates of other objects. It never rejects status updates or
 * deletions.
 */
function isEnforced({ operation, call }: Admission): boolean {
  const { resource, subresource } = call.target
  return operation === 'CREATE' || (operation === 'UPDATE' && subresource === (resource === 'pods' ? 'resize' : ''))
}

const isNewPod = ({ operation, call }: Admission): boolean => operation === 'CREATE' && call.target.resource === 'pods'

function check(quota: ResourceQuota, delta: Usage, admission: Admission): void {
  const { call, object } = admission
  const { hard = {}, used = {} } = quota.status ?? {}
  const name = quota.metadata.name ?? ''
  const forbid = (reason: string): Error => causedBy(admissionForbidden(admission, reason), lastChangeOfNamed(quota))
  if (isNewPod(admission) && matchesQuotaScopes(quota, call.resource.kind, object as ApiObject)) {
    const missing = describeMissingResources(
      object as Parameters<typeof describeMissingResources>[0],
      Object.keys(hard)
    )
    if (missing !== undefined) throw forbid(`failed quota: ${name}: must specify ${missing}`)
  }
  const unknown = [...delta.keys()].filter(resource => getOwn(used, resource) === undefined).sort()
  if (unknown.length > 0) throw forbid(`status unknown for quota: ${name}, resources: ${unknown.join(',')}`)
  const exceeded = [...delta].filter(([resource, increase]) => {
    const sum = addQuantities(quantity(getOwn(used, resource) ?? '0'), increase)
    return increase.nano > 0n && compareQuantities(sum, quantity(getOwn(hard, resource) ?? '0')) > 0
  })
  if (exceeded.length === 0) return
  exceeded.sort(([a], [b]) => (a < b ? -1 : 1))
  const list = (amount: (entry: (typeof exceeded)[number]) => string): string =>
    exceeded.map(entry => `${entry[0]}=${amount(entry)}`).join(',')
  const requested = list(([, increase]) => formatQuantity(increase))
  const usedText = list(([resource]) => getOwn(used, resource) ?? '0')
  throw forbid(
    `exceeded quota: ${name}, requested: ${requested}, used: ${usedText}, limited: ${list(([resource]) => getOwn(hard, resource) ?? '0')}`
  )
}

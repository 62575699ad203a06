// The ResourceQuota controller copies new limits into a quota's status and computes the namespace's usage. After that,
// the ResourceQuota admission plugin updates the usage on each write, and the controller recounts periodically.
//
// A kind that cannot be listed keeps its previous usage, if any. All other kinds are still counted, and their limits
// are enforced.

import type { Flow } from '../../../runtime/actor/index.js'
import { getOwn, setOwn } from '../../../runtime/std/index.js'
import { forEachPage, groupResource, type Lister, type Resource, resources } from '../../client/index.js'
import type { Pod, ResourceQuota } from '../../kinds/index.js'
import { type ApiObject, addQuantities, canonicalQuantity, formatQuantity, quantity } from '../../object/index.js'
import { rule } from '../../roles/index.js'
import {
  isCountedOnly,
  isStuckTerminating,
  kindForQuotaResource,
  matchesQuotaScopes,
  type Usage,
  usageAt
} from '../../usage/index.js'
import {
  type ControllerDefinition,
  type ControllerScope,
  doneOrRetry,
  type ReconcileResult
} from '../controller-framework.js'
import { discover, isGroupIncomplete } from '../discovery.js'
import { ExtendedResourceClaims } from './extended-resource-claims.js'

export const resourceQuotaController: ControllerDefinition = {
  name: 'resourcequota-controller',
  // This controller reads a quota again before it updates the usage.
  extraRules: [rule('get', 'core', 'resourcequotas')],
  queueName: 'resourcequota_primary',
  startTriggers: [{ resource: resources.resourceQuotas }],
  start: scope => new ResourceQuotaController(scope)
}

/** The default of kube-controller-manager's `--resource-quota-sync-period`. */
const recountIntervalMs = 300_000
/** Upstream discovers new kinds at the same interval. */
const discoveryIntervalMs = 30_000
/**
 * Listing a kind outside the core group can hang on a webhook or an aggregated API server. The timeout keeps that from
 * delaying the limits of all other kinds.
 */
const nonCoreListTimeoutMs = 2_000

type Amounts = Readonly<Record<string, string>>

interface UsageCount {
  readonly used: Amounts
  /** The errors for the kinds that could not be counted. */
  readonly faults: readonly string[]
}

class ResourceQuotaController {
  readonly #scope: ControllerScope
  readonly #queue
  readonly #claims: ExtendedResourceClaims

  constructor(scope: ControllerScope) {
    this.#scope = scope
    this.#queue = scope.loop({
      workers: scope.options.concurrentResourceQuotaSyncs,
      backOffMaxMs: discoveryIntervalMs,
      reconcile: key => this.#recount(key)
    })
    const enqueue = ({ metadata }: ResourceQuota): void => this.#queue.add(`${metadata.namespace}/${metadata.name}`)
    const quotas = scope.informer({ resource: resources.resourceQuotas, resyncMs: recountIntervalMs })
    this.#claims = new ExtendedResourceClaims(scope, quotas.store, enqueue)
    quotas.addHandler({
      add: enqueue,
      update: (old, quota) => {
        if (old === quota || !sameAmounts(quota.spec.hard, quota.status?.hard)) enqueue(quota)
      }
    })
    this.#recountAfterStuckPods(quotas.store, enqueue)
  }

  /**
   * Admission cannot release a pod that is stuck terminating, because it does not know whether a recount already has.
   */
  #recountAfterStuckPods(quotas: Lister<ResourceQuota>, enqueue: (quota: ResourceQuota) => void): void {
    const recount = ({ metadata }: Pod): void => {
      for (const quota of quotas.values()) if (quota.metadata.namespace === metadata.namespace) enqueue(quota)
    }
    const isStuck = (pod: Pod): boolean => isStuckTerminating(pod, this.#scope.ctx.clusterMs)
    /** The UIDs of stuck pods whose grace period has since been cut to zero, so that they no longer look stuck. */
    const forced = new Set<string | undefined>()
    const onPodUpdated = (old: Pod, pod: Pod): void => {
      if (!isStuck(old)) return
      if (!isStuck(pod)) forced.add(pod.metadata.uid)
      if (!isStuck(pod) || old.status?.phase !== pod.status?.phase) recount(pod)
    }
    const onPodDeleted = (pod: Pod): void => {
      if (forced.delete(pod.metadata.uid) || isStuck(pod)) recount(pod)
    }
    this.#scope
      .optionalInformer({ resource: resources.pods })
      .addHandler({ update: onPodUpdated, delete: onPodDeleted })
  }

  /**
   * Recounts the usage and writes it to the status. The write fails if the quota changed during the count, so usage
   * that admission added in the meantime is never lost.
   */
  *#recount(key: string): Flow<ReconcileResult> {
    const { client } = this.#scope
    const [namespace = '', name = ''] = key.split('/')
    const found = yield* client.get(resources.resourceQuotas, { namespace, name })
    if (!found.ok) return doneOrRetry(found)
    const quota = found.value
    const { used, faults: errors } = yield* this.#count(quota)
    const { hard = {} } = quota.spec
    // A limit may name a kind whose CRD does not exist yet, so check again later.
    if (Object.keys(hard).some(limitName => getOwn(used, limitName) === undefined))
      this.#scope.addPeriodic(this.#queue, key, discoveryIntervalMs, 'monotonic')
    if (!sameAmounts(hard, quota.status?.hard) || !sameAmounts(used, quota.status?.used)) {
      const written = yield* client.updateStatus(resources.resourceQuotas, { ...quota, status: { hard, used } })
      if (!written.ok) return doneOrRetry(written)
      // Count again. Objects created after the count but before the limits took effect were not counted by admission
      // either.
      this.#queue.add(key)
    }
    return errors.length === 0 ? 'done' : { blockedBy: `cannot count quota ${key}: ${errors[0]}` }
  }

  /** Computes the usage for each limit. A limit on a kind that is not served gets no entry. */
  *#count(quota: ResourceQuota): Flow<UsageCount> {
    const limitNames = Object.keys(quota.spec.hard ?? {})
    const discovery = yield* discover(this.#scope.discoveryClient, group =>
      limitNames.some(name => kindForQuotaResource(name).group === group)
    )
    const kinds = discovery.resources.filter(
      kind => kind.namespaced && kind.verbs.includes('list') && limitNames.some(name => appliesToKind(name, kind))
    )
    const counts = yield* this.#scope.all(kinds.map(kind => this.#countKind(quota, kind)))
    const unknown = limitNames.filter(
      name =>
        isGroupIncomplete(discovery, kindForQuotaResource(name).group) && !kinds.some(kind => appliesToKind(name, kind))
    )
    return {
      used: Object.assign(previousUsage(quota, unknown), ...counts.map(({ used }) => used)),
      faults: [
        ...(unknown.length === 0 ? [] : discovery.failures.map(({ text }) => text)),
        ...counts.flatMap(({ faults: errors }) => errors)
      ]
    }
  }

  *#countKind(quota: ResourceQuota, kind: Resource): Flow<UsageCount> {
    const limitNames = Object.keys(quota.spec.hard ?? {}).filter(name => appliesToKind(name, kind))
    const timeout = kind.group === '' ? {} : { timeoutMs: nonCoreListTimeoutMs }
    const selection = { namespace: quota.metadata.namespace, heads: isCountedOnly(kind), ...timeout }
    const used = Object.fromEntries(limitNames.map(name => [name, '0']))
    const addUsage = (usage: Usage): void => {
      for (const name of limitNames) {
        const amount = usage.get(name)
        if (amount !== undefined)
          setOwn(used, name, formatQuantity(addQuantities(quantity(getOwn(used, name) ?? '0'), amount)))
      }
    }
    const countsClasses = this.#scope.gates.has('DRAImplicitResourceQuota')
    const countsClaims = kind.plural === 'pods' && this.#claims.areLimitedBy(quota)
    const pods = new Map<string | undefined, ApiObject>()
    const countObjects = (objects: readonly ApiObject[]): void => {
      for (const object of objects) {
        if (matchesQuotaScopes(quota, kind, object))
          addUsage(usageAt(this.#scope.ctx.clusterMs, kind, object, countsClasses))
        if (countsClaims) pods.set(object.metadata.name, object)
      }
    }
    const listed = yield* forEachPage(
      page => this.#scope.client.list<ApiObject>(kind, { ...selection, ...page }),
      countObjects
    )
    if (!listed.ok)
      return { used: previousUsage(quota, limitNames), faults: [`${groupResource(kind)}: ${listed.error.message}`] }
    const claimUsages = countsClaims ? yield* this.#claims.usages(quota, pods) : []
    if (typeof claimUsages === 'string') return { used: previousUsage(quota, limitNames), faults: [claimUsages] }
    claimUsages.forEach(addUsage)
    return { used, faults: [] }
  }
}

const previousUsage = ({ status }: ResourceQuota, names: readonly string[]): Amounts =>
  Object.fromEntries(Object.entries(status?.used ?? {}).filter(([name]) => names.includes(name)))

function appliesToKind(name: string, { group, plural }: Resource): boolean {
  const kind = kindForQuotaResource(name)
  return kind.group === group && kind.plural === plural
}

function sameAmounts(a: Amounts = {}, b: Amounts = {}): boolean {
  const names = Object.keys(a)
  return (
    names.length === Object.keys(b).length &&
    names.every(name => canonicalQuantity(getOwn(a, name) ?? '') === canonicalQuantity(getOwn(b, name) ?? ''))
  )
}

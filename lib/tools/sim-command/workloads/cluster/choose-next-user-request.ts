// Decides a user's next API request and handles the response, in the simulator and on a real cluster alike. A user has
// its own Deployments, Services and ConfigMaps, shares some ConfigMaps with other users, and increments shared counters
// by read-modify-write. It reads in every mode for which Kubernetes gives a guarantee. Every create, update and patch
// sets an annotation that identifies that write.

import {
  type ApiResult,
  formatQuery,
  isStatus,
  type Resource,
  resourcePath,
  resources
} from '../../../../kubernetes/client/index.js'
import { type ApiList, type ApiObject, objectKey } from '../../../../kubernetes/object/index.js'
import { integerBelow } from '../../../../runtime/std/index.js'
import type { ApiInvocation, ApiOperation, ApiOutcome, ApiState } from '../../../checkers/index.js'
import {
  customKindOfUser,
  customObjectOf,
  definitionOf,
  policyResources,
  quotaName,
  quotaOf,
  roleOf
} from './crds-quotas-and-roles.js'
import { managedKinds } from './managed-kinds/index.js'
import {
  counterOf,
  deploymentOf,
  images,
  incrementedCounterOf,
  invalidReferenceFields,
  type NamespacedName,
  ownedBy,
  ownerReferenceTo,
  patchWithWriteMark,
  serviceOf,
  tierLabel,
  tiers,
  withWriteMark
} from './user-objects.js'
import {
  counterCount,
  defaultUserMix,
  ownConfigMapCount,
  sharedConfigMapCount,
  type UserAction,
  type UserOptions
} from './user-operation-weights.js'

export interface ApiCall {
  readonly operation: ApiOperation
  readonly resource: Resource
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly contentType?: string
}

const customObjectCount = 3
const quotaMax = 12
const roleCount = 2
const pageLimit = 4
const finalizer = 'chaos.kabuki.dev/held'
const strategicPatchType = 'application/strategic-merge-patch+json'
const mergePatchType = 'application/merge-patch+json'

export class UserScript {
  readonly #options: UserOptions
  /** The last state of each object that this user has seen. Objects that it knows to be deleted are removed. */
  readonly #lastSeen = new Map<string, ApiState>()
  /** The requests that earlier responses call for, such as the next page of a list. */
  readonly #followUps: (() => ApiCall)[] = []
  #lastListRevision = 0 // The highest revision that a list has returned.
  #dependentCount = 0

  constructor(options: UserOptions) {
    this.#options = options
  }

  get name(): string {
    return this.#options.name
  }

  next(): ApiCall {
    // Follow-ups are sometimes postponed, so that this user's own writes also fall between the pages of a list.
    const followUp = this.#random() < 0.7 ? this.#followUps.shift() : undefined
    if (followUp !== undefined) return followUp()
    const actions = Object.entries(this.#options.mix ?? defaultUserMix) as [UserAction, number][]
    let remainingWeight = this.#random() * actions.reduce((sum, [, weight]) => sum + weight, 0)
    const action = actions.find(([, weight]) => {
      remainingWeight -= weight
      return remainingWeight < 0
    })
    return this.#callFor(action?.[0] ?? 'get')
  }

  /**
   * Records a response and queues any follow-up request. Returns false if the request failed, so that the caller can
   * back off.
   */
  handleResponse(call: ApiCall, result: ApiResult<unknown>): boolean {
    const { operation, resource } = call
    const outcome = this.#options.recorder.end(operation, this.#outcomeOf(operation, resource, result))
    const { key } = operation
    if (outcome.kind === 'object') {
      this.#lastSeen.set(key, outcome.state)
      if (operation.verb === 'get' && outcome.state.tally !== undefined)
        this.#followUps.unshift(() => this.#increment(outcome.state))
    } else if (outcome.kind === 'gone') this.#lastSeen.delete(key)
    else if (outcome.kind === 'marked') this.#followUps.unshift(() => this.#get(resource, key, ''))
    else if (outcome.kind === 'list')
      this.#handleListPage(call, outcome, (result as { value: ApiList }).value.metadata.continue)
    else if (outcome.kind === 'failed') {
      if (outcome.code === 404) {
        this.#lastSeen.delete(key)
        // A 404 for a create may mean that the user's CRD has been deleted.
        if (operation.verb === 'create')
          this.#lastSeen.delete(this.#key(policyResources.definitions, customKindOfUser(this.name).definition))
      }
      // After a conflict, use a consistent read. A stale read might not return the version that the next write needs.
      else if (outcome.code === 409) this.#followUps.unshift(() => this.#get(resource, key, ''))
    }
    return outcome.kind !== 'failed'
  }

  #callFor(action: UserAction): ApiCall {
    switch (action) {
      case 'deployment':
        return this.#deployment()
      case 'service':
        return this.#service()
      case 'own':
        return this.#ownConfigMap()
      case 'count':
        return this.#counter()
      case 'share':
        return this.#sharedConfigMap()
      case 'dependent':
        return this.#dependent()
      case 'gear':
        return this.#customObject()
      case 'quota':
        return this.#quota()
      case 'role':
        return this.#role()
      case 'managed':
        return this.#managed()
      case 'list':
        return this.#list()
      case 'get':
        return this.#getRandomConfigMap()
    }
  }

  // Operations -----------------------------------------------------------------------------------------

  #deployment(): ApiCall {
    const name = `${this.name}-${this.#randomBelow(this.#options.deploymentsMax)}`
    const resource = resources.deployments
    const roll = this.#random()
    const { replicasMin = 0, replicasMax } = this.#options
    const replicas = replicasMin + this.#randomBelow(replicasMax - replicasMin + 1)
    const image = this.#pick(images)
    if (!this.#lastSeen.has(this.#key(resource, name)))
      return this.#create(resource, name, deploymentOf(name, replicas, image))
    if (roll < 0.1) return this.#delete(resource, name, {}, this.#random() < 0.4 ? 'Foreground' : 'Background')
    if (roll < 0.5) return this.#patch(resource, name, { spec: { replicas } })
    return this.#patch(
      resource,
      name,
      { spec: { template: { spec: { containers: [{ name: 'web', image }] } } } },
      strategicPatchType
    )
  }

  /**
   * Creates, patches or deletes an object of a controller-managed kind. The user has at most one object per entry of
   * `managedKinds`.
   */
  #managed(): ApiCall {
    const {
      resource,
      name: kindName,
      make,
      patch,
      isNeverDeleted
    } = this.#pick(this.#options.enabledKinds ?? managedKinds)
    const name = `${this.name}-${kindName}`
    if (!this.#lastSeen.has(this.#key(resource, name)))
      return this.#create(
        resource,
        name,
        make(name, bound => this.#randomBelow(bound))
      )
    if (this.#random() < 0.15 && isNeverDeleted !== true)
      return this.#delete(resource, name, {}, this.#random() < 0.4 ? 'Foreground' : 'Background')
    return this.#patch(
      resource,
      name,
      patch(bound => this.#randomBelow(bound)),
      strategicPatchType
    )
  }

  #service(): ApiCall {
    const name = `${this.name}-${this.#randomBelow(this.#options.deploymentsMax)}`
    const resource = resources.services
    if (!this.#lastSeen.has(this.#key(resource, name))) return this.#create(resource, name, serviceOf(name))
    if (this.#random() < 0.3) return this.#delete(resource, name, {})
    return this.#patch(resource, name, { metadata: { labels: { at: String(this.#randomBelow(100)) } } })
  }

  /** Writes or reads back a ConfigMap that only this user writes. */
  #ownConfigMap(): ApiCall {
    const resource = resources.configMaps
    const name = `${this.name}-${this.#randomBelow(ownConfigMapCount)}`
    const key = this.#key(resource, name)
    const data = { ballast: 'x'.repeat(this.#randomBelow(500)) }
    const roll = this.#random()
    if (roll < 0.3) return this.#get(resource, key, '')
    const lastSeen = this.#lastSeen.get(key)
    // Some objects get a finalizer. Deleting one only marks it as terminating, and a later patch removes the finalizer.
    const finalizers = this.#random() < 0.3 ? [finalizer] : []
    if (lastSeen === undefined)
      return this.#create(resource, name, { metadata: { labels: this.#randomTierLabel(), finalizers }, data })
    if (lastSeen.deleting) return this.#patch(resource, name, { metadata: { finalizers: null } })
    if (roll < 0.4) return this.#delete(resource, name, {})
    return this.#patch(resource, name, { data })
  }

  #counter(): ApiCall {
    const resource = resources.configMaps
    const name = `counter-${this.#randomBelow(counterCount)}`
    const key = this.#key(resource, name)
    const lastSeen = this.#lastSeen.get(key)
    const roll = this.#random()
    if (lastSeen === undefined)
      return roll < 0.5 ? this.#create(resource, name, counterOf(0)) : this.#get(resource, key, '')
    if (roll < 0.03)
      return this.#delete(resource, name, { uid: lastSeen.uid, resourceVersion: String(lastSeen.revision) })
    if (roll < 0.6) return this.#increment(lastSeen)
    return this.#get(resource, key, roll < 0.85 ? '' : '0')
  }

  #increment(lastSeen: ApiState): ApiCall {
    const name = nameOf(lastSeen.key)
    const precondition = { sentRevision: lastSeen.revision, sentUid: lastSeen.uid }
    const operation = this.#recordInvocation({ verb: 'update', key: lastSeen.key, ...precondition })
    const body = withWriteMark(
      resources.configMaps,
      this.#namespacedName(name),
      incrementedCounterOf(lastSeen),
      operation.mark ?? ''
    )
    return {
      operation,
      resource: resources.configMaps,
      method: 'PUT',
      path: this.#path(resources.configMaps, name),
      body
    }
  }

  /** Creates, relabels or deletes a ConfigMap that all users write. */
  #sharedConfigMap(): ApiCall {
    const resource = resources.configMaps
    const name = `shared-${this.#randomBelow(sharedConfigMapCount)}`
    const lastSeen = this.#lastSeen.get(this.#key(resource, name))
    const roll = this.#random()
    if (lastSeen === undefined) return this.#create(resource, name, { metadata: { labels: this.#randomTierLabel() } })
    if (roll < 0.15) return this.#delete(resource, name, { uid: lastSeen.uid })
    return this.#patch(resource, name, { metadata: { labels: this.#randomTierLabel() } })
  }

  /**
   * Usually creates a dependent with valid or invalid owner references to the shared ConfigMaps, and sometimes creates
   * or deletes an owner instead. Only the garbage collector deletes the dependents.
   */
  #dependent(): ApiCall {
    const prefix = this.#key(resources.configMaps, 'shared-')
    const owners = [...this.#lastSeen.values()].filter(({ key }) => key.startsWith(prefix))
    if (owners.length === 0) return this.#sharedConfigMap()
    const { uid, key } = this.#pick(owners)
    const { otherNamespace } = this.#options
    const roll = this.#random()
    if (roll < 0.15) return this.#delete(resources.configMaps, nameOf(key), { uid }, 'Foreground')
    const references = [this.#pick(owners), ...(this.#random() < 0.7 ? [this.#pick(owners)] : [])].map(owner => {
      const reference = ownerReferenceTo(owner, this.#random() < 0.3 ? this.#pick(invalidReferenceFields) : {})
      return this.#random() < 0.3 ? { ...reference, blockOwnerDeletion: true } : reference
    })
    const name = `${this.name}-${++this.#dependentCount}`
    const isInOtherNamespace = otherNamespace !== undefined && roll < 0.4
    if (otherNamespace !== undefined && roll > 0.97)
      return this.#create(resources.namespaces, name, ownedBy(references))
    return this.#create(
      resources.secrets,
      name,
      ownedBy(references),
      isInOtherNamespace ? otherNamespace : this.#options.namespace
    )
  }

  /** Writes an object of the user's custom kind, or occasionally deletes or recreates the CRD. */
  #customObject(): ApiCall {
    const { resource, definition } = customKindOfUser(this.name)
    const isDefined = this.#lastSeen.has(this.#key(policyResources.definitions, definition))
    const roll = this.#random()
    if (!isDefined) return this.#create(policyResources.definitions, definition, definitionOf(resource))
    if (roll < 0.06) return this.#delete(policyResources.definitions, definition, {})
    const name = `${this.name}-${this.#randomBelow(customObjectCount)}`
    const body = customObjectOf(this.#randomBelow(100))
    if (!this.#lastSeen.has(this.#key(resource, name))) return this.#create(resource, name, body)
    return roll < 0.25 ? this.#delete(resource, name, {}) : this.#patch(resource, name, body)
  }

  /** Writes the ResourceQuota that all users share. It limits the Secrets that they create as dependents. */
  #quota(): ApiCall {
    const resource = policyResources.quotas
    const body = quotaOf(this.#randomBelow(quotaMax))
    if (!this.#lastSeen.has(this.#key(resource, quotaName))) return this.#create(resource, quotaName, body)
    return this.#random() < 0.2 ? this.#delete(resource, quotaName, {}) : this.#patch(resource, quotaName, body)
  }

  #role(): ApiCall {
    const resource = policyResources.roles
    const name = `${this.name}-${this.#randomBelow(roleCount)}`
    const body = roleOf(this.#randomBelow(5))
    if (!this.#lastSeen.has(this.#key(resource, name))) return this.#create(resource, name, body)
    return this.#random() < 0.3 ? this.#delete(resource, name, {}) : this.#patch(resource, name, body)
  }

  #list(): ApiCall {
    const roll = this.#random()
    const selector = this.#random() < 0.3 ? this.#randomTierLabel() : undefined
    if (roll < 0.35) return this.#listOf({ version: '', limit: pageLimit, selector })
    if (roll < 0.55) return this.#listOf({ version: '', selector })
    if (roll < 0.75 || this.#lastListRevision === 0) return this.#listOf({ version: '0', selector })
    return this.#listOf({ version: String(this.#lastListRevision), exact: roll < 0.87, selector })
  }

  #getRandomConfigMap(): ApiCall {
    const resource = resources.configMaps
    const name =
      this.#random() < 0.5
        ? `shared-${this.#randomBelow(sharedConfigMapCount)}`
        : `${this.name}-${this.#randomBelow(ownConfigMapCount)}`
    const key = this.#key(resource, name)
    const lastSeen = this.#lastSeen.get(key)
    const roll = this.#random()
    return this.#get(
      resource,
      key,
      roll < 0.4 ? '' : roll < 0.6 || lastSeen === undefined ? '0' : String(lastSeen.revision)
    )
  }

  // Building requests ----------------------------------------------------------------------------------

  #create(resource: Resource, name: string, object: object, namespace = this.#options.namespace): ApiCall {
    const target: NamespacedName = resource.namespaced ? { name, namespace } : { name }
    const operation = this.#recordInvocation({ verb: 'create', key: `${resource.plural}/${objectKey(target)}` })
    const body = withWriteMark(resource, target, object, operation.mark ?? '')
    return { operation, resource, method: 'POST', path: resourcePath(resource, { namespace }), body }
  }

  #patch(resource: Resource, name: string, patch: object, contentType = mergePatchType): ApiCall {
    const operation = this.#recordInvocation({ verb: 'patch', key: this.#key(resource, name) })
    const body = patchWithWriteMark(patch, operation.mark ?? '')
    return { operation, resource, method: 'PATCH', path: this.#path(resource, name), body, contentType }
  }

  #delete(
    resource: Resource,
    name: string,
    preconditions: { uid?: string; resourceVersion?: string },
    propagationPolicy: 'Background' | 'Foreground' = 'Background'
  ): ApiCall {
    const { uid, resourceVersion } = preconditions
    const operation = this.#recordInvocation({
      verb: 'delete',
      key: this.#key(resource, name),
      ...(uid === undefined ? {} : { sentUid: uid }),
      ...(resourceVersion === undefined ? {} : { sentRevision: Number(resourceVersion) })
    })
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy, preconditions }
    return { operation, resource, method: 'DELETE', path: this.#path(resource, name), body }
  }

  #get(resource: Resource, key: string, version: string): ApiCall {
    const operation = this.#recordInvocation({ verb: 'get', key, version })
    const query = formatQuery({ resourceVersion: version === '' ? undefined : version })
    return { operation, resource, method: 'GET', path: this.#path(resource, nameOf(key)) + query }
  }

  #listOf(
    request: Pick<ApiInvocation, 'version' | 'exact' | 'limit' | 'selector' | 'firstPage'>,
    token?: string
  ): ApiCall {
    const resource = resources.configMaps
    const { version, exact, limit, selector } = request
    const operation = this.#recordInvocation({ verb: 'list', key: this.#key(resource, ''), ...request })
    const query = formatQuery({
      resourceVersion: version === '' ? undefined : version,
      resourceVersionMatch: exact === undefined ? undefined : exact ? 'Exact' : 'NotOlderThan',
      limit,
      continue: token,
      labelSelector: selector === undefined ? undefined : `${tierLabel}=${selector[tierLabel]}`
    })
    return { operation, resource, method: 'GET', path: this.#path(resource) + query }
  }

  // Handling responses ---------------------------------------------------------------------------------

  #outcomeOf(operation: ApiOperation, resource: Resource, result: ApiResult<unknown>): ApiOutcome {
    if (!result.ok) {
      const { code, reason, definite } = result.error
      return { kind: 'failed', code, reason, definite }
    }
    const { recorder } = this.#options
    if (operation.verb === 'list') {
      const list = result.value as ApiList
      const more = (list.metadata.continue ?? '') !== ''
      return {
        kind: 'list',
        revision: Number(list.metadata.resourceVersion),
        states: recorder.statesOf(resource.plural, list),
        more
      }
    }
    if (isStatus(result.value)) return { kind: 'gone', uid: result.value.details?.uid ?? '' }
    const object = result.value as ApiObject
    const { uid = '', deletionTimestamp, finalizers = [] } = object.metadata
    if (operation.verb === 'delete') return { kind: deletionTimestamp === undefined ? 'gone' : 'marked', uid }
    // A patch that removes the last finalizer of a terminating object deletes it, although the response contains its
    // final state.
    if (operation.verb === 'patch' && deletionTimestamp !== undefined && finalizers.length === 0)
      return { kind: 'gone', uid }
    return { kind: 'object', state: recorder.stateOf(resource.plural, object) }
  }

  #handleListPage(
    { operation }: ApiCall,
    list: Extract<ApiOutcome, { kind: 'list' }>,
    token: string | undefined
  ): void {
    this.#lastListRevision = Math.max(this.#lastListRevision, list.revision)
    const { id, selector, firstPage = id } = operation
    if (list.more)
      this.#followUps.push(() => this.#listOf({ version: '', limit: pageLimit, selector, firstPage }, token))
  }

  #recordInvocation(request: Omit<ApiInvocation, 'client'>): ApiOperation {
    return this.#options.recorder.begin({ client: this.name, ...request })
  }

  #randomTierLabel(): Record<string, string> {
    return { [tierLabel]: this.#pick(tiers) }
  }

  #key({ plural, namespaced }: Resource, name: string): string {
    return namespaced ? `${plural}/${this.#options.namespace}/${name}` : `${plural}/${name}`
  }

  #namespacedName(name: string): { name: string; namespace: string } {
    return { name, namespace: this.#options.namespace }
  }

  #path(resource: Resource, name?: string): string {
    return resourcePath(
      resource,
      name === undefined ? { namespace: this.#options.namespace } : this.#namespacedName(name)
    )
  }

  #random(): number {
    return this.#options.random()
  }

  #randomBelow(count: number): number {
    return integerBelow(this.#options.random, count)
  }

  #pick<V>(items: readonly V[]): V {
    return items[this.#randomBelow(items.length)] as V
  }
}

const nameOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1)

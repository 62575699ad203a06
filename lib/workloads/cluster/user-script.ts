// Decides a user's next API request and handles the response, in the simulator and on a real cluster alike. A user has its own Deployments,
// Services and ConfigMaps, shares some ConfigMaps with other users, and increments shared counters by read-modify-write. It reads in every
// mode for which Kubernetes gives a guarantee. Every write leaves a mark that identifies it.

import type { ApiAsked, ApiOperation, ApiOutcome, ApiState } from '../../checkers/index.js'
import { isStatus, queryText, type Resource, type Result, resourcePath, resources } from '../../kubernetes/client/index.js'
import { type ApiList, type ApiObject, objectKey } from '../../kubernetes/object/index.js'
import { integerBelow } from '../../runtime/std/index.js'
import { definitionOf, gearOf, kindOfUser, lawResources, quotaName, quotaOf, roleOf } from './laws.js'
import { managedKinds } from './managed/index.js'
import { type Action, counters, ownConfigMaps, shared, type UserOptions, userMix } from './user-mix.js'
import {
  counterOf,
  deploymentOf,
  images,
  increasedOf,
  marked,
  markedPatch,
  type Named,
  ownedBy,
  referenceFaults,
  referenceTo,
  serviceOf,
  tierLabel,
  tiers
} from './user-objects.js'

export interface ApiCall {
  readonly operation: ApiOperation
  readonly resource: Resource
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE'
  readonly path: string
  readonly body?: object
  readonly contentType?: string
}

const gears = 3
const quotaMost = 12
const roles = 2
const pageLimit = 4
const finalizer = 'chaos.kabuki.dev/held'
const strategic = 'application/strategic-merge-patch+json'
const merge = 'application/merge-patch+json'

export class UserScript {
  readonly #options: UserOptions
  /** The last state of each object that this user has seen. Objects that it knows to be deleted are removed. */
  readonly #known = new Map<string, ApiState>()
  readonly #following: (() => ApiCall)[] = [] // The requests that earlier responses call for, such as the next page of a list.
  #listed = 0 // The highest revision that a list has returned.
  #dependents = 0

  constructor(options: UserOptions) {
    this.#options = options
  }

  get name(): string {
    return this.#options.name
  }

  next(): ApiCall {
    // Follow-ups are sometimes postponed, so that this user's own writes also fall between the pages of a list.
    const following = this.#random() < 0.7 ? this.#following.shift() : undefined
    if (following !== undefined) return following()
    const actions = Object.entries(this.#options.mix ?? userMix) as [Action, number][]
    let left = this.#random() * actions.reduce((sum, [, weight]) => sum + weight, 0)
    const action = actions.find(([, weight]) => {
      left -= weight
      return left < 0
    })
    return this.#act(action?.[0] ?? 'get')
  }

  /** Records a response and queues any follow-up request. Returns false if the request failed, so that the caller can back off. */
  answered(call: ApiCall, result: Result<unknown>): boolean {
    const { operation, resource } = call
    const outcome = this.#options.recorder.end(operation, this.#outcomeOf(operation, resource, result))
    const { key } = operation
    if (outcome.kind === 'object') {
      this.#known.set(key, outcome.state)
      if (operation.verb === 'get' && outcome.state.tally !== undefined) this.#following.unshift(() => this.#increase(outcome.state))
    } else if (outcome.kind === 'gone') this.#known.delete(key)
    else if (outcome.kind === 'marked') this.#following.unshift(() => this.#get(resource, key, ''))
    else if (outcome.kind === 'list') this.#learn(call, outcome, (result as { value: ApiList }).value.metadata.continue)
    else if (outcome.kind === 'failed') {
      if (outcome.code === 404) {
        this.#known.delete(key)
        // A 404 for a create may mean that the user's CRD has been deleted.
        if (operation.verb === 'create') this.#known.delete(this.#key(lawResources.definitions, kindOfUser(this.name).definition))
      }
      // After a conflict, use a consistent read. A stale read might not return the version that the next write needs.
      else if (outcome.code === 409) this.#following.unshift(() => this.#get(resource, key, ''))
    }
    return outcome.kind !== 'failed'
  }

  #act(action: Action): ApiCall {
    switch (action) {
      case 'deployment':
        return this.#deployment()
      case 'service':
        return this.#service()
      case 'own':
        return this.#own()
      case 'count':
        return this.#count()
      case 'share':
        return this.#share()
      case 'dependent':
        return this.#dependent()
      case 'gear':
        return this.#gear()
      case 'quota':
        return this.#quota()
      case 'role':
        return this.#role()
      case 'managed':
        return this.#managed()
      case 'list':
        return this.#list()
      case 'get':
        return this.#getSome()
    }
  }

  // Operations -----------------------------------------------------------------------------------------

  #deployment(): ApiCall {
    const name = `${this.name}-${this.#below(this.#options.deploymentsMax)}`
    const resource = resources.deployments
    const chance = this.#random()
    const { replicasMin = 0, replicasMax } = this.#options
    const replicas = replicasMin + this.#below(replicasMax - replicasMin + 1)
    const image = this.#pick(images)
    if (!this.#known.has(this.#key(resource, name))) return this.#create(resource, name, deploymentOf(name, replicas, image))
    if (chance < 0.1) return this.#delete(resource, name, {}, this.#random() < 0.4 ? 'Foreground' : 'Background')
    if (chance < 0.5) return this.#patch(resource, name, { spec: { replicas } })
    return this.#patch(resource, name, { spec: { template: { spec: { containers: [{ name: 'web', image }] } } } }, strategic)
  }

  /** Creates, patches or deletes an object of a controller-managed kind. The user has at most one of each kind. */
  #managed(): ApiCall {
    const { resource, name: what, make, patch, isLeft } = this.#pick(this.#options.kept ?? managedKinds)
    const name = `${this.name}-${what}`
    if (!this.#known.has(this.#key(resource, name)))
      return this.#create(
        resource,
        name,
        make(name, bound => this.#below(bound))
      )
    if (this.#random() < 0.15 && isLeft !== true)
      return this.#delete(resource, name, {}, this.#random() < 0.4 ? 'Foreground' : 'Background')
    return this.#patch(
      resource,
      name,
      patch(bound => this.#below(bound)),
      strategic
    )
  }

  #service(): ApiCall {
    const name = `${this.name}-${this.#below(this.#options.deploymentsMax)}`
    const resource = resources.services
    if (!this.#known.has(this.#key(resource, name))) return this.#create(resource, name, serviceOf(name))
    if (this.#random() < 0.3) return this.#delete(resource, name, {})
    return this.#patch(resource, name, { metadata: { labels: { at: String(this.#below(100)) } } })
  }

  /** Writes or reads back a ConfigMap that only this user writes. */
  #own(): ApiCall {
    const resource = resources.configMaps
    const name = `${this.name}-${this.#below(ownConfigMaps)}`
    const key = this.#key(resource, name)
    const data = { ballast: 'x'.repeat(this.#below(500)) }
    const chance = this.#random()
    if (chance < 0.3) return this.#get(resource, key, '')
    const known = this.#known.get(key)
    // Some objects get a finalizer. Deleting one only marks it as terminating, and a later patch removes the finalizer.
    const finalizers = this.#random() < 0.3 ? [finalizer] : []
    if (known === undefined) return this.#create(resource, name, { metadata: { labels: this.#tier(), finalizers }, data })
    if (known.deleting) return this.#patch(resource, name, { metadata: { finalizers: null } })
    if (chance < 0.4) return this.#delete(resource, name, {})
    return this.#patch(resource, name, { data })
  }

  #count(): ApiCall {
    const resource = resources.configMaps
    const name = `counter-${this.#below(counters)}`
    const key = this.#key(resource, name)
    const known = this.#known.get(key)
    const chance = this.#random()
    if (known === undefined) return chance < 0.5 ? this.#create(resource, name, counterOf(0)) : this.#get(resource, key, '')
    if (chance < 0.03) return this.#delete(resource, name, { uid: known.uid, resourceVersion: String(known.revision) })
    if (chance < 0.6) return this.#increase(known)
    return this.#get(resource, key, chance < 0.85 ? '' : '0')
  }

  #increase(known: ApiState): ApiCall {
    const name = nameOf(known.key)
    const precondition = { sentRevision: known.revision, sentUid: known.uid }
    const operation = this.#begin({ verb: 'update', key: known.key, ...precondition })
    const body = marked(resources.configMaps, this.#at(name), increasedOf(known), operation.mark ?? '')
    return { operation, resource: resources.configMaps, method: 'PUT', path: this.#path(resources.configMaps, name), body }
  }

  /** Creates, relabels or deletes a ConfigMap that all users write. */
  #share(): ApiCall {
    const resource = resources.configMaps
    const name = `shared-${this.#below(shared)}`
    const known = this.#known.get(this.#key(resource, name))
    const chance = this.#random()
    if (known === undefined) return this.#create(resource, name, { metadata: { labels: this.#tier() } })
    if (chance < 0.15) return this.#delete(resource, name, { uid: known.uid })
    return this.#patch(resource, name, { metadata: { labels: this.#tier() } })
  }

  /**
   * Creates an object with valid or invalid owner references to the shared ConfigMaps. Only the garbage collector
   * deletes such objects.
   */
  #dependent(): ApiCall {
    const prefix = this.#key(resources.configMaps, 'shared-')
    const owners = [...this.#known.values()].filter(({ key }) => key.startsWith(prefix))
    if (owners.length === 0) return this.#share()
    const { uid, key } = this.#pick(owners)
    const { elsewhere } = this.#options
    const chance = this.#random()
    if (chance < 0.15) return this.#delete(resources.configMaps, nameOf(key), { uid }, 'Foreground')
    const references = [this.#pick(owners), ...(this.#random() < 0.7 ? [this.#pick(owners)] : [])].map(owner => {
      const reference = referenceTo(owner, this.#random() < 0.3 ? this.#pick(referenceFaults) : {})
      return this.#random() < 0.3 ? { ...reference, blockOwnerDeletion: true } : reference
    })
    const name = `${this.name}-${++this.#dependents}`
    const isElsewhere = elsewhere !== undefined && chance < 0.4
    if (elsewhere !== undefined && chance > 0.97) return this.#create(resources.namespaces, name, ownedBy(references))
    return this.#create(resources.secrets, name, ownedBy(references), isElsewhere ? elsewhere : this.#options.namespace)
  }

  /** Writes an object of the user's custom kind, or occasionally deletes or recreates the CRD. */
  #gear(): ApiCall {
    const { resource, definition } = kindOfUser(this.name)
    const known = this.#known.has(this.#key(lawResources.definitions, definition))
    const chance = this.#random()
    if (!known) return this.#create(lawResources.definitions, definition, definitionOf(resource))
    if (chance < 0.06) return this.#delete(lawResources.definitions, definition, {})
    const name = `${this.name}-${this.#below(gears)}`
    const body = gearOf(this.#below(100))
    if (!this.#known.has(this.#key(resource, name))) return this.#create(resource, name, body)
    return chance < 0.25 ? this.#delete(resource, name, {}) : this.#patch(resource, name, body)
  }

  /** Writes the ResourceQuota that all users share. It limits the Secrets that they create as dependents. */
  #quota(): ApiCall {
    const resource = lawResources.quotas
    const body = quotaOf(this.#below(quotaMost))
    if (!this.#known.has(this.#key(resource, quotaName))) return this.#create(resource, quotaName, body)
    return this.#random() < 0.2 ? this.#delete(resource, quotaName, {}) : this.#patch(resource, quotaName, body)
  }

  #role(): ApiCall {
    const resource = lawResources.roles
    const name = `${this.name}-${this.#below(roles)}`
    const body = roleOf(this.#below(5))
    if (!this.#known.has(this.#key(resource, name))) return this.#create(resource, name, body)
    return this.#random() < 0.3 ? this.#delete(resource, name, {}) : this.#patch(resource, name, body)
  }

  #list(): ApiCall {
    const chance = this.#random()
    const selector = this.#random() < 0.3 ? this.#tier() : undefined
    if (chance < 0.35) return this.#listOf({ version: '', limit: pageLimit, selector })
    if (chance < 0.55) return this.#listOf({ version: '', selector })
    if (chance < 0.75 || this.#listed === 0) return this.#listOf({ version: '0', selector })
    return this.#listOf({ version: String(this.#listed), exact: chance < 0.87, selector })
  }

  #getSome(): ApiCall {
    const resource = resources.configMaps
    const name = this.#random() < 0.5 ? `shared-${this.#below(shared)}` : `${this.name}-${this.#below(ownConfigMaps)}`
    const key = this.#key(resource, name)
    const known = this.#known.get(key)
    const chance = this.#random()
    return this.#get(resource, key, chance < 0.4 ? '' : chance < 0.6 || known === undefined ? '0' : String(known.revision))
  }

  // Building requests ----------------------------------------------------------------------------------

  #create(resource: Resource, name: string, object: object, namespace = this.#options.namespace): ApiCall {
    const at: Named = resource.namespaced ? { name, namespace } : { name }
    const operation = this.#begin({ verb: 'create', key: `${resource.plural}/${objectKey(at)}` })
    const body = marked(resource, at, object, operation.mark ?? '')
    return { operation, resource, method: 'POST', path: resourcePath(resource, { namespace }), body }
  }

  #patch(resource: Resource, name: string, patch: object, contentType = merge): ApiCall {
    const operation = this.#begin({ verb: 'patch', key: this.#key(resource, name) })
    const body = markedPatch(patch, operation.mark ?? '')
    return { operation, resource, method: 'PATCH', path: this.#path(resource, name), body, contentType }
  }

  #delete(
    resource: Resource,
    name: string,
    preconditions: { uid?: string; resourceVersion?: string },
    propagationPolicy: 'Background' | 'Foreground' = 'Background'
  ): ApiCall {
    const { uid, resourceVersion } = preconditions
    const operation = this.#begin({
      verb: 'delete',
      key: this.#key(resource, name),
      ...(uid === undefined ? {} : { sentUid: uid }),
      ...(resourceVersion === undefined ? {} : { sentRevision: Number(resourceVersion) })
    })
    const body = { apiVersion: 'v1', kind: 'DeleteOptions', propagationPolicy, preconditions }
    return { operation, resource, method: 'DELETE', path: this.#path(resource, name), body }
  }

  #get(resource: Resource, key: string, version: string): ApiCall {
    const operation = this.#begin({ verb: 'get', key, version })
    const query = queryText({ resourceVersion: version === '' ? undefined : version })
    return { operation, resource, method: 'GET', path: this.#path(resource, nameOf(key)) + query }
  }

  #listOf(asked: Pick<ApiAsked, 'version' | 'exact' | 'limit' | 'selector' | 'firstPage'>, token?: string): ApiCall {
    const resource = resources.configMaps
    const { version, exact, limit, selector } = asked
    const operation = this.#begin({ verb: 'list', key: this.#key(resource, ''), ...asked })
    const query = queryText({
      resourceVersion: version === '' ? undefined : version,
      resourceVersionMatch: exact === undefined ? undefined : exact ? 'Exact' : 'NotOlderThan',
      limit,
      continue: token,
      labelSelector: selector === undefined ? undefined : `${tierLabel}=${selector[tierLabel]}`
    })
    return { operation, resource, method: 'GET', path: this.#path(resource) + query }
  }

  // Handling responses ---------------------------------------------------------------------------------

  #outcomeOf(operation: ApiOperation, resource: Resource, result: Result<unknown>): ApiOutcome {
    if (!result.ok) {
      const { code, reason, definite } = result.error
      return { kind: 'failed', code, reason, definite }
    }
    const { recorder } = this.#options
    if (operation.verb === 'list') {
      const list = result.value as ApiList
      const more = (list.metadata.continue ?? '') !== ''
      return { kind: 'list', revision: Number(list.metadata.resourceVersion), states: recorder.statesOf(resource.plural, list), more }
    }
    if (isStatus(result.value)) return { kind: 'gone', uid: result.value.details?.uid ?? '' }
    const object = result.value as ApiObject
    const { uid = '', deletionTimestamp, finalizers = [] } = object.metadata
    if (operation.verb === 'delete') return { kind: deletionTimestamp === undefined ? 'gone' : 'marked', uid }
    // A patch that removes the last finalizer of a terminating object deletes it, although the response contains its final state.
    if (operation.verb === 'patch' && deletionTimestamp !== undefined && finalizers.length === 0) return { kind: 'gone', uid }
    return { kind: 'object', state: recorder.stateOf(resource.plural, object) }
  }

  #learn({ operation }: ApiCall, list: Extract<ApiOutcome, { kind: 'list' }>, token: string | undefined): void {
    this.#listed = Math.max(this.#listed, list.revision)
    const { id, selector, firstPage = id } = operation
    if (list.more) this.#following.push(() => this.#listOf({ version: '', limit: pageLimit, selector, firstPage }, token))
  }

  #begin(asked: Omit<ApiAsked, 'client'>): ApiOperation {
    return this.#options.recorder.begin({ client: this.name, ...asked })
  }

  #tier(): Record<string, string> {
    return { [tierLabel]: this.#pick(tiers) }
  }

  #key({ plural, namespaced }: Resource, name: string): string {
    return namespaced ? `${plural}/${this.#options.namespace}/${name}` : `${plural}/${name}`
  }

  #at(name: string): { name: string; namespace: string } {
    return { name, namespace: this.#options.namespace }
  }

  #path(resource: Resource, name?: string): string {
    return resourcePath(resource, name === undefined ? { namespace: this.#options.namespace } : this.#at(name))
  }

  #random(): number {
    return this.#options.random()
  }

  #below(count: number): number {
    return integerBelow(this.#options.random, count)
  }

  #pick<V>(of: readonly V[]): V {
    return of[this.#below(of.length)] as V
  }
}

const nameOf = (key: string): string => key.slice(key.lastIndexOf('/') + 1)

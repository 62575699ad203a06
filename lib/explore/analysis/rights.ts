// Compares the operator's requests across all runs with its roles. Memory use does not grow with the number of runs.
//
// A permission that is missing only under a fault is on an error path that the author has probably never seen. An unused permission may
// still be needed for something that the steps do not cover.

import type { Asked, HistoryEntry } from '../../kubernetes/apiserver/index.js'
import { targetOf } from './requests.js'

/** A role that is bound to the operator. */
export interface BoundRole {
  readonly kind: string
  readonly name: string
  /** Unset if the role applies cluster-wide. */
  readonly namespace?: string | undefined
  readonly rules: readonly Rule[]
}

type Rule = { readonly [Field in 'verbs' | 'apiGroups' | 'resources' | 'resourceNames']?: readonly string[] | undefined }

export interface RightsReport {
  readonly lacked: readonly LackedRight[]
  readonly unused: readonly UnusedRights[]
}

export interface LackedRight {
  readonly verb: string
  /** For example `deployments.apps` or `pods/exec`. */
  readonly resource: string
  /** Empty for a request across all namespaces, or for a cluster-scoped resource. */
  readonly namespace: string
  /** The first plan that needed the permission. Unset if it is also needed without a fault. */
  readonly plan?: string
}

export interface UnusedRights {
  /** For example `ClusterRole/manager-role`. */
  readonly role: string
  readonly resource: string
  readonly verbs: readonly string[]
}

/** The most objects tracked per permission. Generated names are unbounded, so beyond this a permission counts as used everywhere. */
const placesMax = 256
const lackedMax = 1_000

interface Use extends Pick<Asked, 'verb' | 'apiGroup'> {
  /** The resource, including any subresource. */
  readonly resource: string
  readonly places: Map<string, Pick<Asked, 'namespace' | 'name'>>
}

export class Rights {
  readonly #uses = new Map<string, Use>()
  readonly #lacked = new Map<string, LackedRight>()

  /** `entries` holds the operator's requests in one run, including reads. `plan` is undefined for a run without faults. */
  add(entries: readonly HistoryEntry[], plan: string | undefined): void {
    for (const entry of entries) {
      if (entry.denied === undefined) this.#served(entry)
      else if (!isFallenBackFrom(entry, entries)) this.#lack(entry.denied, plan)
    }
  }

  report(roles: readonly BoundRole[]): RightsReport {
    const lacked = [...this.#lacked].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, right]) => right)
    return { lacked, unused: roles.flatMap(role => this.#unusedOf(role)) }
  }

  #served(entry: HistoryEntry): void {
    const { verb, apiGroup, namespace, name, changes, granted = [] } = entry
    const resource = pathOf(entry)
    this.#use(verb, apiGroup, resource, namespace, name)
    // An apply or update of an object that does not exist also requires the `create` permission.
    if (changes.some(({ type }) => type === 'created')) this.#use('create', apiGroup, resource, namespace, name)
    // Writing or binding a role requires either all of its permissions or one of these two verbs.
    if (changes.length > 0 && apiGroup === 'rbac.authorization.k8s.io' && entry.granted === undefined && !verb.startsWith('delete')) {
      const given = resource.endsWith('bindings') ? 'bind' : 'escalate'
      for (const roles of ['roles', 'clusterroles']) this.#use(given, apiGroup, roles, namespace, '*')
    }
    for (const rule of granted)
      for (const [group, one] of resourcesOf(rule)) for (const given of rule.verbs ?? []) this.#use(given, group, one, namespace, '*')
  }

  #use(verb: string, apiGroup: string, resource: string, namespace: string, name: string): void {
    const key = `${verb} ${resource} ${apiGroup}`
    const use = this.#uses.get(key) ?? { verb, apiGroup, resource, places: new Map() }
    this.#uses.set(key, use)
    if (use.places.size < placesMax) use.places.set(`${namespace}/${name}`, { namespace, name })
  }

  #lack(right: Asked, plan: string | undefined): void {
    const { verb, namespace } = right
    const resource = targetOf(right)
    const key = `${resource} ${verb} ${namespace}`
    if (this.#lacked.has(key) ? plan === undefined : this.#lacked.size < lackedMax)
      this.#lacked.set(key, { verb, resource, namespace, ...(plan !== undefined && { plan }) })
  }

  #unusedOf({ kind, name, namespace, rules }: BoundRole): UnusedRights[] {
    const unused = new Map<string, Set<string>>()
    const uses = [...this.#uses.values()]
    for (const rule of rules) {
      const here = uses.filter(use => isPlaced(use, namespace, rule.resourceNames ?? []))
      for (const [group, resource] of resourcesOf(rule)) {
        // No request uses the `finalizers` subresource directly, but clusters with OwnerReferencesPermissionEnforcement
        // require it for `blockOwnerDeletion`.
        if (resource.endsWith('/finalizers')) continue
        const used = here.filter(use => isAlike(group, use.apiGroup) && isResource(resource, use.resource))
        const verbs = (rule.verbs ?? []).filter(verb => !used.some(use => isAlike(verb, use.verb)))
        const [plural = '', subresource = ''] = resource.split('/')
        const words = targetOf({ apiGroup: group, resource: plural, subresource })
        if (verbs.length > 0) unused.set(words, new Set([...(unused.get(words) ?? []), ...verbs]))
      }
    }
    return [...unused].map(([resource, verbs]) => ({ role: `${kind}/${name}`, resource, verbs: [...verbs] }))
  }
}

/** client-go tries an exec over WebSocket, which is a `get`. If that is denied, it falls back to SPDY, which is a `create`. */
const isFallenBackFrom = (denied: HistoryEntry, entries: readonly HistoryEntry[]): boolean =>
  denied.verb === 'get' &&
  ['exec', 'attach', 'portforward'].includes(denied.subresource) &&
  entries.some(({ verb, subresource }) => verb === 'create' && subresource === denied.subresource)

function isPlaced({ places }: Use, namespace: string | undefined, names: readonly string[]): boolean {
  const isNamed = (name: string): boolean => names.length === 0 || name === '*' || names.includes(name)
  return places.size >= placesMax || [...places.values()].some(one => (namespace ?? one.namespace) === one.namespace && isNamed(one.name))
}

const isAlike = (given: string, used: string): boolean => given === '*' || given === used

const isResource = (given: string, used: string): boolean => isAlike(given, used) || given === used.replace(/^.*\//, '*/')

const resourcesOf = ({ apiGroups = [], resources = [] }: Rule): (readonly [group: string, resource: string])[] =>
  apiGroups.flatMap(group => resources.map(resource => [group, resource] as const))

const pathOf = ({ resource, subresource }: Asked): string => (subresource === '' ? resource : `${resource}/${subresource}`)

// Compares the operator's requests across all runs with its roles. Memory use does not grow with the number of runs.
//
// A permission that is missing only under a fault is on an error path that the author has probably never seen. An
// unused permission may still be needed for something that the steps do not cover.

import type { HistoryEntry, RequestAttributes } from '../../../kubernetes/apiserver/index.js'
import { resourceWithSubresource } from './request-classification.js'

/** A role that is bound to the operator. */
export interface BoundRole {
  readonly kind: string
  readonly name: string
  /** Unset if the role applies cluster-wide. */
  readonly namespace?: string | undefined
  readonly rules: readonly PolicyRule[]
}

type PolicyRule = {
  readonly [Field in 'verbs' | 'apiGroups' | 'resources' | 'resourceNames']?: readonly string[] | undefined
}

export interface PermissionReport {
  readonly lacked: readonly MissingPermission[]
  readonly unused: readonly UnusedPermissions[]
}

export interface MissingPermission {
  readonly verb: string
  /** For example `deployments.apps` or `pods/exec`. */
  readonly resource: string
  /** Empty for a request across all namespaces, or for a cluster-scoped resource. */
  readonly namespace: string
  /** The first plan that needed the permission. Unset if it is also needed without a fault. */
  readonly plan?: string
}

export interface UnusedPermissions {
  /** For example `ClusterRole/manager-role`. */
  readonly role: string
  readonly resource: string
  readonly verbs: readonly string[]
}

/**
 * The most objects tracked per permission. Generated names are unbounded, so beyond this a permission counts as used
 * everywhere.
 */
const targetsMax = 256
const missingMax = 1_000

interface PermissionUse extends Pick<RequestAttributes, 'verb' | 'apiGroup'> {
  /** The resource, including any subresource. */
  readonly resource: string
  readonly targets: Map<string, Pick<RequestAttributes, 'namespace' | 'name'>>
}

export class PermissionTracker {
  readonly #uses = new Map<string, PermissionUse>()
  readonly #missing = new Map<string, MissingPermission>()

  /**
   * `entries` holds the operator's requests in one run, including reads. `plan` is undefined for a run without faults.
   */
  add(entries: readonly HistoryEntry[], plan: string | undefined): void {
    for (const entry of entries) {
      if (entry.denied === undefined) this.#recordAllowed(entry)
      else if (!hasSpdyFallback(entry, entries)) this.#recordMissing(entry.denied, plan)
    }
  }

  report(roles: readonly BoundRole[]): PermissionReport {
    const lacked = [...this.#missing].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, permission]) => permission)
    return { lacked, unused: roles.flatMap(role => this.#unusedOf(role)) }
  }

  #recordAllowed(entry: HistoryEntry): void {
    const { verb, apiGroup, namespace, name, changes, granted = [] } = entry
    const resource = pathOf(entry)
    this.#recordUse(verb, apiGroup, resource, namespace, name)
    // An apply or update of an object that does not exist also requires the `create` permission.
    if (changes.some(({ type }) => type === 'created')) this.#recordUse('create', apiGroup, resource, namespace, name)
    // Writing or binding a role requires either all of its permissions or one of these two verbs.
    if (
      changes.length > 0 &&
      apiGroup === 'rbac.authorization.k8s.io' &&
      entry.granted === undefined &&
      !verb.startsWith('delete')
    ) {
      const usedVerb = resource.endsWith('bindings') ? 'bind' : 'escalate'
      for (const roles of ['roles', 'clusterroles']) this.#recordUse(usedVerb, apiGroup, roles, namespace, '*')
    }
    for (const rule of granted)
      for (const [group, grantedResource] of resourcesOf(rule))
        for (const usedVerb of rule.verbs ?? []) this.#recordUse(usedVerb, group, grantedResource, namespace, '*')
  }

  #recordUse(verb: string, apiGroup: string, resource: string, namespace: string, name: string): void {
    const key = `${verb} ${resource} ${apiGroup}`
    const use = this.#uses.getOrInsertComputed(key, () => ({ verb, apiGroup, resource, targets: new Map() }))
    if (use.targets.size < targetsMax) use.targets.set(`${namespace}/${name}`, { namespace, name })
  }

  #recordMissing(permission: RequestAttributes, plan: string | undefined): void {
    const { verb, namespace } = permission
    const resource = resourceWithSubresource(permission)
    const key = `${resource} ${verb} ${namespace}`
    if (this.#missing.has(key) ? plan === undefined : this.#missing.size < missingMax)
      this.#missing.set(key, { verb, resource, namespace, ...(plan !== undefined && { plan }) })
  }

  #unusedOf({ kind, name, namespace, rules }: BoundRole): UnusedPermissions[] {
    const unused = new Map<string, Set<string>>()
    const uses = [...this.#uses.values()]
    for (const rule of rules) {
      const usesInScope = uses.filter(use => isInScope(use, namespace, rule.resourceNames ?? []))
      for (const [group, resource] of resourcesOf(rule)) {
        // No request uses the `finalizers` subresource directly, but clusters with OwnerReferencesPermissionEnforcement
        // require it for `blockOwnerDeletion`.
        if (resource.endsWith('/finalizers')) continue
        const used = usesInScope.filter(
          use => matchesRuleValue(group, use.apiGroup) && matchesResource(resource, use.resource)
        )
        const verbs = (rule.verbs ?? []).filter(verb => !used.some(use => matchesRuleValue(verb, use.verb)))
        const [plural = '', subresource = ''] = resource.split('/')
        const resourceName = resourceWithSubresource({ apiGroup: group, resource: plural, subresource })
        if (verbs.length > 0) unused.set(resourceName, new Set([...(unused.get(resourceName) ?? []), ...verbs]))
      }
    }
    return [...unused].map(([resource, verbs]) => ({ role: `${kind}/${name}`, resource, verbs: [...verbs] }))
  }
}

/**
 * client-go tries an exec over WebSocket, which is a `get`. If that is denied, it falls back to SPDY, which is a
 * `create`.
 */
export const hasSpdyFallback = (denied: HistoryEntry, entries: readonly HistoryEntry[]): boolean =>
  denied.verb === 'get' &&
  ['exec', 'attach', 'portforward'].includes(denied.subresource) &&
  entries.some(({ verb, subresource }) => verb === 'create' && subresource === denied.subresource)

function isInScope({ targets }: PermissionUse, namespace: string | undefined, names: readonly string[]): boolean {
  const matchesName = (name: string): boolean => names.length === 0 || name === '*' || names.includes(name)
  return (
    targets.size >= targetsMax ||
    targets.values().some(target => (namespace ?? target.namespace) === target.namespace && matchesName(target.name))
  )
}

const matchesRuleValue = (granted: string, used: string): boolean => granted === '*' || granted === used

const matchesResource = (granted: string, used: string): boolean =>
  matchesRuleValue(granted, used) || granted === used.replace(/^.*\//, '*/')

const resourcesOf = ({ apiGroups = [], resources = [] }: PolicyRule): (readonly [group: string, resource: string])[] =>
  apiGroups.flatMap(group => resources.map(resource => [group, resource] as const))

const pathOf = ({ resource, subresource }: RequestAttributes): string =>
  subresource === '' ? resource : `${resource}/${subresource}`

// Indexes the cluster's roles and bindings, so that every request can be authorized quickly.
//
// The index is updated incrementally from the watch cache. A subject's permissions are rebuilt on first use after its
// roles change, and are indexed by resource. A lookup takes a microsecond, even with hundreds of roles.
//
// Until the default roles are in the store, their built-in definitions apply, so that no component waits for them when
// a cluster starts.

import type { Gates } from '../../../feature-gates/index.js'
import {
  type Binding,
  type ClusterRole,
  clusterRoleBindingKind,
  clusterRoleKind,
  type Kind,
  type PolicyRule,
  type Role,
  type RoleRef,
  roleBindingKind,
  roleKind,
  type Subject
} from '../../../kinds/index.js'
import type { ApiObject } from '../../../object/index.js'
import { serviceAccount, type User } from '../../authentication/user.js'
import { CacheEntry } from '../../storage/watch-cache/entry.js'
import type { Cacher, WatchCache } from '../../storage/watch-cache/watch-cache.js'
import { type AuthorizationAttributes, type AuthorizationVerdict, allowed } from '../authorizer.js'
import { defaultPolicy } from './default-policy.js'
import { allowsObject, allowsPath } from './rule-match.js'

/** This role is written in the last batch, so its presence means that all default roles are stored. */
const bootstrapMarkerRole = 'cluster-admin'
const roleKinds: readonly Kind[] = [clusterRoleKind, roleKind]
const bindingKinds: readonly Kind[] = [clusterRoleBindingKind, roleBindingKind]
const watchedKinds = [...roleKinds, ...bindingKinds]

/** One of a subject's rules, and the verdict for requests that match it. */
interface Grant {
  readonly rule: PolicyRule
  readonly verdict: AuthorizationVerdict
}

/** All permissions of one subject in one scope. */
interface Grants {
  readonly all: readonly Grant[]
  readonly byResource: ReadonlyMap<string, readonly Grant[]>
  readonly nonResource: readonly Grant[]
  /** An error message for each bound role that does not exist. */
  readonly missing: readonly string[]
}

/** The subjects that have bindings in one namespace, or cluster-wide under the key ''. */
interface Scope {
  readonly users: Map<string, SubjectEntry>
  readonly groups: Map<string, SubjectEntry>
}

interface SubjectEntry {
  bindings: readonly { readonly binding: Binding; readonly subject: Subject }[]
  grants?: Grants | undefined // This is computed on first use.
}

export class RoleIndex {
  readonly #cache: WatchCache
  // Roles and bindings are keyed by name, or by `NAMESPACE/NAME` if they are namespaced.
  // A stored role is parsed on first use, because most roles are bound to subjects that never send a request.
  readonly #roles = new Map<string, Role | ClusterRole | CacheEntry>()
  readonly #bindings = new Map<string, Binding>()
  readonly #scopes = new Map<string, Scope>()
  /** The subjects bound to each role. Their cached grants are invalidated when the role changes. */
  readonly #subjectsByRole = new Map<string, Set<SubjectEntry>>()
  /** The revision up to which each kind is indexed. This is empty until the default roles are in the store. */
  readonly #syncedRevisions = new Map<Kind, number>()
  readonly #changed = new Set<Kind>(watchedKinds)

  readonly gates: Gates | undefined

  constructor(cache: WatchCache, gates?: Gates) {
    this.gates = gates
    this.#cache = cache
    for (const kind of watchedKinds) cache.subscribe(kind, () => this.#changed.add(kind))
  }

  /**
   * Applies pending changes before a lookup. Doing this lazily batches the changes, and avoids work while there are no
   * lookups.
   */
  #catchUp(): void {
    if (this.#changed.size === 0) return
    const changed = [...this.#changed]
    this.#changed.clear()
    if (!changed.every(kind => this.#applyEvents(kind))) this.#rebuild()
  }

  /** Returns false if the events since the last sync are not available. */
  #applyEvents(kind: Kind): boolean {
    // This is undefined if the kind is no longer served.
    const cacher = this.#cache.cacherOf(kind) as Cacher | undefined
    const syncedRevision = this.#syncedRevisions.get(kind)
    const events = syncedRevision === undefined ? undefined : cacher?.eventsSince(syncedRevision)
    if (cacher === undefined || events === undefined) return false
    for (const { type, entry } of events)
      this.#set(kind, entry.key.slice(cacher.prefix.length), type === 'DELETED' ? undefined : entry)
    this.#syncedRevisions.set(kind, cacher.lastRevision)
    return true
  }

  #rebuild(): void {
    for (const map of [this.#roles, this.#bindings, this.#scopes, this.#subjectsByRole]) map.clear()
    const cachers = watchedKinds.flatMap(kind => {
      const cacher = this.#cache.cacherOf(kind) as Cacher | undefined
      return cacher === undefined ? [] : [{ kind, cacher }]
    })
    const areDefaultsStored =
      this.#syncedRevisions.size > 0 ||
      cachers.some(
        ({ kind, cacher }) => kind === clusterRoleKind && cacher.get(cacher.prefix + bootstrapMarkerRole) !== undefined
      )
    if (!areDefaultsStored) this.#addDefaults()
    for (const { kind, cacher } of cachers) {
      cacher.visit(cacher.prefix, '', entry => {
        this.#set(kind, entry.key.slice(cacher.prefix.length), entry)
        return true
      })
      if (areDefaultsStored) this.#syncedRevisions.set(kind, cacher.lastRevision)
    }
  }

  #addDefaults(): void {
    const { clusterRoles, roles, clusterRoleBindings, roleBindings } = defaultPolicy(this.gates)
    for (const object of [...clusterRoles, ...roles]) this.#set(clusterRoleKind, nameOf(object), object)
    for (const object of [...clusterRoleBindings, ...roleBindings])
      this.#set(clusterRoleBindingKind, nameOf(object), object)
  }

  #set(kind: Kind, name: string, object: ApiObject | CacheEntry | undefined): void {
    if (roleKinds.includes(kind)) {
      if (object === undefined) this.#roles.delete(name)
      else this.#roles.set(name, object)
      for (const subjectEntry of this.#subjectsByRole.get(name) ?? []) subjectEntry.grants = undefined
      return
    }
    const old = this.#bindings.get(name)
    if (old !== undefined) for (const subject of old.subjects ?? []) this.#unbind(old, subject)
    const binding = (object instanceof CacheEntry ? object.object() : object) as Binding | undefined
    // A binding that was written directly to the store may lack its roleRef.
    if (binding?.roleRef === undefined) this.#bindings.delete(name)
    else {
      this.#bindings.set(name, binding)
      for (const subject of binding.subjects ?? []) this.#bind(binding, subject)
    }
  }

  #bind(binding: Binding, subject: Subject): void {
    const { subjects, name } = this.#locateSubject(binding, subject)
    const subjectEntry = subjects.getOrInsert(name, { bindings: [] })
    subjectEntry.bindings = [...subjectEntry.bindings, { binding, subject }]
    subjectEntry.grants = undefined
    const role = roleOf(binding)
    this.#subjectsByRole.getOrInsertComputed(role, () => new Set()).add(subjectEntry)
  }

  #unbind(binding: Binding, subject: Subject): void {
    const { subjects, name } = this.#locateSubject(binding, subject)
    const subjectEntry = subjects.get(name)
    if (subjectEntry === undefined) return
    subjectEntry.bindings = subjectEntry.bindings.filter(item => item.binding !== binding)
    subjectEntry.grants = undefined
    if (subjectEntry.bindings.length === 0) subjects.delete(name)
    const role = roleOf(binding)
    if (subjectEntry.bindings.some(item => roleOf(item.binding) === role)) return
    const boundSubjects = this.#subjectsByRole.get(role)
    boundSubjects?.delete(subjectEntry)
    if (boundSubjects?.size === 0) this.#subjectsByRole.delete(role)
  }

  #locateSubject(
    { metadata: { namespace = '' } }: Binding,
    subject: Subject
  ): { readonly subjects: Map<string, SubjectEntry>; readonly name: string } {
    const scope = this.#scopes.getOrInsertComputed(namespace, () => ({ users: new Map(), groups: new Map() }))
    const name =
      subject.kind === 'ServiceAccount'
        ? serviceAccount(subject.namespace || namespace, subject.name).name
        : subject.name
    return { subjects: subject.kind === 'Group' ? scope.groups : scope.users, name }
  }

  /**
   * Returns the verdict of the first rule that allows the request. Otherwise returns errors for the bound roles that do
   * not exist.
   */
  decide(
    user: User,
    attributes: AuthorizationAttributes
  ): AuthorizationVerdict | { readonly missing: readonly string[] } {
    const missing: string[] = []
    for (const grants of this.#grantsOf(user, attributes.namespace)) {
      const grant = findGrant(grants, attributes)
      if (grant !== undefined) return grant.verdict
      for (const item of grants.missing) missing.push(item)
    }
    return { missing }
  }

  rulesOf(user: User, namespace: string): PolicyRule[] {
    return [...this.#grantsOf(user, namespace)].flatMap(({ all }) => all.map(({ rule }) => rule))
  }

  /**
   * Returns the rules of the role that a binding in the namespace refers to, or undefined if the role does not exist.
   */
  rulesOfRole(roleRef: RoleRef, namespace: string): readonly PolicyRule[] | undefined {
    this.#catchUp()
    return this.#rulesOfRole(roleRef, namespace)
  }

  #rulesOfRole(roleRef: RoleRef, namespace: string): readonly PolicyRule[] | undefined {
    const name = roleName(roleRef, namespace)
    const known = this.#roles.get(name)
    if (known === undefined) return undefined
    const role: Role | ClusterRole = known instanceof CacheEntry ? known.object() : known
    this.#roles.set(name, role)
    return role.rules ?? []
  }

  *#grantsOf({ name, groups }: User, namespace: string): Generator<Grants> {
    this.#catchUp()
    for (const scope of [this.#scopes.get(''), namespace === '' ? undefined : this.#scopes.get(namespace)]) {
      if (scope === undefined) continue
      const userEntry = scope.users.get(name)
      if (userEntry !== undefined) yield this.#cachedGrants(userEntry)
      for (const group of groups) {
        const groupEntry = scope.groups.get(group)
        if (groupEntry !== undefined) yield this.#cachedGrants(groupEntry)
      }
    }
  }

  #cachedGrants(subjectEntry: SubjectEntry): Grants {
    subjectEntry.grants ??= this.#buildGrants(subjectEntry)
    return subjectEntry.grants
  }

  #buildGrants({ bindings }: SubjectEntry): Grants {
    const all: Grant[] = []
    const byResource = new Map<string, Grant[]>()
    const missing: string[] = []
    for (const { binding, subject } of bindings) {
      const { roleRef, metadata } = binding
      const rules = this.#rulesOfRole(roleRef, metadata.namespace ?? '')
      if (rules === undefined)
        missing.push(
          `${roleRef.kind.toLowerCase()}.rbac.authorization.k8s.io ${JSON.stringify(roleRef.name)} not found`
        )
      const verdict = { ...allowed, reason: `RBAC: allowed by ${describe(binding, subject)}` }
      for (const rule of rules ?? []) {
        const grant = { rule, verdict }
        all.push(grant)
        for (const resource of new Set(rule.resources)) byResource.getOrInsert(resource, []).push(grant)
      }
    }
    return { all, byResource, nonResource: all.filter(({ rule }) => (rule.nonResourceURLs ?? []).length > 0), missing }
  }
}

const nameOf = ({ metadata: { namespace, name = '' } }: ApiObject): string =>
  namespace === undefined ? name : `${namespace}/${name}`
const roleName = ({ kind, name }: RoleRef, namespace: string): string =>
  kind === 'Role' ? `${namespace}/${name}` : name
const roleOf = ({ roleRef, metadata: { namespace = '' } }: Binding): string => roleName(roleRef, namespace)

function findGrant({ byResource, nonResource }: Grants, attributes: AuthorizationAttributes): Grant | undefined {
  const { path, verb, resource, subresource } = attributes
  if (path !== undefined) return nonResource.find(({ rule }) => allowsPath(rule, verb, path))
  const allows = ({ rule }: Grant): boolean => allowsObject(rule, attributes)
  return (
    byResource.get(subresource === '' ? resource : `${resource}/${subresource}`)?.find(allows) ??
    byResource.get('*')?.find(allows) ??
    (subresource === '' ? undefined : byResource.get(`*/${subresource}`)?.find(allows))
  )
}

/** Describes a binding in upstream's format, such as `RoleBinding "name/namespace" of Role "a" to User "b"`. */
function describe({ kind, metadata: { name, namespace }, roleRef }: Binding, subject: Subject): string {
  const binding = `${kind} ${JSON.stringify(namespace === undefined ? name : `${name}/${namespace}`)}`
  const subjectName =
    subject.kind === 'ServiceAccount' ? `${subject.name}/${subject.namespace ?? namespace ?? ''}` : subject.name
  return `${binding} of ${roleRef.kind} ${JSON.stringify(roleRef.name)} to ${subject.kind} ${JSON.stringify(subjectName)}`
}

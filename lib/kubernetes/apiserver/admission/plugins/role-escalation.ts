// This plugin prevents users from granting permissions that they do not hold, through roles or bindings. Users with the
// verb `escalate` or `bind` on the role are exempt, as is `system:masters`. Upstream does this in
// pkg/registry/rbac/*/policybased instead of in admission.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import type { Binding, ClusterRole, PolicyRule } from '../../../kinds/index.js'
import { type ApiObject, deepEqual, errors, type StatusError } from '../../../object/index.js'
import { mastersGroup } from '../../authentication/user.js'
import { type Attributes, decide } from '../../authorization/authorizer.js'
import { combinationsOf, describeRules, quotedList, uncovered } from '../../authorization/rbac/rule-match.js'
import { freshTimeoutMs } from '../../storage/watch-cache/feed.js'
import type { Admission, Plugin, PluginContext } from '../plugin.js'

const group = 'rbac.authorization.k8s.io'

const combinationsMax = 100_000 // The largest operator roles have a few thousand combinations.

export const roleEscalation: Plugin = {
  name: 'RoleEscalation',
  handles: [{ operations: ['CREATE', 'UPDATE'], group, resources: ['roles', 'clusterroles', 'rolebindings', 'clusterrolebindings'] }],
  *admit(context, admission) {
    const { call, object, old } = admission
    if (object === undefined || call.user.groups.includes(mastersGroup)) return
    // As upstream, let the garbage collector update objects that it could not have created.
    if (old !== undefined && deepEqual(withoutOwners(object), withoutOwners(old))) return
    if ((yield* refusalOf(context, admission, object)) === undefined) return
    // The role index may lag behind a role that was just created or granted.
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    const refused = yield* refusalOf(context, admission, object)
    if (refused === undefined) return
    if (refused.code === 403) call.record?.lacks(rightToGive(admission, object))
    throw refused
  }
}

const isBinding = ({ call }: Admission): boolean => call.target.resource.endsWith('bindings')

function refusalOf(context: PluginContext, admission: Admission, object: ApiObject): Flow<StatusError | undefined> {
  if (isBinding(admission)) return refusalOfBinding(context, admission, object as Binding)
  return refusalOfRole(context, admission, object as ClusterRole)
}

/** Returns the permission that lets a user grant rules without holding them. */
function rightToGive(admission: Admission, object: ApiObject): Attributes {
  const { resource, namespace, name } = admission.call.target
  if (!isBinding(admission)) return { verb: 'escalate', group, resource, subresource: '', namespace, name }
  const { apiGroup = '', kind = '', name: role = '' } = (object as Binding).roleRef ?? {}
  return { verb: 'bind', group: apiGroup, resource: `${kind.toLowerCase()}s`, subresource: '', namespace, name: role }
}

/** Returns the object without the fields that the garbage collector may change. */
export function withoutOwners({ metadata, ...rest }: ApiObject): object {
  const { ownerReferences: _owners, finalizers: _finalizers, managedFields: _managers, resourceVersion: _version, ...meta } = metadata
  return { ...rest, metadata: meta }
}

function* refusalOfRole(context: PluginContext, admission: Admission, role: ClusterRole): Flow<StatusError | undefined> {
  const { user, target } = admission.call
  const { namespace } = target
  if ((yield* decide(context.authorization, user, rightToGive(admission, role))).decision === 'allow') return undefined
  const refused = refusalOfRules(context, admission, role.rules ?? [])
  if (refused !== undefined || (!gathers(role) && !gathers(admission.old as ClusterRole | undefined))) return refused
  // An aggregation rule can collect any permission, so the user must hold all of them.
  const everything = [
    { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
    { nonResourceURLs: ['*'], verbs: ['*'] }
  ]
  if (uncovered(context.authorization.roles.rulesOf(user, namespace), everything).length === 0) return undefined
  return refusal(admission, 'must have cluster-admin privileges to use the aggregationRule')
}

const gathers = (role: ClusterRole | undefined): boolean => (role?.aggregationRule?.clusterRoleSelectors ?? []).length > 0

function* refusalOfBinding(context: PluginContext, admission: Admission, binding: Binding): Flow<StatusError | undefined> {
  const { user, target } = admission.call
  const { roleRef } = binding
  const { kind = '', name = '' } = roleRef ?? {}
  const { namespace } = target
  if (kind !== 'Role' && kind !== 'ClusterRole') return undefined // Validation rejects other kinds.
  if ((yield* decide(context.authorization, user, rightToGive(admission, binding))).decision === 'allow') return undefined
  const rules = context.authorization.roles.rulesBehind(roleRef, namespace)
  if (rules === undefined) return errors.notFound(admission.call.resource.groupResource, name)
  return refusalOfRules(context, admission, rules)
}

function refusalOfRules(context: PluginContext, admission: Admission, rules: readonly PolicyRule[]): StatusError | undefined {
  const { user, target } = admission.call
  if (combinationsOf(rules) > combinationsMax) {
    return refusal(
      admission,
      `its rules make more than ${combinationsMax} permissions, too many to check: use "*", or the verb escalate or bind`
    )
  }
  admission.call.record?.grants(rules)
  const missing = uncovered(context.authorization.roles.rulesOf(user, target.namespace), rules)
  if (missing.length === 0) return undefined
  const who = `user ${JSON.stringify(user.name)} (groups=${quotedList(user.groups)})`
  return refusal(admission, `${who} is attempting to grant RBAC permissions not currently held:\n${describeRules(missing)}`)
}

const refusal = ({ call, object }: Admission, why: string): StatusError =>
  errors.forbidden(call.resource.groupResource, object?.metadata.name ?? '', why)

// This plugin prevents users from granting permissions that they do not hold, through roles or bindings. Users with the
// verb `escalate` or `bind` on the role are exempt, as is `system:masters`. Upstream does this in
// pkg/registry/rbac/*/policybased instead of in admission.

import { ask, type Flow } from '../../../../runtime/actor/index.js'
import type { Binding, ClusterRole, PolicyRule } from '../../../kinds/index.js'
import { type ApiObject, deepEqual, errors, type StatusError } from '../../../object/index.js'
import { mastersGroup } from '../../authentication/user.js'
import { type AuthorizationAttributes, decide } from '../../authorization/authorizer.js'
import { combinationsOf, describeRules, findUncoveredRules, quotedList } from '../../authorization/rbac/rule-match.js'
import { freshTimeoutMs } from '../../storage/watch-cache/reflector.js'
import type { Admission, AdmissionPlugin, PluginContext } from '../plugin.js'

const group = 'rbac.authorization.k8s.io'

const combinationsMax = 100_000 // The largest operator roles have a few thousand combinations.

export const roleEscalation: AdmissionPlugin = {
  name: 'RoleEscalation',
  handles: [
    {
      operations: ['CREATE', 'UPDATE'],
      group,
      resources: ['roles', 'clusterroles', 'rolebindings', 'clusterrolebindings']
    }
  ],
  *admit(context, admission) {
    const { call, object, old } = admission
    if (object === undefined || call.user.groups.includes(mastersGroup)) return
    // As upstream, let the garbage collector update objects that it could not have created.
    if (old !== undefined && deepEqual(withoutGcFields(object), withoutGcFields(old))) return
    if ((yield* checkEscalation(context, admission, object)) === undefined) return
    // The role index may lag behind a role that was just created or granted.
    yield* ask(context.ctx.self, freshTimeoutMs, 'fresh')
    const rejection = yield* checkEscalation(context, admission, object)
    if (rejection === undefined) return
    if (rejection.code === 403) call.historyRecord?.recordDenial(escalationPermission(admission, object))
    throw rejection
  }
}

const isBinding = ({ call }: Admission): boolean => call.target.resource.endsWith('bindings')

function checkEscalation(
  context: PluginContext,
  admission: Admission,
  object: ApiObject
): Flow<StatusError | undefined> {
  if (isBinding(admission)) return checkBinding(context, admission, object as Binding)
  return checkRole(context, admission, object as ClusterRole)
}

/** Returns the permission that lets a user grant rules without holding them. */
function escalationPermission(admission: Admission, object: ApiObject): AuthorizationAttributes {
  const { resource, namespace, name } = admission.call.target
  if (!isBinding(admission)) return { verb: 'escalate', group, resource, subresource: '', namespace, name }
  const { apiGroup = '', kind = '', name: role = '' } = (object as Binding).roleRef ?? {}
  return { verb: 'bind', group: apiGroup, resource: `${kind.toLowerCase()}s`, subresource: '', namespace, name: role }
}

/** Returns the object without the fields that the garbage collector may change. */
export function withoutGcFields({ metadata, ...rest }: ApiObject): object {
  const {
    ownerReferences: _owners,
    finalizers: _finalizers,
    managedFields: _managers,
    resourceVersion: _version,
    ...meta
  } = metadata
  return { ...rest, metadata: meta }
}

function* checkRole(context: PluginContext, admission: Admission, role: ClusterRole): Flow<StatusError | undefined> {
  const { user, target } = admission.call
  const { namespace } = target
  if ((yield* decide(context.authorization, user, escalationPermission(admission, role))).decision === 'allow')
    return undefined
  const rejection = checkRules(context, admission, role.rules ?? [])
  if (
    rejection !== undefined ||
    (!hasAggregationRule(role) && !hasAggregationRule(admission.old as ClusterRole | undefined))
  )
    return rejection
  // An aggregation rule can collect any permission, so the user must hold all of them.
  const everything = [
    { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
    { nonResourceURLs: ['*'], verbs: ['*'] }
  ]
  if (findUncoveredRules(context.authorization.roles.rulesOf(user, namespace), everything).length === 0)
    return undefined
  return forbidden(admission, 'must have cluster-admin privileges to use the aggregationRule')
}

const hasAggregationRule = (role: ClusterRole | undefined): boolean =>
  (role?.aggregationRule?.clusterRoleSelectors ?? []).length > 0

function* checkBinding(context: PluginContext, admission: Admission, binding: Binding): Flow<StatusError | undefined> {
  const { user, target } = admission.call
  const { roleRef } = binding
  const { kind = '', name = '' } = roleRef ?? {}
  const { namespace } = target
  if (kind !== 'Role' && kind !== 'ClusterRole') return undefined // Validation rejects other kinds.
  if ((yield* decide(context.authorization, user, escalationPermission(admission, binding))).decision === 'allow')
    return undefined
  const rules = context.authorization.roles.rulesOfRole(roleRef, namespace)
  if (rules === undefined) return errors.notFound(admission.call.resource.groupResource, name)
  return checkRules(context, admission, rules)
}

function checkRules(
  context: PluginContext,
  admission: Admission,
  rules: readonly PolicyRule[]
): StatusError | undefined {
  const { user, target } = admission.call
  if (combinationsOf(rules) > combinationsMax) {
    return forbidden(
      admission,
      `its rules make more than ${combinationsMax} permissions, too many to check: use "*", or the verb escalate or bind`
    )
  }
  admission.call.historyRecord?.recordGrants(rules)
  const missing = findUncoveredRules(context.authorization.roles.rulesOf(user, target.namespace), rules)
  if (missing.length === 0) return undefined
  const userDescription = `user ${JSON.stringify(user.name)} (groups=${quotedList(user.groups)})`
  return forbidden(
    admission,
    `${userDescription} is attempting to grant RBAC permissions not currently held:\n${describeRules(missing)}`
  )
}

const forbidden = ({ call, object }: Admission, reason: string): StatusError =>
  errors.forbidden(call.resource.groupResource, object?.metadata.name ?? '', reason)

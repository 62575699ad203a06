// Builds the default roles and bindings that every cluster has.
//
// Until they are written to the store, the apiserver authorizes requests with these in-memory objects (see
// `role-index.ts`).

import { controllerMetadata } from '../../../controllers/metadata.js'
import { defaultGates, type Gates } from '../../../feature-gates/index.js'
import {
  type Binding,
  type ClusterRole,
  type PolicyRule,
  type Role,
  rbacGroup,
  type Subject
} from '../../../kinds/index.js'
import { normalizeControllerName } from '../../../names/index.js'
import type { ApiObject } from '../../../object/index.js'
import { controllerRoleRules, enabledRules, type RulesByRole } from '../../../roles/index.js'
import { aggregatedRoleRules, clusterRoleRules, namespacedRoleRules } from './default-roles.js'

export interface RbacPolicy {
  readonly clusterRoles: readonly ClusterRole[]
  readonly clusterRoleBindings: readonly Binding[]
  readonly roles: readonly Role[]
  readonly roleBindings: readonly Binding[]
}

/**
 * Setting this annotation to `false` excludes a role or binding from reconciliation at startup (upstream's
 * AutoUpdateAnnotationKey).
 */
export const autoUpdateAnnotation = 'rbac.authorization.kubernetes.io/autoupdate'
const bootstrapping = { 'kubernetes.io/bootstrapping': 'rbac-defaults' }
const version = `${rbacGroup}/v1`

const user = (name: string): Subject => ({ apiGroup: rbacGroup, kind: 'User', name })
const group = (name: string): Subject => ({ apiGroup: rbacGroup, kind: 'Group', name })
const account = (name: string): Subject => ({ kind: 'ServiceAccount', name, namespace: 'kube-system' })
const controllerPrefix = 'system:controller:'
const kabukiPrefix = 'kabuki:controller:'

/** The subjects of each ClusterRole. Each binding has the same name as its role. */
const clusterSubjects: Readonly<Record<string, readonly Subject[]>> = {
  'cluster-admin': [group('system:masters')],
  'system:monitoring': [group('system:monitoring')],
  'system:discovery': [group('system:authenticated')],
  'system:basic-user': [group('system:authenticated')],
  'system:public-info-viewer': [group('system:authenticated'), group('system:unauthenticated')],
  'system:node-proxier': [user('system:kube-proxy')],
  'system:kube-controller-manager': [user('system:kube-controller-manager')],
  'system:kube-dns': [account('kube-dns')],
  'system:kube-scheduler': [user('system:kube-scheduler')],
  'system:volume-scheduler': [user('system:kube-scheduler')],
  'system:node': [],
  'system:cluster-trust-bundle-discovery': [group('system:serviceaccounts')],
  'system:service-account-issuer-discovery': [group('system:serviceaccounts')]
}

/** The subjects of each Role, and the binding's name if it differs from the role's. */
const subjects: readonly (readonly [role: string, subjects: readonly Subject[], name?: string])[] = [
  [
    'kube-system/extension-apiserver-authentication-reader',
    [user('system:kube-controller-manager'), user('system:kube-scheduler')],
    'system::extension-apiserver-authentication-reader'
  ],
  [
    'kube-system/system::leader-locking-kube-controller-manager',
    [user('system:kube-controller-manager'), account('kube-controller-manager'), account('leader-election-controller')]
  ],
  ['kube-system/system::leader-locking-kube-scheduler', [user('system:kube-scheduler'), account('kube-scheduler')]],
  ['kube-system/system:controller:bootstrap-signer', [account('bootstrap-signer')]],
  ['kube-system/system:controller:cloud-provider', [account('cloud-provider')]],
  ['kube-system/system:controller:token-cleaner', [account('token-cleaner')]],
  ['kube-public/system:controller:bootstrap-signer', [account('bootstrap-signer')]]
]

const aggregationLabel = (name: string): string => `rbac.authorization.k8s.io/aggregate-to-${name}`

/** Returns the rules that the controllers add to each service account. Several controllers can share one. */
function extraRulesByAccount(): RulesByRole {
  const enabled = controllerMetadata.filter(({ isDisabledByDefault }) => isDisabledByDefault !== true)
  const controllers = Map.groupBy(enabled, ({ name, serviceAccount = name }) => serviceAccount)
  return Object.fromEntries(
    controllers.entries().map(([name, users]) => [name, users.flatMap(({ extraRules = [] }) => extraRules)])
  )
}

/** Returns the role and the binding of each of these controllers that is disabled by default. */
export function optionalPolicy(gates: Gates, requested: readonly string[]): (ClusterRole | Binding)[] {
  const names = requested.map(entry => (entry.startsWith('-') ? entry : normalizeControllerName(entry)))
  const optional = controllerMetadata.filter(
    ({ name, isDisabledByDefault }) => isDisabledByDefault && names.includes(normalizeControllerName(name))
  )
  return optional.flatMap(({ name, serviceAccount = name, extraRules = [] }) => [
    { ...baseObjectOf('ClusterRole', kabukiPrefix + name), rules: enabledRules(gates, extraRules) },
    binding('ClusterRole', kabukiPrefix + name, [account(serviceAccount)])
  ])
}

/** Whether a role or binding belongs to a controller. */
export const isControllerRole = ({ metadata: { name = '' } }: ApiObject): boolean =>
  name.startsWith(controllerPrefix) || name.startsWith(kabukiPrefix)

const policyCache = new WeakMap<Gates, RbacPolicy>()

export function defaultPolicy(gates = defaultGates): RbacPolicy {
  return policyCache.getOrInsertComputed(gates, makePolicy)
}

/**
 * Returns the policy for a standalone API server. Without controllers, aggregated roles have no rules and kabuki's
 * controller roles are not needed.
 */
export function standalonePolicy(gates: Gates): RbacPolicy {
  const { clusterRoles, clusterRoleBindings, ...rest } = defaultPolicy(gates)
  const isFromUpstream = ({ metadata: { name = '' } }: ApiObject): boolean => !name.startsWith(kabukiPrefix)
  const withoutRules = ({ rules: _, ...role }: ClusterRole): ClusterRole => role
  return {
    ...rest,
    clusterRoles: clusterRoles
      .filter(isFromUpstream)
      .map(role => (role.aggregationRule === undefined ? role : withoutRules(role))),
    clusterRoleBindings: clusterRoleBindings.filter(isFromUpstream)
  }
}

function makePolicy(gates: Gates): RbacPolicy {
  // A role is omitted if all its rules depend on disabled feature gates.
  const rolesOf = (rows: RulesByRole) =>
    Object.entries(rows)
      .map(([name, rules]) => [name, enabledRules(gates, rules)] as const)
      .filter(([, rules]) => rules.length > 0)
  const general = new Map(rolesOf(clusterRoleRules))
  const controllers = rolesOf(controllerRoleRules).map(
    ([name, rules]) => [`${controllerPrefix}${name}`, rules, account(name)] as const
  )
  const kabukiRoles = rolesOf(extraRulesByAccount()).map(
    ([name, rules]) => [`${kabukiPrefix}${name}`, rules, account(name)] as const
  )
  return {
    clusterRoles: clusterRoles(gates, [...general, ...controllers, ...kabukiRoles]),
    clusterRoleBindings: [
      ...Object.entries(clusterSubjects).flatMap(([name, boundTo]) =>
        general.has(name) ? binding('ClusterRole', name, boundTo) : []
      ),
      ...[...controllers, ...kabukiRoles].map(([name, , boundTo]) => binding('ClusterRole', name, [boundTo]))
    ],
    roles: rolesOf(namespacedRoleRules).map(([path, rules]) => ({ ...baseObjectOf('Role', path), rules: [...rules] })),
    roleBindings: subjects.map(([path, boundTo, name]) => binding('Role', path, boundTo, name))
  }
}

function clusterRoles(
  gates: Gates,
  rows: readonly (readonly [name: string, rules: readonly PolicyRule[], ...rest: unknown[]])[]
): ClusterRole[] {
  const aggregationTargets = new Map(
    Object.keys(aggregatedRoleRules).map(name => [`system:aggregate-to-${name}`, name])
  )
  const plain = rows.map(
    ([name, rules]): ClusterRole => ({
      ...baseObjectOf('ClusterRole', name, aggregationTargets.get(name)),
      rules: [...rules]
    })
  )
  const aggregated = Object.entries(aggregatedRoleRules).map(
    ([name, { rules, aggregatesTo }]): ClusterRole => ({
      ...baseObjectOf('ClusterRole', name, aggregatesTo),
      aggregationRule: { clusterRoleSelectors: [{ matchLabels: { [aggregationLabel(name)]: 'true' } }] },
      rules: enabledRules(gates, rules)
    })
  )
  return [...plain, ...aggregated]
}

function baseObjectOf(kind: string, path: string, aggregatesTo?: string): Role {
  const [name = '', namespace] = path.split('/').reverse()
  const labels =
    aggregatesTo === undefined ? bootstrapping : { ...bootstrapping, [aggregationLabel(aggregatesTo)]: 'true' }
  const metadata = {
    name,
    ...(namespace === undefined ? {} : { namespace }),
    labels,
    annotations: { [autoUpdateAnnotation]: 'true' }
  }
  return { apiVersion: version, kind, metadata }
}

function binding(
  kind: 'Role' | 'ClusterRole',
  role: string,
  boundTo: readonly Subject[],
  bindingName?: string
): Binding {
  const base = baseObjectOf(`${kind}Binding`, role)
  const { name = '' } = base.metadata
  return {
    ...base,
    metadata: { ...base.metadata, name: bindingName ?? name },
    roleRef: { apiGroup: rbacGroup, kind, name },
    ...(boundTo.length === 0 ? {} : { subjects: [...boundTo] })
  }
}

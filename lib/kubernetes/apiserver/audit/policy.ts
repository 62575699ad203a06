// Parses and evaluates the policy of `--audit-policy-file` (audit.k8s.io/v1), which selects the requests to log and the
// level of detail.
//
// The first matching rule applies. A request that matches no rule is not logged (apiserver,
// pkg/audit/policy/checker.go).

import { dns1123SubdomainFaults, Fields } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { Attributes } from '../authorization/authorizer.js'
import { coversUrl } from '../authorization/rbac/rule-match.js'

export const levels = ['None', 'Metadata', 'Request', 'RequestResponse'] as const
export type Level = (typeof levels)[number]

const stages = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const
export type Stage = (typeof stages)[number]

interface GroupResources {
  readonly group: string
  readonly resources: readonly string[]
  readonly resourceNames: readonly string[]
}

interface Rule {
  readonly level: Level
  readonly users: readonly string[]
  readonly userGroups: readonly string[]
  readonly verbs: readonly string[]
  readonly resources: readonly GroupResources[]
  readonly namespaces: readonly string[]
  readonly nonResourceURLs: readonly string[]
  readonly ruling: Ruling
}

/** The audit policy's decision for one request. */
export interface Ruling {
  readonly level: Level
  readonly omitStages: readonly string[]
  readonly omitManagedFields: boolean
}

export interface AuditPolicy {
  readonly rules: readonly Rule[]
}

export type ReadPolicy = { readonly ok: true; readonly policy: AuditPolicy } | { readonly ok: false; readonly faults: readonly string[] }

// The functions below parse the policy.

/** `value` is the parsed content of the file. */
export function auditPolicyOf(value: unknown): ReadPolicy {
  const fields = new Fields(value)
  if (fields.raw('apiVersion') !== 'audit.k8s.io/v1') fields.fault('apiVersion', 'must be audit.k8s.io/v1')
  if (fields.raw('kind') !== 'Policy') fields.fault('kind', 'must be Policy')
  fields.raw('metadata')
  const omitted = stagesOf(fields)
  const omitsManagers = fields.flag('omitManagedFields', false)
  const rules = fields.maps('rules').map(rule => ruleOf(rule, omitted, omitsManagers))
  if (rules.length === 0) fields.fault('rules', 'there must be at least one')
  fields.end()
  return fields.faults.length === 0 ? { ok: true, policy: { rules } } : { ok: false, faults: fields.faults }
}

function stagesOf(fields: Fields): readonly string[] {
  const given = fields.texts('omitStages')
  const unknown = given.findIndex(stage => !(stages as readonly string[]).includes(stage))
  if (unknown >= 0) fields.fault(`omitStages[${unknown}]`, `allowed stages are ${stages.join(',')}`)
  return given
}

function ruleOf(fields: Fields, omitted: readonly string[], omitsManagers: boolean): Rule {
  const level = fields.text('level', levels) as Level | ''
  if (level === '' && fields.raw('level') === undefined) fields.fault('level', 'is missing')
  const nonResourceURLs = fields.texts('nonResourceURLs')
  for (const [index, url] of nonResourceURLs.entries()) {
    const at = `nonResourceURLs[${index}]`
    if (url !== '*' && !url.startsWith('/')) fields.fault(at, "must begin with '/'")
    if (url.slice(0, -1).includes('*')) fields.fault(at, "a wildcard '*' must be the final character")
  }
  const resources = fields.maps('resources').map(resourcesOf)
  const namespaces = fields.texts('namespaces')
  if (nonResourceURLs.length > 0 && resources.length + namespaces.length > 0)
    fields.fault('nonResourceURLs', 'a rule cannot be for both resources and other URLs')
  const ruling: Ruling = {
    level: level || 'None',
    omitStages: [...new Set([...omitted, ...stagesOf(fields)])],
    omitManagedFields: fields.flag('omitManagedFields', omitsManagers)
  }
  const users = fields.texts('users')
  const userGroups = fields.texts('userGroups')
  const verbs = fields.texts('verbs')
  fields.end()
  return { level: ruling.level, users, userGroups, verbs, resources, namespaces, nonResourceURLs, ruling }
}

function resourcesOf(fields: Fields): GroupResources {
  const group = fields.text('group')
  const resources = fields.texts('resources')
  const resourceNames = fields.texts('resourceNames')
  const [fault] = group === '' || group === '*' ? [] : dns1123SubdomainFaults(group)
  if (fault !== undefined) fields.fault('group', fault)
  if (resourceNames.length > 0 && resources.length === 0) fields.fault('resourceNames', 'needs at least one of resources')
  fields.end()
  return { group, resources, resourceNames }
}

// The functions below evaluate the policy.

const unruled: Ruling = { level: 'None', omitStages: [], omitManagedFields: false }

/** `user` is undefined if authentication failed. */
export const rulingOf = ({ rules }: AuditPolicy, user: User | undefined, attributes: Attributes): Ruling =>
  rules.find(rule => fits(rule, user, attributes))?.ruling ?? unruled

function fits(rule: Rule, user: User | undefined, attributes: Attributes): boolean {
  const { users, userGroups, verbs, namespaces, resources, nonResourceURLs } = rule
  if (users.length > 0 && !users.includes(user?.name ?? '')) return false
  if (userGroups.length > 0 && user?.groups.some(group => userGroups.includes(group)) !== true) return false
  if (verbs.length > 0 && !verbs.includes(attributes.verb)) return false
  const { path } = attributes
  if (namespaces.length > 0 || resources.length > 0) {
    if (path !== undefined || (namespaces.length > 0 && !namespaces.includes(attributes.namespace))) return false
    return resources.length === 0 || resources.some(one => covers(one, attributes))
  }
  return nonResourceURLs.length === 0 || (path !== undefined && nonResourceURLs.some(url => coversUrl(url, path)))
}

function covers({ group, resources, resourceNames }: GroupResources, asked: Attributes): boolean {
  if (group !== asked.group && group !== '*') return false
  if (resources.length === 0) return true
  if (resourceNames.length > 0 && !resourceNames.includes(asked.name)) return false
  const { resource, subresource } = asked
  const whole = subresource === '' ? resource : `${resource}/${subresource}`
  return resources.some(
    one => one === whole || one === '*' || one === `${resource}/*` || (subresource !== '' && one === `*/${subresource}`)
  )
}

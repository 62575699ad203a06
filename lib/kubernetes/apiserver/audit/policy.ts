// Parses and evaluates the policy of `--audit-policy-file` (audit.k8s.io/v1), which selects the requests to log and the
// level of detail.
//
// The first matching rule applies. A request that matches no rule is not logged (apiserver,
// pkg/audit/policy/checker.go).

import { ConfigReader, dns1123SubdomainErrors } from '../../object/index.js'
import type { User } from '../authentication/user.js'
import type { AuthorizationAttributes } from '../authorization/authorizer.js'
import { coversUrl } from '../authorization/rbac/rule-match.js'

export const auditLevels = ['None', 'Metadata', 'Request', 'RequestResponse'] as const
export type AuditLevel = (typeof auditLevels)[number]

const stages = ['RequestReceived', 'ResponseStarted', 'ResponseComplete', 'Panic'] as const
export type AuditStage = (typeof stages)[number]

interface GroupResources {
  readonly group: string
  readonly resources: readonly string[]
  readonly resourceNames: readonly string[]
}

interface AuditRule {
  readonly level: AuditLevel
  readonly users: readonly string[]
  readonly userGroups: readonly string[]
  readonly verbs: readonly string[]
  readonly resources: readonly GroupResources[]
  readonly namespaces: readonly string[]
  readonly nonResourceURLs: readonly string[]
  readonly ruling: AuditDecision
}

/** The audit policy's decision for one request. */
export interface AuditDecision {
  readonly level: AuditLevel
  readonly omitStages: readonly string[]
  readonly omitManagedFields: boolean
}

export interface AuditPolicy {
  readonly rules: readonly AuditRule[]
}

export type ParsedAuditPolicy =
  { readonly ok: true; readonly policy: AuditPolicy } | { readonly ok: false; readonly faults: readonly string[] }

// The functions below parse the policy.

/** `value` is the parsed content of the file. */
export function parseAuditPolicy(value: unknown): ParsedAuditPolicy {
  const fields = new ConfigReader(value)
  if (fields.raw('apiVersion') !== 'audit.k8s.io/v1') fields.fault('apiVersion', 'must be audit.k8s.io/v1')
  if (fields.raw('kind') !== 'Policy') fields.fault('kind', 'must be Policy')
  fields.raw('metadata')
  const omitted = stagesOf(fields)
  const omitsManagedFields = fields.flag('omitManagedFields', false)
  const rules = fields.maps('rules').map(rule => ruleOf(rule, omitted, omitsManagedFields))
  if (rules.length === 0) fields.fault('rules', 'there must be at least one')
  fields.end()
  return fields.faults.length === 0 ? { ok: true, policy: { rules } } : { ok: false, faults: fields.faults }
}

function stagesOf(fields: ConfigReader): readonly string[] {
  const names = fields.texts('omitStages')
  const unknown = names.findIndex(stage => !(stages as readonly string[]).includes(stage))
  if (unknown >= 0) fields.fault(`omitStages[${unknown}]`, `allowed stages are ${stages.join(',')}`)
  return names
}

function ruleOf(fields: ConfigReader, omitted: readonly string[], omitsManagedFields: boolean): AuditRule {
  const level = fields.text('level', auditLevels) as AuditLevel | ''
  if (level === '' && fields.raw('level') === undefined) fields.fault('level', 'is missing')
  const nonResourceURLs = fields.texts('nonResourceURLs')
  for (const [index, url] of nonResourceURLs.entries()) {
    const fieldPath = `nonResourceURLs[${index}]`
    if (url !== '*' && !url.startsWith('/')) fields.fault(fieldPath, "must begin with '/'")
    if (url.slice(0, -1).includes('*')) fields.fault(fieldPath, "a wildcard '*' must be the final character")
  }
  const resources = fields.maps('resources').map(resourcesOf)
  const namespaces = fields.texts('namespaces')
  if (nonResourceURLs.length > 0 && resources.length + namespaces.length > 0)
    fields.fault('nonResourceURLs', 'a rule cannot be for both resources and other URLs')
  const decision: AuditDecision = {
    level: level || 'None',
    omitStages: [...new Set([...omitted, ...stagesOf(fields)])],
    omitManagedFields: fields.flag('omitManagedFields', omitsManagedFields)
  }
  const users = fields.texts('users')
  const userGroups = fields.texts('userGroups')
  const verbs = fields.texts('verbs')
  fields.end()
  return { level: decision.level, users, userGroups, verbs, resources, namespaces, nonResourceURLs, ruling: decision }
}

function resourcesOf(fields: ConfigReader): GroupResources {
  const group = fields.text('group')
  const resources = fields.texts('resources')
  const resourceNames = fields.texts('resourceNames')
  const [problem] = group === '' || group === '*' ? [] : dns1123SubdomainErrors(group)
  if (problem !== undefined) fields.fault('group', problem)
  if (resourceNames.length > 0 && resources.length === 0)
    fields.fault('resourceNames', 'needs at least one of resources')
  fields.end()
  return { group, resources, resourceNames }
}

// The functions below evaluate the policy.

const notAudited: AuditDecision = { level: 'None', omitStages: [], omitManagedFields: false }

/** `user` is undefined if authentication failed. */
export const evaluateAuditPolicy = (
  { rules }: AuditPolicy,
  user: User | undefined,
  attributes: AuthorizationAttributes
): AuditDecision => rules.find(rule => matchesRule(rule, user, attributes))?.ruling ?? notAudited

function matchesRule(rule: AuditRule, user: User | undefined, attributes: AuthorizationAttributes): boolean {
  const { users, userGroups, verbs, namespaces, resources, nonResourceURLs } = rule
  if (users.length > 0 && !users.includes(user?.name ?? '')) return false
  if (userGroups.length > 0 && user?.groups.some(group => userGroups.includes(group)) !== true) return false
  if (verbs.length > 0 && !verbs.includes(attributes.verb)) return false
  const { path } = attributes
  if (namespaces.length > 0 || resources.length > 0) {
    if (path !== undefined || (namespaces.length > 0 && !namespaces.includes(attributes.namespace))) return false
    return resources.length === 0 || resources.some(candidate => matchesResources(candidate, attributes))
  }
  return nonResourceURLs.length === 0 || (path !== undefined && nonResourceURLs.some(url => coversUrl(url, path)))
}

function matchesResources(
  { group, resources, resourceNames }: GroupResources,
  attributes: AuthorizationAttributes
): boolean {
  if (group !== attributes.group && group !== '*') return false
  if (resources.length === 0) return true
  if (resourceNames.length > 0 && !resourceNames.includes(attributes.name)) return false
  const { resource, subresource } = attributes
  const fullName = subresource === '' ? resource : `${resource}/${subresource}`
  return resources.some(
    candidate =>
      candidate === fullName ||
      candidate === '*' ||
      candidate === `${resource}/*` ||
      (subresource !== '' && candidate === `*/${subresource}`)
  )
}

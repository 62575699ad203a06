// Checks whether a rule allows a request, and whether one set of rules covers another (upstream's
// component-helpers/auth/rbac).

import type { PolicyRule } from '../../../kinds/index.js'
import type { AuthorizationAttributes } from '../authorizer.js'

type ReadonlyRule = { readonly [Name in keyof PolicyRule]: readonly string[] }

const none: readonly string[] = []
const includesOrWildcard = (list: readonly string[], value: string): boolean =>
  list.includes('*') || list.includes(value)

/** Expects a rule that already matches the request's resource, by name or by wildcard. */
export function allowsObject(
  { verbs = none, apiGroups = none, resourceNames = none }: ReadonlyRule,
  { verb, group, name }: AuthorizationAttributes
): boolean {
  return (
    includesOrWildcard(verbs, verb) &&
    includesOrWildcard(apiGroups, group) &&
    (resourceNames.length === 0 || resourceNames.includes(name))
  )
}

export const allowsPath = (
  { verbs = none, nonResourceURLs = none }: ReadonlyRule,
  verb: string,
  path: string
): boolean => includesOrWildcard(verbs, verb) && nonResourceURLs.some(url => coversUrl(url, path))

export const coversUrl = (url: string, path: string): boolean =>
  url === path || (url.endsWith('*') && path.startsWith(url.replace(/(?<!\*)\*+$/, '')))

/**
 * Returns the permissions in `rules` that `owned` does not grant, as rules with one verb and one resource or URL each.
 */
export function findUncoveredRules(owned: readonly PolicyRule[], rules: readonly PolicyRule[]): PolicyRule[] {
  return rules.flatMap(breakDownRule).filter(part => !owned.some(rule => covers(rule, part)))
}

/** Estimates how many single-permission rules these expand to. Four short lists can expand to billions. */
export const combinationsOf = (rules: readonly PolicyRule[]): number =>
  rules.reduce(
    (sum, { verbs = none, apiGroups = none, resources = none, resourceNames = none, nonResourceURLs = none }) => {
      const pairs = apiGroups.length * resources.length
      return sum + pairs + verbs.length * (pairs * Math.max(1, resourceNames.length) + nonResourceURLs.length)
    },
    0
  )

function breakDownRule({
  verbs = [],
  apiGroups = [],
  resources = [],
  resourceNames = [],
  nonResourceURLs = []
}: PolicyRule): PolicyRule[] {
  const parts: PolicyRule[] = []
  for (const group of apiGroups) {
    for (const resource of resources) {
      for (const verb of verbs) {
        const part = { apiGroups: [group], resources: [resource], verbs: [verb] }
        if (resourceNames.length === 0) parts.push(part)
        else for (const name of resourceNames) parts.push({ ...part, resourceNames: [name] })
      }
    }
  }
  for (const url of nonResourceURLs) for (const verb of verbs) parts.push({ nonResourceURLs: [url], verbs: [verb] })
  return parts
}

/** The second rule must have at most one value in each list. */
function covers(
  rule: PolicyRule,
  { verbs, apiGroups, resources, resourceNames, nonResourceURLs }: PolicyRule
): boolean {
  if (!includesOrWildcard(rule.verbs ?? none, verbs?.[0] ?? '')) return false
  const [url] = nonResourceURLs ?? none
  if (url !== undefined) return rule.nonResourceURLs?.some(pattern => coversUrl(pattern, url)) === true
  if (!includesOrWildcard(rule.apiGroups ?? none, apiGroups?.[0] ?? '')) return false
  const [resource = ''] = resources ?? none
  const slash = resource.indexOf('/')
  const owned = rule.resources ?? none
  if (!includesOrWildcard(owned, resource) && (slash < 0 || !owned.includes(`*${resource.slice(slash)}`))) return false
  const [name] = resourceNames ?? none
  const names = rule.resourceNames ?? none
  return names.length === 0 || (name !== undefined && names.includes(name))
}

/**
 * Formats rules as upstream reports missing permissions, with one line per resource: `{APIGroups:["apps"],
 * Resources:["deployments"], Verbs:["get" "list"]}`.
 */
export function describeRules(parts: readonly PolicyRule[]): string {
  const merged = new Map<string, PolicyRule>()
  for (const part of parts) {
    const key = JSON.stringify(
      part.nonResourceURLs === undefined ? [part.apiGroups, part.resources, part.resourceNames] : part
    )
    const existing = merged.get(key)
    if (existing === undefined) merged.set(key, { ...part, verbs: [...(part.verbs ?? none)] })
    else if (part.nonResourceURLs === undefined) existing.verbs?.push(...(part.verbs ?? none))
  }
  const texts = new Set(merged.values().map(describe))
  return [...texts].sort().join('\n')
}

function describe({ apiGroups, resources, nonResourceURLs, resourceNames, verbs }: PolicyRule): string {
  const parts = Object.entries({
    APIGroups: apiGroups,
    Resources: resources,
    NonResourceURLs: nonResourceURLs,
    ResourceNames: resourceNames,
    Verbs: verbs
  })
  return `{${parts.flatMap(([name, list = []]) => (list.length === 0 ? [] : [`${name}:${quotedList(list)}`])).join(', ')}}`
}

/** Formats a list as Go's %q does. */
export const quotedList = (list: readonly string[]): string => `[${list.map(text => JSON.stringify(text)).join(' ')}]`

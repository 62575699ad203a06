// Provides a compact notation for the default roles, with one call per rule and space-separated lists.

import type { Feature, Gates } from '../feature-gates/index.js'
import type { PolicyRule } from '../kinds/index.js'

/** A rule, and the feature that a cluster must have, or lack, for its role to contain it. */
export type GatedRule = PolicyRule & { readonly gate?: Feature; readonly unless?: Feature }
export type RulesByRole = Readonly<Record<string, readonly GatedRule[]>>

export const when = (gate: Feature, ...rules: PolicyRule[]): GatedRule[] =>
  rules.map(policyRule => ({ ...policyRule, gate }))
export const before = (unless: Feature, ...rules: PolicyRule[]): GatedRule[] =>
  rules.map(policyRule => ({ ...policyRule, unless }))

export const enabledRules = (gates: Gates, rows: readonly GatedRule[]): PolicyRule[] =>
  rows.flatMap(({ gate, unless, ...policyRule }) =>
    (gate === undefined || gates.has(gate)) && (unless === undefined || !gates.has(unless)) ? policyRule : []
  )

const verbAliases: Readonly<Record<string, readonly string[]>> = {
  read: ['get', 'list', 'watch'],
  write: ['create', 'delete', 'deletecollection', 'patch', 'update']
}

/** Upstream sorts every list in its default roles. */
const splitSorted = (text: string): string[] => text.split(' ').sort()
const verbsOf = (text: string): string[] =>
  text
    .split(' ')
    .flatMap(word => verbAliases[word] ?? [word])
    .sort()

/**
 * Builds a rule, as in `rule('read patch', 'core apps', 'pods deployments/scale')`. `names` optionally restricts it to
 * certain objects.
 */
export function rule(verbs: string, groups: string, resources: string, names?: string): PolicyRule {
  const apiGroups = splitSorted(groups)
    .map(group => (group === 'core' ? '' : group))
    .sort()
  const resourceNames = names === undefined ? {} : { resourceNames: splitSorted(names) }
  return { apiGroups, ...resourceNames, resources: splitSorted(resources), verbs: verbsOf(verbs) }
}

export const paths = (verbs: string, urls: string): PolicyRule => ({
  nonResourceURLs: splitSorted(urls),
  verbs: verbsOf(verbs)
})

export const events = rule('create patch update', 'core events.k8s.io', 'events')

// Provides a compact notation for the default roles, with one call per rule and space-separated lists.

import type { Feature, Gates } from '../../../gates/index.js'
import type { PolicyRule } from '../../../kinds/index.js'

/** A rule, and the feature that a cluster must have, or lack, for its role to contain it. */
export type RuleRow = PolicyRule & { readonly gate?: Feature; readonly unless?: Feature }
export type RoleRows = Readonly<Record<string, readonly RuleRow[]>>

export const when = (gate: Feature, ...rules: PolicyRule[]): RuleRow[] => rules.map(one => ({ ...one, gate }))
export const before = (unless: Feature, ...rules: PolicyRule[]): RuleRow[] => rules.map(one => ({ ...one, unless }))

export const rulesWith = (gates: Gates, rows: readonly RuleRow[]): PolicyRule[] =>
  rows.flatMap(({ gate, unless, ...one }) =>
    (gate === undefined || gates.has(gate)) && (unless === undefined || !gates.has(unless)) ? one : []
  )

const sets: Readonly<Record<string, readonly string[]>> = {
  read: ['get', 'list', 'watch'],
  write: ['create', 'delete', 'deletecollection', 'patch', 'update']
}

/** Upstream sorts every list in its default roles. */
const words = (text: string): string[] => text.split(' ').sort()
const verbsOf = (text: string): string[] =>
  text
    .split(' ')
    .flatMap(word => sets[word] ?? [word])
    .sort()

/**
 * Builds a rule, as in `rule('read patch', 'core apps', 'pods deployments/scale')`. `names` optionally restricts it to
 * certain objects.
 */
export function rule(verbs: string, groups: string, resources: string, names?: string): PolicyRule {
  const apiGroups = words(groups)
    .map(group => (group === 'core' ? '' : group))
    .sort()
  const resourceNames = names === undefined ? {} : { resourceNames: words(names) }
  return { apiGroups, ...resourceNames, resources: words(resources), verbs: verbsOf(verbs) }
}

export const paths = (verbs: string, urls: string): PolicyRule => ({ nonResourceURLs: words(urls), verbs: verbsOf(verbs) })

export const events = rule('create patch update', 'core events.k8s.io', 'events')

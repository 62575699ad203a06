// Matches node selector terms against a node's labels and fields. A node matches if it meets all requirements of at
// least one term. Upstream's version is in component-helpers/scheduling/corev1/nodeaffinity.

import type { NodeSelectorRequirement, NodeSelectorTerm } from '../../kinds/index.js'
import {
  everything,
  type LabelOperator,
  type LabelRequirement,
  matchesLabels,
  nothing,
  type Selector,
  selectorOfMap
} from '../../object/index.js'

export interface CompiledTerm {
  readonly labels: Selector
  readonly fields: Selector
}

export interface RequiredNodeAffinity {
  readonly labels: Selector | undefined // Compiled from `spec.nodeSelector`.
  readonly terms: readonly CompiledTerm[] | undefined // An empty list matches no node.
}

export interface SelectableNode {
  readonly labels: Readonly<Record<string, string>>
  readonly fields: Readonly<Record<string, string>>
}

const operators: Readonly<Record<string, LabelOperator>> = {
  In: 'in',
  NotIn: 'notin',
  Exists: 'exists',
  DoesNotExist: '!',
  Gt: 'gt',
  Lt: 'lt'
}

/** Returns undefined for a term without requirements, because such a term matches no node. */
export function compileTerm({ matchExpressions = [], matchFields = [] }: NodeSelectorTerm): CompiledTerm | undefined {
  if (matchExpressions.length === 0 && matchFields.length === 0) return undefined
  return { labels: compileSelector(matchExpressions), fields: compileSelector(matchFields) }
}

export const matchesTerm = (term: CompiledTerm, node: SelectableNode): boolean =>
  matchesLabels(term.labels, node.labels) && matchesLabels(term.fields, node.fields)

export function compileRequired(
  nodeSelector: Record<string, string> | undefined,
  terms: readonly NodeSelectorTerm[] | undefined
): RequiredNodeAffinity | undefined {
  const labels =
    nodeSelector === undefined || Object.keys(nodeSelector).length === 0 ? undefined : selectorOfMap(nodeSelector)
  if (labels === undefined && terms === undefined) return undefined
  return { labels, terms: terms?.map(compileTerm).filter(term => term !== undefined) }
}

export function matchesRequired({ labels, terms }: RequiredNodeAffinity, node: SelectableNode): boolean {
  if (labels !== undefined && !matchesLabels(labels, node.labels)) return false
  return terms === undefined || terms.some(term => matchesTerm(term, node))
}

function compileSelector(requirements: readonly NodeSelectorRequirement[]): Selector {
  if (requirements.length === 0) return everything
  const compiled: LabelRequirement[] = []
  for (const { key, operator, values = [] } of requirements) {
    const labelOperator = Object.hasOwn(operators, operator) ? operators[operator] : undefined
    if (labelOperator === undefined) return nothing
    compiled.push({ key, operator: labelOperator, values })
  }
  return { requirements: compiled }
}

// With `matchLabelKeys` and `mismatchLabelKeys`, affinity terms and spread constraints select by the pod's own label
// values. These values are merged into the selector when the pod is created (`mutatePodAffinity` and
// `mutateTopologySpreadConstraints` in registry/core/pod).

import type { LabelSelector } from '../../object/index.js'
import type { Pod, PodAffinity, PodAffinityTerm } from './pod-spec-interfaces.js'

type Labels = Readonly<Record<string, string>> | undefined

/** Modifies the pod in place. */
export function mergeLabelKeys({ spec, metadata: { labels } }: Pod): void {
  for (const constraint of spec.topologySpreadConstraints ?? [])
    merge(constraint.labelSelector, constraint.matchLabelKeys, 'In', labels)
  if (spec.affinity === undefined) return
  for (const term of [...termsOf(spec.affinity.podAffinity), ...termsOf(spec.affinity.podAntiAffinity)]) {
    merge(term.labelSelector, term.matchLabelKeys, 'In', labels)
    merge(term.labelSelector, term.mismatchLabelKeys, 'NotIn', labels)
  }
}

function termsOf(affinity: PodAffinity | undefined): PodAffinityTerm[] {
  const preferred = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? []
  const terms = preferred.flatMap(({ podAffinityTerm }) => (podAffinityTerm === undefined ? [] : [podAffinityTerm]))
  return [...terms, ...(affinity?.requiredDuringSchedulingIgnoredDuringExecution ?? [])]
}

function merge(
  selector: LabelSelector | undefined,
  keys: readonly string[] | undefined,
  operator: string,
  labels: Labels
): void {
  if (selector === undefined || keys === undefined || labels === undefined) return
  const added = keys
    .filter(key => Object.hasOwn(labels, key))
    .map(key => ({ key, operator, values: [labels[key] as string] }))
  if (added.length > 0) selector.matchExpressions = [...(selector.matchExpressions ?? []), ...added]
}

// Resolves a pod target, given by name, glob or label.

import { matchesLabels } from '../../kubernetes/object/index.js'
import { matchesGlob } from '../../runtime/std/index.js'
import { FaultError } from '../fault.js'
import type { PodSelection } from '../fault-kind-definition.js'
import { externalPodError } from './external-nodes.js'
import { formatSuggestions } from './name-suggestions.js'
import { isGlob, isLabelTarget, type PodTerm, parseTarget } from './syntax.js'
import type { FaultTopology, PodInfo } from './topology.js'

export interface ResolvedPods {
  readonly pods: readonly PodInfo[]
  readonly selections: readonly PodSelection[]
}

/**
 * Pods on external nodes are skipped. Throws a `FaultError` if a term matches only such pods. It also throws if a term
 * matches no pod, unless future pods are allowed and the term is not a glob.
 */
export function resolvePods(
  terms: readonly PodTerm[],
  { pods, podsProblem }: FaultTopology,
  allowsFuturePods: boolean
): ResolvedPods {
  if (podsProblem !== undefined) throw new FaultError(`cannot list the pods: ${podsProblem}`)
  const found = terms.map(term => {
    const matching = pods.filter(pod => matchesPodTerm(term, pod))
    const localPods = matching.filter(({ isExternal }) => isExternal !== true)
    if (localPods.length === 0 && matching[0] !== undefined) throw externalPodError(matching[0])
    const isPattern = 'name' in term && isGlob(term.name)
    if (localPods.length === 0 && (!allowsFuturePods || isPattern)) throw unknownPodError(term, pods)
    return { localPods, selections: isPattern ? localPods.map(selectionOf) : [selectionOf(term)] }
  })
  const selections = new Map(
    found.flatMap(match => match.selections).map(selection => [podKeyOf(selection), selection])
  )
  return { pods: [...new Set(found.flatMap(({ localPods }) => localPods))], selections: [...selections.values()] }
}

export type LabelledPod = Pick<PodInfo, 'namespace' | 'name' | 'labels'>

export const matchesPodTerm = (term: PodTerm, { namespace, name, labels }: LabelledPod): boolean =>
  term.namespace === namespace && ('name' in term ? matchesGlob(term.name, name) : matchesLabels(term.parsed, labels))

export const selectionOf = (term: PodTerm): PodSelection =>
  'name' in term
    ? { namespace: term.namespace, name: term.name }
    : { namespace: term.namespace, selector: term.selector }

/** Returns the key of a selection in target syntax, such as `pod/default/web-0`. */
export const podKeyOf = ({ namespace, name, selector }: PodSelection): string => `pod/${namespace}/${name ?? selector}`

export const isPodKey = (name: string): boolean => name.startsWith('pod/')

/** Returns a function that lists the pod selection keys in `names` that match a given pod. */
export function selectionMatcher(names: readonly string[]): (pod: LabelledPod) => string[] {
  const selections = names.filter(isPodKey).map(key => ({ key, target: parseTarget(key) }))
  return pod =>
    selections.flatMap(({ key, target }) =>
      target.of === 'pods' && target.pods.some(term => matchesPodTerm(term, pod)) ? [key] : []
    )
}

/** Returns a test of whether a pod is on one of the nodes in `places`, or matches one of its pod selection keys. */
export function podPlaceMatcher(places: readonly string[]): (pod: LabelledPod & Pick<PodInfo, 'node'>) => boolean {
  const names = new Set(places)
  const matches = selectionMatcher(places.filter(isLabelTarget))
  return pod => names.has(pod.node) || names.has(podKeyOf(pod)) || matches(pod).length > 0
}

function unknownPodError(term: PodTerm, pods: readonly PodInfo[]): FaultError {
  const formatTarget = (namespace: string, rest: string): string =>
    `pod/${namespace === 'default' ? '' : `${namespace}/`}${rest}`
  const names = pods.flatMap(({ namespace, name, labels }) =>
    ('name' in term ? [name] : Object.entries(labels).map(label => label.join('='))).map(rest =>
      formatTarget(namespace, rest)
    )
  )
  const targetText = formatTarget(term.namespace, 'name' in term ? term.name : term.selector)
  const elsewhere = pods
    .filter(pod => matchesPodTerm({ ...term, namespace: pod.namespace }, pod))
    .map(pod => formatTarget(pod.namespace, pod.name))
  return new FaultError(
    `there is no ${targetText}: ${formatSuggestions(targetText, elsewhere.length > 0 ? elsewhere : names)}`
  )
}

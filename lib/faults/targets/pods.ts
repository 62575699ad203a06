// Resolves a pod target, given by name, glob or label.

import { matchesLabels } from '../../kubernetes/object/index.js'
import { matchesGlob } from '../../runtime/std/index.js'
import { FaultError } from '../fault.js'
import type { PodSelection } from '../kind.js'
import { podRefusal } from './foreign.js'
import { nearestInWords } from './nearest.js'
import { isGlob, type PodTerm, parseTarget } from './syntax.js'
import type { PodInfo, Topology } from './topology.js'

export interface PodsNamed {
  readonly pods: readonly PodInfo[]
  readonly selections: readonly PodSelection[]
}

/**
 * Pods on external nodes are skipped. Throws a `FaultError` if a term matches only such pods, or if it matches none and
 * future pods are not allowed.
 */
export function podsNamed(terms: readonly PodTerm[], { pods, podsProblem }: Topology, mayCome: boolean): PodsNamed {
  if (podsProblem !== undefined) throw new FaultError(`cannot list the pods: ${podsProblem}`)
  const found = terms.map(term => {
    const meant = pods.filter(pod => isMeant(term, pod))
    const its = meant.filter(({ isForeign }) => isForeign !== true)
    if (its.length === 0 && meant[0] !== undefined) throw podRefusal(meant[0])
    const isPattern = 'name' in term && isGlob(term.name)
    if (its.length === 0 && (!mayCome || isPattern)) throw unknown(term, pods)
    return { its, selections: isPattern ? its.map(selectionOf) : [selectionOf(term)] }
  })
  const selections = new Map(found.flatMap(one => one.selections).map(selection => [keyOf(selection), selection]))
  return { pods: [...new Set(found.flatMap(({ its }) => its))], selections: [...selections.values()] }
}

export type LabelledPod = Pick<PodInfo, 'namespace' | 'name' | 'labels'>

export const isMeant = (term: PodTerm, { namespace, name, labels }: LabelledPod): boolean =>
  term.namespace === namespace && ('name' in term ? matchesGlob(term.name, name) : matchesLabels(term.parsed, labels))

export const selectionOf = (term: PodTerm): PodSelection =>
  'name' in term ? { namespace: term.namespace, name: term.name } : { namespace: term.namespace, selector: term.selector }

/** Returns the key of a selection in target syntax, such as `pod/default/web-0`. */
export const keyOf = ({ namespace, name, selector }: PodSelection): string => `pod/${namespace}/${name ?? selector}`

export const isPodKey = (name: string): boolean => name.startsWith('pod/')

/** Returns a function that lists the pod selection keys in `names` that match a given pod. */
export function selectionMatcher(names: readonly string[]): (pod: LabelledPod) => string[] {
  const selections = names.filter(isPodKey).map(key => ({ key, target: parseTarget(key) }))
  return pod => selections.flatMap(({ key, target }) => (target.of === 'pods' && target.pods.some(term => isMeant(term, pod)) ? [key] : []))
}

function unknown(term: PodTerm, pods: readonly PodInfo[]): FaultError {
  const written = (namespace: string, rest: string): string => `pod/${namespace === 'default' ? '' : `${namespace}/`}${rest}`
  const names = pods.flatMap(({ namespace, name, labels }) =>
    ('name' in term ? [name] : Object.entries(labels).map(label => label.join('='))).map(rest => written(namespace, rest))
  )
  const said = written(term.namespace, 'name' in term ? term.name : term.selector)
  const elsewhere = pods.filter(pod => isMeant({ ...term, namespace: pod.namespace }, pod)).map(pod => written(pod.namespace, pod.name))
  return new FaultError(`there is no ${said}: ${nearestInWords(said, elsewhere.length > 0 ? elsewhere : names)}`)
}

// Checks that an update changes only the mutable fields of a pod, with upstream's error messages. Status updates are
// validated separately.

import { getOwn } from '../../../runtime/std/index.js'
import { type FieldError, type ObjectMeta, rangeFault, semanticEqual } from '../../object/index.js'
import { Faults } from '../faults.js'
import { int32Max } from '../validation.js'
import { appArmorPrefix, mirrorAnnotation } from './pod-rules/annotations.js'
import type { Affinity, Container, NodeSelectorTerm, Pod, PodSpec } from './pod-spec.js'

const mutableFields =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,' +
  '`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was ' +
  'previously negative)'

export function validatePodUpdate(pod: Pod, old: Pod): FieldError[] {
  const faults = new Faults()
  faults.within('metadata', pod.metadata, checkFixedAnnotations, old.metadata)
  if (semanticEqual(pod.spec, old.spec)) return faults.errors
  faults.enter('spec')
  for (const list of ['containers', 'initContainers'] as const) {
    if ((pod.spec[list] ?? []).length === (old.spec[list] ?? []).length) continue
    faults.forbidden(list, 'pod updates may not add or remove containers')
    return faults.errors
  }
  if (!checkDeadline(faults, pod.spec.activeDeadlineSeconds, old.spec.activeDeadlineSeconds)) return faults.errors
  checkTolerations(faults, pod.spec, old.spec)
  const gates = new Set((old.spec.schedulingGates ?? []).map(gate => gate.name))
  pod.spec.schedulingGates?.forEach(({ name }, index) => {
    if (gates.has(name)) return
    faults.forbidden(`schedulingGates[${index}].name`, `only deletion is allowed, but found new scheduling gate '${name}'`)
  })
  const changed = changedFields(withMutableFieldsOf(faults, pod.spec, old.spec), old.spec)
  // Upstream appends a diff of its internal structs. We list the names of the changed fields instead.
  if (changed.length > 0) faults.forbidden('', `${mutableFields}\nchanged: ${changed.join(', ')}`)
  return faults.errors
}

/** Applies to updates of both the pod and its status. */
export function checkFixedAnnotations(faults: Faults, { annotations = {} }: ObjectMeta, { annotations: old = {} }: ObjectMeta): void {
  for (const [kind, prefix] of [['AppArmor annotations', appArmorPrefix] as const, ['mirror pod annotation', mirrorAnnotation] as const]) {
    for (const name of Object.keys(old)) {
      if (!name.startsWith(prefix) || getOwn(annotations, name) === getOwn(old, name)) continue
      faults.forbidden(`annotations[${name}]`, `may not remove or update ${kind}`)
    }
    for (const name of Object.keys(annotations)) {
      if (name.startsWith(prefix) && !Object.hasOwn(old, name)) faults.forbidden(`annotations[${name}]`, `may not add ${kind}`)
    }
  }
}

/** Returns false after an error on which upstream skips the remaining checks. */
function checkDeadline(faults: Faults, seconds: number | undefined, old: number | undefined): boolean {
  const name = 'activeDeadlineSeconds'
  if (seconds === undefined) {
    if (old !== undefined) faults.invalid(name, null, 'must not update from a positive integer to nil value')
    return true
  }
  if (seconds < 0 || seconds > int32Max) faults.invalid(name, seconds, rangeFault(0, int32Max))
  else if (old !== undefined && old < seconds) faults.invalid(name, seconds, 'must be less than or equal to previous value')
  else return true
  return false
}

function checkTolerations(faults: Faults, { tolerations = [] }: PodSpec, { tolerations: old = [] }: PodSpec): void {
  const textOf = ({ key, operator, value, effect }: (typeof old)[number]): string => JSON.stringify([key, operator, value, effect])
  const kept = new Set(tolerations.map(textOf))
  const isKept = old.every(before => kept.has(textOf(before)))
  if (!isKept) faults.forbidden('tolerations', 'existing toleration can not be modified except its tolerationSeconds')
}

/** Returns the new spec with its mutable fields reset to their old values, so that any remaining difference is a forbidden change. */
function withMutableFieldsOf(faults: Faults, spec: PodSpec, old: PodSpec): PodSpec {
  const result: PodSpec = { ...spec, containers: withImagesOf(spec.containers, old.containers) }
  if (spec.initContainers !== undefined) result.initContainers = withImagesOf(spec.initContainers, old.initContainers ?? [])
  const restored: (keyof PodSpec)[] = ['activeDeadlineSeconds', 'tolerations', 'schedulingGates']
  if ((old.terminationGracePeriodSeconds ?? 0) < 0 && spec.terminationGracePeriodSeconds === 1) {
    restored.push('terminationGracePeriodSeconds')
  }
  // While a pod has scheduling gates, its node selector and node affinity may be narrowed.
  if ((old.schedulingGates ?? []).length > 0) {
    checkSelectorGrows(faults, spec.nodeSelector, old.nodeSelector)
    checkAffinityGrows(faults, spec.affinity?.nodeAffinity, old.affinity?.nodeAffinity)
    restored.push('nodeSelector')
    if (changesOnlyNodeAffinity(spec.affinity, old.affinity)) restored.push('affinity')
  }
  for (const name of restored) {
    if (old[name] === undefined) delete result[name]
    else Object.assign(result, { [name]: old[name] })
  }
  return result
}

const changesOnlyNodeAffinity = ({ nodeAffinity, ...others }: Affinity = {}, { nodeAffinity: before, ...old }: Affinity = {}): boolean =>
  !semanticEqual(nodeAffinity, before) && semanticEqual(others, old)

function withImagesOf(containers: readonly Container[], old: readonly Container[]): Container[] {
  return containers.map((container, index) => {
    const { image: _image, ...rest } = container
    const image = old[index]?.image
    return image === undefined ? rest : { ...rest, image }
  })
}

function checkSelectorGrows(faults: Faults, selector: PodSpec['nodeSelector'] = {}, old: PodSpec['nodeSelector'] = {}): void {
  const isKept = Object.entries(old).every(([key, value]) => Object.hasOwn(selector, key) && selector[key] === value)
  if (!isKept) faults.invalid('nodeSelector', selector, 'only additions to spec.nodeSelector are allowed (no mutations or deletions)')
}

type NodeAffinity = Affinity['nodeAffinity']

function checkAffinityGrows(faults: Faults, affinity: NodeAffinity, old: NodeAffinity): void {
  const before = old?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  const after = affinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  if (before.length === 0) return
  const path = 'affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms'
  if (before.length !== after.length) {
    return faults.invalid(path, after, 'no additions/deletions to non-empty NodeSelectorTerms list are allowed')
  }
  before.forEach((term, index) => {
    if (grows(after[index] as NodeSelectorTerm, term)) return
    faults.invalid(`${path}[${index}]`, after[index], 'only additions are allowed (no mutations or deletions)')
  })
}

function grows(term: NodeSelectorTerm, old: NodeSelectorTerm): boolean {
  const { matchExpressions = [], matchFields = [] } = old
  const isEmpty = matchExpressions.length === 0 && matchFields.length === 0
  if (isEmpty) return (term.matchExpressions ?? []).length === 0 && (term.matchFields ?? []).length === 0
  return (
    semanticEqual((term.matchExpressions ?? []).slice(0, matchExpressions.length), matchExpressions) &&
    semanticEqual((term.matchFields ?? []).slice(0, matchFields.length), matchFields)
  )
}

function changedFields(spec: PodSpec, old: PodSpec): string[] {
  const names = new Set([...Object.keys(spec), ...Object.keys(old)]) as Set<keyof PodSpec>
  return [...names].filter(name => !semanticEqual(spec[name], old[name])).map(name => `spec.${name}`)
}

// Checks that an update changes only the mutable fields of a pod, with upstream's error messages. Status updates are
// validated separately.

import { getOwn } from '../../../runtime/std/index.js'
import { type FieldError, type ObjectMeta, rangeMessage, semanticEqual } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { int32Max } from '../validation.js'
import type { Affinity, Container, NodeSelectorTerm, Pod, PodSpec } from './pod-spec-interfaces.js'
import { appArmorPrefix, mirrorAnnotation } from './pod-spec-validation/annotations.js'

const immutableSpecMessage =
  'pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,`spec.activeDeadlineSeconds`,' +
  '`spec.tolerations` (only additions to existing tolerations),`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was ' +
  'previously negative)'

export function validatePodUpdate(pod: Pod, old: Pod): FieldError[] {
  const validator = new FieldValidator()
  validator.within('metadata', pod.metadata, checkImmutableAnnotations, old.metadata)
  if (semanticEqual(pod.spec, old.spec)) return validator.errors
  validator.enter('spec')
  for (const list of ['containers', 'initContainers'] as const) {
    if ((pod.spec[list] ?? []).length === (old.spec[list] ?? []).length) continue
    validator.forbidden(list, 'pod updates may not add or remove containers')
    return validator.errors
  }
  if (!checkDeadline(validator, pod.spec.activeDeadlineSeconds, old.spec.activeDeadlineSeconds)) return validator.errors
  checkTolerations(validator, pod.spec, old.spec)
  const gates = new Set((old.spec.schedulingGates ?? []).map(gate => gate.name))
  pod.spec.schedulingGates?.forEach(({ name }, index) => {
    if (gates.has(name)) return
    validator.forbidden(
      `schedulingGates[${index}].name`,
      `only deletion is allowed, but found new scheduling gate '${name}'`
    )
  })
  const changed = changedFields(withMutableFieldsOf(validator, pod.spec, old.spec), old.spec)
  // Upstream appends a diff of its internal structs. We list the names of the changed fields instead.
  if (changed.length > 0) validator.forbidden('', `${immutableSpecMessage}\nchanged: ${changed.join(', ')}`)
  return validator.errors
}

/** Applies to updates of both the pod and its status. */
export function checkImmutableAnnotations(
  validator: FieldValidator,
  { annotations = {} }: ObjectMeta,
  { annotations: old = {} }: ObjectMeta
): void {
  for (const [kind, prefix] of [
    ['AppArmor annotations', appArmorPrefix] as const,
    ['mirror pod annotation', mirrorAnnotation] as const
  ]) {
    for (const name of Object.keys(old)) {
      if (!name.startsWith(prefix) || getOwn(annotations, name) === getOwn(old, name)) continue
      validator.forbidden(`annotations[${name}]`, `may not remove or update ${kind}`)
    }
    for (const name of Object.keys(annotations)) {
      if (name.startsWith(prefix) && !Object.hasOwn(old, name))
        validator.forbidden(`annotations[${name}]`, `may not add ${kind}`)
    }
  }
}

/** Returns false after an error on which upstream skips the remaining checks. */
function checkDeadline(validator: FieldValidator, seconds: number | undefined, old: number | undefined): boolean {
  const name = 'activeDeadlineSeconds'
  if (seconds === undefined) {
    if (old !== undefined) validator.invalid(name, null, 'must not update from a positive integer to nil value')
    return true
  }
  if (seconds < 0 || seconds > int32Max) validator.invalid(name, seconds, rangeMessage(0, int32Max))
  else if (old !== undefined && old < seconds)
    validator.invalid(name, seconds, 'must be less than or equal to previous value')
  else return true
  return false
}

function checkTolerations(
  validator: FieldValidator,
  { tolerations = [] }: PodSpec,
  { tolerations: old = [] }: PodSpec
): void {
  const textOf = ({ key, operator, value, effect }: (typeof old)[number]): string =>
    JSON.stringify([key, operator, value, effect])
  const current = new Set(tolerations.map(textOf))
  const isPreserved = old.every(before => current.has(textOf(before)))
  if (!isPreserved)
    validator.forbidden('tolerations', 'existing toleration can not be modified except its tolerationSeconds')
}

/**
 * Returns the new spec with its mutable fields reset to their old values, so that any remaining difference is a
 * forbidden change.
 */
function withMutableFieldsOf(validator: FieldValidator, spec: PodSpec, old: PodSpec): PodSpec {
  const result: PodSpec = { ...spec, containers: withImagesOf(spec.containers, old.containers) }
  if (spec.initContainers !== undefined)
    result.initContainers = withImagesOf(spec.initContainers, old.initContainers ?? [])
  const restored: (keyof PodSpec)[] = ['activeDeadlineSeconds', 'tolerations', 'schedulingGates']
  if ((old.terminationGracePeriodSeconds ?? 0) < 0 && spec.terminationGracePeriodSeconds === 1) {
    restored.push('terminationGracePeriodSeconds')
  }
  // While a pod has scheduling gates, its node selector and node affinity may be narrowed.
  if ((old.schedulingGates ?? []).length > 0) {
    checkSelectorOnlyAdds(validator, spec.nodeSelector, old.nodeSelector)
    checkAffinityOnlyAdds(validator, spec.affinity?.nodeAffinity, old.affinity?.nodeAffinity)
    restored.push('nodeSelector')
    if (changesOnlyNodeAffinity(spec.affinity, old.affinity)) restored.push('affinity')
  }
  for (const name of restored) {
    if (old[name] === undefined) delete result[name]
    else Object.assign(result, { [name]: old[name] })
  }
  return result
}

const changesOnlyNodeAffinity = (
  { nodeAffinity, ...others }: Affinity = {},
  { nodeAffinity: before, ...old }: Affinity = {}
): boolean => !semanticEqual(nodeAffinity, before) && semanticEqual(others, old)

function withImagesOf(containers: readonly Container[], old: readonly Container[]): Container[] {
  return containers.map((container, index) => {
    const { image: _image, ...rest } = container
    const image = old[index]?.image
    return image === undefined ? rest : { ...rest, image }
  })
}

function checkSelectorOnlyAdds(
  validator: FieldValidator,
  selector: PodSpec['nodeSelector'] = {},
  old: PodSpec['nodeSelector'] = {}
): void {
  const isPreserved = Object.entries(old).every(
    ([key, value]) => Object.hasOwn(selector, key) && selector[key] === value
  )
  if (!isPreserved)
    validator.invalid(
      'nodeSelector',
      selector,
      'only additions to spec.nodeSelector are allowed (no mutations or deletions)'
    )
}

type NodeAffinity = Affinity['nodeAffinity']

function checkAffinityOnlyAdds(validator: FieldValidator, affinity: NodeAffinity, old: NodeAffinity): void {
  const before = old?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  const after = affinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms ?? []
  if (before.length === 0) return
  const path = 'affinity.nodeAffinity.requiredDuringSchedulingIgnoredDuringExecution.nodeSelectorTerms'
  if (before.length !== after.length) {
    return validator.invalid(path, after, 'no additions/deletions to non-empty NodeSelectorTerms list are allowed')
  }
  before.forEach((term, index) => {
    if (hasOnlyAdditions(after[index] as NodeSelectorTerm, term)) return
    validator.invalid(`${path}[${index}]`, after[index], 'only additions are allowed (no mutations or deletions)')
  })
}

function hasOnlyAdditions(term: NodeSelectorTerm, old: NodeSelectorTerm): boolean {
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

// Validates the Binding that assigns a pod to a node.

import type { Gates } from '../../gates/index.js'
import { dns1123SubdomainFaults, type FieldError, type ObjectMeta, validateAnnotations } from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkPodAnnotations } from './pod-rules/annotations.js'
import type { Binding, Pod } from './pod-spec.js'
import { checkFixedAnnotations } from './pod-update.js'

export function validateBinding({ metadata, target }: Binding, gates: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const isNode = !target?.kind || target.kind === 'Node'
  if (!isNode) faults.notSupported('target.kind', target.kind, ['Node', '<empty>'])
  faults.needs('target.name', target?.name)
  if (isNode && gates.has('BindingNodeNameValidated')) faults.matchGiven('target.name', target?.name, dns1123SubdomainFaults)
  if (!gates.has('BindingMetadataValidated')) return faults.errors
  faults.errors.push(...validateAnnotations(metadata.annotations, 'metadata.annotations'))
  faults.labels('metadata.labels', metadata.labels)
  return faults.errors
}

/** Expects a pod that already has its Binding's annotations. */
export function validateBoundAnnotations({ metadata, spec }: Pod, old: ObjectMeta): readonly FieldError[] {
  const faults = new Faults()
  faults.within('metadata', metadata, checkFixedAnnotations, old)
  faults.within('metadata', metadata.annotations, checkPodAnnotations, spec)
  return [...faults.errors, ...validateAnnotations(metadata.annotations, 'metadata.annotations')]
}

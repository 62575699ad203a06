// Validates the Binding that assigns a pod to a node.

import type { Gates } from '../../feature-gates/index.js'
import { dns1123SubdomainErrors, type FieldError, type ObjectMeta, validateAnnotations } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import type { Binding, Pod } from './pod-spec-interfaces.js'
import { checkPodAnnotations } from './pod-spec-validation/annotations.js'
import { checkImmutableAnnotations } from './pod-update-validation.js'

export function validateBinding({ metadata, target }: Binding, gates: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const isNode = !target?.kind || target.kind === 'Node'
  if (!isNode) validator.notSupported('target.kind', target.kind, ['Node', '<empty>'])
  validator.requireNonEmpty('target.name', target?.name)
  if (isNode && gates.has('BindingNodeNameValidated'))
    validator.matchIfSet('target.name', target?.name, dns1123SubdomainErrors)
  if (!gates.has('BindingMetadataValidated')) return validator.errors
  validator.errors.push(...validateAnnotations(metadata.annotations, 'metadata.annotations'))
  validator.labels('metadata.labels', metadata.labels)
  return validator.errors
}

/** Expects a pod that already has its Binding's annotations. */
export function validateBoundAnnotations({ metadata, spec }: Pod, old: ObjectMeta): readonly FieldError[] {
  const validator = new FieldValidator()
  validator.within('metadata', metadata, checkImmutableAnnotations, old)
  validator.within('metadata', metadata.annotations, checkPodAnnotations, spec)
  return [...validator.errors, ...validateAnnotations(metadata.annotations, 'metadata.annotations')]
}

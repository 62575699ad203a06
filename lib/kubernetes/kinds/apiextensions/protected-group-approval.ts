// Kubernetes' own API groups are protected. A CRD in such a group needs an annotation that links to its approval or
// declares it unapproved (apiextensions-apiserver, pkg/apihelpers and pkg/controller/apiapproval). The functions here
// are pure.

import { type Condition, type FieldError, field, findCondition } from '../../object/index.js'
import { type CrdStatus, type CustomResourceDefinition, withCondition } from './crd-model.js'

const annotation = 'api-approved.kubernetes.io'
const seeAlso = 'see https://github.com/kubernetes/enhancements/pull/1111'
const requirement = `protected groups must have approval annotation ${field.quote(annotation)}`

/** Returns undefined if the CRD's group is not protected. */
function approvalConditionOf({ spec: { group = '' }, metadata }: CustomResourceDefinition): Condition | undefined {
  if (!/(?:^|\.)(?:k8s|kubernetes)\.io$/.test(group)) return undefined
  const value = metadata.annotations?.[annotation] ?? ''
  const type = 'KubernetesAPIApprovalPolicyConformant'
  if (value === '') return { type, status: 'False', reason: 'MissingAnnotation', message: `${requirement}, ${seeAlso}` }
  if (value.startsWith('unapproved')) {
    return { type, status: 'False', reason: 'UnapprovedAnnotation', message: `not approved: ${field.quote(value)}` }
  }
  if (/^[a-z][a-z0-9+.-]*:\/\/[^/\s]+/i.test(value)) {
    return { type, status: 'True', reason: 'ApprovedAnnotation', message: `approved in ${value}` }
  }
  const message = `${requirement} with either a URL or a reason starting with "unapproved", ${seeAlso}`
  return { type, status: 'False', reason: 'InvalidAnnotation', message }
}

/** Returns `status` with the approval condition set, or the same object if it is already up to date. */
export function updateApprovalCondition(
  definition: CustomResourceDefinition,
  status: CrdStatus,
  now: string
): CrdStatus {
  const condition = approvalConditionOf(definition)
  const previous = findCondition(status.conditions, condition?.type ?? '')
  return condition === undefined || (previous?.reason === condition.reason && previous?.message === condition.message)
    ? status
    : withCondition(status, condition, now)
}

export function validateApproval(definition: CustomResourceDefinition): readonly FieldError[] {
  const { reason, message = '' } = approvalConditionOf(definition) ?? {}
  const path = `metadata.annotations[${annotation}]`
  if (reason === 'MissingAnnotation') return [field.required(path, message)]
  return reason === 'InvalidAnnotation'
    ? [field.invalid(path, definition.metadata.annotations?.[annotation], message)]
    : []
}

// Kubernetes' own API groups are protected. A CRD in such a group needs an annotation that links to its approval or
// declares it unapproved (apiextensions-apiserver, pkg/apihelpers and pkg/controller/apiapproval). The functions here
// are pure.

import { type Condition, type FieldError, field, findCondition } from '../../object/index.js'
import { type CustomResourceDefinition, type DefinitionStatus, withCondition } from './definition.js'

const annotation = 'api-approved.kubernetes.io'
const page = 'see https://github.com/kubernetes/enhancements/pull/1111'
const must = `protected groups must have approval annotation ${field.quote(annotation)}`

/** Returns undefined if the CRD's group is not protected. */
function approvalOf({ spec: { group = '' }, metadata }: CustomResourceDefinition): Condition | undefined {
  if (!/(?:^|\.)(?:k8s|kubernetes)\.io$/.test(group)) return undefined
  const given = metadata.annotations?.[annotation] ?? ''
  const type = 'KubernetesAPIApprovalPolicyConformant'
  if (given === '') return { type, status: 'False', reason: 'MissingAnnotation', message: `${must}, ${page}` }
  if (given.startsWith('unapproved')) {
    return { type, status: 'False', reason: 'UnapprovedAnnotation', message: `not approved: ${field.quote(given)}` }
  }
  if (/^[a-z][a-z0-9+.-]*:\/\/[^/\s]+/i.test(given)) {
    return { type, status: 'True', reason: 'ApprovedAnnotation', message: `approved in ${given}` }
  }
  const message = `${must} with either a URL or a reason starting with "unapproved", ${page}`
  return { type, status: 'False', reason: 'InvalidAnnotation', message }
}

/** Returns `status` with the approval condition set, or the same object if it is already up to date. */
export function judgeApproval(definition: CustomResourceDefinition, status: DefinitionStatus, now: string): DefinitionStatus {
  const judged = approvalOf(definition)
  const before = findCondition(status.conditions, judged?.type ?? '')
  return judged === undefined || (before?.reason === judged.reason && before?.message === judged.message)
    ? status
    : withCondition(status, judged, now)
}

export function approvalFaults(definition: CustomResourceDefinition): readonly FieldError[] {
  const { reason, message = '' } = approvalOf(definition) ?? {}
  const path = `metadata.annotations[${annotation}]`
  if (reason === 'MissingAnnotation') return [field.required(path, message)]
  return reason === 'InvalidAnnotation' ? [field.invalid(path, definition.metadata.annotations?.[annotation], message)] : []
}

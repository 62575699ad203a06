// Defines the ClusterRole kind, which is a set of permissions that can be granted cluster-wide, or in one namespace
// through a RoleBinding.
//
// If it has an aggregation rule, a controller fills in the rules of all ClusterRoles that match its selectors.

import { names } from '../../names/index.js'
import { type ApiObject, createdColumn, type LabelSelector, nameColumn, pathSegmentErrors } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkPolicyRule, type PolicyRule } from './policy-rule.js'

export interface ClusterRole extends ApiObject {
  aggregationRule?: { clusterRoleSelectors?: LabelSelector[] }
  rules?: PolicyRule[]
}

export const clusterRoleKind: Kind<ClusterRole> = defineKind<ClusterRole>({
  ...names.clusterRoles,
  allowCreateOnUpdate: true,
  validateName: pathSegmentErrors,
  validate({ rules, aggregationRule }) {
    const validator = new FieldValidator()
    validator.each('rules', rules, checkPolicyRule, false)
    validator.within('aggregationRule', aggregationRule, checkAggregation)
    return validator.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

function checkAggregation(
  validator: FieldValidator,
  { clusterRoleSelectors: selectors = [] }: NonNullable<ClusterRole['aggregationRule']>
): void {
  if (selectors.length === 0) {
    validator.required(
      'clusterRoleSelectors',
      'at least one clusterRoleSelector required if aggregationRule is non-nil'
    )
  }
  selectors.forEach((selector, index) => {
    const errorCount = validator.errors.length
    validator.labelSelector(`clusterRoleSelectors[${index}]`, selector)
    if (validator.errors.length > errorCount)
      validator.invalid(`clusterRoleSelectors[${index}]`, null, 'invalid label selector.')
  })
}

// Defines the ClusterRole kind, which is a set of permissions that can be granted cluster-wide, or in one namespace
// through a RoleBinding.
//
// If it has an aggregation rule, a controller fills in the rules of all ClusterRoles that match its selectors.

import { names } from '../../names/index.js'
import { type ApiObject, createdColumn, type LabelSelector, nameColumn, pathSegmentFaults } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkRule, type PolicyRule } from './policy-rule.js'

export interface ClusterRole extends ApiObject {
  aggregationRule?: { clusterRoleSelectors?: LabelSelector[] }
  rules?: PolicyRule[]
}

export const clusterRoleKind: Kind<ClusterRole> = defineKind<ClusterRole>({
  ...names.clusterRoles,
  allowCreateOnUpdate: true,
  nameFaults: pathSegmentFaults,
  validate({ rules, aggregationRule }) {
    const faults = new Faults()
    faults.each('rules', rules, checkRule, false)
    faults.within('aggregationRule', aggregationRule, checkAggregation)
    return faults.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

function checkAggregation(faults: Faults, { clusterRoleSelectors: selectors = [] }: NonNullable<ClusterRole['aggregationRule']>): void {
  if (selectors.length === 0) {
    faults.required('clusterRoleSelectors', 'at least one clusterRoleSelector required if aggregationRule is non-nil')
  }
  selectors.forEach((selector, index) => {
    const before = faults.errors.length
    faults.labelSelector(`clusterRoleSelectors[${index}]`, selector)
    if (faults.errors.length > before) faults.invalid(`clusterRoleSelectors[${index}]`, null, 'invalid label selector.')
  })
}

// Builds the RoleBinding and ClusterRoleBinding kinds, which differ only in their names and in the kinds of roles that
// they may grant.

import type { KindNames } from '../../names/index.js'
import { age, ageColumn, column, nameColumn, pathSegmentErrors } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import type { Kind } from '../kind.js'
import {
  type Binding,
  defaultBinding,
  roleCell,
  subjectCells,
  subjectColumns,
  validateRoleBinding,
  validateRoleBindingUpdate
} from './binding.js'

export const defineBindingKind = (kindNames: KindNames, roleKinds: readonly string[]): Kind<Binding> =>
  defineKind<Binding>({
    ...kindNames,
    allowCreateOnUpdate: true,
    validateName: pathSegmentErrors,
    defaults: defaultBinding,
    validate: binding => validateRoleBinding(binding, roleKinds).errors,
    validateUpdate: (binding, old, gates) => validateRoleBindingUpdate(binding, old, gates).errors,
    columns: [nameColumn, column('Role', 'The role that is given.'), ageColumn, ...subjectColumns],
    cells: (binding, nowMs) => [
      binding.metadata.name ?? '',
      roleCell(binding),
      age(binding.metadata.creationTimestamp, nowMs),
      ...subjectCells(binding)
    ]
  })

// Builds the RoleBinding and ClusterRoleBinding kinds, which differ only in their names and in the kinds of roles that they may grant.

import type { KindNames } from '../../names/index.js'
import { age, ageColumn, column, nameColumn, pathSegmentFaults } from '../../object/index.js'
import { defineKind } from '../definition.js'
import type { Kind } from '../kind.js'
import { type Binding, bindingFaults, bindingUpdateFaults, defaultBinding, roleCell, subjectCells, subjectColumns } from './binding.js'

export const bindingKind = (row: KindNames, roleKinds: readonly string[]): Kind<Binding> =>
  defineKind<Binding>({
    ...row,
    allowCreateOnUpdate: true,
    nameFaults: pathSegmentFaults,
    defaults: defaultBinding,
    validate: binding => bindingFaults(binding, roleKinds).errors,
    validateUpdate: (binding, old, gates) => bindingUpdateFaults(binding, old, gates).errors,
    columns: [nameColumn, column('Role', 'The role that is given.'), ageColumn, ...subjectColumns],
    cells: (binding, nowMs) => [
      binding.metadata.name ?? '',
      roleCell(binding),
      age(binding.metadata.creationTimestamp, nowMs),
      ...subjectCells(binding)
    ]
  })

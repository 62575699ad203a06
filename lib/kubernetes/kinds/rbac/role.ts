// Defines the Role kind, which is a set of permissions within one namespace. A RoleBinding grants it to subjects.

import { names } from '../../names/index.js'
import { type ApiObject, createdColumn, nameColumn, pathSegmentFaults } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkRule, type PolicyRule } from './policy-rule.js'

export interface Role extends ApiObject {
  rules?: PolicyRule[]
}

export const roleKind: Kind<Role> = defineKind<Role>({
  ...names.roles,
  allowCreateOnUpdate: true,
  nameFaults: pathSegmentFaults,
  validate({ rules }) {
    const faults = new Faults()
    faults.each('rules', rules, checkRule, true)
    return faults.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

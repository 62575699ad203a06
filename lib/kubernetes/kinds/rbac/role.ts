// Defines the Role kind, which is a set of permissions within one namespace. A RoleBinding grants it to subjects.

import { names } from '../../names/index.js'
import { type ApiObject, createdColumn, nameColumn, pathSegmentErrors } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkPolicyRule, type PolicyRule } from './policy-rule.js'

export interface Role extends ApiObject {
  rules?: PolicyRule[]
}

export const roleKind: Kind<Role> = defineKind<Role>({
  ...names.roles,
  allowCreateOnUpdate: true,
  validateName: pathSegmentErrors,
  validate({ rules }) {
    const validator = new FieldValidator()
    validator.each('rules', rules, checkPolicyRule, true)
    return validator.errors
  },
  columns: [nameColumn, createdColumn],
  cells: ({ metadata }) => [metadata.name ?? '', metadata.creationTimestamp ?? '']
})

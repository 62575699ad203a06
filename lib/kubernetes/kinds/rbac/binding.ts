// The types, defaults, validation and table cells that RoleBinding and ClusterRoleBinding share.

import type { Gates } from '../../feature-gates/index.js'
import {
  type ApiObject,
  dns1123SubdomainErrors,
  immutableMessage,
  pathSegmentErrors,
  type TableCell,
  wideColumn
} from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { rbacGroup } from './policy-rule.js'

export interface RoleRef {
  apiGroup?: string
  kind: string
  name: string
}

export interface Subject {
  apiGroup?: string
  kind: string // User, Group or ServiceAccount
  name: string
  /** Set for a ServiceAccount. */
  namespace?: string
}

export interface Binding extends ApiObject {
  roleRef: RoleRef
  subjects?: Subject[]
}

export function defaultBinding(binding: Partial<Binding>): void {
  const { subjects = [] } = binding
  binding.roleRef ??= { apiGroup: '', kind: '', name: '' }
  binding.roleRef.apiGroup ||= rbacGroup
  for (const subject of subjects)
    if (subject.kind === 'User' || subject.kind === 'Group') subject.apiGroup ||= rbacGroup
}

/** `roleKinds` lists the kinds of roles that the binding may refer to. */
export function validateRoleBinding({ roleRef, subjects }: Binding, roleKinds: readonly string[]): FieldValidator {
  const validator = new FieldValidator()
  validator.within('roleRef', roleRef ?? {}, checkRoleRef, roleKinds)
  validator.each('subjects', subjects, checkSubject, roleKinds.includes('Role'))
  return validator
}

export function validateRoleBindingUpdate(
  { roleRef }: Binding,
  { roleRef: old }: Partial<Binding>,
  gates?: Gates
): FieldValidator {
  const validator = new FieldValidator()
  const { apiGroup: APIGroup = '', kind: Kind = '', name: Name = '' }: Partial<RoleRef> = roleRef ?? {}
  // Upstream's error message prints its internal type, with Go field names.
  if (APIGroup !== old?.apiGroup || Kind !== old.kind || Name !== old.name)
    validator.invalid(
      'roleRef',
      { APIGroup, Kind, Name },
      gates?.has('ImmutableRoleRef') ? immutableMessage : 'cannot change roleRef'
    )
  return validator
}

function checkRoleRef(
  validator: FieldValidator,
  { apiGroup = '', kind = '', name = '' }: Partial<RoleRef>,
  roleKinds: readonly string[]
): void {
  if (apiGroup !== rbacGroup) validator.notSupported('apiGroup', apiGroup, [rbacGroup])
  if (!roleKinds.includes(kind)) validator.notSupported('kind', kind, roleKinds)
  validator.matchRequired('name', name, text => pathSegmentErrors(text, false))
}

function checkSubject(
  validator: FieldValidator,
  { apiGroup = '', kind, name = '', namespace = '' }: Subject,
  isNamespaced: boolean
): void {
  if (name === '') validator.required('name')
  switch (kind) {
    case 'ServiceAccount':
      validator.matchIfSet('name', name, dns1123SubdomainErrors)
      if (apiGroup !== '') validator.notSupported('apiGroup', apiGroup, [''])
      if (!isNamespaced && namespace === '') validator.required('namespace')
      break
    case 'User':
    case 'Group':
      if (apiGroup !== rbacGroup) validator.notSupported('apiGroup', apiGroup, [rbacGroup])
      break
    default:
      validator.notSupported('kind', kind ?? '', ['ServiceAccount', 'User', 'Group'])
  }
}

export const subjectColumns = [
  wideColumn('Users', 'Users that have the role.'),
  wideColumn('Groups', 'Groups that have the role.'),
  wideColumn('ServiceAccounts', 'Service accounts that have the role.')
]

export const roleCell = ({ roleRef }: Binding): TableCell => `${roleRef?.kind ?? ''}/${roleRef?.name ?? ''}`

export function subjectCells({ subjects = [] }: Binding): TableCell[] {
  const namesOfKind = (kind: string): string =>
    subjects
      .filter(subject => subject.kind === kind)
      .map(({ name, namespace }) => (kind === 'ServiceAccount' ? `${namespace ?? ''}/${name}` : name))
      .join(', ')
  return [namesOfKind('User'), namesOfKind('Group'), namesOfKind('ServiceAccount')]
}

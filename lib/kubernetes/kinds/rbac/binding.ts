// The types, defaults, validation and table cells that RoleBinding and ClusterRoleBinding share.

import type { Gates } from '../../gates/index.js'
import {
  type ApiObject,
  dns1123SubdomainFaults,
  immutableFault,
  pathSegmentFaults,
  type TableCell,
  wideColumn
} from '../../object/index.js'
import { Faults } from '../faults.js'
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
  for (const subject of subjects) if (subject.kind === 'User' || subject.kind === 'Group') subject.apiGroup ||= rbacGroup
}

/** `kinds` lists the kinds of roles that the binding may refer to. */
export function bindingFaults({ roleRef, subjects }: Binding, kinds: readonly string[]): Faults {
  const faults = new Faults()
  faults.within('roleRef', roleRef ?? {}, checkRoleRef, kinds)
  faults.each('subjects', subjects, checkSubject, kinds.includes('Role'))
  return faults
}

export function bindingUpdateFaults({ roleRef }: Binding, { roleRef: old }: Partial<Binding>, gates?: Gates): Faults {
  const faults = new Faults()
  const { apiGroup: APIGroup = '', kind: Kind = '', name: Name = '' }: Partial<RoleRef> = roleRef ?? {}
  // Upstream's error message prints its internal type, with Go field names.
  if (APIGroup !== old?.apiGroup || Kind !== old.kind || Name !== old.name)
    faults.invalid('roleRef', { APIGroup, Kind, Name }, gates?.has('ImmutableRoleRef') ? immutableFault : 'cannot change roleRef')
  return faults
}

function checkRoleRef(faults: Faults, { apiGroup = '', kind = '', name = '' }: Partial<RoleRef>, kinds: readonly string[]): void {
  if (apiGroup !== rbacGroup) faults.notSupported('apiGroup', apiGroup, [rbacGroup])
  if (!kinds.includes(kind)) faults.notSupported('kind', kind, kinds)
  faults.matchNeeded('name', name, text => pathSegmentFaults(text, false))
}

function checkSubject(faults: Faults, { apiGroup = '', kind, name = '', namespace = '' }: Subject, isNamespaced: boolean): void {
  if (name === '') faults.required('name')
  switch (kind) {
    case 'ServiceAccount':
      faults.matchGiven('name', name, dns1123SubdomainFaults)
      if (apiGroup !== '') faults.notSupported('apiGroup', apiGroup, [''])
      if (!isNamespaced && namespace === '') faults.required('namespace')
      break
    case 'User':
    case 'Group':
      if (apiGroup !== rbacGroup) faults.notSupported('apiGroup', apiGroup, [rbacGroup])
      break
    default:
      faults.notSupported('kind', kind ?? '', ['ServiceAccount', 'User', 'Group'])
  }
}

export const subjectColumns = [
  wideColumn('Users', 'Users that have the role.'),
  wideColumn('Groups', 'Groups that have the role.'),
  wideColumn('ServiceAccounts', 'Service accounts that have the role.')
]

export const roleCell = ({ roleRef }: Binding): TableCell => `${roleRef?.kind ?? ''}/${roleRef?.name ?? ''}`

export function subjectCells({ subjects = [] }: Binding): TableCell[] {
  const named = (kind: string): string =>
    subjects
      .filter(subject => subject.kind === kind)
      .map(({ name, namespace }) => (kind === 'ServiceAccount' ? `${namespace ?? ''}/${name}` : name))
      .join(', ')
  return [named('User'), named('Group'), named('ServiceAccount')]
}

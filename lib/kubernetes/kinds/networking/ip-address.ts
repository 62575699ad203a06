// Defines the IPAddress kind, which records an allocated IP address. The address is the name of the object.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  column,
  dns1123SubdomainErrors,
  type FieldError,
  nameColumn,
  pathSegmentErrors,
  validateNames
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { canonicalIP, isIPv4, isIPv6, validateImmutable } from '../validation.js'

export interface IPAddress extends ApiObject {
  spec: { parentRef?: ParentReference }
}

export interface ParentReference {
  group?: string
  name?: string
  namespace?: string
  resource?: string
}

export const ipAddressKind: Kind<IPAddress> = defineKind<IPAddress>({
  ...names.ipAddresses,
  validateName: validateAddressName,
  defaults: address => {
    address.spec ??= {}
  },
  validate: ({ spec }): readonly FieldError[] => {
    const validator = new FieldValidator('spec')
    if (spec.parentRef === undefined) validator.required('parentRef')
    validator.within('parentRef', spec.parentRef, checkParent)
    return validator.errors
  },
  validateUpdate: (address, old) => [
    ...validateNames(address.metadata, (name, isPrefix) => ipAddressKind.validateName(name, isPrefix, address)),
    ...validateImmutable('spec.parentRef', address.spec.parentRef, old.spec.parentRef)
  ],
  columns: [nameColumn, column('ParentRef', 'Who has taken it.')],
  cells: ({ metadata, spec }) => [metadata.name ?? '', formatParent(spec.parentRef)]
})

/** The name must be in canonical form, so that the same address cannot be allocated again under another spelling. */
function validateAddressName(name: string): readonly string[] {
  if (isIPv4(name)) return []
  if (!isIPv6(name)) return ['must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)']
  const canonical = canonicalIP(name)
  return canonical === name ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`]
}

const validatePathSegment = (text: string): readonly string[] => pathSegmentErrors(text, false)

function checkParent(validator: FieldValidator, { group, resource, name, namespace }: ParentReference): void {
  validator.matchIfSet('group', group, dns1123SubdomainErrors)
  validator.matchRequired('resource', resource, validatePathSegment)
  validator.matchRequired('name', name, validatePathSegment)
  validator.matchIfSet('namespace', namespace, validatePathSegment)
}

function formatParent(parent: ParentReference | undefined): string {
  if (parent === undefined) return '<none>'
  const { group, resource = '', namespace, name = '' } = parent
  return [(group ? `${resource}.${group}` : resource).toLowerCase(), ...(namespace ? [namespace] : []), name].join('/')
}

// Defines the IPAddress kind, which records an allocated IP address. The address is the name of the object.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  column,
  dns1123SubdomainFaults,
  type FieldError,
  nameColumn,
  pathSegmentFaults,
  validateNames
} from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { canonicalIP, immutable, isIPv4, isIPv6 } from '../validation.js'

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
  nameFaults: addressFaults,
  defaults: address => {
    address.spec ??= {}
  },
  validate: ({ spec }): readonly FieldError[] => {
    const faults = new Faults('spec')
    if (spec.parentRef === undefined) faults.required('parentRef')
    faults.within('parentRef', spec.parentRef, checkParent)
    return faults.errors
  },
  validateUpdate: (address, old) => [
    ...validateNames(address.metadata, (name, isPrefix) => ipAddressKind.nameFaults(name, isPrefix, address)),
    ...immutable('spec.parentRef', address.spec.parentRef, old.spec.parentRef)
  ],
  columns: [nameColumn, column('ParentRef', 'Who has taken it.')],
  cells: ({ metadata, spec }) => [metadata.name ?? '', formatParent(spec.parentRef)]
})

/** The name must be in canonical form, so that the same address cannot be allocated again under another spelling. */
function addressFaults(name: string): readonly string[] {
  if (isIPv4(name)) return []
  if (!isIPv6(name)) return ['must be a valid IP address, (e.g. 10.9.8.7 or 2001:db8::ffff)']
  const canonical = canonicalIP(name)
  return canonical === name ? [] : [`must be in canonical form (${JSON.stringify(canonical)})`]
}

const segmentFaults = (text: string): readonly string[] => pathSegmentFaults(text, false)

function checkParent(faults: Faults, { group, resource, name, namespace }: ParentReference): void {
  faults.matchGiven('group', group, dns1123SubdomainFaults)
  faults.matchNeeded('resource', resource, segmentFaults)
  faults.matchNeeded('name', name, segmentFaults)
  faults.matchGiven('namespace', namespace, segmentFaults)
}

function formatParent(parent: ParentReference | undefined): string {
  if (parent === undefined) return '<none>'
  const { group, resource = '', namespace, name = '' } = parent
  return [(group ? `${resource}.${group}` : resource).toLowerCase(), ...(namespace ? [namespace] : []), name].join('/')
}

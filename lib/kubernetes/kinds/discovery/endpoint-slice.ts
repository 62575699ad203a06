// Defines the EndpointSlice kind, which holds up to 1000 endpoints of a Service.

import type { Gates } from '../../gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  type FieldError,
  labelValueFaults,
  type NameCheck,
  nameColumn,
  type ObjectReference,
  qualifiedNameFaults,
  semanticEqual
} from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkCanonicalIP, checkIP, checkOrdinaryIP, immutable, isIPv4, isIPv6, protocols } from '../validation.js'
import { Warnings } from '../warnings.js'

export interface EndpointSlice extends ApiObject {
  addressType: string // IPv4, IPv6, FQDN
  endpoints?: Endpoint[]
  ports?: EndpointPort[]
}

export interface Endpoint {
  addresses: string[]
  conditions?: { ready?: boolean; serving?: boolean; terminating?: boolean }
  deprecatedTopology?: Record<string, string>
  hints?: { forNodes?: { name: string }[]; forZones?: { name: string }[] }
  hostname?: string
  nodeName?: string
  targetRef?: ObjectReference
  zone?: string
}

export interface EndpointPort {
  appProtocol?: string
  name?: string
  port?: number
  protocol?: string
}

export const endpointsMax = 1000
const addressesMax = 100
const portsMax = 20_000
const hintsMax = 8
const topologyLabelsMax = 16
const shownMax = 3

export const endpointSliceKind: Kind<EndpointSlice> = defineKind<EndpointSlice>({
  ...names.endpointSlices,
  defaults: slice => {
    for (const port of slice.ports ?? []) {
      port.name ??= ''
      port.protocol ??= 'TCP'
    }
  },
  // Upstream also increments the generation when labels change, because consumers select slices by label.
  generationChanged: (slice, old) =>
    !(
      semanticEqual(slice.endpoints, old.endpoints) &&
      semanticEqual(slice.ports, old.ports) &&
      slice.addressType === old.addressType &&
      semanticEqual(slice.metadata.labels, old.metadata.labels)
    ),
  validate: validateSlice,
  validateUpdate: (slice, old) => immutable('addressType', slice.addressType, old.addressType),
  warnings: sliceWarnings,
  columns: [
    nameColumn,
    column('AddressType', 'The kind of the addresses: IPv4, IPv6 or FQDN.'),
    column('Ports', 'The ports of every endpoint.'),
    column('Endpoints', 'The addresses of the endpoints.'),
    ageColumn
  ],
  cells: (slice, nowMs) => [
    slice.metadata.name ?? '',
    slice.addressType,
    shorten(
      (slice.ports ?? []).map(({ port, name = '*' }) => (port === undefined ? name : String(port))),
      '<unset>'
    ),
    shorten(
      (slice.endpoints ?? []).flatMap(endpoint => endpoint.addresses ?? []),
      '<unset>'
    ),
    age(slice.metadata.creationTimestamp, nowMs)
  ]
})

function shorten(texts: readonly string[], none: string): string {
  if (texts.length === 0) return none
  const shown = texts.slice(0, shownMax).join(',')
  return texts.length > shownMax ? `${shown} + ${texts.length - shownMax} more...` : shown
}

const addressTypes = ['FQDN', 'IPv4', 'IPv6']

function validateSlice(slice: EndpointSlice, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  const { addressType, endpoints = [], ports } = slice
  faults.oneOf('addressType', addressType, addressTypes)
  checkPorts(faults, ports ?? [])
  if (endpoints.length > endpointsMax) faults.tooMany('endpoints', endpoints.length, endpointsMax)
  else faults.each('endpoints', endpoints, checkEndpoint, addressType)
  return faults.errors
}

function checkEndpoint(faults: Faults, endpoint: Endpoint, addressType: string): void {
  const { addresses = [], nodeName, hostname, hints, deprecatedTopology: topology } = endpoint
  if (addresses.length === 0) faults.required('addresses', 'must contain at least 1 address')
  else if (addresses.length > addressesMax) faults.tooMany('addresses', addresses.length, addressesMax)
  faults.each('addresses', addresses, checkAddress, addressType)
  for (const address of addresses) checkFamily(faults, address, addressType)
  if (nodeName !== undefined) faults.match('nodeName', nodeName, dns1123SubdomainFaults)
  if (topology !== undefined) {
    const count = Object.keys(topology).length
    if (count > topologyLabelsMax) faults.tooMany('deprecatedTopology', count, topologyLabelsMax)
    faults.labels('deprecatedTopology', topology)
  }
  if (hostname !== undefined) faults.match('hostname', hostname, dns1123LabelFaults)
  if (hints === undefined) return
  checkHints(faults, 'hints.forZones', hints.forZones, labelValueFaults)
  checkHints(faults, 'hints.forNodes', hints.forNodes, dns1123SubdomainFaults)
}

function checkHints(faults: Faults, list: string, hints: readonly { name?: string }[] | undefined, check: NameCheck): void {
  if (hints === undefined || hints.length === 0) return
  if (hints.length > hintsMax) return faults.tooMany(list, hints.length, hintsMax)
  const names = new Set<string>()
  faults.each(list, hints, (_faults, { name = '' }) => {
    if (names.has(name)) faults.duplicate('name', name)
    faults.match('name', name, check)
    names.add(name)
  })
}

function checkAddress(faults: Faults, address: string, type: string): void {
  if (type === 'FQDN') return checkDomain(faults, address)
  const before = faults.errors.length
  checkIP(faults, '', address)
  if (type === 'IPv6' && faults.errors.length === before) checkCanonicalIP(faults, '', address)
  if (faults.errors.length > before) return
  checkOrdinaryIP(faults, '', address)
}

/** Upstream reports this error on the list, not on the element. */
function checkFamily(faults: Faults, address: string, type: string): void {
  if (type === 'IPv4' && isIPv6(address)) faults.invalid('addresses', address, 'must be an IPv4 address')
  if (type === 'IPv6' && isIPv4(address)) faults.invalid('addresses', address, 'must be an IPv6 address')
}

function checkDomain(faults: Faults, address: string): void {
  if (address === '') return faults.required('')
  const name = address.endsWith('.') ? address.slice(0, -1) : address
  const wrong = dns1123SubdomainFaults(name)
  if (wrong.length > 0) faults.invalid('', name, wrong.join(','))
  else if (!name.includes('.')) faults.invalid('', name, 'should be a domain with at least two segments separated by dots')
}

function checkPorts(faults: Faults, ports: readonly EndpointPort[]): void {
  if (ports.length > portsMax) return faults.tooMany('ports', ports.length, portsMax)
  // Port names must be unique, and that includes the empty name.
  const names = new Set<string>()
  faults.each('ports', ports, (_faults, { name = '', protocol, appProtocol }) => {
    faults.matchGiven('name', name, dns1123LabelFaults)
    if (names.has(name)) faults.duplicate('name', name)
    names.add(name)
    faults.oneOfGiven('protocol', protocol, protocols)
    if (appProtocol !== undefined) faults.match('appProtocol', appProtocol, qualifiedNameFaults)
  })
}

function sliceWarnings(slice: EndpointSlice, old: EndpointSlice | undefined): readonly string[] {
  const warnings = new Warnings()
  // Upstream uses this path although EndpointSlices have no spec.
  if (slice.addressType === 'FQDN' && old === undefined) warnings.tell('spec.addressType', 'FQDN endpoints are deprecated')
  return warnings.texts
}

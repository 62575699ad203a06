// Defines the EndpointSlice kind, which holds up to 1000 endpoints of a Service.

import type { Gates } from '../../feature-gates/index.js'
import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  column,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  labelValueErrors,
  type NameCheck,
  nameColumn,
  type ObjectReference,
  qualifiedNameErrors,
  semanticEqual
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import {
  checkCanonicalIP,
  checkIP,
  checkNonSpecialIP,
  isIPv4,
  isIPv6,
  protocols,
  validateImmutable
} from '../validation.js'
import { WarningCollector } from '../warnings.js'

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
const displayedItemsMax = 3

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
  validateUpdate: (slice, old) => validateImmutable('addressType', slice.addressType, old.addressType),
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

function shorten(texts: readonly string[], emptyText: string): string {
  if (texts.length === 0) return emptyText
  const displayed = texts.slice(0, displayedItemsMax).join(',')
  return texts.length > displayedItemsMax ? `${displayed} + ${texts.length - displayedItemsMax} more...` : displayed
}

const addressTypes = ['FQDN', 'IPv4', 'IPv6']

function validateSlice(slice: EndpointSlice, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  const { addressType, endpoints = [], ports } = slice
  validator.oneOf('addressType', addressType, addressTypes)
  checkPorts(validator, ports ?? [])
  if (endpoints.length > endpointsMax) validator.tooMany('endpoints', endpoints.length, endpointsMax)
  else validator.each('endpoints', endpoints, checkEndpoint, addressType)
  return validator.errors
}

function checkEndpoint(validator: FieldValidator, endpoint: Endpoint, addressType: string): void {
  const { addresses = [], nodeName, hostname, hints, deprecatedTopology: topology } = endpoint
  if (addresses.length === 0) validator.required('addresses', 'must contain at least 1 address')
  else if (addresses.length > addressesMax) validator.tooMany('addresses', addresses.length, addressesMax)
  validator.each('addresses', addresses, checkAddress, addressType)
  for (const address of addresses) checkFamily(validator, address, addressType)
  if (nodeName !== undefined) validator.match('nodeName', nodeName, dns1123SubdomainErrors)
  if (topology !== undefined) {
    const count = Object.keys(topology).length
    if (count > topologyLabelsMax) validator.tooMany('deprecatedTopology', count, topologyLabelsMax)
    validator.labels('deprecatedTopology', topology)
  }
  if (hostname !== undefined) validator.match('hostname', hostname, dns1123LabelErrors)
  if (hints === undefined) return
  checkHints(validator, 'hints.forZones', hints.forZones, labelValueErrors)
  checkHints(validator, 'hints.forNodes', hints.forNodes, dns1123SubdomainErrors)
}

function checkHints(
  validator: FieldValidator,
  list: string,
  hints: readonly { name?: string }[] | undefined,
  check: NameCheck
): void {
  if (hints === undefined || hints.length === 0) return
  if (hints.length > hintsMax) return validator.tooMany(list, hints.length, hintsMax)
  const names = new Set<string>()
  validator.each(list, hints, (_validator, { name = '' }) => {
    if (names.has(name)) validator.duplicate('name', name)
    validator.match('name', name, check)
    names.add(name)
  })
}

function checkAddress(validator: FieldValidator, address: string, type: string): void {
  if (type === 'FQDN') return checkDomain(validator, address)
  const errorCount = validator.errors.length
  checkIP(validator, '', address)
  if (type === 'IPv6' && validator.errors.length === errorCount) checkCanonicalIP(validator, '', address)
  if (validator.errors.length > errorCount) return
  checkNonSpecialIP(validator, '', address)
}

/** Upstream reports this error on the list, not on the element. */
function checkFamily(validator: FieldValidator, address: string, type: string): void {
  if (type === 'IPv4' && isIPv6(address)) validator.invalid('addresses', address, 'must be an IPv4 address')
  if (type === 'IPv6' && isIPv4(address)) validator.invalid('addresses', address, 'must be an IPv6 address')
}

function checkDomain(validator: FieldValidator, address: string): void {
  if (address === '') return validator.required('')
  const name = address.endsWith('.') ? address.slice(0, -1) : address
  const errors = dns1123SubdomainErrors(name)
  if (errors.length > 0) validator.invalid('', name, errors.join(','))
  else if (!name.includes('.'))
    validator.invalid('', name, 'should be a domain with at least two segments separated by dots')
}

function checkPorts(validator: FieldValidator, ports: readonly EndpointPort[]): void {
  if (ports.length > portsMax) return validator.tooMany('ports', ports.length, portsMax)
  // Port names must be unique, and that includes the empty name.
  const names = new Set<string>()
  validator.each('ports', ports, (_validator, { name = '', protocol, appProtocol }) => {
    validator.matchIfSet('name', name, dns1123LabelErrors)
    if (names.has(name)) validator.duplicate('name', name)
    names.add(name)
    validator.oneOfIfSet('protocol', protocol, protocols)
    if (appProtocol !== undefined) validator.match('appProtocol', appProtocol, qualifiedNameErrors)
  })
}

function sliceWarnings(slice: EndpointSlice, old: EndpointSlice | undefined): readonly string[] {
  const warnings = new WarningCollector()
  // Upstream uses this path although EndpointSlices have no spec.
  if (slice.addressType === 'FQDN' && old === undefined)
    warnings.warn('spec.addressType', 'FQDN endpoints are deprecated')
  return warnings.messages
}

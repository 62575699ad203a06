// Defines the Endpoints kind, which lists all addresses of a Service in one object. It is superseded by EndpointSlice.

import { joinHostPort } from '../../../runtime/std/index.js'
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
  nameColumn,
  type ObjectReference,
  qualifiedNameErrors
} from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { checkIP, checkNonSpecialIP, checkPort, protocols } from '../validation.js'
import { WarningCollector } from '../warnings.js'

export interface Endpoints extends ApiObject {
  subsets?: EndpointSubset[]
}

export interface EndpointSubset {
  addresses?: EndpointAddress[]
  notReadyAddresses?: EndpointAddress[]
  ports?: SubsetPort[]
}

interface SubsetPort {
  appProtocol?: string
  name?: string
  port: number
  protocol?: string
}

export interface EndpointAddress {
  hostname?: string
  ip: string
  nodeName?: string
  targetRef?: ObjectReference
}

export const endpointsKind: Kind<Endpoints> = defineKind<Endpoints>({
  ...names.endpoints,
  allowCreateOnUpdate: true,
  defaults: endpoints => {
    for (const port of endpoints.subsets?.flatMap(subset => subset.ports ?? []) ?? []) port.protocol ||= 'TCP'
  },
  deprecation: 'v1 Endpoints is deprecated in v1.33+; use discovery.k8s.io/v1 EndpointSlice',
  validate: validateEndpoints,
  warnings: endpointsWarnings,
  columns: [nameColumn, column('Endpoints', 'The addresses that are ready, with their ports.'), ageColumn],
  cells: (endpoints, nowMs) => [
    endpoints.metadata.name ?? '',
    formatEndpoints(endpoints),
    age(endpoints.metadata.creationTimestamp, nowMs)
  ]
})

const displayedEndpointsMax = 3

/** Formats the ready addresses for a table, such as `10.0.0.1:80,10.0.0.2:80 + 3 more...`. */
export function formatEndpoints(endpoints: Endpoints): string {
  const pairs = (endpoints.subsets ?? []).flatMap(subset => {
    const addresses = subset.addresses ?? []
    if ((subset.ports ?? []).length === 0) return addresses.map(address => address.ip)
    return (subset.ports ?? []).flatMap(port => addresses.map(address => joinHostPort(address.ip, port.port)))
  })
  if (pairs.length === 0) return '<none>'
  const displayed = pairs.slice(0, displayedEndpointsMax).join(',')
  return pairs.length > displayedEndpointsMax
    ? `${displayed} + ${pairs.length - displayedEndpointsMax} more...`
    : displayed
}

function validateEndpoints(endpoints: Endpoints, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  validator.each('subsets', endpoints.subsets, checkSubset)
  return validator.errors
}

function checkSubset(validator: FieldValidator, { addresses, notReadyAddresses, ports }: EndpointSubset): void {
  if ((addresses ?? []).length === 0 && (notReadyAddresses ?? []).length === 0) {
    validator.required('', 'must specify `addresses` or `notReadyAddresses`')
  }
  validator.each('addresses', addresses, checkAddress)
  validator.each('notReadyAddresses', notReadyAddresses, checkAddress)
  validator.each('ports', ports, checkSubsetPort, (ports ?? []).length > 1)
}

function checkAddress(validator: FieldValidator, { ip, hostname, nodeName }: EndpointAddress): void {
  checkIP(validator, 'ip', ip)
  validator.matchIfSet('hostname', hostname, dns1123LabelErrors)
  if (nodeName !== undefined) validator.match('nodeName', nodeName, dns1123SubdomainErrors)
  checkNonSpecialIP(validator, 'ip', ip)
}

function checkSubsetPort(
  validator: FieldValidator,
  { name, port, protocol, appProtocol }: SubsetPort,
  needsName: boolean
): void {
  if (needsName) validator.matchRequired('name', name, dns1123LabelErrors)
  else validator.matchIfSet('name', name, dns1123LabelErrors)
  checkPort(validator, 'port', port)
  validator.oneOf('protocol', protocol, protocols)
  if (appProtocol !== undefined) validator.match('appProtocol', appProtocol, qualifiedNameErrors)
}

function endpointsWarnings(endpoints: Endpoints): readonly string[] {
  const warnings = new WarningCollector()
  warnings.each('subsets', endpoints.subsets, (_warnings, { addresses, notReadyAddresses }) => {
    warnings.each('addresses', addresses, warnOfAddress)
    warnings.each('notReadyAddresses', notReadyAddresses, warnOfAddress)
  })
  return warnings.messages
}

const warnOfAddress = (warnings: WarningCollector, { ip }: EndpointAddress): void => warnings.checkAddress('ip', ip)

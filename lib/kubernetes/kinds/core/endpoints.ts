// Defines the Endpoints kind, which lists all addresses of a Service in one object. It is superseded by EndpointSlice.

import { joinHostPort } from '../../../runtime/std/index.js'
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
  nameColumn,
  type ObjectReference,
  qualifiedNameFaults
} from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { checkIP, checkOrdinaryIP, checkPort, protocols } from '../validation.js'
import { Warnings } from '../warnings.js'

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
  cells: (endpoints, nowMs) => [endpoints.metadata.name ?? '', formatEndpoints(endpoints), age(endpoints.metadata.creationTimestamp, nowMs)]
})

const shownMax = 3

/** Formats the ready addresses for a table, such as `10.0.0.1:80,10.0.0.2:80 + 3 more...`. */
export function formatEndpoints(endpoints: Endpoints): string {
  const pairs = (endpoints.subsets ?? []).flatMap(subset => {
    const addresses = subset.addresses ?? []
    if ((subset.ports ?? []).length === 0) return addresses.map(address => address.ip)
    return (subset.ports ?? []).flatMap(port => addresses.map(address => joinHostPort(address.ip, port.port)))
  })
  if (pairs.length === 0) return '<none>'
  const shown = pairs.slice(0, shownMax).join(',')
  return pairs.length > shownMax ? `${shown} + ${pairs.length - shownMax} more...` : shown
}

function validateEndpoints(endpoints: Endpoints, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  faults.each('subsets', endpoints.subsets, checkSubset)
  return faults.errors
}

function checkSubset(faults: Faults, { addresses, notReadyAddresses, ports }: EndpointSubset): void {
  if ((addresses ?? []).length === 0 && (notReadyAddresses ?? []).length === 0) {
    faults.required('', 'must specify `addresses` or `notReadyAddresses`')
  }
  faults.each('addresses', addresses, checkAddress)
  faults.each('notReadyAddresses', notReadyAddresses, checkAddress)
  faults.each('ports', ports, checkSubsetPort, (ports ?? []).length > 1)
}

function checkAddress(faults: Faults, { ip, hostname, nodeName }: EndpointAddress): void {
  checkIP(faults, 'ip', ip)
  faults.matchGiven('hostname', hostname, dns1123LabelFaults)
  if (nodeName !== undefined) faults.match('nodeName', nodeName, dns1123SubdomainFaults)
  checkOrdinaryIP(faults, 'ip', ip)
}

function checkSubsetPort(faults: Faults, { name, port, protocol, appProtocol }: SubsetPort, needsName: boolean): void {
  if (needsName) faults.matchNeeded('name', name, dns1123LabelFaults)
  else faults.matchGiven('name', name, dns1123LabelFaults)
  checkPort(faults, 'port', port)
  faults.oneOf('protocol', protocol, protocols)
  if (appProtocol !== undefined) faults.match('appProtocol', appProtocol, qualifiedNameFaults)
}

function endpointsWarnings(endpoints: Endpoints): readonly string[] {
  const warnings = new Warnings()
  warnings.each('subsets', endpoints.subsets, (_warnings, { addresses, notReadyAddresses }) => {
    warnings.each('addresses', addresses, warnOfAddress)
    warnings.each('notReadyAddresses', notReadyAddresses, warnOfAddress)
  })
  return warnings.texts
}

const warnOfAddress = (warnings: Warnings, { ip }: EndpointAddress): void => warnings.address('ip', ip)

// Validates the spec and status of an Ingress (pkg/apis/networking/validation).

import type { Gates } from '../../gates/index.js'
import {
  dns1035LabelFaults,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  type FieldError,
  pathSegmentFaults,
  portFaults,
  portNameFaults,
  wildcardDomainFaults
} from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkIP, isIPv4, isIPv6 } from '../validation.js'
import type { Ingress, IngressBackend, IngressPath } from './ingress.js'

export function validateIngress({ spec }: Ingress, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('spec', gates)
  const { rules = [], tls, defaultBackend } = spec
  if (rules.length === 0 && defaultBackend === undefined) {
    faults.invalid('', null, 'either `defaultBackend` or `rules` must be specified')
  }
  faults.within('defaultBackend', defaultBackend, checkBackend)
  faults.each('rules', rules, (_faults, { host = '', http }) => {
    if (host !== '') checkHost(faults, host)
    if (http === undefined) return
    if ((http.paths ?? []).length === 0) faults.required('http.paths')
    faults.each('http.paths', http.paths, checkPath)
  })
  faults.each('tls', tls, (_faults, { hosts, secretName }) => {
    faults.each('hosts', hosts, (_inner, host) => faults.match('', host, domainCheck(host)))
    faults.matchGiven('secretName', secretName, dns1123SubdomainFaults)
  })
  if (spec.ingressClassName !== undefined) faults.match('ingressClassName', spec.ingressClassName, dns1123SubdomainFaults)
  return faults.errors
}

const domainCheck = (host: string) => (host.includes('*') ? wildcardDomainFaults : dns1123SubdomainFaults)
const isAddress = (host: string): boolean => isIPv4(host) || isIPv6(host)

function checkHost(faults: Faults, host: string): void {
  if (isAddress(host)) faults.invalid('host', host, 'must be a DNS name, not an IP address')
  faults.match('host', host, domainCheck(host))
}

const pathTypes = ['Exact', 'ImplementationSpecific', 'Prefix']
const forbiddenParts = ['//', '/./', '/../', '%2f', '%2F']
const forbiddenEnds = ['/..', '/.']

function checkPath(faults: Faults, { path = '', pathType, backend }: IngressPath): void {
  if (pathType === undefined) return faults.required('pathType', 'pathType must be specified')
  if (!pathTypes.includes(pathType)) faults.notSupported('pathType', pathType, pathTypes)
  else {
    const isLoose = pathType === 'ImplementationSpecific'
    if (!path.startsWith('/') && !(isLoose && path === '')) faults.invalid('path', path, 'must be an absolute path')
    if (!isLoose) {
      for (const part of forbiddenParts) if (path.includes(part)) faults.invalid('path', path, `must not contain '${part}'`)
      for (const end of forbiddenEnds) if (path.endsWith(end)) faults.invalid('path', path, `cannot end with '${end}'`)
    }
  }
  faults.within('backend', backend ?? {}, checkBackend)
}

function checkBackend(faults: Faults, { resource, service }: IngressBackend): void {
  if (resource !== undefined && service !== undefined) faults.invalid('', '', 'cannot set both resource and service backends')
  else if (resource !== undefined) faults.within('resource', resource, checkReference)
  else if (service === undefined) faults.invalid('', '', 'resource or service backend is required')
  else {
    faults.matchNeeded(
      'service.name',
      service.name,
      faults.gates.has('RelaxedServiceNameValidation') ? dns1123LabelFaults : dns1035LabelFaults
    )
    const { name, number } = service.port ?? {}
    if (name && number) faults.invalid('', '', 'cannot set both port name & port number')
    else if (name) faults.match('service.port.name', name, portNameFaults)
    else if (number) for (const fault of portFaults(number)) faults.invalid('service.port.number', number, fault)
    else faults.required('', 'port name or number is required')
  }
}

const segmentFaults = (text: string): readonly string[] => pathSegmentFaults(text, false)

/** Validates a reference to an object by API group, kind and name. */
export function checkReference(faults: Faults, { apiGroup, kind, name }: NonNullable<IngressBackend['resource']>): void {
  if (apiGroup !== undefined) faults.match('apiGroup', apiGroup, dns1123SubdomainFaults)
  faults.matchNeeded('kind', kind, segmentFaults)
  faults.matchNeeded('name', name, segmentFaults)
}

export function validateIngressStatus({ status }: Ingress, _old: Ingress, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('status', gates)
  faults.each('loadBalancer.ingress', status?.loadBalancer?.ingress, (_faults, { ip, hostname }) => {
    if (ip) checkIP(faults, 'ip', ip)
    if (!hostname) return
    faults.match('hostname', hostname, dns1123SubdomainFaults)
    if (isAddress(hostname)) faults.invalid('hostname', hostname, 'must be a DNS name, not an IP address')
  })
  return faults.errors
}

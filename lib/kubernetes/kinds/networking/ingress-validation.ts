// Validates the spec and status of an Ingress (pkg/apis/networking/validation).

import type { Gates } from '../../feature-gates/index.js'
import {
  dns1035LabelErrors,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  pathSegmentErrors,
  portNameErrors,
  portNumberErrors,
  wildcardDomainErrors
} from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { checkIP, isIPv4, isIPv6 } from '../validation.js'
import type { Ingress, IngressBackend, IngressPath } from './ingress.js'

export function validateIngress({ spec }: Ingress, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('spec', gates)
  const { rules = [], tls, defaultBackend } = spec
  if (rules.length === 0 && defaultBackend === undefined) {
    validator.invalid('', null, 'either `defaultBackend` or `rules` must be specified')
  }
  validator.within('defaultBackend', defaultBackend, checkBackend)
  validator.each('rules', rules, (_validator, { host = '', http }) => {
    if (host !== '') checkHost(validator, host)
    if (http === undefined) return
    if ((http.paths ?? []).length === 0) validator.required('http.paths')
    validator.each('http.paths', http.paths, checkPath)
  })
  validator.each('tls', tls, (_validator, { hosts, secretName }) => {
    validator.each('hosts', hosts, (_inner, host) => validator.match('', host, domainCheck(host)))
    validator.matchIfSet('secretName', secretName, dns1123SubdomainErrors)
  })
  if (spec.ingressClassName !== undefined)
    validator.match('ingressClassName', spec.ingressClassName, dns1123SubdomainErrors)
  return validator.errors
}

const domainCheck = (host: string) => (host.includes('*') ? wildcardDomainErrors : dns1123SubdomainErrors)
const isAddress = (host: string): boolean => isIPv4(host) || isIPv6(host)

function checkHost(validator: FieldValidator, host: string): void {
  if (isAddress(host)) validator.invalid('host', host, 'must be a DNS name, not an IP address')
  validator.match('host', host, domainCheck(host))
}

const pathTypes = ['Exact', 'ImplementationSpecific', 'Prefix']
const forbiddenSequences = ['//', '/./', '/../', '%2f', '%2F']
const forbiddenSuffixes = ['/..', '/.']

function checkPath(validator: FieldValidator, { path = '', pathType, backend }: IngressPath): void {
  if (pathType === undefined) return validator.required('pathType', 'pathType must be specified')
  if (!pathTypes.includes(pathType)) validator.notSupported('pathType', pathType, pathTypes)
  else {
    const isLoose = pathType === 'ImplementationSpecific'
    if (!path.startsWith('/') && !(isLoose && path === '')) validator.invalid('path', path, 'must be an absolute path')
    if (!isLoose) {
      for (const sequence of forbiddenSequences)
        if (path.includes(sequence)) validator.invalid('path', path, `must not contain '${sequence}'`)
      for (const end of forbiddenSuffixes)
        if (path.endsWith(end)) validator.invalid('path', path, `cannot end with '${end}'`)
    }
  }
  validator.within('backend', backend ?? {}, checkBackend)
}

function checkBackend(validator: FieldValidator, { resource, service }: IngressBackend): void {
  if (resource !== undefined && service !== undefined)
    validator.invalid('', '', 'cannot set both resource and service backends')
  else if (resource !== undefined) validator.within('resource', resource, checkReference)
  else if (service === undefined) validator.invalid('', '', 'resource or service backend is required')
  else {
    validator.matchRequired(
      'service.name',
      service.name,
      validator.gates.has('RelaxedServiceNameValidation') ? dns1123LabelErrors : dns1035LabelErrors
    )
    const { name, number } = service.port ?? {}
    if (name && number) validator.invalid('', '', 'cannot set both port name & port number')
    else if (name) validator.match('service.port.name', name, portNameErrors)
    else if (number)
      for (const message of portNumberErrors(number)) validator.invalid('service.port.number', number, message)
    else validator.required('', 'port name or number is required')
  }
}

const validatePathSegment = (text: string): readonly string[] => pathSegmentErrors(text, false)

/** Validates a reference to an object by API group, kind and name. */
export function checkReference(
  validator: FieldValidator,
  { apiGroup, kind, name }: NonNullable<IngressBackend['resource']>
): void {
  if (apiGroup !== undefined) validator.match('apiGroup', apiGroup, dns1123SubdomainErrors)
  validator.matchRequired('kind', kind, validatePathSegment)
  validator.matchRequired('name', name, validatePathSegment)
}

export function validateIngressStatus({ status }: Ingress, _old: Ingress, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('status', gates)
  validator.each('loadBalancer.ingress', status?.loadBalancer?.ingress, (_validator, { ip, hostname }) => {
    if (ip) checkIP(validator, 'ip', ip)
    if (!hostname) return
    validator.match('hostname', hostname, dns1123SubdomainErrors)
    if (isAddress(hostname)) validator.invalid('hostname', hostname, 'must be a DNS name, not an IP address')
  })
  return validator.errors
}

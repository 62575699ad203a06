// Defines the Ingress kind, which routes external HTTP requests to Services.

import { names } from '../../names/index.js'
import { type ApiObject, age, ageColumn, column, nameColumn } from '../../object/index.js'
import { defineKind, specChanged, statusSubresource } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { loadBalancerWarnings } from '../warnings.js'
import { validateIngress, validateIngressStatus } from './ingress-validation.js'

export interface Ingress extends ApiObject {
  spec: IngressSpec
  status?: { loadBalancer?: { ingress?: IngressAddress[] } }
}

export interface IngressSpec {
  defaultBackend?: IngressBackend
  ingressClassName?: string
  rules?: { host?: string; http?: { paths?: IngressPath[] } }[]
  tls?: { hosts?: string[]; secretName?: string }[]
}

export interface IngressPath {
  backend?: IngressBackend
  path?: string
  pathType?: string // Exact, ImplementationSpecific, Prefix
}

export interface IngressBackend {
  resource?: { apiGroup?: string; kind?: string; name?: string }
  service?: { name?: string; port?: { name?: string; number?: number } }
}

export interface IngressAddress {
  hostname?: string
  ip?: string
  ports?: { error?: string; port: number; protocol: string }[]
}

const classAnnotation = 'kubernetes.io/ingress.class'

export const ingressKind: Kind<Ingress> = defineKind<Ingress>({
  ...names.ingresses,
  subresources: [statusSubresource('Ingress')],
  defaults: ingress => {
    ingress.spec ??= {}
    ingress.status ??= {}
    ingress.status.loadBalancer ??= {}
  },
  prepareForCreate: ingress => {
    ingress.status = { loadBalancer: {} }
  },
  prepareForUpdate: (ingress, old) => {
    ingress.status = old.status ?? { loadBalancer: {} }
  },
  generationChanged: specChanged,
  validate: validateIngress,
  validateNew: ({ metadata, spec }) => {
    const validator = new FieldValidator()
    const annotatedClass = metadata.annotations?.[classAnnotation]
    if (
      annotatedClass !== undefined &&
      spec.ingressClassName !== undefined &&
      annotatedClass !== spec.ingressClassName
    ) {
      validator.invalid(
        `annotations.${classAnnotation}`,
        annotatedClass,
        'must match `ingressClassName` when both are specified'
      )
    }
    return validator.errors
  },
  validateStatusUpdate: validateIngressStatus,
  statusWarnings: loadBalancerWarnings,
  warnings: ({ metadata, spec }, old) => {
    if (
      old !== undefined ||
      metadata.annotations?.[classAnnotation] === undefined ||
      spec.ingressClassName !== undefined
    )
      return []
    return [`annotation "${classAnnotation}" is deprecated, please use 'spec.ingressClassName' instead`]
  },
  columns: [
    nameColumn,
    column('Class', 'The name of the IngressClass resource that should be used for additional configuration'),
    column('Hosts', 'Hosts that incoming requests are matched against before the ingress rule'),
    column('Address', 'Address is a list containing ingress points for the load-balancer'),
    column('Ports', 'Ports of TLS configurations that open'),
    ageColumn
  ],
  cells: ({ metadata, spec, status }, nowMs) => [
    metadata.name ?? '',
    spec.ingressClassName ?? '<none>',
    formatHosts(spec.rules ?? []),
    formatAddresses(status?.loadBalancer?.ingress ?? []),
    (spec.tls ?? []).length > 0 ? '80, 443' : '80',
    age(metadata.creationTimestamp, nowMs)
  ]
})

const hostsMax = 3 // The maximum number of hosts that the table shows.

function formatHosts(rules: NonNullable<IngressSpec['rules']>): string {
  const hosts: string[] = []
  for (const { host } of rules) {
    if (hosts.length === hostsMax) return `${hosts.join(',')} + ${rules.length - hostsMax} more...`
    if (host) hosts.push(host)
  }
  return hosts.join(',') || '*'
}

function formatAddresses(addresses: readonly IngressAddress[]): string {
  const texts = addresses.flatMap(({ ip, hostname }) => [ip || hostname || ''].filter(text => text !== ''))
  return [...new Set(texts)].sort().join(',')
}

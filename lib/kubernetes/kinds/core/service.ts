// Defines the Service kind, which gives a set of pods a stable name and address.
//
// The server allocates cluster IPs, IP families and node ports after `prepareForCreate` and before the object is
// stored.

import { names } from '../../names/index.js'
import {
  type ApiObject,
  age,
  ageColumn,
  type Condition,
  column,
  dns1035Name,
  type IntOrString,
  labelName,
  nameColumn,
  semanticEqual,
  wideColumn
} from '../../object/index.js'
import { defineKind, statusSubresource } from '../define-kind.js'
import type { Kind } from '../kind.js'
import { loadBalancerWarnings } from '../warnings.js'
import { serviceWarnings, validateService, validateServiceStatus, validateServiceUpdate } from './service-validation.js'

/** The cluster's DNS domain. Kubelets put it on the search path of pods, and the cluster DNS serves the names in it. */
export const clusterDomain = 'cluster.local'

export interface Service extends ApiObject {
  spec: ServiceSpec
  status?: { conditions?: Condition[]; loadBalancer?: LoadBalancerStatus }
}

export interface ServiceSpec {
  allocateLoadBalancerNodePorts?: boolean
  clusterIP?: string
  clusterIPs?: string[]
  externalIPs?: string[]
  externalName?: string
  externalTrafficPolicy?: string
  healthCheckNodePort?: number
  internalTrafficPolicy?: string
  ipFamilies?: string[]
  ipFamilyPolicy?: string
  loadBalancerClass?: string
  loadBalancerIP?: string
  loadBalancerSourceRanges?: string[]
  ports?: ServicePort[]
  publishNotReadyAddresses?: boolean
  selector?: Record<string, string>
  sessionAffinity?: string
  sessionAffinityConfig?: { clientIP?: { timeoutSeconds?: number } }
  trafficDistribution?: string
  type?: string // ClusterIP, NodePort, LoadBalancer, ExternalName
}

export interface ServicePort {
  appProtocol?: string
  name?: string
  nodePort?: number
  port: number
  protocol?: string
  targetPort?: IntOrString
}

export interface LoadBalancerStatus {
  ingress?: LoadBalancerIngress[]
}

export interface LoadBalancerIngress {
  hostname?: string
  ip?: string
  ipMode?: string // VIP, Proxy
  ports?: { port: number; protocol: string; error?: string }[]
}

export const serviceKind: Kind<Service> = defineKind<Service>({
  ...names.services,
  returnsDeletedObject: true,
  validateName: dns1035Name,
  overridesForGates: gates => (gates.has('RelaxedServiceNameValidation') ? { validateName: labelName } : {}),
  allowCreateOnUpdate: true,
  subresources: [
    { name: 'proxy', kind: 'ServiceProxyOptions', verbs: ['create', 'delete', 'get', 'patch', 'update'] },
    statusSubresource('Service')
  ],
  defaults: defaultService,
  prepareForCreate: service => {
    service.status = { loadBalancer: {} }
    normalizeClusterIPs(service.spec)
    if (service.spec.type === 'ExternalName') delete service.spec.internalTrafficPolicy
  },
  prepareForUpdate: (service, old) => {
    service.status = {
      ...old.status,
      loadBalancer: (service.spec.type === 'LoadBalancer' && old.status?.loadBalancer) || {}
    }
    keepAllocations(service.spec, old.spec)
    dropTypeDependentFields(service.spec, old.spec)
    normalizeClusterIPs(service.spec, old.spec)
  },
  validate: validateService,
  validateUpdate: validateServiceUpdate,
  validateStatusUpdate: validateServiceStatus,
  warnings: serviceWarnings,
  statusWarnings: loadBalancerWarnings,
  selectableFields: ['spec.clusterIP', 'spec.type'],
  fields: service => ({ 'spec.clusterIP': service.spec.clusterIP ?? '', 'spec.type': service.spec.type ?? '' }),
  columns: [
    nameColumn,
    column('Type', 'How the service is exposed.'),
    column('Cluster-IP', 'The address of the service within the cluster.'),
    column('External-IP', 'Addresses from outside.'),
    column('Port(s)', 'The ports of the service, with their node ports.'),
    ageColumn,
    wideColumn('Selector', 'The labels of the pods behind the service.')
  ],
  cells: (service, nowMs) => [
    service.metadata.name ?? '',
    service.spec.type ?? '',
    service.spec.clusterIPs?.[0] || service.spec.clusterIP || '<none>',
    externalIPs(service),
    (service.spec.ports ?? []).map(formatPort).join(',') || '<none>',
    age(service.metadata.creationTimestamp, nowMs),
    formatSelectorMap(service.spec.selector)
  ]
})

const affinitySecondsDefault = 10_800 // This is upstream's `DefaultClientIPServiceAffinitySeconds`.

function defaultService(service: Service): void {
  service.spec ??= {}
  service.status ??= { loadBalancer: {} }
  const { spec } = service
  spec.sessionAffinity ||= 'None'
  if (spec.sessionAffinity === 'None') delete spec.sessionAffinityConfig
  if (spec.sessionAffinity === 'ClientIP' && spec.sessionAffinityConfig?.clientIP?.timeoutSeconds === undefined) {
    spec.sessionAffinityConfig = { clientIP: { timeoutSeconds: affinitySecondsDefault } }
  }
  spec.type ||= 'ClusterIP'
  for (const port of spec.ports ?? []) {
    port.protocol ||= 'TCP'
    if (port.targetPort === undefined || port.targetPort === 0 || port.targetPort === '')
      port.targetPort = port.port ?? 0
  }
  if (isExternal(spec)) spec.externalTrafficPolicy ||= 'Cluster'
  if (spec.type === 'ClusterIP' || isExternal(spec)) spec.internalTrafficPolicy ??= 'Cluster'
  if (spec.type !== 'LoadBalancer') return
  spec.allocateLoadBalancerNodePorts ??= true
  for (const ingress of service.status.loadBalancer?.ingress ?? []) if (ingress.ip) ingress.ipMode ??= 'VIP'
}

/** Keeps `clusterIPs` in sync for clients that know only `clusterIP` (upstream's `NormalizeClusterIPs`). */
function normalizeClusterIPs(spec: ServiceSpec, old?: ServiceSpec): void {
  if (old === undefined) {
    // `clusterIP` is not filled in from `clusterIPs`, because a client that sets `clusterIPs` must set both fields.
    if (spec.clusterIP && (spec.clusterIPs ?? []).length === 0) spec.clusterIPs = [spec.clusterIP]
    return
  }
  const singleChanged = (spec.clusterIP ?? '') !== (old.clusterIP ?? '')
  const listUntouched = (spec.clusterIPs ?? []).length === 0 || spec.clusterIPs?.join() === old.clusterIPs?.join()
  if (!singleChanged || !listUntouched) return
  if (spec.clusterIP) spec.clusterIPs = [spec.clusterIP]
  else delete spec.clusterIPs
}

/** An update that leaves allocated values out keeps them (upstream's patchAllocatedValues). */
function keepAllocations(spec: ServiceSpec, old: ServiceSpec): void {
  const hasIP = (serviceSpec: ServiceSpec): boolean => serviceSpec.type !== 'ExternalName'
  if (hasIP(spec) && hasIP(old)) {
    if (!spec.clusterIP && old.clusterIP !== undefined) spec.clusterIP = old.clusterIP
    if ((spec.clusterIPs ?? []).length === 0 && old.clusterIPs !== undefined && spec.clusterIP === old.clusterIP) {
      spec.clusterIPs = [...old.clusterIPs]
    }
    if (old.ipFamilyPolicy !== undefined) spec.ipFamilyPolicy ??= old.ipFamilyPolicy
    if ((spec.ipFamilies ?? []).length === 0 && old.ipFamilies !== undefined) spec.ipFamilies = [...old.ipFamilies]
  }
  if (allocatesNodePorts(spec) && allocatesNodePorts(old)) {
    const oldNodePorts = new Map((old.ports ?? []).map(port => [port.name, port.nodePort]))
    const used = new Set((spec.ports ?? []).map(port => port.nodePort))
    for (const port of spec.ports ?? []) {
      const nodePort = oldNodePorts.get(port.name)
      if (!port.nodePort && nodePort && !used.has(nodePort)) port.nodePort = nodePort
    }
  }
  if (needsHealthPort(spec) && needsHealthPort(old) && !spec.healthCheckNodePort && old.healthCheckNodePort) {
    spec.healthCheckNodePort = old.healthCheckNodePort
  }
}

/** Drops the fields that the new Service type does not use, unless the client changed them in the same update. */
function dropTypeDependentFields(spec: ServiceSpec, old: ServiceSpec): void {
  const dropUnchanged = (...names: (keyof ServiceSpec)[]): void => {
    if (names.every(name => spec[name] === undefined || semanticEqual(spec[name], old[name])))
      for (const name of names) delete spec[name]
  }
  if (old.type !== 'ExternalName' && spec.type === 'ExternalName') {
    dropUnchanged('clusterIP', 'clusterIPs')
    dropUnchanged('ipFamilies')
    dropUnchanged('ipFamilyPolicy')
  }
  if (allowsNodePorts(old) && !allowsNodePorts(spec)) {
    const oldNodePorts = new Set((old.ports ?? []).map(port => port.nodePort))
    if (spec.ports?.every(({ nodePort }) => !nodePort || oldNodePorts.has(nodePort)))
      for (const port of spec.ports) delete port.nodePort
  }
  if (needsHealthPort(old) && !needsHealthPort(spec)) dropUnchanged('healthCheckNodePort')
  if (old.type === 'LoadBalancer' && spec.type !== 'LoadBalancer') {
    dropUnchanged('allocateLoadBalancerNodePorts')
    dropUnchanged('loadBalancerClass')
  }
  if (spec.type === 'ExternalName') delete spec.internalTrafficPolicy
  if (isExternal(old) && !isExternal(spec)) dropUnchanged('externalTrafficPolicy')
}

/** Returns whether the Service is reachable from outside the cluster. */
const isExternal = ({ type, externalIPs = [] }: ServiceSpec): boolean =>
  type === 'NodePort' || type === 'LoadBalancer' || (type === 'ClusterIP' && externalIPs.length > 0)

const allowsNodePorts = ({ type }: ServiceSpec): boolean => type === 'NodePort' || type === 'LoadBalancer'

const allocatesNodePorts = (spec: ServiceSpec): boolean =>
  spec.type === 'NodePort' || (spec.type === 'LoadBalancer' && spec.allocateLoadBalancerNodePorts !== false)

const needsHealthPort = (spec: ServiceSpec): boolean =>
  spec.type === 'LoadBalancer' && spec.externalTrafficPolicy === 'Local'

const formatPort = (port: ServicePort): string =>
  port.nodePort ? `${port.port}:${port.nodePort}/${port.protocol}` : `${port.port}/${port.protocol}`

function externalIPs(service: Service): string {
  const { type, externalIPs: fromSpec = [], externalName } = service.spec
  switch (type) {
    case 'ClusterIP':
    case 'NodePort':
      return fromSpec.join(',') || '<none>'
    case 'LoadBalancer': {
      const fromStatus = (service.status?.loadBalancer?.ingress ?? [])
        .map(ingress => ingress.ip || ingress.hostname || '')
        .filter(text => text !== '')
      return [...[...new Set(fromStatus)].sort(), ...fromSpec].join(',') || '<pending>'
    }
    case 'ExternalName':
      return externalName ?? ''
    default:
      return '<unknown>'
  }
}

function formatSelectorMap(selector: Record<string, string> | undefined): string {
  const pairs = Object.entries(selector ?? {}).map(([key, value]) => `${key}=${value}`)
  return pairs.sort().join(',') || '<none>'
}

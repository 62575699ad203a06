// Validates Services, with upstream's error messages. The checks that depend on the cluster's IP families are in `service-families.ts`.

import type { Gates } from '../../gates/index.js'
import { dns1123LabelFaults, dns1123SubdomainFaults, type FieldError, qualifiedNameFaults } from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkCidr, checkIP, checkOrdinaryIP, checkPort, checkPortOrName, isIPv6, protocols } from '../validation.js'
import { Warnings } from '../warnings.js'
import type { LoadBalancerIngress, Service, ServicePort, ServiceSpec } from './service.js'

const types = ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort']
const affinities = ['ClientIP', 'None']
const trafficPolicies = ['Cluster', 'Local']
const distributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode']
const stickySecondsMax = 86_400

const topologyMode = 'service.kubernetes.io/topology-mode'
const topologyHints = 'service.kubernetes.io/topology-aware-hints'
const sourceRanges = 'service.beta.kubernetes.io/load-balancer-source-ranges'

export function validateService({ metadata: { annotations }, spec }: Service, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('', gates)
  if (annotations !== undefined) faults.within('metadata.annotations', annotations, checkAnnotations, spec)
  faults.enter('spec')
  const isHeadless = spec.clusterIPs?.length === 1 && spec.clusterIPs[0] === 'None'
  if ((spec.ports ?? []).length === 0 && !isHeadless && spec.type !== 'ExternalName') faults.required('ports')
  if (isHeadless && (spec.type === 'LoadBalancer' || spec.type === 'NodePort')) {
    faults.invalid('clusterIPs[0]', 'None', `may not be set to 'None' for ${spec.type} services`)
  }
  if (spec.type === 'ExternalName') checkExternalName(faults, spec)
  else checkClusterIPs(faults, spec)
  checkPorts(faults, spec)
  faults.labels('selector', spec.selector)
  checkAffinity(faults, spec)
  faults.each('externalIPs', spec.externalIPs, checkExternalIP)
  faults.oneOf('type', spec.type, types)
  checkLoadBalancer(faults, spec)
  checkTraffic(faults, spec)
  return faults.errors
}

function checkAnnotations(faults: Faults, annotations: Readonly<Record<string, string>>, spec: ServiceSpec): void {
  const mode = annotations[topologyMode]
  const hints = annotations[topologyHints]
  if (mode !== undefined && hints !== undefined && mode !== hints) {
    faults.invalid(`[${topologyMode}]`, mode, `must match annotations[${topologyHints}] when both are specified`)
  }
  const ranges = annotations[sourceRanges]
  if (ranges === undefined || (spec.loadBalancerSourceRanges ?? []).length > 0) return
  if (spec.type !== 'LoadBalancer') faults.forbidden(`[${sourceRanges}]`, "may only be used when `type` is 'LoadBalancer'")
  if (ranges.trim() !== '') for (const range of ranges.split(',')) checkCidr(faults, `[${sourceRanges}]`, range.trim())
}

function checkExternalName(faults: Faults, spec: ServiceSpec): void {
  const detail = 'may not be set for ExternalName services'
  if ((spec.clusterIPs ?? []).length > 0) faults.forbidden('clusterIPs', detail)
  if ((spec.ipFamilies ?? []).length > 0) faults.forbidden('ipFamilies', detail)
  if (spec.ipFamilyPolicy !== undefined) faults.forbidden('ipFamilyPolicy', detail)
  const { externalName = '' } = spec
  faults.matchNeeded('externalName', externalName.endsWith('.') ? externalName.slice(0, -1) : externalName, dns1123SubdomainFaults)
}

function checkPorts(faults: Faults, { ports, type }: ServiceSpec): void {
  if (ports === undefined || ports.length === 0) return
  faults.each('ports', ports, checkServicePort, ports.length > 1)
  const names = new Set<string>()
  const numbers = new Set<string>()
  const nodePorts = new Set<string>()
  ports.forEach(({ name, port, protocol, nodePort }, index) => {
    if (name && names.has(name)) faults.duplicate(`ports[${index}].name`, name)
    if (name) names.add(name)
    if (nodePort && type === 'ClusterIP') faults.forbidden(`ports[${index}].nodePort`, "may not be used when `type` is 'ClusterIP'")
    const nodeKey = `${protocol}/${nodePort}`
    if (nodePort && nodePorts.has(nodeKey)) faults.duplicate(`ports[${index}].nodePort`, nodePort)
    nodePorts.add(nodeKey)
    const key = `${protocol}/${port}`
    // Upstream's error prints its internal type, with only the two compared fields set.
    const shown = { Name: '', Protocol: protocol, AppProtocol: null, Port: port, TargetPort: 0, NodePort: 0 }
    if (numbers.has(key)) faults.duplicate(`ports[${index}]`, shown)
    numbers.add(key)
  })
}

function checkServicePort(faults: Faults, port: ServicePort, needsName: boolean): void {
  if (needsName) faults.matchNeeded('name', port.name, dns1123LabelFaults)
  else faults.matchGiven('name', port.name, dns1123LabelFaults)
  checkPort(faults, 'port', port.port)
  faults.oneOf('protocol', port.protocol, protocols)
  checkPortOrName(faults, 'targetPort', port.targetPort)
  if (port.appProtocol !== undefined) faults.match('appProtocol', port.appProtocol, qualifiedNameFaults)
}

function checkAffinity(faults: Faults, { sessionAffinity, sessionAffinityConfig }: ServiceSpec): void {
  faults.oneOf('sessionAffinity', sessionAffinity, affinities)
  if (sessionAffinity !== 'ClientIP') return
  const seconds = sessionAffinityConfig?.clientIP?.timeoutSeconds
  const path = 'sessionAffinityConfig.clientIP.timeoutSeconds'
  if (seconds === undefined) faults.required(path, 'when session affinity type is ClientIP')
  else if (seconds <= 0 || seconds > stickySecondsMax) {
    faults.invalid(path, seconds, `must be greater than 0 and less than ${stickySecondsMax}`)
  }
}

function checkExternalIP(faults: Faults, address: string): void {
  const before = faults.errors.length
  checkIP(faults, '', address)
  if (faults.errors.length === before) checkOrdinaryIP(faults, '', address)
}

function checkLoadBalancer(faults: Faults, spec: ServiceSpec): void {
  const { loadBalancerSourceRanges: ranges = [], loadBalancerClass, allocateLoadBalancerNodePorts } = spec
  const only = "may only be used when `type` is 'LoadBalancer'"
  const isBalancer = spec.type === 'LoadBalancer'
  if (ranges.length > 0 && !isBalancer) faults.forbidden('LoadBalancerSourceRanges', only)
  faults.each('LoadBalancerSourceRanges', ranges, (_faults, range) => checkCidr(faults, '', range.trim()))
  if (allocateLoadBalancerNodePorts !== undefined && !isBalancer) faults.forbidden('allocateLoadBalancerNodePorts', only)
  if (loadBalancerClass === undefined) return
  if (isBalancer) faults.match('loadBalancerClass', loadBalancerClass, qualifiedNameFaults)
  else faults.forbidden('loadBalancerClass', only)
}

function checkTraffic(faults: Faults, spec: ServiceSpec): void {
  const { type, externalTrafficPolicy: external, healthCheckNodePort } = spec
  const isReachable = type === 'NodePort' || type === 'LoadBalancer' || (type === 'ClusterIP' && (spec.externalIPs ?? []).length > 0)
  if (isReachable) faults.oneOf('externalTrafficPolicy', external, trafficPolicies)
  else if (external) faults.invalid('externalTrafficPolicy', external, 'may only be set for externally-accessible services')
  if (healthCheckNodePort) {
    const detail = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"
    if (type !== 'LoadBalancer' || external !== 'Local') faults.invalid('healthCheckNodePort', healthCheckNodePort, detail)
    else checkPort(faults, 'healthCheckNodePort', healthCheckNodePort)
  }
  faults.oneOfGiven('internalTrafficPolicy', spec.internalTrafficPolicy, trafficPolicies)
  faults.oneOfGiven('trafficDistribution', spec.trafficDistribution, distributions)
}

const families = ['IPv4', 'IPv6']
const familyPolicies = ['PreferDualStack', 'RequireDualStack', 'SingleStack']

/** Addresses, families and policy must agree with each other (ValidateServiceClusterIPsRelatedFields). */
function checkClusterIPs(faults: Faults, spec: ServiceSpec): void {
  const { clusterIP = '', clusterIPs = [], ipFamilies = [] } = spec
  if (clusterIP !== '' && clusterIPs.length === 0) faults.required('clusterIPs')
  else if (clusterIP !== '' && clusterIPs[0] !== clusterIP) faults.invalid('clusterIPs', clusterIPs, 'first value must match `clusterIP`')
  else if (clusterIP === '' && clusterIPs.length > 0) {
    faults.invalid('clusterIPs', clusterIPs, 'must be empty when `clusterIP` is not specified')
  }
  ipFamilies.forEach((family, index) => {
    if (!families.includes(family)) faults.notSupported(`ipFamilies[${index}]`, family, families)
    if (faults.isRepeated(ipFamilies, index)) faults.duplicate(`ipFamilies[${index}]`, family)
  })
  faults.oneOfGiven('ipFamilyPolicy', spec.ipFamilyPolicy, familyPolicies)
  const before = faults.errors.length
  const isHeadless = clusterIPs[0] === 'None'
  if (isHeadless && clusterIPs.length > 1) faults.invalid('clusterIPs', clusterIPs, "'None' must be the first and only value")
  clusterIPs.forEach((address, index) => {
    if (index > 0 || !isHeadless) checkIP(faults, `clusterIPs[${index}]`, address)
  })
  if (clusterIPs.length > 2) faults.invalid('clusterIPs', clusterIPs, 'may only hold up to 2 values')
  if (faults.errors.length > before || isHeadless) return
  if (clusterIPs.length === 2 && isIPv6(clusterIPs[0] as string) === isIPv6(clusterIPs[1] as string)) {
    faults.invalid('clusterIPs', clusterIPs, 'may specify no more than one IP for each IP family')
  }
  clusterIPs.forEach((address, index) => {
    const family = ipFamilies[index]
    if (family === undefined || (family === 'IPv6') === isIPv6(address)) return
    faults.invalid(`clusterIPs[${index}]`, address, `expected an ${family} value as indicated by \`ipFamilies[${index}]\``)
  })
}

/** A Service's cluster IPs are immutable, unless it changes to or from ExternalName. */
export function validateServiceUpdate({ spec }: Service, { spec: old }: Service): readonly FieldError[] {
  const faults = new Faults('spec')
  const bothHave = old.type !== 'ExternalName' && spec.type !== 'ExternalName'
  const headless = [spec, old].filter(one => one.clusterIPs?.[0] === 'None').length
  if (bothHave && headless < 2) checkKept(faults, 'clusterIPs', spec.clusterIPs, old.clusterIPs)
  if (bothHave && headless === 0) checkKept(faults, 'ipFamilies', spec.ipFamilies, old.ipFamilies)
  if (old.type === 'LoadBalancer' && spec.type === 'LoadBalancer') {
    if (old.loadBalancerClass !== spec.loadBalancerClass) {
      faults.invalid('loadBalancerClass', spec.loadBalancerClass, 'may not change once set')
    }
    const bothLocal = old.externalTrafficPolicy === 'Local' && spec.externalTrafficPolicy === 'Local'
    if (bothLocal && old.healthCheckNodePort !== spec.healthCheckNodePort) faults.forbidden('healthCheckNodePort', 'field is immutable')
  }
  return faults.errors
}

function checkKept(faults: Faults, name: string, values: readonly string[] = [], old: readonly string[] = []): void {
  if (old.length === 0) return
  if (values.length === 0) {
    const what = name === 'clusterIPs' ? 'clusterIP' : 'ipFamily'
    faults.invalid(`${name}[0]`, values, `primary ${what} can not be unset`)
    return
  }
  const both = Math.min(values.length, old.length)
  for (let index = 0; index < both; index++) {
    if (values[index] !== old[index]) faults.invalid(`${name}[${index}]`, values, 'may not change once set')
  }
}

const ipModes = ['Proxy', 'VIP']

export function validateServiceStatus({ spec, status }: Service, _old: Service, gates?: Gates): readonly FieldError[] {
  const faults = new Faults('status.loadBalancer', gates)
  const ingress = status?.loadBalancer?.ingress ?? []
  if (spec.type !== 'LoadBalancer' && ingress.length > 0) {
    faults.forbidden('ingress', "may only be used when `spec.type` is 'LoadBalancer'")
  } else faults.each('ingress', ingress, checkIngress)
  return faults.errors
}

function checkIngress(faults: Faults, { ip, ipMode, hostname }: LoadBalancerIngress): void {
  if (ip) checkIP(faults, 'ip', ip)
  if (ipMode === undefined) {
    if (ip) faults.required('ipMode', 'must be specified when `ip` is set')
  } else if (!ip) faults.forbidden('ipMode', 'may not be specified when `ip` is not set')
  else faults.oneOfGiven('ipMode', ipMode, ipModes)
  faults.matchGiven('hostname', hostname, dns1123SubdomainFaults)
  if (hostname && /^[0-9.]+$/.test(hostname)) faults.invalid('hostname', hostname, 'must be a DNS name, not an IP address')
}

export function serviceWarnings({ metadata: { annotations }, spec }: Service, _old?: Service, gates?: Gates): readonly string[] {
  const warnings = new Warnings('spec')
  const { texts } = warnings
  const { externalIPs = [], clusterIPs = [] } = spec
  if (annotations !== undefined && Object.hasOwn(annotations, topologyHints)) {
    texts.push(`annotation ${topologyHints} is deprecated, please use ${topologyMode} instead`)
  }
  warnings.addresses('clusterIPs', clusterIPs)
  const isHeadless = spec.type === 'ClusterIP' && spec.clusterIP === 'None'
  if (isHeadless) {
    if (spec.loadBalancerIP) texts.push('spec.loadBalancerIP is ignored for headless services')
    if (externalIPs.length > 0) texts.push('spec.externalIPs is ignored for headless services')
    if (spec.sessionAffinity !== 'None') texts.push('spec.SessionAffinity is ignored for headless services')
  }
  warnings.addresses('externalIPs', externalIPs)
  if (externalIPs.length > 0 && !isHeadless && spec.type !== 'ExternalName' && gates?.has('ExternalIPsDeprecated'))
    texts.push('spec.externalIPs is deprecated and may no longer be implemented in some clusters')
  warnings.address('loadBalancerIP', spec.loadBalancerIP)
  warnings.ranges('loadBalancerSourceRanges', spec.loadBalancerSourceRanges, gates)
  if (spec.type === 'ExternalName') {
    if (externalIPs.length > 0) texts.push('spec.externalIPs is ignored when spec.type is "ExternalName"')
  } else if (spec.externalName) texts.push('spec.externalName is ignored when spec.type is not "ExternalName"')
  if (spec.trafficDistribution === 'PreferClose' && gates?.has('PreferCloseDeprecated'))
    warnings.tell('trafficDistribution', '"PreferClose" is deprecated; use "PreferSameZone"')
  if (spec.ports?.some(({ protocol }) => protocol === 'SCTP') === true)
    texts.push('kabuki does not support SCTP, so those ports are unreachable')
  return texts
}

// Validates Services, with upstream's error messages. The checks that depend on the cluster's IP families are in
// `service-ip-families.ts`.

import type { Gates } from '../../feature-gates/index.js'
import { dns1123LabelErrors, dns1123SubdomainErrors, type FieldError, qualifiedNameErrors } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { checkCidr, checkIP, checkNonSpecialIP, checkPort, checkPortOrName, isIPv6, protocols } from '../validation.js'
import { WarningCollector } from '../warnings.js'
import type { LoadBalancerIngress, Service, ServicePort, ServiceSpec } from './service.js'

const types = ['ClusterIP', 'ExternalName', 'LoadBalancer', 'NodePort']
const affinities = ['ClientIP', 'None']
const trafficPolicies = ['Cluster', 'Local']
const distributions = ['PreferClose', 'PreferSameZone', 'PreferSameNode']
const affinitySecondsMax = 86_400

const topologyMode = 'service.kubernetes.io/topology-mode'
const topologyHints = 'service.kubernetes.io/topology-aware-hints'
const sourceRanges = 'service.beta.kubernetes.io/load-balancer-source-ranges'

export function validateService({ metadata: { annotations }, spec }: Service, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('', gates)
  if (annotations !== undefined) validator.within('metadata.annotations', annotations, checkAnnotations, spec)
  validator.enter('spec')
  const isHeadless = spec.clusterIPs?.length === 1 && spec.clusterIPs[0] === 'None'
  if ((spec.ports ?? []).length === 0 && !isHeadless && spec.type !== 'ExternalName') validator.required('ports')
  if (isHeadless && (spec.type === 'LoadBalancer' || spec.type === 'NodePort')) {
    validator.invalid('clusterIPs[0]', 'None', `may not be set to 'None' for ${spec.type} services`)
  }
  if (spec.type === 'ExternalName') checkExternalName(validator, spec)
  else checkClusterIPs(validator, spec)
  checkPorts(validator, spec)
  validator.labels('selector', spec.selector)
  checkAffinity(validator, spec)
  validator.each('externalIPs', spec.externalIPs, checkExternalIP)
  validator.oneOf('type', spec.type, types)
  checkLoadBalancer(validator, spec)
  checkTraffic(validator, spec)
  return validator.errors
}

function checkAnnotations(
  validator: FieldValidator,
  annotations: Readonly<Record<string, string>>,
  spec: ServiceSpec
): void {
  const mode = annotations[topologyMode]
  const hints = annotations[topologyHints]
  if (mode !== undefined && hints !== undefined && mode !== hints) {
    validator.invalid(`[${topologyMode}]`, mode, `must match annotations[${topologyHints}] when both are specified`)
  }
  const ranges = annotations[sourceRanges]
  if (ranges === undefined || (spec.loadBalancerSourceRanges ?? []).length > 0) return
  if (spec.type !== 'LoadBalancer')
    validator.forbidden(`[${sourceRanges}]`, "may only be used when `type` is 'LoadBalancer'")
  if (ranges.trim() !== '')
    for (const range of ranges.split(',')) checkCidr(validator, `[${sourceRanges}]`, range.trim())
}

function checkExternalName(validator: FieldValidator, spec: ServiceSpec): void {
  const detail = 'may not be set for ExternalName services'
  if ((spec.clusterIPs ?? []).length > 0) validator.forbidden('clusterIPs', detail)
  if ((spec.ipFamilies ?? []).length > 0) validator.forbidden('ipFamilies', detail)
  if (spec.ipFamilyPolicy !== undefined) validator.forbidden('ipFamilyPolicy', detail)
  const { externalName = '' } = spec
  validator.matchRequired(
    'externalName',
    externalName.endsWith('.') ? externalName.slice(0, -1) : externalName,
    dns1123SubdomainErrors
  )
}

function checkPorts(validator: FieldValidator, { ports, type }: ServiceSpec): void {
  if (ports === undefined || ports.length === 0) return
  validator.each('ports', ports, checkServicePort, ports.length > 1)
  const names = new Set<string>()
  const numbers = new Set<string>()
  const nodePorts = new Set<string>()
  ports.forEach(({ name, port, protocol, nodePort }, index) => {
    if (name && names.has(name)) validator.duplicate(`ports[${index}].name`, name)
    if (name) names.add(name)
    if (nodePort && type === 'ClusterIP')
      validator.forbidden(`ports[${index}].nodePort`, "may not be used when `type` is 'ClusterIP'")
    const nodeKey = `${protocol}/${nodePort}`
    if (nodePort && nodePorts.has(nodeKey)) validator.duplicate(`ports[${index}].nodePort`, nodePort)
    nodePorts.add(nodeKey)
    const key = `${protocol}/${port}`
    // Upstream's error prints its internal type, with only the two compared fields set.
    const displayed = { Name: '', Protocol: protocol, AppProtocol: null, Port: port, TargetPort: 0, NodePort: 0 }
    if (numbers.has(key)) validator.duplicate(`ports[${index}]`, displayed)
    numbers.add(key)
  })
}

function checkServicePort(validator: FieldValidator, port: ServicePort, needsName: boolean): void {
  if (needsName) validator.matchRequired('name', port.name, dns1123LabelErrors)
  else validator.matchIfSet('name', port.name, dns1123LabelErrors)
  checkPort(validator, 'port', port.port)
  validator.oneOf('protocol', port.protocol, protocols)
  checkPortOrName(validator, 'targetPort', port.targetPort)
  if (port.appProtocol !== undefined) validator.match('appProtocol', port.appProtocol, qualifiedNameErrors)
}

function checkAffinity(validator: FieldValidator, { sessionAffinity, sessionAffinityConfig }: ServiceSpec): void {
  validator.oneOf('sessionAffinity', sessionAffinity, affinities)
  if (sessionAffinity !== 'ClientIP') return
  const seconds = sessionAffinityConfig?.clientIP?.timeoutSeconds
  const path = 'sessionAffinityConfig.clientIP.timeoutSeconds'
  if (seconds === undefined) validator.required(path, 'when session affinity type is ClientIP')
  else if (seconds <= 0 || seconds > affinitySecondsMax) {
    validator.invalid(path, seconds, `must be greater than 0 and less than ${affinitySecondsMax}`)
  }
}

function checkExternalIP(validator: FieldValidator, address: string): void {
  const errorCount = validator.errors.length
  checkIP(validator, '', address)
  if (validator.errors.length === errorCount) checkNonSpecialIP(validator, '', address)
}

function checkLoadBalancer(validator: FieldValidator, spec: ServiceSpec): void {
  const { loadBalancerSourceRanges: ranges = [], loadBalancerClass, allocateLoadBalancerNodePorts } = spec
  const loadBalancerOnly = "may only be used when `type` is 'LoadBalancer'"
  const isBalancer = spec.type === 'LoadBalancer'
  if (ranges.length > 0 && !isBalancer) validator.forbidden('LoadBalancerSourceRanges', loadBalancerOnly)
  validator.each('LoadBalancerSourceRanges', ranges, (_validator, range) => checkCidr(validator, '', range.trim()))
  if (allocateLoadBalancerNodePorts !== undefined && !isBalancer)
    validator.forbidden('allocateLoadBalancerNodePorts', loadBalancerOnly)
  if (loadBalancerClass === undefined) return
  if (isBalancer) validator.match('loadBalancerClass', loadBalancerClass, qualifiedNameErrors)
  else validator.forbidden('loadBalancerClass', loadBalancerOnly)
}

function checkTraffic(validator: FieldValidator, spec: ServiceSpec): void {
  const { type, externalTrafficPolicy: external, healthCheckNodePort } = spec
  const isReachable =
    type === 'NodePort' || type === 'LoadBalancer' || (type === 'ClusterIP' && (spec.externalIPs ?? []).length > 0)
  if (isReachable) validator.oneOf('externalTrafficPolicy', external, trafficPolicies)
  else if (external)
    validator.invalid('externalTrafficPolicy', external, 'may only be set for externally-accessible services')
  if (healthCheckNodePort) {
    const detail = "may only be set when `type` is 'LoadBalancer' and `externalTrafficPolicy` is 'Local'"
    if (type !== 'LoadBalancer' || external !== 'Local')
      validator.invalid('healthCheckNodePort', healthCheckNodePort, detail)
    else checkPort(validator, 'healthCheckNodePort', healthCheckNodePort)
  }
  validator.oneOfIfSet('internalTrafficPolicy', spec.internalTrafficPolicy, trafficPolicies)
  validator.oneOfIfSet('trafficDistribution', spec.trafficDistribution, distributions)
}

const families = ['IPv4', 'IPv6']
const familyPolicies = ['PreferDualStack', 'RequireDualStack', 'SingleStack']

/** Addresses, families and policy must agree with each other (ValidateServiceClusterIPsRelatedFields). */
function checkClusterIPs(validator: FieldValidator, spec: ServiceSpec): void {
  const { clusterIP = '', clusterIPs = [], ipFamilies = [] } = spec
  if (clusterIP !== '' && clusterIPs.length === 0) validator.required('clusterIPs')
  else if (clusterIP !== '' && clusterIPs[0] !== clusterIP)
    validator.invalid('clusterIPs', clusterIPs, 'first value must match `clusterIP`')
  else if (clusterIP === '' && clusterIPs.length > 0) {
    validator.invalid('clusterIPs', clusterIPs, 'must be empty when `clusterIP` is not specified')
  }
  ipFamilies.forEach((family, index) => {
    if (!families.includes(family)) validator.notSupported(`ipFamilies[${index}]`, family, families)
    if (validator.isRepeated(ipFamilies, index)) validator.duplicate(`ipFamilies[${index}]`, family)
  })
  validator.oneOfIfSet('ipFamilyPolicy', spec.ipFamilyPolicy, familyPolicies)
  const errorCount = validator.errors.length
  const isHeadless = clusterIPs[0] === 'None'
  if (isHeadless && clusterIPs.length > 1)
    validator.invalid('clusterIPs', clusterIPs, "'None' must be the first and only value")
  clusterIPs.forEach((address, index) => {
    if (index > 0 || !isHeadless) checkIP(validator, `clusterIPs[${index}]`, address)
  })
  if (clusterIPs.length > 2) validator.invalid('clusterIPs', clusterIPs, 'may only hold up to 2 values')
  if (validator.errors.length > errorCount || isHeadless) return
  if (clusterIPs.length === 2 && isIPv6(clusterIPs[0] as string) === isIPv6(clusterIPs[1] as string)) {
    validator.invalid('clusterIPs', clusterIPs, 'may specify no more than one IP for each IP family')
  }
  clusterIPs.forEach((address, index) => {
    const family = ipFamilies[index]
    if (family === undefined || (family === 'IPv6') === isIPv6(address)) return
    validator.invalid(
      `clusterIPs[${index}]`,
      address,
      `expected an ${family} value as indicated by \`ipFamilies[${index}]\``
    )
  })
}

/**
 * A Service's cluster IPs cannot be replaced, unless its type changes to or from ExternalName. A secondary IP may be
 * added or removed.
 */
export function validateServiceUpdate({ spec }: Service, { spec: old }: Service): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  const bothHaveClusterIp = old.type !== 'ExternalName' && spec.type !== 'ExternalName'
  const headlessCount = [spec, old].filter(serviceSpec => serviceSpec.clusterIPs?.[0] === 'None').length
  if (bothHaveClusterIp && headlessCount < 2) checkUnchanged(validator, 'clusterIPs', spec.clusterIPs, old.clusterIPs)
  if (bothHaveClusterIp && headlessCount === 0) checkUnchanged(validator, 'ipFamilies', spec.ipFamilies, old.ipFamilies)
  if (old.type === 'LoadBalancer' && spec.type === 'LoadBalancer') {
    if (old.loadBalancerClass !== spec.loadBalancerClass) {
      validator.invalid('loadBalancerClass', spec.loadBalancerClass, 'may not change once set')
    }
    const bothLocal = old.externalTrafficPolicy === 'Local' && spec.externalTrafficPolicy === 'Local'
    if (bothLocal && old.healthCheckNodePort !== spec.healthCheckNodePort)
      validator.forbidden('healthCheckNodePort', 'field is immutable')
  }
  return validator.errors
}

function checkUnchanged(
  validator: FieldValidator,
  name: string,
  values: readonly string[] = [],
  old: readonly string[] = []
): void {
  if (old.length === 0) return
  if (values.length === 0) {
    const label = name === 'clusterIPs' ? 'clusterIP' : 'ipFamily'
    validator.invalid(`${name}[0]`, values, `primary ${label} can not be unset`)
    return
  }
  const commonLength = Math.min(values.length, old.length)
  for (let index = 0; index < commonLength; index++) {
    if (values[index] !== old[index]) validator.invalid(`${name}[${index}]`, values, 'may not change once set')
  }
}

const ipModes = ['Proxy', 'VIP']

export function validateServiceStatus({ spec, status }: Service, _old: Service, gates?: Gates): readonly FieldError[] {
  const validator = new FieldValidator('status.loadBalancer', gates)
  const ingress = status?.loadBalancer?.ingress ?? []
  if (spec.type !== 'LoadBalancer' && ingress.length > 0) {
    validator.forbidden('ingress', "may only be used when `spec.type` is 'LoadBalancer'")
  } else validator.each('ingress', ingress, checkIngress)
  return validator.errors
}

function checkIngress(validator: FieldValidator, { ip, ipMode, hostname }: LoadBalancerIngress): void {
  if (ip) checkIP(validator, 'ip', ip)
  if (ipMode === undefined) {
    if (ip) validator.required('ipMode', 'must be specified when `ip` is set')
  } else if (!ip) validator.forbidden('ipMode', 'may not be specified when `ip` is not set')
  else validator.oneOfIfSet('ipMode', ipMode, ipModes)
  validator.matchIfSet('hostname', hostname, dns1123SubdomainErrors)
  if (hostname && /^[0-9.]+$/.test(hostname))
    validator.invalid('hostname', hostname, 'must be a DNS name, not an IP address')
}

export function serviceWarnings(
  { metadata: { annotations }, spec }: Service,
  _old?: Service,
  gates?: Gates
): readonly string[] {
  const warnings = new WarningCollector('spec')
  const { messages } = warnings
  const { externalIPs = [], clusterIPs = [] } = spec
  if (annotations !== undefined && Object.hasOwn(annotations, topologyHints)) {
    messages.push(`annotation ${topologyHints} is deprecated, please use ${topologyMode} instead`)
  }
  warnings.checkAddresses('clusterIPs', clusterIPs)
  const isHeadless = spec.type === 'ClusterIP' && spec.clusterIP === 'None'
  if (isHeadless) {
    if (spec.loadBalancerIP) messages.push('spec.loadBalancerIP is ignored for headless services')
    if (externalIPs.length > 0) messages.push('spec.externalIPs is ignored for headless services')
    if (spec.sessionAffinity !== 'None') messages.push('spec.SessionAffinity is ignored for headless services')
  }
  warnings.checkAddresses('externalIPs', externalIPs)
  if (externalIPs.length > 0 && !isHeadless && spec.type !== 'ExternalName' && gates?.has('ExternalIPsDeprecated'))
    messages.push('spec.externalIPs is deprecated and may no longer be implemented in some clusters')
  warnings.checkAddress('loadBalancerIP', spec.loadBalancerIP)
  warnings.checkCidrs('loadBalancerSourceRanges', spec.loadBalancerSourceRanges, gates)
  if (spec.type === 'ExternalName') {
    if (externalIPs.length > 0) messages.push('spec.externalIPs is ignored when spec.type is "ExternalName"')
  } else if (spec.externalName) messages.push('spec.externalName is ignored when spec.type is not "ExternalName"')
  if (spec.trafficDistribution === 'PreferClose' && gates?.has('PreferCloseDeprecated'))
    warnings.warn('trafficDistribution', '"PreferClose" is deprecated; use "PreferSameZone"')
  if (spec.ports?.some(({ protocol }) => protocol === 'SCTP') === true)
    messages.push('kabuki does not support SCTP, so those ports are unreachable')
  return messages
}

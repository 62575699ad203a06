// Validates pods and pod templates, with upstream's error messages (pkg/apis/core/validation). The individual checks
// are grouped by topic in the folder `pod-spec-validation`, and `pod-update-validation.ts` validates updates.

import type { Gates } from '../../feature-gates/index.js'
import {
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  type FieldError,
  qualifiedNameErrors,
  searchDomainErrors,
  validateAnnotations
} from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { checkIP, checkRange, int32Max } from '../validation.js'
import type { Pod, PodSpec, PodTemplateSpec } from './pod-spec-interfaces.js'
import { checkPodAnnotations, checkProfilesAgree } from './pod-spec-validation/annotations.js'
import {
  checkContainers,
  checkEphemeralContainers,
  checkImageWhitespace,
  checkInitContainers
} from './pod-spec-validation/containers.js'
import { checkEnvFiles } from './pod-spec-validation/environment.js'
import { checkOverhead, checkPodResources } from './pod-spec-validation/resources.js'
import { checkAffinity, checkSpreadConstraints, checkToleration } from './pod-spec-validation/scheduling.js'
import { checkPodSecurityContext, checkSharedProcesses } from './pod-spec-validation/security.js'
import { checkResourceClaims } from './pod-spec-validation/volume-and-resource-claims.js'
import { checkVolumes } from './pod-spec-validation/volumes.js'
import { checkHostProcess, checkOperatingSystem } from './pod-spec-validation/windows.js'

/** Runs the checks that apply on both create and update. */
export function validatePod(pod: Pod, gates?: Gates): FieldError[] {
  const validator = new FieldValidator('', gates)
  const { metadata, spec } = pod
  validator.within('metadata', metadata.annotations, checkPodAnnotations, spec)
  validator.enter('spec')
  checkPodSpec(validator, spec, metadata.name ?? '')
  if (!spec.serviceAccountName) checkNoTokenProjections(validator, spec)
  validator.each('containers', spec.containers, checkImageWhitespace)
  validator.each('initContainers', spec.initContainers, checkImageWhitespace)
  validator.leave()
  return validator.errors
}

/** Runs the additional checks that apply only on create. */
export function validateNewPod(pod: Pod): FieldError[] {
  const validator = new FieldValidator('spec')
  const { spec } = pod
  if ((spec.ephemeralContainers ?? []).length > 0) validator.forbidden('ephemeralContainers', 'cannot be set on create')
  if (spec.nodeName && (spec.schedulingGates ?? []).length > 0) {
    validator.forbidden('nodeName', 'cannot be set until all schedulingGates have been cleared')
  }
  checkProfilesAgree(validator, pod.metadata.annotations, spec)
  return validator.errors
}

/** The validator must already be positioned at the template. */
export function checkPodTemplate(validator: FieldValidator, template: PodTemplateSpec): void {
  const { metadata, spec } = template
  validator.labels('labels', metadata?.labels)
  if (metadata?.annotations !== undefined) {
    validator.errors.push(...validateAnnotations(metadata.annotations, validator.path('annotations')))
    checkPodAnnotations(validator, metadata.annotations, spec)
  }
  validator.enter('spec')
  checkPodSpec(validator, spec, '')
  checkProfilesAgree(validator, metadata?.annotations, spec)
  if ((spec.ephemeralContainers ?? []).length > 0) {
    validator.forbidden('ephemeralContainers', 'ephemeral containers not allowed in pod template')
  }
  validator.leave()
}

/** `podName` is '' for a template. */
function checkPodSpec(validator: FieldValidator, spec: PodSpec, podName: string): void {
  if (spec.terminationGracePeriodSeconds === undefined) validator.required('terminationGracePeriodSeconds')
  const volumes = checkVolumes(validator, spec.volumes, podName)
  const claims = checkResourceClaims(validator, spec.resourceClaims)
  const context = { spec, volumes, claims }
  checkContainers(validator, context)
  checkInitContainers(validator, context)
  checkEphemeralContainers(validator, context)
  validator.within('resources', spec.resources, checkPodResources, spec)
  if (spec.hostNetwork === true) checkHostNetwork(validator, spec, podName !== '')
  validator.oneOf('restartPolicy', spec.restartPolicy, restartPolicies)
  validator.oneOf('dnsPolicy', spec.dnsPolicy, dnsPolicies)
  validator.labels('nodeSelector', spec.nodeSelector)
  validator.within('securityContext', spec.securityContext, checkPodSecurityContext, spec)
  if (validator.gates.has('PodHostFieldsInSpec')) checkSharedProcesses(validator, spec)
  validator.within('affinity', spec.affinity, checkAffinity)
  checkDns(validator, spec)
  validator.each('readinessGates', spec.readinessGates, checkReadinessGate)
  validator.each('schedulingGates', spec.schedulingGates, checkSchedulingGate, spec)
  checkSpreadConstraints(validator, spec.topologySpreadConstraints)
  checkHostProcess(validator, spec)
  if (spec.hostUsers === false) checkUserNamespace(validator, spec)
  checkNames(validator, spec)
  if (spec.activeDeadlineSeconds !== undefined)
    checkRange(validator, 'activeDeadlineSeconds', spec.activeDeadlineSeconds, 1, int32Max)
  validator.each('tolerations', spec.tolerations, checkToleration)
  validator.each('hostAliases', spec.hostAliases, checkHostAlias)
  validator.oneOfIfSet('preemptionPolicy', spec.preemptionPolicy, preemptionPolicies)
  validator.within('overhead', spec.overhead, checkOverhead)
  if (spec.os !== undefined) checkOperatingSystem(validator, spec)
  if (validator.gates.has('EnvFiles')) checkEnvFiles(validator, spec)
}

const restartPolicies = ['Always', 'OnFailure', 'Never']
const dnsPolicies = ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None']
const preemptionPolicies = ['PreemptLowerPriority', 'Never']

function checkNames(validator: FieldValidator, spec: PodSpec): void {
  validator.matchIfSet('serviceAccountName', spec.serviceAccountName, dns1123SubdomainErrors)
  validator.matchIfSet('nodeName', spec.nodeName, dns1123SubdomainErrors)
  validator.matchIfSet('hostname', spec.hostname, dns1123LabelErrors)
  validator.matchIfSet('subdomain', spec.subdomain, dns1123LabelErrors)
  if (spec.hostnameOverride !== undefined) checkHostnameOverride(validator, spec, spec.hostnameOverride)
  validator.matchIfSet('priorityClassName', spec.priorityClassName, dns1123SubdomainErrors)
  if (spec.runtimeClassName !== undefined)
    validator.match('runtimeClassName', spec.runtimeClassName, dns1123SubdomainErrors)
}

const hostnameBytesMax = 64

function checkHostnameOverride(
  validator: FieldValidator,
  { setHostnameAsFQDN, hostNetwork }: PodSpec,
  hostname: string
): void {
  if (setHostnameAsFQDN === true)
    validator.forbidden('hostnameOverride', 'may not be specified when setHostnameAsFQDN is true')
  if (hostNetwork === true) validator.forbidden('hostnameOverride', 'may not be specified when hostNetwork is true')
  if (hostname.length > hostnameBytesMax) validator.tooLong('hostnameOverride', hostnameBytesMax)
  validator.match('hostnameOverride', hostname, dns1123SubdomainErrors)
}

function checkNoTokenProjections(validator: FieldValidator, spec: PodSpec): void {
  spec.volumes?.forEach((volume, index) => {
    volume.projected?.sources?.forEach((source, position) => {
      if (source.serviceAccountToken === undefined) return
      const path = `volumes[${index}].projected.sources[${position}].serviceAccountToken`
      validator.forbidden(path, 'must not be specified when serviceAccountName is not set')
    })
  })
}

/**
 * With `hostNetwork`, each host port must equal its container port. A template may leave the host port unset, to be
 * defaulted in the pod.
 */
function checkHostNetwork(validator: FieldValidator, spec: PodSpec, isPod: boolean): void {
  spec.containers.forEach((container, index) => {
    container.ports?.forEach(({ hostPort = 0, containerPort = 0 }, position) => {
      if (hostPort === containerPort || (hostPort === 0 && !isPod)) return
      validator.invalid(
        `containers[${index}].ports[${position}].hostPort`,
        hostPort,
        'must match `containerPort` when `hostNetwork` is true'
      )
    })
  })
}

/**
 * A pod with its own user namespace cannot share any other namespace with the host. The capitalization of the paths is
 * upstream's.
 */
function checkUserNamespace(validator: FieldValidator, spec: PodSpec): void {
  const detail = 'when `hostUsers` is false'
  if (spec.hostNetwork === true) validator.forbidden('hostNetwork', detail)
  if (spec.hostPID === true) validator.forbidden('HostPID', detail)
  if (spec.hostIPC === true) validator.forbidden('HostIPC', detail)
  for (const list of ['initContainers', 'containers', 'ephemeralContainers'] as const) {
    validator.each(list, spec[list], (_validator, { volumeDevices = [] }) => {
      if (volumeDevices.length > 0) validator.forbidden('volumeDevices', detail)
    })
  }
}

// The limits of the C library's resolver (`MaxDNSNameservers` and others in upstream's validation.go).
const nameserversMax = 3
const searchesMax = 32
const searchCharactersMax = 2048

function checkDns(validator: FieldValidator, { dnsPolicy, dnsConfig }: PodSpec): void {
  if (dnsPolicy === 'None') {
    if (dnsConfig === undefined)
      return validator.required('dnsConfig', 'must provide `dnsConfig` when `dnsPolicy` is None')
    if ((dnsConfig.nameservers ?? []).length === 0) {
      return validator.required(
        'dnsConfig.nameservers',
        'must provide at least one DNS nameserver when `dnsPolicy` is None'
      )
    }
  }
  if (dnsConfig === undefined) return
  const { nameservers = [], searches = [], options } = dnsConfig
  validator.enter('dnsConfig')
  if (nameservers.length > nameserversMax) {
    validator.invalid('nameservers', nameservers, `must not have more than ${nameserversMax} nameservers`)
  }
  validator.each('nameservers', nameservers, (_validator, address) => checkIP(validator, '', address))
  if (searches.length > searchesMax)
    validator.invalid('searches', searches, `must not have more than ${searchesMax} search paths`)
  if (searches.join(' ').length > searchCharactersMax) {
    const detail = `must not have more than ${searchCharactersMax} characters (including spaces) in the search list`
    validator.invalid('searches', searches, detail)
  }
  validator.each('searches', searches, checkSearch)
  options?.forEach(({ name }, index) => {
    if (!name) validator.required(`options[${index}]`, 'must not be empty')
  })
  validator.leave()
}

function checkSearch(validator: FieldValidator, search: string): void {
  if (search !== '.') validator.match('', search.endsWith('.') ? search.slice(0, -1) : search, searchDomainErrors)
}

function checkReadinessGate(validator: FieldValidator, { conditionType = '' }: { conditionType?: string }): void {
  validator.match('conditionType', conditionType, qualifiedNameErrors)
}

function checkSchedulingGate(
  validator: FieldValidator,
  { name = '' }: { name?: string },
  { schedulingGates = [] }: PodSpec,
  index: number
): void {
  validator.match('', name, qualifiedNameErrors)
  if (validator.isRepeated(schedulingGates, index, gate => gate.name)) validator.duplicate('', name)
}

function checkHostAlias(
  validator: FieldValidator,
  { ip, hostnames }: { ip?: string; hostnames?: readonly string[] }
): void {
  checkIP(validator, 'ip', ip)
  validator.each('hostnames', hostnames, (_validator, name) => validator.match('', name, dns1123SubdomainErrors))
}

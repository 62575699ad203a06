// Validates pods and pod templates, with upstream's error messages (pkg/apis/core/validation). The individual checks
// are grouped by topic in `pod-rules`, and `pod-update.ts` validates updates.

import type { Gates } from '../../gates/index.js'
import {
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  type FieldError,
  qualifiedNameFaults,
  searchDomainFaults,
  validateAnnotations
} from '../../object/index.js'
import { Faults } from '../faults.js'
import { checkIP, checkRange, int32Max } from '../validation.js'
import { checkPodAnnotations, checkProfilesAgree } from './pod-rules/annotations.js'
import { checkResourceClaims } from './pod-rules/claims.js'
import { checkContainers, checkEphemeralContainers, checkImageText, checkInitContainers } from './pod-rules/containers.js'
import { checkEnvFiles } from './pod-rules/environment.js'
import { checkOverhead, checkPodResources } from './pod-rules/resources.js'
import { checkAffinity, checkSpreads, checkToleration } from './pod-rules/scheduling.js'
import { checkPodSecurityContext, checkSharedProcesses } from './pod-rules/security.js'
import { checkVolumes } from './pod-rules/volumes.js'
import { checkHostProcess, checkOperatingSystem } from './pod-rules/windows.js'
import type { Pod, PodSpec, PodTemplateSpec } from './pod-spec.js'

/** Runs the checks that apply on both create and update. */
export function validatePod(pod: Pod, gates?: Gates): FieldError[] {
  const faults = new Faults('', gates)
  const { metadata, spec } = pod
  faults.within('metadata', metadata.annotations, checkPodAnnotations, spec)
  faults.enter('spec')
  checkPodSpec(faults, spec, metadata.name ?? '')
  if (!spec.serviceAccountName) checkTokens(faults, spec)
  faults.each('containers', spec.containers, checkImageText)
  faults.each('initContainers', spec.initContainers, checkImageText)
  faults.leave()
  return faults.errors
}

/** Runs the additional checks that apply only on create. */
export function validateNewPod(pod: Pod): FieldError[] {
  const faults = new Faults('spec')
  const { spec } = pod
  if ((spec.ephemeralContainers ?? []).length > 0) faults.forbidden('ephemeralContainers', 'cannot be set on create')
  if (spec.nodeName && (spec.schedulingGates ?? []).length > 0) {
    faults.forbidden('nodeName', 'cannot be set until all schedulingGates have been cleared')
  }
  checkProfilesAgree(faults, pod.metadata.annotations, spec)
  return faults.errors
}

/** The validator must already be positioned at the template. */
export function checkPodTemplate(faults: Faults, template: PodTemplateSpec): void {
  const { metadata, spec } = template
  faults.labels('labels', metadata?.labels)
  if (metadata?.annotations !== undefined) {
    faults.errors.push(...validateAnnotations(metadata.annotations, faults.path('annotations')))
    checkPodAnnotations(faults, metadata.annotations, spec)
  }
  faults.enter('spec')
  checkPodSpec(faults, spec, '')
  checkProfilesAgree(faults, metadata?.annotations, spec)
  if ((spec.ephemeralContainers ?? []).length > 0) {
    faults.forbidden('ephemeralContainers', 'ephemeral containers not allowed in pod template')
  }
  faults.leave()
}

/** `podName` is '' for a template. */
function checkPodSpec(faults: Faults, spec: PodSpec, podName: string): void {
  if (spec.terminationGracePeriodSeconds === undefined) faults.required('terminationGracePeriodSeconds')
  const volumes = checkVolumes(faults, spec.volumes, podName)
  const claims = checkResourceClaims(faults, spec.resourceClaims)
  const context = { spec, volumes, claims }
  checkContainers(faults, context)
  checkInitContainers(faults, context)
  checkEphemeralContainers(faults, context)
  faults.within('resources', spec.resources, checkPodResources, spec)
  if (spec.hostNetwork === true) checkHostNetwork(faults, spec, podName !== '')
  faults.oneOf('restartPolicy', spec.restartPolicy, restartPolicies)
  faults.oneOf('dnsPolicy', spec.dnsPolicy, dnsPolicies)
  faults.labels('nodeSelector', spec.nodeSelector)
  faults.within('securityContext', spec.securityContext, checkPodSecurityContext, spec)
  if (faults.gates.has('PodHostFieldsInSpec')) checkSharedProcesses(faults, spec)
  faults.within('affinity', spec.affinity, checkAffinity)
  checkDns(faults, spec)
  faults.each('readinessGates', spec.readinessGates, checkReadinessGate)
  faults.each('schedulingGates', spec.schedulingGates, checkSchedulingGate, spec)
  checkSpreads(faults, spec.topologySpreadConstraints)
  checkHostProcess(faults, spec)
  if (spec.hostUsers === false) checkOwnUsers(faults, spec)
  checkNames(faults, spec)
  if (spec.activeDeadlineSeconds !== undefined) checkRange(faults, 'activeDeadlineSeconds', spec.activeDeadlineSeconds, 1, int32Max)
  faults.each('tolerations', spec.tolerations, checkToleration)
  faults.each('hostAliases', spec.hostAliases, checkHostAlias)
  faults.oneOfGiven('preemptionPolicy', spec.preemptionPolicy, preemptionPolicies)
  faults.within('overhead', spec.overhead, checkOverhead)
  if (spec.os !== undefined) checkOperatingSystem(faults, spec)
  if (faults.gates.has('EnvFiles')) checkEnvFiles(faults, spec)
}

const restartPolicies = ['Always', 'OnFailure', 'Never']
const dnsPolicies = ['ClusterFirstWithHostNet', 'ClusterFirst', 'Default', 'None']
const preemptionPolicies = ['PreemptLowerPriority', 'Never']

function checkNames(faults: Faults, spec: PodSpec): void {
  faults.matchGiven('serviceAccountName', spec.serviceAccountName, dns1123SubdomainFaults)
  faults.matchGiven('nodeName', spec.nodeName, dns1123SubdomainFaults)
  faults.matchGiven('hostname', spec.hostname, dns1123LabelFaults)
  faults.matchGiven('subdomain', spec.subdomain, dns1123LabelFaults)
  if (spec.hostnameOverride !== undefined) checkOverride(faults, spec, spec.hostnameOverride)
  faults.matchGiven('priorityClassName', spec.priorityClassName, dns1123SubdomainFaults)
  if (spec.runtimeClassName !== undefined) faults.match('runtimeClassName', spec.runtimeClassName, dns1123SubdomainFaults)
}

const hostnameBytesMax = 64

function checkOverride(faults: Faults, { setHostnameAsFQDN, hostNetwork }: PodSpec, hostname: string): void {
  if (setHostnameAsFQDN === true) faults.forbidden('hostnameOverride', 'may not be specified when setHostnameAsFQDN is true')
  if (hostNetwork === true) faults.forbidden('hostnameOverride', 'may not be specified when hostNetwork is true')
  if (hostname.length > hostnameBytesMax) faults.tooLong('hostnameOverride', hostnameBytesMax)
  faults.match('hostnameOverride', hostname, dns1123SubdomainFaults)
}

function checkTokens(faults: Faults, spec: PodSpec): void {
  spec.volumes?.forEach((volume, index) => {
    volume.projected?.sources?.forEach((source, place) => {
      if (source.serviceAccountToken === undefined) return
      const path = `volumes[${index}].projected.sources[${place}].serviceAccountToken`
      faults.forbidden(path, 'must not be specified when serviceAccountName is not set')
    })
  })
}

/**
 * With `hostNetwork`, each host port must equal its container port. A template may leave the host port unset, to be
 * defaulted in the pod.
 */
function checkHostNetwork(faults: Faults, spec: PodSpec, isPod: boolean): void {
  spec.containers.forEach((container, index) => {
    container.ports?.forEach(({ hostPort = 0, containerPort = 0 }, place) => {
      if (hostPort === containerPort || (hostPort === 0 && !isPod)) return
      faults.invalid(`containers[${index}].ports[${place}].hostPort`, hostPort, 'must match `containerPort` when `hostNetwork` is true')
    })
  })
}

/** A pod with its own user namespace cannot share any other namespace with the host. The capitalization of the paths is upstream's. */
function checkOwnUsers(faults: Faults, spec: PodSpec): void {
  const detail = 'when `hostUsers` is false'
  if (spec.hostNetwork === true) faults.forbidden('hostNetwork', detail)
  if (spec.hostPID === true) faults.forbidden('HostPID', detail)
  if (spec.hostIPC === true) faults.forbidden('HostIPC', detail)
  for (const list of ['initContainers', 'containers', 'ephemeralContainers'] as const) {
    faults.each(list, spec[list], (_faults, { volumeDevices = [] }) => {
      if (volumeDevices.length > 0) faults.forbidden('volumeDevices', detail)
    })
  }
}

// The limits of the C library's resolver (`MaxDNSNameservers` and others in upstream's validation.go).
const nameserversMax = 3
const searchesMax = 32
const searchCharactersMax = 2048

function checkDns(faults: Faults, { dnsPolicy, dnsConfig }: PodSpec): void {
  if (dnsPolicy === 'None') {
    if (dnsConfig === undefined) return faults.required('dnsConfig', 'must provide `dnsConfig` when `dnsPolicy` is None')
    if ((dnsConfig.nameservers ?? []).length === 0) {
      return faults.required('dnsConfig.nameservers', 'must provide at least one DNS nameserver when `dnsPolicy` is None')
    }
  }
  if (dnsConfig === undefined) return
  const { nameservers = [], searches = [], options } = dnsConfig
  faults.enter('dnsConfig')
  if (nameservers.length > nameserversMax) {
    faults.invalid('nameservers', nameservers, `must not have more than ${nameserversMax} nameservers`)
  }
  faults.each('nameservers', nameservers, (_faults, address) => checkIP(faults, '', address))
  if (searches.length > searchesMax) faults.invalid('searches', searches, `must not have more than ${searchesMax} search paths`)
  if (searches.join(' ').length > searchCharactersMax) {
    const detail = `must not have more than ${searchCharactersMax} characters (including spaces) in the search list`
    faults.invalid('searches', searches, detail)
  }
  faults.each('searches', searches, checkSearch)
  options?.forEach(({ name }, index) => {
    if (!name) faults.required(`options[${index}]`, 'must not be empty')
  })
  faults.leave()
}

function checkSearch(faults: Faults, search: string): void {
  if (search !== '.') faults.match('', search.endsWith('.') ? search.slice(0, -1) : search, searchDomainFaults)
}

function checkReadinessGate(faults: Faults, { conditionType = '' }: { conditionType?: string }): void {
  faults.match('conditionType', conditionType, qualifiedNameFaults)
}

function checkSchedulingGate(faults: Faults, { name = '' }: { name?: string }, { schedulingGates = [] }: PodSpec, index: number): void {
  faults.match('', name, qualifiedNameFaults)
  if (faults.isRepeated(schedulingGates, index, gate => gate.name)) faults.duplicate('', name)
}

function checkHostAlias(faults: Faults, { ip, hostnames }: { ip?: string; hostnames?: readonly string[] }): void {
  checkIP(faults, 'ip', ip)
  faults.each('hostnames', hostnames, (_faults, name) => faults.match('', name, dns1123SubdomainFaults))
}

// Warns about settings in a pod or template that are accepted but probably do not do what their author intends
// (pkg/api/pod/warnings.go).

import { dns1123LabelErrors, field, type ObjectMeta, parseQuantity } from '../../object/index.js'
import { WarningCollector } from '../warnings.js'
import { annotatedContainers, appArmorWarning } from './convert-app-armor-annotations.js'
import type {
  Container,
  NodeSelectorTerm,
  Pod,
  PodAffinity,
  PodAffinityTerm,
  PodSpec,
  PodTemplateSpec,
  ResourceList
} from './pod-spec-interfaces.js'
import { appArmorPrefix, seccompPod, seccompPrefix } from './pod-spec-validation/annotations.js'
import { warnOfPorts } from './pod-spec-validation/port-warnings.js'
import { warnOfVolume } from './pod-spec-validation/volume-warnings.js'

const { quote } = field
const noWarnings: readonly string[] = []

/** Only new pods get warnings: people rarely update pods, and controllers do not read warnings. */
export function podWarnings(pod: Pod, oldPod: Pod | undefined): readonly string[] {
  if (oldPod !== undefined) return noWarnings
  const warnings = new WarningCollector()
  warnOfName(warnings, pod.metadata.name, "this is used in the Pod's hostname")
  warnOfSpec(warnings, pod.spec, pod.metadata)
  return warnings.messages
}

export function podStatusWarnings({ status }: Pod): readonly string[] {
  const warnings = new WarningCollector('status')
  for (const list of ['podIPs', 'hostIPs'] as const)
    warnings.each(list, status?.[list], (_warnings, { ip }) => warnings.checkAddress('ip', ip))
  return warnings.messages
}

/**
 * Returns the warnings for a workload's pod template. The name of a new workload is also checked, because it becomes
 * part of its pods' names.
 */
export function workloadWarnings(
  name: string | undefined,
  template: PodTemplateSpec,
  isNew: boolean
): readonly string[] {
  const warnings = new WarningCollector()
  if (isNew) warnOfPodNames(warnings, name)
  warnings.within('spec.template', template, warnOfTemplate)
  return warnings.messages
}

/** Warns if the name of an object that passes its name on to pods is not a DNS label. */
export const warnOfPodNames = (warnings: WarningCollector, name: string | undefined): void =>
  warnOfName(warnings, name, 'this is used in Pod names and hostnames')

/** The collector must already be positioned at the template. */
export function warnOfTemplate(warnings: WarningCollector, template: PodTemplateSpec): void {
  for (const { name } of annotatedContainers(template.spec, template.metadata?.annotations)) {
    warnings.warn(`metadata.annotations[${appArmorPrefix}${name}]`, appArmorWarning)
  }
  warnOfSpec(warnings, template.spec, template.metadata ?? {})
}

function warnOfName(warnings: WarningCollector, name = '', usage: string): void {
  const errors = dns1123LabelErrors(name)
  if (errors.length === 0) return
  warnings.warn(
    'metadata.name',
    `${usage}, which can result in surprising behavior; a DNS label is recommended: [${errors.join(' ')}]`
  )
}

type Annotations = Readonly<Record<string, string>>

function warnOfSpec(warnings: WarningCollector, spec: PodSpec, { annotations }: ObjectMeta): void {
  if (annotations !== undefined) warnings.within('metadata.annotations', annotations, warnOfAnnotations, spec)
  warnings.enter('spec')
  warnOfScheduling(warnings, spec)
  warnings.each('volumes', spec.volumes, warnOfVolume)
  warnOfLists(warnings, spec)
  warnOfFractions(warnings, 'overhead', spec.overhead)
  warnings.each('initContainers', spec.initContainers, warnOfContainer)
  warnings.each('containers', spec.containers, warnOfContainer)
  warnOfPorts(warnings, spec)
  warnings.checkAddresses('dnsConfig.nameservers', spec.dnsConfig?.nameservers)
  warnings.each('hostAliases', spec.hostAliases, (_warnings, { ip }) => warnings.checkAddress('ip', ip))
  warnings.leave()
}

// Annotations -------------------------------------------------------------------------------------

const seccompDeprecation = 'non-functional in v1.27+; use the "seccompProfile" field instead'
const deprecatedAnnotations: Readonly<Record<string, string>> = {
  'scheduler.alpha.kubernetes.io/critical-pod': 'non-functional in v1.16+; use the "priorityClassName" field instead',
  'security.alpha.kubernetes.io/sysctls': 'non-functional in v1.11+; use the "sysctls" field instead',
  'security.alpha.kubernetes.io/unsafe-sysctls': 'non-functional in v1.11+; use the "sysctls" field instead'
}

function warnOfAnnotations(warnings: WarningCollector, annotations: Annotations, spec: PodSpec): void {
  for (const name in annotations) {
    const deprecation = Object.hasOwn(deprecatedAnnotations, name) ? deprecatedAnnotations[name] : undefined
    if (deprecation !== undefined) warnings.warn(`[${name}]`, deprecation)
  }
  if (spec.securityContext?.seccompProfile === undefined && Object.hasOwn(annotations, seccompPod)) {
    warnings.warn(`[${seccompPod}]`, seccompDeprecation)
  }
  for (const { name, securityContext } of [...(spec.initContainers ?? []), ...spec.containers]) {
    if (securityContext?.seccompProfile === undefined && Object.hasOwn(annotations, seccompPrefix + name)) {
      warnings.warn(`[${seccompPrefix}${name}]`, seccompDeprecation)
    }
  }
}

// Scheduling --------------------------------------------------------------------------------------

export const deprecatedLabels = new Map([
  ['beta.kubernetes.io/arch', 'deprecated since v1.14; use "kubernetes.io/arch" instead'],
  ['beta.kubernetes.io/os', 'deprecated since v1.14; use "kubernetes.io/os" instead'],
  ['failure-domain.beta.kubernetes.io/region', 'deprecated since v1.17; use "topology.kubernetes.io/region" instead'],
  ['failure-domain.beta.kubernetes.io/zone', 'deprecated since v1.17; use "topology.kubernetes.io/zone" instead'],
  ['beta.kubernetes.io/instance-type', 'deprecated since v1.17; use "node.kubernetes.io/instance-type" instead'],
  ['app.kubernetes.io/created-by', 'deprecated since v1.19'],
  ['scheduler.alpha.kubernetes.io/preferAvoidPods', 'deprecated since v1.22; use Taints and Tolerations instead'],
  ['node-role.kubernetes.io/master', 'use "node-role.kubernetes.io/control-plane" instead']
])

const matchesNothing = 'a null labelSelector results in matching no pod'
const required = 'requiredDuringSchedulingIgnoredDuringExecution'
const preferred = 'preferredDuringSchedulingIgnoredDuringExecution'

function warnOfScheduling(warnings: WarningCollector, spec: PodSpec): void {
  for (const key in spec.nodeSelector) {
    const deprecation = deprecatedLabels.get(key)
    if (deprecation !== undefined) warnings.warn(`nodeSelector[${key}]`, deprecation)
  }
  warnings.each(
    'topologySpreadConstraints',
    spec.topologySpreadConstraints,
    (_warnings, { topologyKey, labelSelector }) => {
      const deprecation = deprecatedLabels.get(topologyKey)
      if (deprecation !== undefined) warnings.warn('topologyKey', `${topologyKey} is ${deprecation}`)
      if (labelSelector === undefined) warnings.warn('labelSelector', matchesNothing)
    }
  )
  if (spec.affinity === undefined) return
  const { nodeAffinity, podAffinity, podAntiAffinity } = spec.affinity
  warnings.enter('affinity')
  warnings.each(`nodeAffinity.${required}.nodeSelectorTerms`, nodeAffinity?.[required]?.nodeSelectorTerms, warnOfTerm)
  warnings.each(`nodeAffinity.${preferred}`, nodeAffinity?.[preferred], (_warnings, { preference }) => {
    warnings.within('preference', preference, warnOfTerm)
  })
  warnings.within('podAffinity', podAffinity, warnOfAffinity)
  warnings.within('podAntiAffinity', podAntiAffinity, warnOfAffinity)
  warnings.leave()
}

export function warnOfTerm(warnings: WarningCollector, { matchExpressions }: NodeSelectorTerm): void {
  matchExpressions?.forEach(({ key }, index) => {
    const deprecation = deprecatedLabels.get(key)
    if (deprecation !== undefined) warnings.warn(`matchExpressions[${index}].key`, `${key} is ${deprecation}`)
  })
}

function warnOfAffinity(warnings: WarningCollector, affinity: PodAffinity): void {
  warnings.each(required, affinity[required], warnOfSelector)
  warnings.each(preferred, affinity[preferred], (_warnings, { podAffinityTerm }) => {
    warnings.within('podAffinityTerm', podAffinityTerm, warnOfSelector)
  })
}

function warnOfSelector(warnings: WarningCollector, { labelSelector }: PodAffinityTerm): void {
  if (labelSelector === undefined) warnings.warn('labelSelector', matchesNothing)
}

// Lists and containers ----------------------------------------------------------------------------

function warnOfLists(warnings: WarningCollector, { hostAliases, imagePullSecrets }: PodSpec): void {
  const addresses = new Set<string>()
  warnings.each('hostAliases', hostAliases, (_warnings, { ip }) => {
    if (addresses.has(ip)) warnings.warn('ip', `duplicate ip ${quote(ip)}`)
    addresses.add(ip)
  })
  const secrets = new Set<string>()
  warnings.each('imagePullSecrets', imagePullSecrets, (_warnings, { name = '' }) => {
    if (secrets.has(name)) warnings.warn('name', `duplicate name ${quote(name)}`)
    secrets.add(name)
  })
  warnings.each('imagePullSecrets', imagePullSecrets, (_warnings, { name = '' }) => {
    if (name === '') warnings.warn('name', 'invalid empty name ""')
  })
}

function warnOfContainer(warnings: WarningCollector, { resources, env }: Container): void {
  warnOfFractions(warnings, 'resources.limits', resources?.limits)
  warnOfFractions(warnings, 'resources.requests', resources?.requests)
  if (env === undefined || env.length < 2) return
  const seen = new Set<string>()
  env.forEach(({ name, value = '', valueFrom }, index) => {
    const reference = `$(${name})`
    // A redefinition may build on the previous value, as in PATH=$(PATH):/more.
    const extendsPrevious = valueFrom === undefined && value !== reference && value.includes(reference)
    if (seen.has(name) && !extendsPrevious) {
      warnings.warn(
        `env[${index}]`,
        `hides previous definition of ${quote(name)}, which may be dropped when using apply`
      )
    }
    seen.add(name)
  })
}

const countedInBytes = ['memory', 'ephemeral-storage']

function warnOfFractions(warnings: WarningCollector, name: string, list: ResourceList | undefined): void {
  if (list === undefined) return
  for (const resource of countedInBytes) warnOfFractionalBytes(warnings, `${name}[${resource}]`, list[resource])
}

/** Warns if a quantity of bytes is not an integer. */
export function warnOfFractionalBytes(warnings: WarningCollector, name: string, text: string | undefined): void {
  if (text === undefined || !text.endsWith('m')) return
  const parsed = parseQuantity(text)
  if (!parsed.ok || parsed.quantity.nano % 1_000_000_000n === 0n) return
  warnings.warn(name, `fractional byte value ${quote(text)} is invalid, must be an integer`)
}

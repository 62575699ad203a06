// Applies upstream's versioned defaults to a PodSpec (pkg/apis/core/v1/defaults.go), and sets the fields that its
// conversions always write. The functions modify their argument in place and are idempotent.

import { defaultGates } from '../../feature-gates/index.js'
import {
  canonicalQuantity,
  formatQuantity,
  isCanonicalQuantity,
  parseQuantity,
  roundUpToMilli
} from '../../object/index.js'
import { defaultPodResources } from './pod-resource-defaults.js'
import type {
  Container,
  DownwardFile,
  EnvVar,
  LifecycleHandler,
  Pod,
  PodSpec,
  PodTemplateSpec,
  Probe,
  ProjectedSource,
  ResourceList,
  ResourceRequirements,
  Toleration,
  Volume
} from './pod-spec-interfaces.js'

const fileMode = 0o644
const hourSeconds = 3600

/** Includes the defaults that apply only to pods and not to pod templates. */
export function defaultPod(pod: Pod, gates = defaultGates): void {
  pod.spec ??= { containers: [] }
  defaultPodSpec(pod.spec)
  const containers = [...pod.spec.containers, ...(pod.spec.initContainers ?? [])]
  for (const { resources } of containers) if (resources !== undefined) requestsFromLimits(resources)
  if (!gates.has('PodLevelResourcesFixDefaulting')) defaultPodResources(pod.spec)
  pod.spec.enableServiceLinks ??= true
  if (pod.spec.hostNetwork !== true) return
  for (const port of containers.flatMap(container => container.ports ?? [])) {
    if (!port.hostPort) port.hostPort = port.containerPort
  }
}

export function defaultPodTemplate(template: PodTemplateSpec): void {
  template.metadata ??= {}
  template.spec ??= { containers: [] }
  defaultPodSpec(template.spec)
}

export function defaultPodSpec(spec: PodSpec): void {
  spec.containers ??= []
  spec.dnsPolicy ||= 'ClusterFirst'
  spec.restartPolicy ||= 'Always'
  spec.securityContext ??= {}
  spec.terminationGracePeriodSeconds ??= 30
  if (spec.terminationGracePeriodSeconds < 0) spec.terminationGracePeriodSeconds = 1
  spec.schedulerName ||= 'default-scheduler'
  // The deprecated name of the field is kept in step with the new one, as upstream's conversion does.
  const account = spec.serviceAccountName || spec.serviceAccount
  if (account) Object.assign(spec, { serviceAccountName: account, serviceAccount: account })
  for (const container of [...spec.containers, ...(spec.initContainers ?? []), ...(spec.ephemeralContainers ?? [])]) {
    defaultContainer(container)
  }
  for (const volume of spec.volumes ?? []) defaultVolume(volume)
  if (spec.overhead !== undefined) roundResources(spec.overhead)
  if (spec.resources !== undefined) roundRequirements(spec.resources)
}

/**
 * Adds the tolerations of the DefaultTolerationSeconds admission plugin, which let a pod stay for five minutes on a
 * node that is not ready or unreachable. Returns the same list if none is missing.
 */
export function defaultTolerations(tolerations: readonly Toleration[] | undefined): readonly Toleration[] {
  const existing = tolerations ?? []
  const added = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable']
    .filter(key => !existing.some(toleration => toleratesKey(toleration, key)))
    .map(key => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 300 }))
  return added.length === 0 ? existing : [...existing, ...added]
}

/**
 * Rounds quantities up to thousandths and formats them canonically. Invalid quantities are left for validation to
 * report.
 */
export function roundResources(resources: ResourceList): void {
  for (const name in resources) {
    const amount: unknown = resources[name]
    // These quantities are never finer than thousandths, so they need no rounding.
    if (typeof amount === 'string' && isCanonicalQuantity(amount)) continue
    const parsed = parseQuantity(String(amount))
    if (parsed.ok) resources[name] = formatQuantity(roundUpToMilli(parsed.quantity))
  }
}

/**
 * Returns `Always` if the image has the tag `latest`, or has neither a tag nor a digest. Otherwise, or if the reference
 * is malformed, it returns `IfNotPresent`.
 */
export function defaultPullPolicy(image: string): string {
  const parts = imageReferencePattern.exec(image)?.groups
  if (parts === undefined) return 'IfNotPresent'
  const { tag, digest } = parts
  return (tag ?? (digest === undefined ? 'latest' : '')) === 'latest' ? 'Always' : 'IfNotPresent'
}

// Matches [host[:port]/]path[:tag][@digest], as github.com/distribution/reference does. A path has no capital letters.
// The text before the first slash is a host only if it is localhost or has a dot, a colon or a capital letter.
const imageReferencePattern =
  /^(?:(?:localhost|(?=[^/]*[.:A-Z])[A-Za-z0-9][A-Za-z0-9.-]*)(?::\d+)?\/)?[a-z0-9]+(?:(?:[._]|__|-+|\/)[a-z0-9]+)*(?::(?<tag>\w[\w.-]{0,127}))?(?:@(?<digest>[A-Za-z][\w+.-]*:[0-9a-fA-F]{32,}))?$/

function toleratesKey(toleration: Toleration, key: string): boolean {
  const keyMatches = toleration.key === key || (toleration.key ?? '') === ''
  const effectMatches = toleration.effect === 'NoExecute' || (toleration.effect ?? '') === ''
  return keyMatches && effectMatches
}

function defaultContainer(container: Container): void {
  container.imagePullPolicy ||= defaultPullPolicy(container.image ?? '')
  container.terminationMessagePath ||= '/dev/termination-log'
  container.terminationMessagePolicy ||= 'File'
  container.resources ??= {}
  roundRequirements(container.resources)
  for (const port of container.ports ?? []) port.protocol ||= 'TCP'
  for (const variable of container.env ?? []) defaultEnv(variable)
  for (const probe of [container.livenessProbe, container.readinessProbe, container.startupProbe]) {
    if (probe !== undefined) defaultProbe(probe)
  }
  for (const handler of [container.lifecycle?.postStart, container.lifecycle?.preStop])
    if (handler !== undefined) defaultHandler(handler)
}

function defaultEnv(variable: EnvVar): void {
  const { fieldRef, resourceFieldRef, fileKeyRef } = variable.valueFrom ?? {}
  if (fileKeyRef !== undefined) fileKeyRef.optional ??= false
  if (fieldRef !== undefined) fieldRef.apiVersion ||= 'v1'
  if (resourceFieldRef !== undefined)
    resourceFieldRef.divisor = canonicalQuantity(String(resourceFieldRef.divisor ?? '0'))
}

function defaultProbe(probe: Probe): void {
  probe.timeoutSeconds ||= 1
  probe.periodSeconds ||= 10
  probe.successThreshold ||= 1
  probe.failureThreshold ||= 3
  if (probe.grpc !== undefined) probe.grpc.service ??= ''
  defaultHandler(probe)
}

function defaultHandler(handler: LifecycleHandler): void {
  if (handler.httpGet === undefined) return
  handler.httpGet.path ||= '/'
  handler.httpGet.scheme ||= 'HTTP'
}

function requestsFromLimits(resources: ResourceRequirements): void {
  if (resources.limits === undefined) return
  resources.requests = { ...resources.limits, ...resources.requests }
}

function roundRequirements(resources: ResourceRequirements): void {
  if (resources.limits !== undefined) roundResources(resources.limits)
  if (resources.requests !== undefined) roundResources(resources.requests)
}

// The constant default values of volume sources, by source and field.
const sourceDefaults = new Map<string, Readonly<Record<string, unknown>>>(
  Object.entries({
    secret: { defaultMode: fileMode },
    configMap: { defaultMode: fileMode },
    downwardAPI: { defaultMode: fileMode },
    projected: { defaultMode: fileMode },
    hostPath: { type: '' },
    iscsi: { iscsiInterface: 'default' },
    rbd: { pool: 'rbd', user: 'admin', keyring: '/etc/ceph/keyring' },
    azureDisk: { cachingMode: 'ReadWrite', kind: 'Shared', fsType: 'ext4', readOnly: false },
    scaleIO: { storageMode: 'ThinProvisioned', fsType: 'xfs' }
  })
)

function hasSource(volume: Volume): boolean {
  for (const name in volume) if (name !== 'name' && volume[name] !== undefined) return true
  return false
}

function defaultVolume(volume: Volume): void {
  if (!hasSource(volume)) volume.emptyDir = {}
  defaultSources(volume)
  if (volume.emptyDir?.sizeLimit !== undefined)
    volume.emptyDir.sizeLimit = canonicalQuantity(String(volume.emptyDir.sizeLimit))
  if (volume.image !== undefined) volume.image.pullPolicy ||= defaultPullPolicy(volume.image.reference ?? '')
  const claim = volume.ephemeral?.volumeClaimTemplate
  if (claim !== undefined) {
    claim.metadata ??= {}
    claim.spec ??= {}
    claim.spec.volumeMode ??= 'Filesystem'
  }
  for (const file of volume.downwardAPI?.items ?? []) defaultDownwardFile(file)
  for (const source of volume.projected?.sources ?? []) defaultProjectedSource(source)
}

/** Accepts a volume or a PersistentVolume spec, which holds its source among other fields. */
export function defaultSources(volume: Record<string, unknown>): void {
  for (const source in volume) {
    const fields = sourceDefaults.get(source)
    const value = volume[source] as Record<string, unknown> | undefined
    if (value !== undefined) for (const field in fields) value[field] ??= fields[field]
  }
}

function defaultDownwardFile(file: DownwardFile): void {
  if (file.fieldRef !== undefined) file.fieldRef.apiVersion ||= 'v1'
  if (file.resourceFieldRef !== undefined)
    file.resourceFieldRef.divisor = canonicalQuantity(String(file.resourceFieldRef.divisor ?? '0'))
}

function defaultProjectedSource(source: ProjectedSource): void {
  if (source.serviceAccountToken !== undefined) source.serviceAccountToken.expirationSeconds ??= hourSeconds
  for (const file of source.downwardAPI?.items ?? []) defaultDownwardFile(file)
}

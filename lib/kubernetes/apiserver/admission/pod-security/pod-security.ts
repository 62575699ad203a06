// The PodSecurity plugin applies the Pod Security Standards that a namespace selects with its
// `pod-security.kubernetes.io/…` labels.
//
// A violating pod is rejected or causes a warning. A Deployment or other workload only causes a warning, because
// enforcement applies to its pods.

import type { Flow } from '../../../../runtime/actor/index.js'
import { minorOf, versionOf } from '../../../feature-gates/index.js'
import { namespaceKind, type Pod, type PodTemplateSpec, podKind } from '../../../kinds/index.js'
import { type ApiObject, errors } from '../../../object/index.js'
import { addWarnings, type ResourceCall } from '../../request/resource-request-and-response.js'
import { entriesOf, findEntry } from '../../storage/cache-lookup.js'
import type { CacheReader } from '../../storage/storage-dependencies.js'
import { admissionForbidden } from '../forbidden-errors.js'
import type { Admission, AdmissionPlugin } from '../plugin.js'
import { baselineChecks } from './baseline.js'
import type { PodSecurityCheck, PodSecurityViolation } from './check.js'
import {
  formatStandard,
  isStricter,
  type NamespacePolicy,
  type PodSecurityStandard,
  policyOf
} from './parse-namespace-labels.js'
import { restrictedChecks } from './restricted.js'

const operations = ['CREATE', 'UPDATE'] as const
const annotationPrefix = 'pod-security.kubernetes.io/'

export const podSecurity: AdmissionPlugin = {
  name: 'PodSecurity',
  handles: [
    {
      operations,
      group: '',
      resources: ['namespaces', 'pods', 'pods/ephemeralcontainers', 'podtemplates', 'replicationcontrollers']
    },
    { operations, group: 'apps', resources: ['daemonsets', 'deployments', 'replicasets', 'statefulsets'] },
    { operations, group: 'batch', resources: ['cronjobs', 'jobs'] }
  ],
  validate(reader, admission) {
    const { call, object, old } = admission
    if (object === undefined) return undefined
    if (call.target.resource === 'namespaces') return checkNamespace(reader, admission, object)
    const isPod = call.target.resource === 'pods'
    if (isPod && old !== undefined && !changesImages(object as Pod, old as Pod)) return undefined
    return checkPod(reader, call, object, isPod)
  }
}

function* checkPod(reader: CacheReader, call: ResourceCall, object: ApiObject, isPod: boolean): Flow<void> {
  const namespace = yield* findEntry(reader, namespaceKind, call.target.namespace)
  const policy = policyOf(namespace?.labels)
  const pod = policy === undefined ? undefined : podOf(object)
  const { auditRecord } = call
  if (isPod)
    auditRecord?.annotate(
      `${annotationPrefix}enforce-policy`,
      policy === undefined ? 'privileged:latest' : formatStandard(policy.enforce)
    )
  if (policy === undefined || pod === undefined) return
  const auditViolations = auditRecord === undefined ? none : evaluateStandard(reader, policy.audit, pod)
  if (auditViolations.length > 0) {
    const message = `would violate PodSecurity ${JSON.stringify(formatStandard(policy.audit))}: ${formatViolations(auditViolations)}`
    auditRecord?.annotate(`${annotationPrefix}audit-violations`, message)
  }
  if (isPod) {
    const found = evaluateStandard(reader, policy.enforce, pod)
    if (found.length > 0) {
      const message = `violates PodSecurity ${JSON.stringify(formatStandard(policy.enforce))}: ${formatViolations(found)}`
      throw admissionForbidden({ call, object }, message)
    }
  }
  const warnViolations = evaluateStandard(reader, policy.warn, pod)
  if (warnViolations.length > 0)
    addWarnings(call, [
      `would violate PodSecurity ${JSON.stringify(formatStandard(policy.warn))}: ${formatViolations(warnViolations)}`
    ])
}

interface WithTemplate {
  readonly template?: PodTemplateSpec
  readonly spec?: {
    readonly template?: PodTemplateSpec
    readonly jobTemplate?: { readonly spec?: { readonly template?: PodTemplateSpec } }
  }
}

/** Returns the pod itself, or a workload's pod template. */
function podOf(object: ApiObject): PodTemplateSpec | undefined {
  if (object.kind === 'Pod') return object as Pod
  const { template, spec } = object as WithTemplate
  return template ?? spec?.template ?? spec?.jobTemplate?.spec?.template
}

/** Images are the only mutable part of a pod that matters here. */
function changesImages({ spec }: Pod, { spec: old }: Pod): boolean {
  const images = ({ containers, initContainers = [], ephemeralContainers = [] }: Pod['spec']): string =>
    JSON.stringify(
      [containers, initContainers, ephemeralContainers].map(list => list.map(({ name, image }) => [name, image]))
    )
  return images(spec) !== images(old)
}

// Rules --------------------------------------------------------------------------------------------

const idOf = ({ id }: PodSecurityCheck): string => id
const byId = (a: PodSecurityCheck, b: PodSecurityCheck): number => (idOf(a) < idOf(b) ? -1 : 1)
const baseline = baselineChecks.toSorted(byId)
const restricted = restrictedChecks.toSorted(byId)

function evaluateStandard(
  { gates }: CacheReader,
  { level, minor: requestedMinor }: PodSecurityStandard,
  pod: PodTemplateSpec
): readonly PodSecurityViolation[] {
  if (level === 'privileged') return none
  const minor = Math.min(requestedMinor, minorOf(versionOf(gates)))
  const applies = ({ since = 0, until }: PodSecurityCheck): boolean =>
    since <= minor && (until === undefined || minor < until)
  const restrictedOnly = level === 'restricted' ? restricted.filter(applies) : []
  const replaced = new Set(restrictedOnly.flatMap(({ replaces = [] }) => replaces))
  const checks = [...baseline.filter(check => applies(check) && !replaced.has(check.id)), ...restrictedOnly]
  return checks.flatMap(({ check }) => check(pod, minor) ?? [])
}

const none: readonly PodSecurityViolation[] = []

const formatViolations = (found: readonly PodSecurityViolation[]): string =>
  found.map(({ reason, detail }) => (detail === '' ? reason : `${reason} (${detail})`)).join(', ')

// Namespaces ---------------------------------------------------------------------------------------

const podsCheckedMax = 3_000

/**
 * Validates the namespace's labels. If the enforced level becomes stricter or its version changes, warns about existing
 * pods that would no longer be admitted.
 */
function checkNamespace(reader: CacheReader, { call, old }: Admission, namespace: ApiObject): void {
  const policy = policyOf(namespace.metadata.labels)
  const oldPolicy = old === undefined ? undefined : policyOf(old.metadata.labels)
  if (policy === undefined) return
  if (
    policy.labelErrors.length > 0 &&
    JSON.stringify(policy.labelErrors) !== JSON.stringify(oldPolicy?.labelErrors ?? [])
  ) {
    throw errors.invalid(call.resource.groupKind, namespace.metadata.name ?? '', policy.labelErrors)
  }
  if (old !== undefined && needsPodRecheck(policy, oldPolicy))
    addWarnings(call, warningsForExistingPods(reader, namespace.metadata.name ?? '', policy.enforce))
}

function needsPodRecheck({ enforce }: NamespacePolicy, oldPolicy: NamespacePolicy | undefined): boolean {
  if (enforce.level === 'privileged') return false
  return oldPolicy === undefined || isStricter(enforce, oldPolicy.enforce) || enforce.minor !== oldPolicy.enforce.minor
}

function warningsForExistingPods(reader: CacheReader, namespace: string, standard: PodSecurityStandard): string[] {
  const entries = entriesOf(reader, podKind, namespace)
  const names = new Map<string, string[]>() // The pod names, grouped by their violations.
  for (const entry of entries.slice(0, podsCheckedMax)) {
    const pod = entry.object() as Pod
    const message = evaluateStandard(reader, standard, pod)
      .map(({ reason }) => reason)
      .join(', ')
    if (message !== '') names.getOrInsert(message, []).push(pod.metadata.name ?? '')
  }
  const lines = [...names].map(([message, [first = '', ...others]]) => {
    const more = others.length === 0 ? '' : ` (and ${others.length} other ${others.length === 1 ? 'pod' : 'pods'})`
    return `${first}${more}: ${message}`
  })
  const uncheckedCount = entries.length - podsCheckedMax
  const partial = `new PodSecurity enforce level only checked against the first ${podsCheckedMax} of ${entries.length} existing pods`
  const head = `existing pods in namespace ${JSON.stringify(namespace)} violate the new PodSecurity enforce level ${JSON.stringify(formatStandard(standard))}`
  return [...(uncheckedCount > 0 ? [partial] : []), ...(lines.length > 0 ? [head, ...lines.sort()] : [])]
}

// The PodSecurity plugin applies the Pod Security Standards that a namespace selects with its
// `pod-security.kubernetes.io/…` labels.
//
// A violating pod is rejected or causes a warning. A Deployment or other workload only causes a warning, because
// enforcement applies to its pods.

import type { Flow } from '../../../../runtime/actor/index.js'
import { minorOf, versionOf } from '../../../gates/index.js'
import { namespaceKind, type Pod, type PodTemplateSpec, podKind } from '../../../kinds/index.js'
import { type ApiObject, errors } from '../../../object/index.js'
import { type Call, warn } from '../../request/call.js'
import { entriesOf, findEntry } from '../../storage/lookup.js'
import type { CacheReader } from '../../storage/storage.js'
import type { Admission, Plugin } from '../plugin.js'
import { refusal } from '../refusal.js'
import { baselineChecks } from './baseline.js'
import type { Check, Fault } from './check.js'
import { formatStandard, isStricter, type Policy, policyOf, type Standard } from './policy.js'
import { restrictedChecks } from './restricted.js'

const operations = ['CREATE', 'UPDATE'] as const
const annotationPrefix = 'pod-security.kubernetes.io/'

export const podSecurity: Plugin = {
  name: 'PodSecurity',
  handles: [
    { operations, group: '', resources: ['namespaces', 'pods', 'pods/ephemeralcontainers', 'podtemplates', 'replicationcontrollers'] },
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

function* checkPod(reader: CacheReader, call: Call, object: ApiObject, isPod: boolean): Flow<void> {
  const namespace = yield* findEntry(reader, namespaceKind, call.target.namespace)
  const policy = policyOf(namespace?.labels)
  const pod = policy === undefined ? undefined : podOf(object)
  const { audited } = call
  if (isPod)
    audited?.annotate(`${annotationPrefix}enforce-policy`, policy === undefined ? 'privileged:latest' : formatStandard(policy.enforce))
  if (policy === undefined || pod === undefined) return
  const noted = audited === undefined ? none : faultsOf(reader, policy.audit, pod)
  if (noted.length > 0) {
    const why = `would violate PodSecurity ${JSON.stringify(formatStandard(policy.audit))}: ${texts(noted)}`
    audited?.annotate(`${annotationPrefix}audit-violations`, why)
  }
  if (isPod) {
    const faults = faultsOf(reader, policy.enforce, pod)
    if (faults.length > 0) {
      const why = `violates PodSecurity ${JSON.stringify(formatStandard(policy.enforce))}: ${texts(faults)}`
      throw refusal({ call, object }, why)
    }
  }
  const doubts = faultsOf(reader, policy.warn, pod)
  if (doubts.length > 0) warn(call, [`would violate PodSecurity ${JSON.stringify(formatStandard(policy.warn))}: ${texts(doubts)}`])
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
    JSON.stringify([containers, initContainers, ephemeralContainers].map(list => list.map(({ name, image }) => [name, image])))
  return images(spec) !== images(old)
}

// Rules --------------------------------------------------------------------------------------------

const idOf = ({ id }: Check): string => id
const byId = (a: Check, b: Check): number => (idOf(a) < idOf(b) ? -1 : 1)
const baseline = [...baselineChecks].sort(byId)
const restricted = [...restrictedChecks].sort(byId)

function faultsOf({ gates }: CacheReader, { level, minor: wanted }: Standard, pod: PodTemplateSpec): readonly Fault[] {
  if (level === 'privileged') return none
  const minor = Math.min(wanted, minorOf(versionOf(gates)))
  const counts = ({ since = 0, until }: Check): boolean => since <= minor && (until === undefined || minor < until)
  const above = level === 'restricted' ? restricted.filter(counts) : []
  const replaced = new Set(above.flatMap(({ replaces = [] }) => replaces))
  const checks = [...baseline.filter(check => counts(check) && !replaced.has(check.id)), ...above]
  return checks.flatMap(({ check }) => check(pod, minor) ?? [])
}

const none: readonly Fault[] = []

const texts = (faults: readonly Fault[]): string =>
  faults.map(({ reason, detail }) => (detail === '' ? reason : `${reason} (${detail})`)).join(', ')

// Namespaces ---------------------------------------------------------------------------------------

const podsCheckedMax = 3_000

/** Validates the namespace's labels. If enforcement becomes stricter, warns about existing pods that would no longer be admitted. */
function checkNamespace(reader: CacheReader, { call, old }: Admission, namespace: ApiObject): void {
  const policy = policyOf(namespace.metadata.labels)
  const before = old === undefined ? undefined : policyOf(old.metadata.labels)
  if (policy === undefined) return
  if (policy.faults.length > 0 && JSON.stringify(policy.faults) !== JSON.stringify(before?.faults ?? [])) {
    throw errors.invalid(call.resource.groupKind, namespace.metadata.name ?? '', policy.faults)
  }
  if (old !== undefined && isRaised(policy, before)) warn(call, violations(reader, namespace.metadata.name ?? '', policy.enforce))
}

function isRaised({ enforce }: Policy, before: Policy | undefined): boolean {
  if (enforce.level === 'privileged') return false
  return before === undefined || isStricter(enforce, before.enforce) || enforce.minor !== before.enforce.minor
}

function violations(reader: CacheReader, namespace: string, standard: Standard): string[] {
  const entries = entriesOf(reader, podKind, namespace)
  const names = new Map<string, string[]>() // The pod names, grouped by their violations.
  for (const entry of entries.slice(0, podsCheckedMax)) {
    const pod = entry.object() as Pod
    const why = faultsOf(reader, standard, pod)
      .map(({ reason }) => reason)
      .join(', ')
    if (why !== '') names.set(why, [...(names.get(why) ?? []), pod.metadata.name ?? ''])
  }
  const lines = [...names].map(([why, [first = '', ...others]]) => {
    const more = others.length === 0 ? '' : ` (and ${others.length} other ${others.length === 1 ? 'pod' : 'pods'})`
    return `${first}${more}: ${why}`
  })
  const unseen = entries.length - podsCheckedMax
  const partial = `new PodSecurity enforce level only checked against the first ${podsCheckedMax} of ${entries.length} existing pods`
  const head = `existing pods in namespace ${JSON.stringify(namespace)} violate the new PodSecurity enforce level ${JSON.stringify(formatStandard(standard))}`
  return [...(unseen > 0 ? [partial] : []), ...(lines.length > 0 ? [head, ...lines.sort()] : [])]
}

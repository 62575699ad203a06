// Pure functions that compute the conditions of a terminating namespace from the content that remains in it. The
// conditions and messages match upstream.

import type { Cause } from '../../../runtime/actor/index.js'
import { type ApiObject, type Condition, findCondition, formatTime, parseTime } from '../../object/index.js'
import type { DiscoveredResource } from '../discovery.js'

export interface RemainingObjects {
  readonly resource: DiscoveredResource
  readonly objects: readonly ApiObject[]
}

export interface NamespaceContentReport {
  readonly discoveryFailures: readonly string[]
  readonly deletionFailures: readonly string[]
  /** The causes of the first of the deletion failures. */
  readonly causes?: readonly Cause[] | undefined
  readonly remaining: readonly RemainingObjects[]
}

const conditionTypes = ['discovery', 'parsing', 'deletion', 'content', 'finalizers'] as const

const healthyConditions: Record<(typeof conditionTypes)[number], { type: string; reason: string; message: string }> = {
  discovery: {
    type: 'NamespaceDeletionDiscoveryFailure',
    reason: 'ResourcesDiscovered',
    message: 'All resources successfully discovered'
  },
  parsing: {
    type: 'NamespaceDeletionGroupVersionParsingFailure',
    reason: 'ParsedGroupVersions',
    message: 'All legacy kube types successfully parsed'
  },
  deletion: {
    type: 'NamespaceDeletionContentFailure',
    reason: 'ContentDeleted',
    message: 'All content successfully deleted, may be waiting on finalization'
  },
  content: { type: 'NamespaceContentRemaining', reason: 'ContentRemoved', message: 'All content successfully removed' },
  finalizers: {
    type: 'NamespaceFinalizersRemaining',
    reason: 'ContentHasNoFinalizers',
    message: 'All content-preserving finalizers finished'
  }
}

/** Returns the conditions that reflect the report. If nothing changes, it returns the original array. */
export function namespaceConditions(
  old: readonly Condition[] | undefined,
  report: NamespaceContentReport,
  nowMs: number
): readonly Condition[] {
  const problems = findProblems(withoutPods(report, nowMs))
  let changed = false
  const next: Condition[] = (old ?? []).filter(
    ({ type }) => !conditionTypes.some(name => healthyConditions[name].type === type)
  )
  for (const name of conditionTypes) {
    const existing = findCondition(old, healthyConditions[name].type)
    const problem = problems[name]
    const { type, reason, message } = { ...healthyConditions[name], ...problem }
    const status = problem === undefined ? 'False' : 'True'
    if (existing?.status === status && existing.reason === reason && existing.message === message) {
      next.push(existing)
      continue
    }
    changed = true
    const lastTransitionTime = existing?.status === status ? existing.lastTransitionTime : undefined
    next.push({ type, status, reason, message, lastTransitionTime: lastTransitionTime ?? formatTime(nowMs) })
  }
  return changed ? next : (old ?? [])
}

/**
 * As upstream, remaining pods are not reported as content. It is a failure if they outlive their grace period without a
 * finalizer, for example on a dead node.
 */
function withoutPods(report: NamespaceContentReport, nowMs: number): NamespaceContentReport {
  const isOverdue = ({ metadata }: ApiObject): boolean =>
    (metadata.finalizers ?? []).length === 0 && (parseTime(metadata.deletionTimestamp ?? '') ?? nowMs) < nowMs
  const pods =
    report.remaining.find(({ resource }) => resource.group === '' && resource.plural === 'pods')?.objects ?? []
  if (pods.length === 0) return report
  if (!pods.every(isOverdue)) return { ...report, remaining: [] }
  const failure = `unexpected items still remain in namespace: ${pods[0]?.metadata.namespace} for gvr: /v1, Resource=pods`
  return { ...report, deletionFailures: [...report.deletionFailures, failure], remaining: [] }
}

function findProblems({
  discoveryFailures,
  deletionFailures,
  remaining
}: NamespaceContentReport): Partial<typeof healthyConditions> {
  const problems: Partial<typeof healthyConditions> = {}
  if (discoveryFailures.length > 0) {
    const message = `Discovery failed for some groups, ${discoveryFailures.length} failing: ${discoveryFailures.toSorted().join(', ')}`
    problems.discovery = { ...healthyConditions.discovery, reason: 'DiscoveryFailed', message }
  }
  if (deletionFailures.length > 0) {
    const message = `Failed to delete all resource types, ${deletionFailures.length} remaining: ${deletionFailures.toSorted().join(', ')}`
    problems.deletion = { ...healthyConditions.deletion, reason: 'ContentDeletionFailed', message }
  }
  const nonEmpty = remaining.filter(({ objects }) => objects.length > 0)
  if (nonEmpty.length > 0) {
    const counts = nonEmpty.map(
      ({ resource, objects }) => `${resource.plural}.${resource.group} has ${objects.length} resource instances`
    )
    problems.content = {
      ...healthyConditions.content,
      reason: 'SomeResourcesRemain',
      message: `Some resources are remaining: ${counts.sort().join(', ')}`
    }
  }
  const byFinalizer = new Map<string, number>()
  for (const { objects } of nonEmpty) {
    for (const { metadata } of objects) {
      for (const name of metadata.finalizers ?? []) byFinalizer.set(name, (byFinalizer.get(name) ?? 0) + 1)
    }
  }
  if (byFinalizer.size > 0) {
    const counts = [...byFinalizer].map(([name, count]) => `${name} in ${count} resource instances`)
    const message = `Some content in the namespace has finalizers remaining: ${counts.sort().join(', ')}`
    problems.finalizers = { ...healthyConditions.finalizers, reason: 'SomeFinalizersRemain', message }
  }
  return problems
}

// Extracts what all reference runs have in common, step by step. Plans are built from this outline alone, so that each
// is likely to fire.

import type { HistoryEntry } from '../../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../../kubernetes/object/index.js'
import { matchesGlob } from '../../../runtime/std/index.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import type { RequestSelector } from './fault-plan.js'
import type { NameNormalizer } from './name-normalizer.js'
import type { NormalizedRun } from './normalized-run.js'
import type { RecordedStep } from './recorded-run.js'
import { qualifiedResourceOf, resourceWithSubresource, stepsUser } from './request-classification.js'

export interface RunOutline {
  readonly steps: readonly StepOutline[]
  /** True if the operator acquires a Lease before it acts. */
  readonly usesLeaderElection: boolean
  /** True if the user also provided the operator's old version, for upgrade plans. */
  readonly hasOldVersion?: boolean
  readonly followsClock: boolean
}

/** Summarizes the requests and changes of one step. Resources are named as in RBAC, for example `statefulsets.apps`. */
export interface StepOutline {
  readonly name: string
  readonly role: RecordedStep['role']
  /** The operator's writes that change something, in the order of the first run. */
  readonly writes: readonly RequestSelector[]
  /** The keys of the writes that carry a resource version, and so can conflict. */
  readonly versioned: readonly string[]
  /** The get and list requests that are worth injecting an error into. */
  readonly reads: readonly OutlineRead[]
  readonly watched: readonly string[]
  /** The watched resources that any client changed during the step. */
  readonly changed: readonly string[]
  /** The watched resources in which an object was deleted. */
  readonly deleted: readonly string[]
  /** The watched resources that the step itself changed. */
  readonly applied: readonly string[]
  /** The resources that the operator has listed with `resourceVersion=0` so far. */
  readonly listedAtAnyVersion: readonly string[]
  /** True if a finalizer delayed the removal of an object that the step deleted. */
  readonly waitsForFinalizer: boolean
  /** The objects that the operator has created so far and that still exist. */
  readonly children: readonly CreatedChild[]
}

interface OutlineRead extends RequestSelector {
  /** True if this is the first such read after the operator wrote the object or resource that it reads. */
  readonly followsWrite: boolean
}

/**
 * Limits how many identical reads get a plan. An operator without a cache reads the same object in every reconcile, and
 * the later reads mostly repeat the first ones.
 */
const sameReadsMax = 2

export interface CreatedChild {
  readonly resource: string
  readonly namespace: string
  readonly name: string
  readonly object: ApiObject
}

export function outlineOf(reference: Reference, runs = reference.runs): RunOutline {
  const [first = [], ...others] = runs.map(run =>
    run.steps.map((_, index) => outlineStep(normalizeRun(reference, run), index))
  )
  const steps = first.map((step, index) =>
    others.reduce((common, other) => intersectSteps(common, other[index] ?? common), step)
  )
  const usesLeaderElection = runs.every(({ history }) =>
    history.some(entry => entry.changed && entry.resource === 'leases' && entry.user !== stepsUser)
  )
  return { steps, usesLeaderElection, followsClock: runs.every(run => run.followsClock) }
}

export const requestKey = ({ verb, resource, namespace, name, nth }: RequestSelector): string =>
  `${verb} ${resource} ${namespace}/${name} ${nth}`
const childKey = ({ resource, namespace, name }: CreatedChild): string => `${resource} ${namespace}/${name}`

function intersectSteps(a: StepOutline, b: StepOutline): StepOutline {
  const intersect = <T>(ours: readonly T[], theirs: readonly T[], keyOf: (item: T) => string = String): T[] => {
    const keys = new Set(theirs.map(keyOf))
    return ours.filter(item => keys.delete(keyOf(item)))
  }
  return {
    ...a,
    writes: intersect(a.writes, b.writes, requestKey),
    versioned: intersect(a.versioned, b.versioned),
    reads: intersect(a.reads, b.reads, requestKey),
    watched: intersect(a.watched, b.watched),
    changed: intersect(a.changed, b.changed),
    deleted: intersect(a.deleted, b.deleted),
    listedAtAnyVersion: intersect(a.listedAtAnyVersion, b.listedAtAnyVersion),
    children: intersect(a.children, b.children, childKey)
  }
}

function outlineStep({ run, names }: NormalizedRun, index: number): StepOutline {
  const { name, role, requests, reads = [], changes, watched } = run.steps[index] as RecordedStep
  const stepsSoFar = run.steps.slice(0, index + 1)
  const revisions = new Set(changes.map(({ revision }) => revision))
  const entries = run.history.filter(({ revision }) => revision !== undefined && revisions.has(revision))
  const userWrites = entries.filter(({ user }) => user === stepsUser)
  const watchedResourcesOf = (subset: readonly HistoryEntry[]): string[] =>
    [...new Set(subset.map(qualifiedResourceOf))].filter(item => watched.includes(item))
  const effectiveWrites = requests.filter(({ changed }) => changed)
  const writes = selectorsOf(effectiveWrites, names)
  return {
    name,
    role,
    writes,
    versioned: writes
      .filter((_, index) => effectiveWrites[index]?.verb === 'update' || effectiveWrites[index]?.versioned)
      .map(requestKey),
    reads: readsOf(reads, effectiveWrites, names),
    watched,
    changed: watchedResourcesOf(entries),
    deleted: watchedResourcesOf(entries.filter(entry => entry.changes.some(({ type }) => type === 'deleted'))),
    applied: watchedResourcesOf(userWrites),
    listedAtAnyVersion: [...new Set(stepsSoFar.flatMap(step => step.listedAtAnyVersion))],
    waitsForFinalizer: userWrites.some(
      entry => entry.verb === 'delete' && entry.changes.every(({ type }) => type !== 'deleted')
    ),
    children: childrenOf(stepsSoFar, names)
  }
}

/**
 * Returns whether a fault rule with this selector would match the request. An empty namespace or name matches any
 * value.
 */
const matches = ({ verb, resource, namespace, name }: Omit<RequestSelector, 'nth'>, entry: HistoryEntry): boolean =>
  entry.verb === verb &&
  resourceWithSubresource(entry) === resource &&
  ['', entry.namespace].includes(namespace) &&
  matchesGlob(name || '*', entry.name)

/**
 * Builds a selector for each request. Like a fault rule, `nth` counts all requests that match the selector's name
 * pattern.
 */
function selectorsOf(entries: readonly HistoryEntry[], names: NameNormalizer): RequestSelector[] {
  return entries.map((entry, index) => {
    const name = entry.generateName === undefined ? names.normalizeName(entry.name) : `${entry.generateName}*`
    const selector = { verb: entry.verb, resource: resourceWithSubresource(entry), namespace: entry.namespace, name }
    return { ...selector, nth: entries.slice(0, index).filter(other => matches(selector, other)).length + 1 }
  })
}

function readsOf(
  reads: readonly HistoryEntry[],
  writes: readonly HistoryEntry[],
  names: NameNormalizer
): OutlineRead[] {
  return selectorsOf(reads, names).flatMap((read, index) => {
    const entry = reads[index] as HistoryEntry
    const written = writes.find(
      write => qualifiedResourceOf(write) === qualifiedResourceOf(entry) && ['', write.name].includes(entry.name)
    )
    const followsWrite =
      written !== undefined && entry === reads.find(item => item.sequence > written.sequence && matches(read, item))
    return read.nth <= sameReadsMax || followsWrite ? [{ ...read, followsWrite }] : []
  })
}

function childrenOf(steps: readonly RecordedStep[], names: NameNormalizer): CreatedChild[] {
  const requestsByRevision = new Map(
    steps.flatMap(({ requests }) => requests.map(entry => [entry.revision, entry] as const))
  )
  const existing = new Map(steps.at(-1)?.objects.map(object => [object.metadata.uid, object]))
  return steps
    .flatMap(({ changes }) => changes)
    .flatMap(({ type, revision, object: { metadata } }) => {
      const entry = requestsByRevision.get(revision)
      const object = existing.get(metadata.uid)
      if (type !== 'created' || entry === undefined || object === undefined) return []
      return [
        {
          resource: qualifiedResourceOf(entry),
          namespace: metadata.namespace ?? '',
          name: names.normalizeName(metadata.name ?? ''),
          object
        }
      ]
    })
}

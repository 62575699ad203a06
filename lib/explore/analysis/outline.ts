// Extracts what all reference runs have in common, step by step. Plans are built from this outline alone, so that each is likely to fire.

import type { HistoryEntry } from '../../kubernetes/apiserver/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { matchesGlob } from '../../runtime/std/index.js'
import type { WriteName } from './plan.js'
import { resourceOf, stepsUser, targetOf } from './requests.js'
import type { RecordedStep, Run } from './run.js'

export interface Outline {
  readonly steps: readonly StepOutline[]
  /** True if the operator acquires a Lease before it acts. */
  readonly isElected: boolean
  /** True if the user also provided the operator's old version, for upgrade plans. */
  readonly hasOldVersion?: boolean
  readonly followsClock: boolean
}

/** Summarizes the requests and changes of one step. Resources are named as in RBAC, for example `statefulsets.apps`. */
export interface StepOutline {
  readonly name: string
  readonly role: RecordedStep['role']
  /** The operator's writes that change something, in the order of the first run. */
  readonly writes: readonly WriteName[]
  /** The keys of the writes that carry a resource version, and so can conflict. */
  readonly versioned: readonly string[]
  /** The get and list requests that are worth injecting an error into. */
  readonly reads: readonly Read[]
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
  readonly children: readonly Made[]
}

interface Read extends WriteName {
  /** True if this is the first such read after the operator wrote the object or resource that it reads. */
  readonly followsWrite: boolean
}

/**
 * Limits how many identical reads get a plan. An operator without a cache reads the same object in every reconcile, and
 * the later reads mostly repeat the first ones.
 */
const sameReadsMax = 2

export interface Made {
  readonly resource: string
  readonly namespace: string
  readonly name: string
  readonly object: ApiObject
}

/** Replaces the parts of a name that differ between runs with `*`. */
export type Plain = (run: Run, name: string) => string

export function outlineOf(runs: readonly Run[], plain: Plain): Outline {
  const [first = [], ...others] = runs.map(run => run.steps.map((_, at) => stepOf(run, at, name => plain(run, name))))
  const steps = first.map((step, at) => others.reduce((common, other) => shared(common, other[at] ?? common), step))
  const isElected = runs.every(({ history }) =>
    history.some(entry => entry.changed && entry.resource === 'leases' && entry.user !== stepsUser)
  )
  return { steps, isElected, followsClock: runs.every(run => run.followsClock) }
}

export const writeKey = ({ verb, resource, namespace, name, nth }: WriteName): string => `${verb} ${resource} ${namespace}/${name} ${nth}`
const madeKey = ({ resource, namespace, name }: Made): string => `${resource} ${namespace}/${name}`

function shared(a: StepOutline, b: StepOutline): StepOutline {
  const both = <T>(ours: readonly T[], theirs: readonly T[], keyOf: (one: T) => string = String): T[] => {
    const keys = new Set(theirs.map(keyOf))
    return ours.filter(one => keys.delete(keyOf(one)))
  }
  return {
    ...a,
    writes: both(a.writes, b.writes, writeKey),
    versioned: both(a.versioned, b.versioned),
    reads: both(a.reads, b.reads, writeKey),
    watched: both(a.watched, b.watched),
    changed: both(a.changed, b.changed),
    deleted: both(a.deleted, b.deleted),
    listedAtAnyVersion: both(a.listedAtAnyVersion, b.listedAtAnyVersion),
    children: both(a.children, b.children, madeKey)
  }
}

function stepOf(run: Run, at: number, plain: (name: string) => string): StepOutline {
  const { name, role, requests, reads = [], changes, watched } = run.steps[at] as RecordedStep
  const soFar = run.steps.slice(0, at + 1)
  const revisions = new Set(changes.map(({ revision }) => revision))
  const entries = run.history.filter(({ revision }) => revision !== undefined && revisions.has(revision))
  const own = entries.filter(({ user }) => user === stepsUser)
  const watchedOf = (some: readonly HistoryEntry[]): string[] => [...new Set(some.map(resourceOf))].filter(one => watched.includes(one))
  const changing = requests.filter(({ changed }) => changed)
  const writes = namesOf(changing, plain)
  return {
    name,
    role,
    writes,
    versioned: writes.filter((_, at) => changing[at]?.verb === 'update' || changing[at]?.versioned).map(writeKey),
    reads: readsOf(reads, changing, plain),
    watched,
    changed: watchedOf(entries),
    deleted: watchedOf(entries.filter(entry => entry.changes.some(({ type }) => type === 'deleted'))),
    applied: watchedOf(own),
    listedAtAnyVersion: [...new Set(soFar.flatMap(step => step.listedAtAnyVersion))],
    waitsForFinalizer: own.some(entry => entry.verb === 'delete' && entry.changes.every(({ type }) => type !== 'deleted')),
    children: childrenOf(soFar, plain)
  }
}

/** Returns whether a fault rule with this selector would match the request. An empty namespace or name matches any value. */
const matches = ({ verb, resource, namespace, name }: Omit<WriteName, 'nth'>, entry: HistoryEntry): boolean =>
  entry.verb === verb && targetOf(entry) === resource && ['', entry.namespace].includes(namespace) && matchesGlob(name || '*', entry.name)

/** Builds a selector for each request. Like a fault rule, `nth` counts all requests that match the selector's name pattern. */
function namesOf(entries: readonly HistoryEntry[], plain: (name: string) => string): WriteName[] {
  return entries.map((entry, at) => {
    const name = entry.generateName === undefined ? plain(entry.name) : `${entry.generateName}*`
    const named = { verb: entry.verb, resource: targetOf(entry), namespace: entry.namespace, name }
    return { ...named, nth: entries.slice(0, at).filter(other => matches(named, other)).length + 1 }
  })
}

function readsOf(reads: readonly HistoryEntry[], writes: readonly HistoryEntry[], plain: (name: string) => string): Read[] {
  return namesOf(reads, plain).flatMap((read, at) => {
    const entry = reads[at] as HistoryEntry
    const written = writes.find(write => resourceOf(write) === resourceOf(entry) && ['', write.name].includes(entry.name))
    const followsWrite = written !== undefined && entry === reads.find(one => one.sequence > written.sequence && matches(read, one))
    return read.nth <= sameReadsMax || followsWrite ? [{ ...read, followsWrite }] : []
  })
}

function childrenOf(steps: readonly RecordedStep[], plain: (name: string) => string): Made[] {
  const makers = new Map(steps.flatMap(({ requests }) => requests.map(entry => [entry.revision, entry] as const)))
  const alive = new Map(steps.at(-1)?.objects.map(object => [object.metadata.uid, object]))
  return steps
    .flatMap(({ changes }) => changes)
    .flatMap(({ type, revision, object: { metadata } }) => {
      const entry = makers.get(revision)
      const object = alive.get(metadata.uid)
      if (type !== 'created' || entry === undefined || object === undefined) return []
      return [{ resource: resourceOf(entry), namespace: metadata.namespace ?? '', name: plain(metadata.name ?? ''), object }]
    })
}

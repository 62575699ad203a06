// Checks the API's guarantees and the user's invariants, from the start of the cluster or its last reset.
//
// The check reads the store's own history, so it covers the writes of every client, whether or not anyone was watching.

import { setTimeout as sleep } from 'node:timers/promises'
import type { StoreChangesParams, StoreChangesReply } from '../hosts/threads/index.js'
import {
  builtInInvariants,
  checkInvariants,
  InvariantChecker,
  type Invariants,
  type ObservedResponse,
  type StoredChange,
  StoredHistory
} from '../tools/checkers/index.js'
import type { KubernetesObject, ObjectReference } from './client.js'
import type { SettledOptions } from './wait-until-settled.js'

/** A snapshot of all stored objects. A kind with several versions appears in its storage version. */
export interface Moment {
  /** The resourceVersion of the snapshot. */
  readonly revision: number
  /** Lists the objects of a kind, in one namespace or in all. */
  list(apiVersion: string, kind: string, namespace?: string): KubernetesObject[]
  find(reference: ObjectReference): KubernetesObject | undefined
  /** Finds an object by uid, for example to follow an owner reference. */
  ofUid(uid: string): KubernetesObject | undefined
  all(): Iterable<KubernetesObject>
}

/**
 * An invariant. Returns a description of what is wrong in the snapshot, or `false` or `undefined` if the invariant
 * holds.
 */
export type Promised = (now: Moment) => string | false | undefined

export interface CheckOptions {
  /** Invariants that must hold at every revision, keyed by a sentence that describes each. */
  readonly always?: Readonly<Record<string, Promised>>
  /** Conditions that the cluster must reach. They must all hold at the same time when the check looks at them. */
  readonly eventually?: Readonly<Record<string, Promised>>
  /**
   * How long to wait until the cluster has been idle and the `eventually` conditions hold. Default: 60,000. The cluster
   * gets at least 5 s to become idle.
   */
  readonly withinMs?: number
}

export interface Violation {
  /** The guarantee or invariant that was violated. */
  readonly guarantee: string
  /** The evidence for the violation. */
  readonly excerpt: string
}

export interface Verdict {
  readonly ok: boolean
  readonly violations: readonly Violation[]
  /** The number of object changes that were checked. */
  readonly changes: number
  /** The verdict as human-readable text. */
  readonly text: string
}

const withinDefaultMs = 60_000
const pollMs = 100
/** A short `withinMs` limits the wait for the conditions, and still leaves the components time to react. */
const idleWaitMsMin = 5_000
/** The history is read between two waits for an idle cluster, so that a violation ends the check early. */
const idleWaitStepMs = 1_000

/**
 * Rejects if nothing was violated and the cluster never became idle, because an outdated status can satisfy the
 * conditions. `observations` holds the responses that the test's own client received.
 */
export async function checkCluster(
  fetchChanges: (params: StoreChangesParams) => Promise<StoreChangesReply>,
  settled: (options: SettledOptions) => Promise<unknown>,
  options: CheckOptions,
  observations: readonly ObservedResponse[] = []
): Promise<Verdict> {
  const { always = {}, eventually = {}, withinMs = withinDefaultMs } = options
  if (Number.isNaN(withinMs)) throw new RangeError('withinMs must be a number of milliseconds, not NaN')
  const checker = new InvariantChecker<KubernetesObject>(always)
  const history = new StoredHistory()
  const initialReply = await fetchChanges({})
  const initialChanges = changesOf(initialReply)
  checker.initialize(initialChanges, initialReply.revision)
  history.initialize(initialChanges, initialReply.revision)
  let changes = 0
  const catchUp = async (): Promise<void> => {
    for (let more = true; more;) {
      const reply = await fetchChanges({ after: checker.snapshot.revision })
      const next = changesOf(reply)
      checker.applyChanges(next, reply.revision)
      history.applyChanges(next)
      changes += next.length
      more = reply.more
    }
  }
  const eventualInvariants: Invariants<KubernetesObject> = {
    ...(builtInInvariants as Invariants<KubernetesObject>),
    ...eventually
  }
  let unmet: readonly Violation[] = []
  await catchUp() // Under heavy load, the store may drop old history while we wait.
  const startedMs = performance.now()
  const untilMs = startedMs + withinMs
  const idleWaitMs = Math.max(withinMs, idleWaitMsMin)
  let busy: string | undefined
  while (checker.violations.length === 0) {
    busy = await settled({ skipWaits: false, timeoutMs: idleWaitStepMs }).then(() => undefined, busyReasonOf)
    if (busy === undefined || performance.now() - startedMs >= idleWaitMs) break
    await catchUp()
  }
  for (; ; await sleep(pollMs)) {
    await catchUp()
    // Once an `always` invariant is violated, there is no point in waiting for the `eventually` conditions.
    unmet = checker.violations.length > 0 ? [] : checkInvariants(eventualInvariants, checker.snapshot)
    if (unmet.length === 0 || performance.now() >= untilMs) break
  }
  const timedOut = unmet.map(({ guarantee, excerpt }) => ({
    guarantee,
    excerpt: `${excerpt}\nafter ${withinMs / 1_000} s`
  }))
  const violations = [...checker.violations, ...timedOut, ...history.violations(observations)]
  if (violations.length === 0 && busy !== undefined)
    throw new Error(
      `there is no verdict, because the cluster was still busy after ${idleWaitMs / 1_000} s: ${busy}. ` +
        'Raise withinMs, or stop a program that is never idle before you check'
    )
  return { ok: violations.length === 0, violations, changes, text: formatVerdict(violations, changes) }
}

function busyReasonOf(error: Error & { readonly busy?: readonly string[] }): string | undefined {
  if (error.busy === undefined) throw error
  return error.busy[0]
}

/** Skips store entries that are not API objects. */
export const changesOf = ({ changes }: StoreChangesReply): StoredChange<KubernetesObject>[] =>
  changes.flatMap(({ key, revision, object: text }) => {
    const object = text === undefined ? undefined : (JSON.parse(text) as KubernetesObject)
    return object !== undefined && (object.kind === undefined || object.metadata?.name === undefined)
      ? []
      : [{ key, revision, object }]
  })

function formatVerdict(violations: readonly Violation[], changes: number): string {
  if (violations.length === 0) return `all guarantees held across ${changes} changes`
  return violations
    .map(({ guarantee, excerpt }) => `broken: ${guarantee}\n${excerpt.replaceAll(/^/gm, '    ')}`)
    .join('\n')
}

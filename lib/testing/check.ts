// Check: whether a cluster, and whoever acts in it, kept their promises since it started, or since it was taken back to that.
//
// The store's own history is the witness, so it does not matter who wrote, in which language, and whether anybody watched.

import { setTimeout as sleep } from 'node:timers/promises'
import type { PastParams, PastReply } from '../cluster/index.js'
import { brokenNow, type Laws, Past, type Shown, type StoredChange, StoredHistory, standing } from '../proof/check/index.js'
import type { KubernetesObject, ObjectReference } from './client.js'

/** All objects at one moment, as they are stored: those of a kind with several versions in its storage version. */
export interface Moment {
  /** Its resourceVersion. */
  readonly revision: number
  /** Those of a kind, of all namespaces or of one. */
  list(apiVersion: string, kind: string, namespace?: string): KubernetesObject[]
  find(reference: ObjectReference): KubernetesObject | undefined
  /** As an owner reference names it. */
  ofUid(uid: string): KubernetesObject | undefined
  all(): Iterable<KubernetesObject>
}

/** Says what is wrong at that moment, or nothing. */
export type Promised = (now: Moment) => string | false | undefined

export interface CheckOptions {
  /** What must be so at every moment, each by a sentence that says it. */
  readonly always?: Readonly<Record<string, Promised>>
  /** What it must come to, and stay until this has an answer. */
  readonly eventually?: Readonly<Record<string, Promised>>
  /** How long it may take to come to that. */
  readonly withinMs?: number
}

export interface Violation {
  /** The promise that was broken. */
  readonly guarantee: string
  /** What shows it. */
  readonly excerpt: string
}

export interface Verdict {
  readonly ok: boolean
  readonly violations: readonly Violation[]
  /** How many changes of objects were judged. */
  readonly changes: number
  /** All of it, for people. */
  readonly text: string
}

const withinDefaultMs = 60_000
const pollMs = 100

/** `shown`: what the test's own client was shown. */
export async function judge(
  ask: (params: PastParams) => Promise<PastReply>,
  options: CheckOptions,
  shown: readonly Shown[] = []
): Promise<Verdict> {
  const { always = {}, eventually = {}, withinMs = withinDefaultMs } = options
  const past = new Past<KubernetesObject>(always)
  const history = new StoredHistory()
  const began = await ask({})
  const first = changesOf(began)
  past.begin(first, began.revision)
  history.begin(first, began.revision)
  let changes = 0
  const goOn = async (): Promise<void> => {
    for (let more = true; more; ) {
      const reply = await ask({ after: past.now.revision })
      const next = changesOf(reply)
      past.take(next, reply.revision)
      history.take(next)
      changes += next.length
      more = reply.more
    }
  }
  const atLast: Laws<KubernetesObject> = { ...(standing as Laws<KubernetesObject>), ...eventually }
  let open: readonly Violation[] = []
  for (const untilMs = performance.now() + withinMs; ; await sleep(pollMs)) {
    await goOn()
    // What is wrong is known then: what it would come to says nothing more.
    open = past.broken.length > 0 ? [] : brokenNow(atLast, past.now)
    if (open.length === 0 || performance.now() >= untilMs) break
  }
  const late = open.map(({ guarantee, excerpt }) => ({ guarantee, excerpt: `${excerpt}\nafter ${withinMs / 1_000} s` }))
  const violations = [...past.broken, ...late, ...history.violations(shown)]
  return { ok: violations.length === 0, violations, changes, text: textOf(violations, changes) }
}

/** What the store has beside objects is left out. */
export const changesOf = ({ changes }: PastReply): StoredChange<KubernetesObject>[] =>
  changes.flatMap(({ key, revision, object: text }) => {
    const object = text === undefined ? undefined : (JSON.parse(text) as KubernetesObject)
    return object !== undefined && (object.kind === undefined || object.metadata?.name === undefined) ? [] : [{ key, revision, object }]
  })

function textOf(violations: readonly Violation[], changes: number): string {
  if (violations.length === 0) return `all guarantees held across ${changes} changes`
  return violations.map(({ guarantee, excerpt }) => `broken: ${guarantee}\n${excerpt.replaceAll(/^/gm, '    ')}`).join('\n')
}

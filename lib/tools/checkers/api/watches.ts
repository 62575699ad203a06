// Checks that, starting from a list or a bookmark, a client's watches delivered every later change that it selects:
// once, in order, and with the right event type. It also checks that bookmarks were accurate.

import { describeEvent, describeSession, describeState, describeVersion } from './format.js'
import { type ApiGuarantee, type ApiViolations, apiGuarantees } from './guarantee.js'
import {
  type ApiEvent,
  type ApiHistory,
  type ApiState,
  type ApiWatch,
  type ApiWatchSession,
  matchesApiSelector,
  resourceOf
} from './history.js'
import { indexAfter, type ObjectVersion, type VersionIndex } from './version-index.js'

/** `isSettled` means that open watches have had time to catch up. */
export function checkApiWatches(
  { sessions }: ApiHistory,
  reference: VersionIndex,
  isSettled: boolean,
  violations: ApiViolations
): void {
  const lastSessionByClient = new Map<string, ApiWatchSession>()
  for (const session of sessions) lastSessionByClient.set(session.client, session)
  for (const session of sessions)
    new WatchSessionChecker(session, reference, violations).run(
      isSettled && lastSessionByClient.get(session.client) === session
    )
}

type ObjectEvent = Extract<ApiEvent, { state: ApiState }>

class WatchSessionChecker {
  readonly #session: ApiWatchSession
  readonly #reference: VersionIndex
  readonly #violations: ApiViolations
  readonly #clientCache = new Map<string, ApiState>()
  readonly #versions: readonly ObjectVersion[]
  #nextIndex = 0 // Index of the first entry of #versions that is not yet accounted for.
  #lastRevision: number
  #bookmarkRevision: number

  constructor(session: ApiWatchSession, reference: VersionIndex, violations: ApiViolations) {
    this.#session = session
    this.#reference = reference
    this.#violations = violations
    this.#versions = reference.versionsOfResource(resourceOf(session.prefix))
    this.#lastRevision = session.revision
    this.#bookmarkRevision = session.revision
    for (const state of session.known) this.#clientCache.set(state.key, state)
  }

  run(mustCatchUp: boolean): void {
    const { watches } = this.#session
    for (const watch of watches) {
      this.#nextIndex = indexAfter(this.#versions, watch.from)
      this.#bookmarkRevision = Math.max(this.#bookmarkRevision, watch.from)
      this.#lastRevision = Math.max(this.#lastRevision, watch.from)
      for (const event of watch.events) if (!this.#checkEvent(watch, event)) return
    }
    const lastWatch = watches.at(-1)
    if (mustCatchUp && lastWatch !== undefined)
      this.#checkNothingMissed(Number.POSITIVE_INFINITY, apiGuarantees.watchCaughtUp, describeWatch(lastWatch))
  }

  /** Returns false after a violation, because checking the later events would add no information. */
  #checkEvent(watch: ApiWatch, event: ApiEvent): boolean {
    if (event.type === 'BOOKMARK') {
      if (event.revision < this.#lastRevision)
        return this.#report(apiGuarantees.bookmark, describeEvent(event), `after ${this.#lastRevision}`)
      if (!this.#checkNothingMissed(event.revision, apiGuarantees.bookmark, describeEvent(event))) return false
      this.#lastRevision = event.revision
      this.#bookmarkRevision = event.revision
      return true
    }
    const { revision } = event.state
    if (revision <= this.#lastRevision) return this.#reportLateEvent(watch, event)
    if (!this.#checkNothingMissed(revision - 1, apiGuarantees.watchReliable, describeEvent(event))) return false
    this.#lastRevision = revision
    const version = this.#versions[this.#nextIndex]
    const actual = version?.revision === revision && version.key === event.state.key ? version : undefined
    if (actual !== undefined) this.#nextIndex++
    else if (this.#reference.isComplete(event.state.key))
      return this.#report(apiGuarantees.watchTrue, describeEvent(event))
    return this.#checkType(event, actual)
  }

  #reportLateEvent(watch: ApiWatch, event: ObjectEvent): boolean {
    const isSameEvent = (other: ApiEvent): boolean =>
      other !== event &&
      other.type !== 'BOOKMARK' &&
      other.atUs <= event.atUs &&
      other.state.revision === event.state.revision &&
      other.state.key === event.state.key
    const { watches } = this.#session
    const isDuplicate = watches.slice(0, watches.indexOf(watch) + 1).some(({ events }) => events.some(isSameEvent))
    if (isDuplicate) return this.#report(apiGuarantees.watchUnique, describeEvent(event))
    if (event.state.revision <= this.#bookmarkRevision && this.#bookmarkRevision > watch.from)
      return this.#report(apiGuarantees.bookmark, describeEvent(event), `after a bookmark of ${this.#bookmarkRevision}`)
    return this.#report(apiGuarantees.watchOrdered, describeEvent(event), `after ${this.#lastRevision}`)
  }

  /** Advances to `revision`, and checks that none of the skipped changes should have been delivered to this watch. */
  #checkNothingMissed(revision: number, guarantee: ApiGuarantee, before: string): boolean {
    const { prefix, selector } = this.#session
    for (; this.#nextIndex < this.#versions.length; this.#nextIndex++) {
      const version = this.#versions[this.#nextIndex] as ObjectVersion
      if (version.revision > revision) break
      if (!version.key.startsWith(prefix)) continue
      const selected = version.state !== undefined && matchesApiSelector(selector, version.state)
      if (selected || this.#clientCache.has(version.key))
        return this.#report(guarantee, `not delivered: ${describeVersion(version)}`, `before ${before}`)
    }
    return true
  }

  #checkType(event: ObjectEvent, actual: ObjectVersion | undefined): boolean {
    const { state, type } = event
    const { selector, prefix } = this.#session
    const cached = this.#clientCache.get(state.key)
    if (!state.key.startsWith(prefix)) return this.#report(apiGuarantees.watchTrue, describeEvent(event))
    const expectedType =
      actual === undefined
        ? undefined
        : actual.state === undefined || !matchesApiSelector(selector, actual.state)
          ? 'DELETED'
          : cached === undefined
            ? 'ADDED'
            : 'MODIFIED'
    const matchesCache = type === 'ADDED' ? cached === undefined : cached !== undefined
    const isValid =
      matchesCache &&
      (expectedType === undefined || expectedType === type) &&
      (type === 'DELETED' || matchesApiSelector(selector, state))
    if (!isValid || (type !== 'ADDED' && cached?.uid !== state.uid)) {
      const cacheText =
        cached === undefined ? 'the client had no such object' : `the client had ${describeState(cached)}`
      return this.#report(
        apiGuarantees.watchTypes,
        describeEvent(event),
        cacheText,
        ...(actual ? [describeVersion(actual)] : [])
      )
    }
    if (type === 'DELETED') this.#clientCache.delete(state.key)
    else this.#clientCache.set(state.key, state)
    return true
  }

  #report(guarantee: ApiGuarantee, ...lines: readonly string[]): false {
    this.#violations.add(guarantee, describeSession(this.#session), ...lines)
    return false
  }
}

const describeWatch = ({ from, ended, events }: ApiWatch): string =>
  `the end of a watch from ${from}, ${ended === undefined ? 'open' : `ended: ${ended}`}, ${events.length} events`

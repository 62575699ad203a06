// Finds the causal chain of a message: everything that led to it and everything that it caused.
//
// It follows only certain links. A write has the causes that its author recorded, and a watch event is caused by the
// write of its revision. Any other message is caused by the request that it answers, or by the message in whose turn or
// flow it was sent.

import type { ClusterHistory } from '../../../../observability/history/cluster/index.js'
import { componentsAt } from '../../../../observability/history/story/index.js'
import {
  type Change,
  causingWritesOf,
  type History,
  stepsLeadingTo
} from '../../../../observability/history/why/index.js'
import type { MessageRecord } from '../../../../runtime/trace/index.js'
import { isDashboardMessage } from '../shorten-actor-names.js'
import { gapsIn } from './diagram.js'
import { deliveredRevisionOf, findWrite, watchRevisionsOf, writtenRevisionOf } from './message-revision-links.js'
import { apiCallOf } from './parse-api-request.js'
import { findRequestEffects, type RequestEffect } from './request-effects.js'
import { carriesRevision, type MessageHighlight, messagesOfSteps } from './step-messages.js'

export interface CausalChain extends MessageHighlight {
  readonly selected: MessageRecord
  readonly ids: ReadonlySet<number>
  /** False if the search for causes or consequences stopped at one of its limits. */
  readonly isComplete: boolean
  /** Whether a message of the chain may be in a gap of the record. */
  readonly hasGaps: boolean
}

const causesMax = 400
const consequencesMax = 20_000
const scannedMax = 100_000 // The number of messages after the selected one in which consequences are looked for.
const requestMessagesMax = 4_000 // The number of messages after a request in which its write is looked for.
const idleUsMax = 5_000_000 // The search ends if the chain has no further message for this long.
const passesMax = 4

/** Returns undefined if the message is no longer in the history. */
export function causalChainOf(history: ClusterHistory, id: number): CausalChain | undefined {
  const selected = history.message(id)
  if (selected === undefined) return undefined
  const { caused, isComplete } = new ConsequenceSearch(history, selected).run()
  const causes = causesOf(history, selected)
  const messages = [...new Set([...causes, ...caused])].sort((a, b) => a.atUs - b.atUs)
  const searched = {
    fromUs: (messages[0] as MessageRecord).sentUs,
    toUs: (messages.at(-1) as MessageRecord).atUs + idleUsMax
  }
  return {
    selected,
    messages,
    ids: new Set(messages.map(message => message.id)),
    isComplete: isComplete && causes.length < causesMax,
    hasGaps: gapsIn(history.gaps, searched).length > 0
  }
}

function messagesFrom(history: ClusterHistory, { atUs }: MessageRecord, count: number): MessageRecord[] {
  const first = history.messageCountAt(atUs - 1)
  return history.messages.slice(first, first + count)
}

/** Returns the write that a request made, if its author recorded causes for it. */
function attributedWrite(causes: History, effect: RequestEffect | undefined, atUs: number): Change | undefined {
  const write = effect && causes.write(effect.revision, atUs)
  return (write?.entry.why?.causes.length ?? 0) > 0 ? write : undefined
}

function causesOf(history: ClusterHistory, selected: MessageRecord): MessageRecord[] {
  const found = new Set<MessageRecord>()
  for (let message = selected; found.size < causesMax;) {
    const recorded = recordedCausesOf(history, message)
    if (recorded !== undefined) return [...recorded, ...found]
    const cause = directCauseOf(history, message)
    if (cause === undefined || cause === selected || found.has(cause)) break
    found.add(cause)
    message = cause
  }
  return [...found]
}

/**
 * Returns the messages of the recorded chain that ends with this request. Returns undefined if there is no such chain.
 */
function recordedCausesOf(history: ClusterHistory, request: MessageRecord): MessageRecord[] | undefined {
  if (apiCallOf(request)?.isWrite !== true) return undefined
  const causes = history.causes.at()
  const effects = findRequestEffects(history, messagesFrom(history, request, requestMessagesMax))
  const write = attributedWrite(causes, effects.get(request.id), request.atUs)
  if (write === undefined) return undefined
  const steps = stepsLeadingTo(causes, [write], componentsAt(history, write.atUs))
  return messagesOfSteps(history, steps).filter(({ sentUs }) => sentUs < request.sentUs)
}

function directCauseOf(history: ClusterHistory, message: MessageRecord): MessageRecord | undefined {
  const cause = history.message(message.cause)
  const revision = deliveredRevisionOf(message)
  if (revision !== undefined && cause !== undefined && carriesRevision(cause, revision)) return cause
  const revisions = revision === undefined ? watchRevisionsOf(message) : { first: revision, last: revision }
  return revisions === undefined ? cause : findWrite(history, revisions, message.atUs)
}

interface Consequences {
  readonly caused: readonly MessageRecord[]
  readonly isComplete: boolean
}

class ConsequenceSearch {
  readonly #causes: History
  readonly #selected: MessageRecord
  readonly #messages: readonly MessageRecord[]
  readonly #effects: ReadonlyMap<number, RequestEffect>
  /** The revisions that the chain has written. */
  readonly #revisions = new Set<number>()
  /** The watch events in the chain, as `receiver revision`. The write of such a revision may precede the chain. */
  readonly #deliveries = new Set<string>()

  constructor(history: ClusterHistory, selected: MessageRecord) {
    this.#causes = history.causes.at()
    this.#selected = selected
    this.#messages = messagesFrom(history, selected, scannedMax)
    this.#effects = findRequestEffects(history, this.#messages)
  }

  /**
   * A watch may report a write before the writer gets its response. A single pass would miss that event, so the scan
   * repeats while it finds new revisions.
   */
  run(): Consequences {
    for (let pass = 1; ; pass++) {
      const previousCount = this.#revisions.size
      const found = this.#scan()
      if (pass === passesMax || this.#revisions.size === previousCount) return found
    }
  }

  #scan(): Consequences {
    const caused = [this.#selected]
    const ids = new Set([this.#selected.id])
    let lastUs = this.#selected.atUs
    this.#noteRevisions(this.#selected)
    for (const message of this.#messages) {
      if (message.atUs - lastUs > idleUsMax) return { caused, isComplete: true }
      if (ids.has(message.id) || !this.#isCaused(message, ids)) continue
      if (caused.length === consequencesMax) return { caused, isComplete: false }
      ids.add(message.id)
      caused.push(message)
      lastUs = message.atUs
      this.#noteRevisions(message)
    }
    return { caused, isComplete: this.#messages.length < scannedMax }
  }

  #noteRevisions(message: MessageRecord): void {
    const written = message === this.#selected ? undefined : writtenRevisionOf(message)
    if (written !== undefined) this.#revisions.add(written)
    const delivered = deliveredRevisionOf(message)
    if (delivered !== undefined) this.#deliveries.add(`${message.to} ${delivered}`)
  }

  #isCaused(message: MessageRecord, ids: ReadonlySet<number>): boolean {
    if (isDashboardMessage(message)) return false
    const range = watchRevisionsOf(message)
    if (range !== undefined) return this.#hasRevisionIn(range.first, range.last)
    const delivered = deliveredRevisionOf(message)
    if (delivered !== undefined)
      return (
        this.#revisions.has(delivered) ||
        this.#deliveries.has(`${message.from} ${delivered}`) ||
        (message.from === this.#selected.to && carriesRevision(this.#selected, delivered))
      )
    const write = attributedWrite(this.#causes, this.#effects.get(message.id), message.atUs)
    if (write === undefined) return ids.has(message.cause)
    const isInChain = (revision: number): boolean =>
      this.#revisions.has(revision) || this.#deliveries.has(`${message.from} ${revision}`)
    return causingWritesOf(this.#causes, write).some(({ entry }) => isInChain(entry.revision))
  }

  #hasRevisionIn(first: number, last: number): boolean {
    for (let revision = first; revision <= last; revision++) if (this.#revisions.has(revision)) return true
    return false
  }
}

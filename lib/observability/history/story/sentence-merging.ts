// Collects sentences in time order, and merges similar events that happen together into one sentence.

import type { ClusterTime } from '../cluster/index.js'
import type { StoryEvent } from './notable-changes.js'
import { formatDurationUs } from './wording.js'

export interface Sentence {
  readonly atUs: number
  readonly text: string
  /** Extra detail, usually an elapsed time such as "6 ms after its predecessor died". It is often empty. */
  readonly after: string
  /**
   * The start of the period that the sentence describes, from which a replay starts. It is undefined for an
   * instantaneous event.
   */
  readonly sinceUs: number | undefined
  /**
   * The category of the sentence. `harm` is an injected fault, `wrong` is a resulting failure, `broken` is a violated
   * guarantee, and `soft` is a minor intermediate step.
   */
  readonly tone: 'harm' | 'wrong' | 'broken' | 'lead' | 'good' | 'plain' | 'soft'
  /** The machine name, actor address or object key that the sentence is about. */
  readonly subject: string
  /** The first few events that the sentence reports. A sentence that sums up many, such as a recovery, has none. */
  readonly events: readonly StoryEvent[]
}

const eventsMax = 4

export interface ElapsedTime {
  readonly after: string
  readonly sinceUs: number
}

export interface SentenceOptions extends Partial<ElapsedTime> {
  readonly atUs: number
  readonly tone: Sentence['tone']
  readonly subject: string
  /**
   * Events with the same key are merged into one sentence, as long as each follows the previous one within
   * `mergeWindowUs`.
   */
  readonly mergeKey?: string
  readonly mergeWindowUs?: number
}

interface Draft extends SentenceOptions {
  lastUs: number
  count: number
  readonly names: Set<string>
  readonly events: StoryEvent[]
  /** Formats the sentence. The function comes from the last merged event, which has the most information. */
  text: (names: readonly string[], count: number) => string
}

export class SentenceCollector {
  /** The event that the next sentences report. */
  event: StoryEvent | undefined
  readonly #drafts: Draft[] = []
  readonly #draftsByMergeKey = new Map<string, Draft>()
  readonly #time: ClusterTime

  constructor(time: ClusterTime) {
    this.#time = time
  }

  /**
   * Describes an elapsed time on the cluster's clock, such as "6 ms after it died". The text is empty if the two times
   * are equal, because times from before the recording started are only accurate to a second.
   */
  elapsedSince(atUs: number, sinceUs: number, cause: string): ElapsedTime {
    const elapsedUs = this.#time.elapsedUs(sinceUs, atUs)
    return { sinceUs, after: atUs > sinceUs ? `${formatDurationUs(elapsedUs)} after ${cause}` : '' }
  }

  /**
   * Adds an event about the subject `name`. `text` is called later, with the names from all the events that were
   * merged.
   */
  add(options: SentenceOptions, name: string, text: Draft['text']): void {
    const { mergeKey, atUs, mergeWindowUs = 0 } = options
    const open = mergeKey === undefined ? undefined : this.#draftsByMergeKey.get(mergeKey)
    if (open !== undefined && this.#time.latencyUs(open.lastUs, atUs) <= mergeWindowUs) {
      open.lastUs = atUs
      open.count++
      open.names.add(name)
      open.text = text
      if (this.event !== undefined && open.events.length < eventsMax) open.events.push(this.event)
      return
    }
    const events = this.event === undefined ? [] : [this.event]
    const draft: Draft = { ...options, events, lastUs: atUs, count: 1, names: new Set([name]), text }
    this.#drafts.push(draft)
    if (mergeKey !== undefined) this.#draftsByMergeKey.set(mergeKey, draft)
  }

  all(): Sentence[] {
    const sentences = this.#drafts.map(({ atUs, tone, subject, after = '', sinceUs, names, count, text, events }) => ({
      atUs,
      tone,
      subject: names.size === 1 ? subject : '',
      after,
      sinceUs,
      events,
      text: text([...names], count)
    }))
    return sentences.sort((a, b) => a.atUs - b.atUs)
  }
}

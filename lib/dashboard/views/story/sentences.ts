// Collects sentences in time order, and merges similar events that happen together into one sentence.

import { duration } from '../naming.js'

export interface Sentence {
  readonly atUs: number
  readonly text: string
  /** How long it took: `6 ms after its predecessor died`. Often empty. */
  readonly after: string
  /** When that began; undefined: it took no time. Whoever looks at all of it looks from there. */
  readonly sinceUs: number | undefined
  /** `harm`: somebody did it on purpose. `wrong`: it came of that. `broken`: a promise was. `soft`: a step on the way. */
  readonly tone: 'harm' | 'wrong' | 'broken' | 'lead' | 'good' | 'plain' | 'soft'
  /** What it tells of: a machine, an actor's address or an object's key. */
  readonly subject: string
}

export interface Lapse {
  readonly after: string
  readonly sinceUs: number
}

/** `6 ms after it died`. Of what was before somebody looked, times are known to the second: two that are the same say nothing. */
export const lapse = (atUs: number, sinceUs: number, what: string): Lapse => ({
  sinceUs,
  after: atUs > sinceUs ? `${duration(atUs - sinceUs)} after ${what}` : ''
})

export interface Saying extends Partial<Lapse> {
  readonly atUs: number
  readonly tone: Sentence['tone']
  readonly subject: string
  /** Sayings alike, each within that time after the last, become one sentence. */
  readonly alike?: string
  readonly withinUs?: number
}

interface Draft extends Saying {
  lastUs: number
  count: number
  readonly names: Set<string>
  /** Taken from the last merged event, which has the most information. */
  text: (names: readonly string[], count: number) => string
}

export class Sentences {
  readonly #drafts: Draft[] = []
  readonly #open = new Map<string, Draft>()

  /** `name` is who it is told of; `text` is asked when it is known who else. */
  say(saying: Saying, name: string, text: Draft['text']): void {
    const { alike, atUs, withinUs = 0 } = saying
    const open = alike === undefined ? undefined : this.#open.get(alike)
    if (open !== undefined && atUs - open.lastUs <= withinUs) {
      open.lastUs = atUs
      open.count++
      open.names.add(name)
      open.text = text
      return
    }
    const draft: Draft = { ...saying, lastUs: atUs, count: 1, names: new Set([name]), text }
    this.#drafts.push(draft)
    if (alike !== undefined) this.#open.set(alike, draft)
  }

  all(): Sentence[] {
    const sentences = this.#drafts.map(({ atUs, tone, subject, after = '', sinceUs, names, count, text }) => ({
      atUs,
      tone,
      subject: names.size === 1 ? subject : '',
      after,
      sinceUs,
      text: text([...names], count)
    }))
    return sentences.sort((a, b) => a.atUs - b.atUs)
  }
}

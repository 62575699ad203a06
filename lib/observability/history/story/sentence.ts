// Defines the sentences of a story, and merges those that tell the same fact about several subjects.

import type { ClusterTime } from '../cluster/index.js'
import type { Recorded } from '../why/index.js'

export interface Sentence {
  readonly atUs: number
  readonly text: string
  /** Extra detail, usually an elapsed time such as "6 ms after its predecessor died". It is often empty. */
  readonly after: string
  /** The start of that elapsed time, from which a replay starts. */
  readonly sinceUs: number | undefined
  /**
   * The category of the sentence. `harm` is an injected fault, `wrong` is a resulting failure, `broken` is a violated
   * guarantee, and `soft` is a minor intermediate step.
   */
  readonly tone: 'harm' | 'wrong' | 'broken' | 'lead' | 'good' | 'plain' | 'soft'
  /** The machine, actor or object that the first entry is about. */
  readonly subject: string
  /** Says how the cluster has reacted, if the sentence shows that it has noticed a failure. */
  readonly reaction?: 'new leader' | 'lost leader' | 'exit' | 'lost node' | 'lost pod' | undefined
  /** The first few entries of the history that the sentence tells. */
  readonly records: readonly Recorded[]
}

export interface ElapsedTime {
  readonly after: string
  readonly sinceUs?: number
}

/** What one entry says. */
export interface Statement extends Pick<Sentence, 'tone' | 'subject' | 'reaction'> {
  /** A function gets the subjects of all statements that have been merged. */
  readonly text: string | ((subjects: readonly string[]) => string)
  /** Only the first of merged statements is asked, because following causes is expensive. */
  readonly elapsed?: () => ElapsedTime | undefined
  readonly merge?: Merge
}

/** A statement joins the last sentence with the same key, if that sentence began at most `withinUs` earlier. */
interface Merge {
  readonly key: string
  readonly withinUs: number
  /** A `correction` replaces the earlier statement at its time, and an `update` also moves it to its own time. */
  readonly as?: 'correction' | 'update'
}

interface Draft {
  readonly startUs: number
  readonly subjects: Set<string>
  readonly index: number
}

const recordsMax = 4

export class SentenceList {
  readonly #sentences: Sentence[] = []
  readonly #drafts = new Map<string, Draft>()
  #sorted: readonly Sentence[] | undefined

  /** The result is the same array until another statement is added. */
  get all(): readonly Sentence[] {
    this.#sorted ??= this.#sentences.toSorted((a, b) => a.atUs - b.atUs)
    return this.#sorted
  }

  add(record: Recorded, statement: Statement, time: ClusterTime): void {
    const { merge, subject } = statement
    const draft = merge && this.#drafts.get(merge.key)
    this.#sorted = undefined
    if (merge !== undefined && draft !== undefined && time.latencyUs(draft.startUs, record.atUs) <= merge.withinUs)
      return this.#merge(draft, record, statement)
    const index = this.#sentences.push(sentenceOf(record, statement)) - 1
    if (merge !== undefined) this.#drafts.set(merge.key, { startUs: record.atUs, subjects: new Set([subject]), index })
  }

  #merge({ index, subjects }: Draft, record: Recorded, statement: Statement): void {
    const earlier = this.#sentences[index] as Sentence
    const records = [...earlier.records, record].slice(0, recordsMax)
    subjects.add(statement.subject)
    const merged = {
      correction: () => ({ ...sentenceOf(record, statement), atUs: earlier.atUs, records }),
      update: () => sentenceOf(record, statement),
      list: () => ({ ...earlier, text: textOf(statement, [...subjects]), records })
    }
    this.#sentences[index] = merged[statement.merge?.as ?? 'list']()
  }
}

const textOf = ({ text }: Statement, subjects: readonly string[]): string =>
  typeof text === 'string' ? text : text(subjects)

function sentenceOf(record: Recorded, statement: Statement): Sentence {
  const { tone, subject, reaction } = statement
  const { after = '', sinceUs } = statement.elapsed?.() ?? {}
  const text = textOf(statement, [subject])
  return { atUs: record.atUs, text, after, sinceUs, tone, subject, reaction, records: [record] }
}

// Publishes why a component holds back its work on an object, for `kabuki why`. Only changes are recorded, so a
// component can state its reason in every reconcile.

import type { Cause, HoldEntry } from '../../runtime/actor/index.js'
import { type ApiObject, historyNameOf } from '../object/index.js'
import type { ClientContext } from './api-client.js'

export interface Hold {
  /**
   * The words that follow the component's name, with `{}` for the object: `cannot place {}: no node has enough CPU`.
   */
  readonly text: string
  /** The changes that led to the hold. */
  readonly causes?: readonly Cause[] | undefined
  /** The name of the controller, if its actor runs several. */
  readonly author?: string
  /** The objects that must change first. `kabuki why` goes on to explain what those wait for. */
  readonly waitsFor?: readonly ApiObject[] | undefined
}

export interface FailedRequest {
  /** The words between "cannot" and the object, such as `update the status of`. */
  readonly action: string
  readonly detail: string
  readonly causes: readonly Cause[] | undefined
}

type HoldContent = Pick<HoldEntry, 'text' | 'causes' | 'author' | 'waitsFor'>

/** What the component has stated about an object, and what its client has observed. */
interface Reasons {
  readonly uid?: string | undefined
  readonly stated?: HoldContent | undefined
  readonly failure?: (FailedRequest & { readonly objectName: string }) | undefined
}

interface Published {
  /** An entry is recorded only if this differs from that of the last one. */
  readonly summary: string
  readonly entry: HoldEntry
  reasons: Reasons
}

/** Names an object in a sentence, as in `ReplicaSet web` or `pod web-0`. */
export const nameInSentence = ({ kind, metadata }: Pick<ApiObject, 'kind' | 'metadata'>): string =>
  `${kind === 'Pod' ? 'pod' : kind} ${metadata.name}`

function combineReasons({ stated, failure }: Reasons): HoldContent | undefined {
  if (failure === undefined) return stated
  const { action, objectName, detail, causes = [] } = failure
  if (stated === undefined) return { text: `cannot ${action} {}: ${detail}`, causes }
  // The component has reported the same failure in its own words.
  if (stated.text.includes(detail)) return { ...stated, causes: stated.causes ?? causes }
  const text = `${stated.text.replace(/\.$/, '')}. It also cannot ${action} ${objectName}: ${detail}`
  return { ...stated, text, causes: [...(stated.causes ?? []), ...causes] }
}

/** Beyond this number, the oldest hold is withdrawn. */
const holdsMax = 20_000
const textLengthMax = 1_024
const waitsForMax = 3

/** Another fault can lead to the same words. */
const faultIdOf = (cause: Cause): string => (typeof cause === 'object' && cause.type === 'fault' ? cause.id : '')

export class Holds {
  readonly #ctx: ClientContext
  readonly #holder: string
  readonly #line: Pick<HoldEntry, 'line'>
  readonly #published = new Map<string, Published>()

  /**
   * The holds of an earlier instance with the same `holder` end. Replicas of a component must use the same name. The
   * holds of a `line` stand beside the holder's others.
   */
  constructor(ctx: ClientContext, holder: string, line?: HoldEntry['line']) {
    this.#ctx = ctx
    this.#holder = holder
    this.#line = line === undefined ? {} : { line }
    if (line !== undefined) return
    this.#recordEnd('')
    // A hold can last longer than its entry stays in the record.
    ctx.onInspect((report, object) => {
      const published = this.#published.get(object ?? '')
      if (published !== undefined) report.hold = published.entry
    })
  }

  /** Replaces the hold on an object. Pass undefined when the work goes on, or when the object is gone. */
  set(object: ApiObject, hold: Hold | undefined): void {
    if (!this.#ctx.keepsHistory || (hold === undefined && this.#published.size === 0)) return
    const name = historyNameOf(object)
    const stated = hold && { ...hold, waitsFor: hold.waitsFor?.slice(0, waitsForMax).map(historyNameOf) }
    this.#publish(name, { uid: object.metadata.uid, stated, failure: this.#published.get(name)?.reasons.failure })
  }

  /** Adds a failed request to the hold on an object, in place of an earlier one. */
  setFailure(object: ApiObject, failure: FailedRequest): void {
    const name = historyNameOf(object)
    const objectName = nameInSentence(object)
    this.#publish(name, { ...this.#published.get(name)?.reasons, failure: { ...failure, objectName } })
  }

  endFailure(name: string): void {
    this.#publish(name, { ...this.#published.get(name)?.reasons, failure: undefined })
  }

  #publish(name: string, reasons: Reasons): void {
    const hold = combineReasons(reasons)
    if (hold === undefined) return this.#release(name)
    const { author, causes, waitsFor } = hold
    const text = hold.text.slice(0, textLengthMax)
    const summary = `${reasons.uid} ${text} ${waitsFor} ${causes?.map(faultIdOf).join('') ?? ''}`
    const published = this.#published.get(name)
    if (published?.summary === summary) {
      published.reasons = reasons
      return
    }
    const entry: HoldEntry = {
      type: 'hold',
      holder: this.#holder,
      object: name,
      text,
      author,
      causes,
      waitsFor,
      ...this.#line
    }
    this.#published.set(name, { summary, entry, reasons })
    this.#ctx.record(entry)
    if (this.#published.size > holdsMax) this.#release(this.#published.keys().next().value as string)
  }

  #release(name: string): void {
    if (this.#published.delete(name)) this.#recordEnd(name)
  }

  #recordEnd(object: string): void {
    this.#ctx.record({ type: 'hold', holder: this.#holder, object, text: '', ...this.#line })
  }
}

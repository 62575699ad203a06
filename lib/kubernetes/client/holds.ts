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
  /** For each held object, what was published, and a summary to compare it by. */
  readonly #published = new Map<string, { readonly summary: string; readonly entry: HoldEntry }>()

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
    if (hold === undefined) return this.#release(name)
    const text = hold.text.slice(0, textLengthMax)
    const waitsFor = hold.waitsFor?.slice(0, waitsForMax).map(historyNameOf)
    const summary = `${object.metadata.uid} ${text} ${waitsFor} ${hold.causes?.map(faultIdOf).join('') ?? ''}`
    if (this.#published.get(name)?.summary === summary) return
    const entry: HoldEntry = {
      type: 'hold',
      holder: this.#holder,
      object: name,
      text,
      author: hold.author,
      causes: hold.causes,
      waitsFor,
      ...this.#line
    }
    this.#published.set(name, { summary, entry })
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

// Lays out the picture of a write's fan-out at a moment: a row for the store, each API server, each group of watchers
// and each group of writes that followed. Nothing after that moment is drawn.

import { formatNameList } from '../../../../observability/history/story/index.js'
import type { Arrival } from './arrivals.js'
import type { FanOut, Progress, Receiver } from './fan-out.js'
import { formatNumber, groupWatchers, nameGroup } from './grouping.js'
import { describeProgress, type RowState, stateOf, summarize } from './sentences.js'
import { TimeAxis } from './time-axis.js'
import { type Effect, likenessOf, type Write, type WriteId } from './writes.js'

export interface PictureRow {
  readonly level: 'store' | 'server' | 'watcher' | 'effect'
  readonly label: string
  /** The members of a group. */
  readonly names: string
  /** The actor that the row stands for, if it is one. */
  readonly address: string | undefined
  readonly state: RowState
  readonly text: string
  /** The arrivals so far. Those that would overlap are one mark, whose weight is 1 for the largest count. */
  readonly marks: readonly { readonly position: number; readonly weight: number }[]
  /** The period during which the receiver is known to be behind, or about which the record says nothing. */
  readonly bar: { readonly state: 'behind' | 'unrecorded'; readonly to: number } | undefined
  readonly lostAt: number | undefined
  readonly hop: Hop | undefined
  /** The write that a click moves on to. */
  readonly next: WriteId | undefined
}

/** The way of the write from the row with the index `row` to this one. */
export interface Hop {
  readonly row: number
  readonly from: number
  readonly first: number
  readonly last: number
  /** How much of the way the first message has travelled. */
  readonly share: number
}

export interface Picture {
  readonly summary: string
  readonly rows: readonly PictureRow[]
  /** The position of the displayed time. */
  readonly now: number
}

const markBins = 150
const effectRowsMax = 12

const emptyRow = {
  names: '',
  address: undefined,
  marks: [],
  bar: undefined,
  lostAt: undefined,
  hop: undefined,
  next: undefined
}

export class FanOutLayout {
  readonly fanOut: FanOut
  readonly axis: TimeAxis
  /** The time of the last mark, or of the end of the record while a receiver is behind. */
  readonly lastUs: number
  readonly #groups: readonly (readonly Receiver[])[]
  readonly #effects: readonly (readonly Effect[])[]
  readonly #describe: (write: Write) => string

  /** `untilUs` is the end of the record. */
  constructor(fanOut: FanOut, effects: readonly Effect[], describe: (write: Write) => string, untilUs: number) {
    const { servers, watchers, committedUs } = fanOut
    this.fanOut = fanOut
    this.#describe = describe
    this.#groups = servers.flatMap(server => {
      const served = watchers.filter(({ source }) => source === server.watcher.name)
      return [[server], ...groupWatchers(fanOut, served, untilUs)]
    })
    this.#effects = groupEffects(effects)
    const receivers = [...servers, ...watchers]
    const times = receivers.flatMap(({ arrival }) =>
      arrival === undefined || arrival.how === 'bound' ? [] : arrival.atUs
    )
    times.push(...effects.map(({ write }) => write.atUs))
    if (receivers.some(receiver => fanOut.progressAt(receiver, untilUs).state === 'behind')) times.push(untilUs)
    times.sort((a, b) => a - b)
    this.lastUs = times.at(-1) ?? committedUs
    this.axis = new TimeAxis((times[0] ?? committedUs) - committedUs, this.lastUs - committedUs)
  }

  at(us: number): Picture {
    const store = this.#storeRow()
    const receivers = this.#groups.map(group => this.#receiverRow(group, us))
    const effects = this.#effects.flatMap(group => this.#effectRow(group, us) ?? [])
    const rows = [store, ...receivers, ...limitEffects(effects)]
    return { summary: summarize(this.fanOut, us), rows, now: this.#positionOf(us) }
  }

  #positionOf(us: number): number {
    return this.axis.positionOf(us - this.fanOut.committedUs)
  }

  /** The store has the first row. */
  #rowOf(address: string): number {
    return 1 + this.#groups.findIndex(group => group.some(({ watcher }) => watcher.name === address))
  }

  #marksOf(times: readonly number[]): PictureRow['marks'] {
    const bins = Map.groupBy(
      times.map(us => this.#positionOf(us)),
      position => Math.floor(position * markBins)
    )
    const countMax = Math.max(...bins.values().map(({ length }) => length))
    return [...bins.values()].map(bin => ({ position: bin[0] as number, weight: bin.length / countMax }))
  }

  #storeRow(): PictureRow {
    const { member, write, committedUs } = this.fanOut
    const text = `committed it as revision ${write.revision}`
    const marks = this.#marksOf([committedUs])
    return { ...emptyRow, level: 'store', label: member ?? 'store', address: member, state: 'received', text, marks }
  }

  #receiverRow(group: readonly Receiver[], us: number): PictureRow {
    const { fanOut } = this
    const [first] = group as [Receiver]
    const watchers = group.map(({ watcher }) => watcher)
    const progresses = group.map(receiver => fanOut.progressAt(receiver, us))
    const arrivals = progresses.flatMap(progress => (progress.state === 'received' ? progress.arrival : []))
    const timed = arrivals.filter(({ how }) => how !== 'bound')
    const waiting = progresses.find(({ state }) => state !== 'received')
    const progress = waiting ?? (progresses.at(-1) as Progress)
    const state = stateOf(progress)
    const isSingle = group.length === 1
    const status = describeProgress(fanOut, group, progress, arrivals)
    const isPartial = waiting !== undefined && arrivals.length > 0
    return {
      level: fanOut.servers.includes(first) ? 'server' : 'watcher',
      label: nameGroup(watchers),
      names: isSingle ? '' : formatNameList(watchers.map(({ name }) => name)),
      address: isSingle && !first.watcher.isExternal ? first.watcher.name : undefined,
      state,
      text: isPartial ? `${formatNumber(arrivals.length)} have it so far` : status,
      marks: this.#marksOf(timed.map(({ atUs }) => atUs)),
      bar: this.#barOf(first, state, us),
      lostAt:
        first.loss && first.filter === undefined && first.loss.sentUs <= us
          ? this.#positionOf(first.loss.sentUs)
          : undefined,
      hop: this.#hopOf(first.arrival, timed.at(-1), us),
      next: undefined
    }
  }

  #barOf(receiver: Receiver, state: RowState, us: number): PictureRow['bar'] {
    const { arrival } = receiver
    if (state === 'behind' || state === 'unrecorded')
      return { state, to: this.#positionOf(Math.min(us, arrival?.atUs ?? us)) }
    if (state !== 'received' || arrival === undefined || this.fanOut.delayOf(receiver) === undefined) return undefined
    return { state: 'behind', to: this.#positionOf(arrival.atUs) }
  }

  #hopOf(first: Arrival | undefined, last: Arrival | undefined, us: number): Hop | undefined {
    if (first === undefined || first.how === 'bound' || first.sentUs > us) return undefined
    const from = this.#positionOf(first.sentUs)
    const to = this.#positionOf(first.atUs)
    const share = us >= first.atUs || to <= from ? 1 : (this.#positionOf(us) - from) / (to - from)
    return { row: this.#rowOf(first.from), from, first: to, last: this.#positionOf(last?.atUs ?? first.atUs), share }
  }

  #effectRow(group: readonly Effect[], us: number): PictureRow | undefined {
    const done = group.filter(({ write }) => write.atUs <= us)
    const [first] = done
    if (first === undefined) return undefined
    const { write, author, isBatch } = first
    const action = this.#describe(write).replace(`${author} `, '').replace(/\.$/, '')
    const others = done.length === 1 ? '' : `, and ${formatNumber(done.length - 1)} more like it`
    const marks = this.#marksOf(done.map(effect => effect.write.atUs))
    return {
      ...emptyRow,
      level: 'effect',
      label: done.every(effect => effect.author === author) ? author : `${author} and others`,
      state: 'effect',
      text: `${action}${others}${isBatch ? ' (one of several causes)' : ''}`,
      marks,
      hop: this.#reactionOf(write),
      next: { key: write.key, revision: write.revision }
    }
  }

  /** Returns the way from the arrival at a write's author to that write, if the author has its own watch. */
  #reactionOf({ recorded, atUs }: Write): Hop | undefined {
    const author = this.fanOut.watchers.find(({ watcher, arrival }) => arrival && watcher.name === recorded?.entry.from)
    if (author?.arrival === undefined || author.arrival.how === 'bound' || author.arrival.atUs > atUs) return undefined
    const row = 1 + this.#groups.findIndex(group => group.includes(author))
    const position = this.#positionOf(atUs)
    return { row, from: this.#positionOf(author.arrival.atUs), first: position, last: position, share: 1 }
  }
}

function groupEffects(effects: readonly Effect[]): Effect[][] {
  const groups = Map.groupBy(effects, effect => `${likenessOf(effect.write)} ${effect.isBatch}`)
  return [...groups.values()]
}

function limitEffects(rows: readonly PictureRow[]): readonly PictureRow[] {
  if (rows.length <= effectRowsMax) return rows
  const text = `${rows.length - effectRowsMax} more kinds of writes are not shown`
  return [...rows.slice(0, effectRowsMax), { ...emptyRow, level: 'effect', label: '', state: 'effect', text }]
}

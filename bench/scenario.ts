// Scenario: one thing measured, with the marks it is held against.
//
// Missing a mark fails no test and no build: machines differ, and noise on a shared one is larger than most regressions. The
// figures are printed and kept, and people look. Where the machine is busy, processor time an operation is what to compare.

import { inTurn, median, type Result } from './measure.js'

export interface Figure {
  readonly name: string
  readonly unit: string
  readonly value: number
  /** The same of a peer in the same run: a bare server, say. */
  readonly peer?: number
  /** Less is better: its ratio is the peer's to ours. */
  readonly isCost?: true
  /** Further numbers that belong to it. `cpuUs` and `peerCpuUs`, the processor time of one operation, are columns of the table. */
  readonly also?: Readonly<Record<string, number>>
}

export interface Mark {
  readonly figure: string
  readonly at: 'least' | 'most'
  readonly value: number
  /** Set if the mark applies to the ratio against the peer instead of the figure itself. */
  readonly of?: 'ratio'
}

export interface Settings {
  /** Ten minutes of full load, say, where the default is one. */
  readonly long: boolean
  /** Another checkout, built, to compare with. */
  readonly against: string | undefined
}

export interface Scenario {
  readonly name: string
  readonly what: string
  readonly marks: readonly Mark[]
  readonly run: (settings: Settings) => Promise<readonly Figure[]>
}

export function resultOf({ marks }: Scenario, { name, unit, value, peer, isCost, also }: Figure): Result {
  const own = marks.filter(({ figure }) => figure === name)
  const ratio = peer === undefined ? undefined : isCost === true ? peer / value : value / peer
  const target = own.map(mark => `${mark.at === 'least' ? '>=' : '<='} ${mark.value}${mark.of === 'ratio' ? 'x' : ''}`).join(', ')
  const verdicts = own.flatMap(mark => {
    const held = mark.of === 'ratio' ? ratio : value
    return held === undefined ? [] : [mark.at === 'least' ? held >= mark.value : held <= mark.value]
  })
  const reached = verdicts.length === 0 ? undefined : verdicts.every(Boolean)
  return { name, unit, ours: value, peer, ratio, target, reached, ...(also === undefined ? {} : { also }) }
}

type Side = (round: number) => Promise<readonly Figure[]>

/** Measures both sides in turns. Each number is the median of the rounds that have it. */
export async function inRounds(rounds: number, ours: Side, theirs: Side = async () => []): Promise<Figure[]> {
  const [own, peers]: [Figure[], Figure[]] = [[], []]
  for (let round = 0; round < rounds; round++) {
    const figures = await inTurn([ours, theirs], round, side => side(round))
    own.push(...figures[0])
    peers.push(...figures[1])
  }
  return [...new Set(own.map(({ name }) => name))].map(name => {
    const [figure, peer] = [own, peers].map(all => medianOf(all.filter(one => one.name === name))) as [Figure, Figure | undefined]
    if (peer === undefined) return figure
    const peerCpuUs = peer.also?.cpuUs
    return { ...figure, peer: peer.value, also: { ...figure.also, ...(peerCpuUs === undefined ? {} : { peerCpuUs }) } }
  })
}

function medianOf(figures: readonly Figure[]): Figure | undefined {
  const [first] = figures
  const names = new Set(figures.flatMap(({ also = {} }) => Object.keys(also)))
  const also = Object.fromEntries([...names].map(name => [name, median(figures.flatMap(one => one.also?.[name] ?? []))]))
  return first && { ...first, value: median(figures.map(({ value }) => value)), also }
}

// A scenario is one benchmark together with its performance targets.
//
// A missed target does not fail any test or build, because machines differ and the noise on a shared machine exceeds
// most regressions. The results are printed and stored for people to review. On a busy machine, compare the CPU time
// per operation.

import { inTurn, median, type Result } from './measure.js'

export interface Figure {
  readonly name: string
  readonly unit: string
  readonly value: number
  /** The same measurement for the system that kabuki is compared with in this run, such as a bare server. */
  readonly peer?: number
  /** Set if lower values are better. The ratio is then the peer's value divided by ours. */
  readonly isCost?: true
  /** Additional related numbers. `cpuUs` and `peerCpuUs` are the CPU time per operation, and appear as columns of the table. */
  readonly also?: Readonly<Record<string, number>>
}

export interface Mark {
  readonly figure: string
  readonly at: 'least' | 'most'
  readonly value: number
  /** Set if the target applies to the ratio against the peer instead of the value itself. */
  readonly of?: 'ratio'
}

export interface Settings {
  /** Selects a longer run, such as ten minutes of full load instead of one. */
  readonly long: boolean
  /** The path of another checkout to compare with. It must already be built. */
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

/** Measures both sides alternately. Each value is the median over the rounds that reported it. */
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

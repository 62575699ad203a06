// Compares how the runs of two sides end: the health of their objects after the last step, and their probes' results.

import { type Series, separationOf, shiftMsMax } from '../../../observability/history/compare/index.js'
import { formatDuration } from '../../../runtime/std/index.js'
import type { BySide, Ending } from '../report/index.js'
import { quantileOf } from '../statistics.js'
import { otherSide } from './differences.js'
import type { ComparedRun, SideRuns } from './side-runs.js'

export interface EndingCandidate extends Omit<Ending, 'waits'> {
  /** The ending differs if any of these does. A group has one for each state. */
  readonly series: readonly (Series & { readonly state?: string })[]
}

type Runs = BySide<readonly ComparedRun[]>

/** A probe's calls fall at random moments, so shares that are this close count as equal. */
const shareMargin = 0.01

export const endingCandidatesOf = (runs: Runs): EndingCandidate[] => [...probeEndings(runs), ...objectEndings(runs)]

export function listEndings(
  candidates: readonly EndingCandidate[],
  differs: (series: Series) => boolean,
  sides: BySide<SideRuns>
): Ending[] {
  return candidates.flatMap(({ series, ...ending }) => {
    const differing = series.filter(differs)
    const waits = differing.flatMap(counts => {
      const side = otherSide(separationOf(counts).lower)
      const found = counts.state === undefined ? [] : sides[side].waitsOf(ending.subject, counts.state)
      return found.map(wait => ({ side, ...wait }))
    })
    return differing.length === 0 ? [] : [{ ...ending, waits }]
  })
}

const seriesOf = ({ A, B }: Runs, read: (run: ComparedRun) => number, margin = 0): Series => ({
  a: A.map(read),
  b: B.map(read),
  margin
})

function objectEndings(runs: Runs): EndingCandidate[] {
  const all = [...runs.A, ...runs.B]
  const groups = new Set(all.flatMap(({ endCounts }) => [...endCounts.keys()]))
  return [...groups].sort().map(group => {
    const states = new Set(all.flatMap(({ endCounts }) => [...(endCounts.get(group)?.keys() ?? [])]))
    const series = [...states].map(state => ({
      ...seriesOf(runs, ({ endCounts }) => endCounts.get(group)?.get(state) ?? 0),
      state
    }))
    const describe = (side: readonly ComparedRun[]): string => mostCommon(side.map(run => describeGroup(run, group)))
    return { series, subject: group, A: describe(runs.A), B: describe(runs.B) }
  })
}

function describeGroup({ endCounts }: ComparedRun, group: string): string {
  const counts = [...(endCounts.get(group) ?? [])].sort(([a], [b]) => (a < b ? -1 : 1))
  const isOneObject = !/^nodes$| of |\*/.test(group)
  return counts.map(([state, count]) => (isOneObject ? state : `${count} ${state}`)).join(', ') || 'none'
}

function mostCommon(texts: readonly string[]): string {
  const counts = new Map<string, number>()
  for (const text of texts) counts.set(text, (counts.get(text) ?? 0) + 1)
  const [text, count] = counts.entries().reduce((best, entry) => (entry[1] > best[1] ? entry : best))
  return count === texts.length ? text : `${text} (in ${count} of ${texts.length} runs)`
}

/** Only a probe that both sides have can be compared. */
function probeEndings(runs: Runs): EndingCandidate[] {
  const probeOf = (run: ComparedRun, name: string) => run.probes.find(probe => probe.name === name)
  const names = new Set(runs.A[0]?.probes.map(({ name }) => name))
  return [...names]
    .filter(name => runs.B.every(run => probeOf(run, name) !== undefined))
    .map(name => {
      const shares = seriesOf(runs, run => probeOf(run, name)?.share ?? 0, shareMargin)
      const outagesMs = seriesOf(runs, run => probeOf(run, name)?.longestOutageMs ?? 0, shiftMsMax)
      const describe = (side: 'a' | 'b'): string => {
        const percentage = Math.floor(
          quantileOf(
            shares[side].map(share => share * 100),
            0.5
          ) ?? 0
        )
        const outageMs = Math.round(quantileOf(outagesMs[side], 0.5) ?? 0)
        return `${percentage}% answered${outageMs > 0 ? `, longest outage ${formatDuration(outageMs)}` : ''}`
      }
      return {
        series: [shares, outagesMs],
        subject: `calls of ${name}`,
        A: describe('a'),
        B: describe('b')
      }
    })
}

// Turns the losses and blocked drains of runs into the rows of a table, the worst first.

import { firstNames, formatCount, formatDuration } from '../../../../runtime/std/index.js'
import type { DrainBlocker, WorkloadLoss } from '../../losses/index.js'
import { compareLosses } from './ranking.js'
import type { ExportRunResult } from './report.js'

export interface Row {
  readonly workload: string
  readonly fault: string
  readonly lost: string
  readonly back: string
  /** These sentences say why. */
  readonly notes: readonly string[]
  /** This is undefined for a blocked drain. */
  readonly loss: WorkloadLoss | undefined
}

const listedNamesMax = 2

/** Turns `deployment/web.shop` into `shop/web`. */
export function shortNameOf(workload: string): string {
  const [, name, namespace = 'default'] = /^[^/]+\/(.+?)(?:\.([^.]+))?$/.exec(workload) ?? []
  return `${namespace}/${name}`
}

export function rowsOf(runs: readonly ExportRunResult[]): Row[] {
  const rows = runs.flatMap(({ label, losses, blockers }) => [
    ...losses.map(loss => lossRow(loss, label)),
    ...blockers.map(blocker => blockerRow(blocker, label))
  ])
  return rows.sort((a, b) => compareLosses(a.loss, b.loss))
}

/** Keeps each workload's worst loss, its worst preemption if that is another, and its first blocked drain. */
export function worstRowsOf(runs: readonly ExportRunResult[]): Row[] {
  const groups = Map.groupBy(rowsOf(runs), ({ workload, loss }) => `${workload} ${loss === undefined}`)
  return [...groups.values()].map(([first, ...others]) => {
    const worst = first as Row
    const preemption = worst.loss?.preempted === 0 ? others.find(({ loss }) => loss?.preempted !== 0) : undefined
    if (preemption?.loss === undefined) return worst
    return { ...worst, notes: [...worst.notes, `In ${preemption.fault}, ${describePreemption(preemption.loss)}`] }
  })
}

function lossRow(loss: WorkloadLoss, fault: string): Row {
  const { workload, replicas, lost, lostForMs, neverReturn, outageMs } = loss
  const notes = [...loss.reasons]
  if (loss.preempted > 0) notes.push(describePreemption(loss))
  if (outageMs > 0 && neverReturn < replicas && lost === replicas && outageMs < lostForMs)
    notes.push(`No pod was Ready for ${formatDuration(outageMs)}.`)
  const never = neverReturn === lost ? 'never' : `${neverReturn} never`
  const back = neverReturn === 0 ? formatDuration(lostForMs) : never
  return { workload, fault, lost: `${lost} of ${replicas}`, back, notes, loss }
}

function describePreemption({ preempted, preemptedBy }: WorkloadLoss): string {
  const preemptors = firstNames(preemptedBy.map(shortNameOf), listedNamesMax) || 'others'
  return `${formatCount(preempted, 'pod')} got preempted by ${preemptors}.`
}

const blockerRow = ({ workload, nodes, reason }: DrainBlocker, fault: string): Row => ({
  workload,
  fault,
  lost: '-',
  back: 'blocks',
  notes: [`It keeps ${formatCount(nodes.length, 'node')} from being drained.`, reason],
  loss: undefined
})

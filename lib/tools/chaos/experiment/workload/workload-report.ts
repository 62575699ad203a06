// The result of a workload, as `-o json` prints it and as text.

import { firstNames, formatCount, formatDuration, wrapText } from '../../../../runtime/std/index.js'
import type { DataWorkload } from '../experiment.js'
import { type Anomaly, type AnomalyName, namesListedMax } from './checks/anomalies.js'
import type { Failover, WriteOutages } from './checks/availability.js'
import type { Operation } from './history.js'

export interface WorkloadReport {
  readonly check: DataWorkload['check']
  readonly consumes: boolean
  /** `unknown` means that there is no verdict, and `summary` says why. */
  readonly result: 'passed' | 'failed' | 'unknown'
  readonly summary: string
  /** Why the history may hide anomalies. */
  readonly doubt?: string
  readonly nodes: readonly string[]
  readonly writes: Readonly<Record<'acknowledged' | 'indeterminate' | 'failed' | 'lost', number>>
  readonly reads: { readonly succeeded: number; readonly failed: number }
  /** Each kind of anomaly in the history. */
  readonly observed: readonly (Pick<Anomaly, 'name' | 'count' | 'description'> & { readonly isTolerated: boolean })[]
  /** The first operations that fail the check. */
  readonly anomalies: readonly (Pick<Operation, 'kind' | 'value' | 'node'> & {
    readonly name: AnomalyName
    readonly atMs: number
  })[]
  /** The first values that were read although they were never written. */
  readonly unexpected: readonly string[]
  readonly outages: WriteOutages
  readonly failovers: readonly Failover[]
  /** The most frequent reasons why operations failed. */
  readonly failures: readonly { readonly reason: string; readonly count: number }[]
  readonly warnings: readonly string[]
}

/** Describes what happened without failing the check. */
export function workloadRemarks({ observed, failovers }: WorkloadReport): string[] {
  const describe = (writes: Failover['writes'], head: string): string[] => {
    const faults = failovers
      .filter(one => one.writes === writes)
      .map(({ fault, outageMs }) => `${fault} (${formatDuration(outageMs)})`)
    return faults.length === 0 ? [] : [`${head} ${firstNames(faults, namesListedMax)}`]
  }
  const changes = [
    ...describe('resumed', 'failover: writes resumed during'),
    ...describe('stopped', 'no failover happened during')
  ]
  return [
    ...(changes.length === 0 && failovers.length > 0
      ? ['no failover was seen, because writes never stopped']
      : changes),
    ...observed.flatMap(({ name, description, isTolerated }) =>
      isTolerated ? `tolerated \`${name}\`: ${description}` : []
    )
  ]
}

export function workloadLines(report: WorkloadReport, width: number): string[] {
  const { nodes, writes, reads, failures, outages } = report
  const hanging = (text: string, indent = ''): string[] =>
    wrapText(text, width - indent.length - 2)
      .split('\n')
      .map((line, index) => `${indent}${index === 0 ? '' : '  '}${line}`)
  const failed = writes.failed === 0 ? '' : `, ${writes.failed} failed`
  return [
    `writes from ${formatCount(nodes.length, 'node')}: ${writes.acknowledged} acknowledged, ${writes.indeterminate} indeterminate${failed}`,
    ...failures.flatMap(({ reason, count }) => hanging(`${count} failed: ${reason}`, '  ')),
    `reads: ${reads.succeeded} succeeded, ${reads.failed} failed`,
    ...(outages.count === 0
      ? []
      : [
          `no write succeeded for ${formatDuration(outages.totalMs)}; the longest outage was ${formatDuration(outages.longestMs)}`
        ]),
    ...workloadRemarks(report).flatMap(text => hanging(text))
  ]
}

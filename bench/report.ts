// Prints benchmark results as JSON lines and as a table, followed by a description of the machine.

import * as os from 'node:os'
import type { BenchmarkResult } from './measurement-rounds.js'

const formatNumber = (value: number | undefined): string =>
  value === undefined || Number.isNaN(value)
    ? ''
    : value >= 1000
      ? Math.round(value).toLocaleString('en-US')
      : value.toFixed(value < 10 ? 2 : 1)

const verdict = ({ reached }: BenchmarkResult): string => (reached === undefined ? '' : reached ? 'yes' : 'no')

type Column = readonly [title: string, cell: (result: BenchmarkResult) => string]

const columns: readonly Column[] = [
  ['what', ({ name }) => name],
  ['unit', ({ unit }) => unit],
  ['ours', ({ ours }) => formatNumber(ours)],
  ['peer', ({ peer }) => formatNumber(peer)],
  ['ratio', ({ ratio }) => formatNumber(ratio)],
  ['target', ({ target }) => target],
  ['reached', verdict],
  ['found in time', ({ also }) => (also?.trials === undefined ? '' : `${also.found} of ${also.trials}`)],
  ['peer found none in, s', ({ also }) => formatNumber(also?.peerMissedS)],
  ['µs of processor each', ({ also }) => formatNumber(also?.cpuUs)],
  ["the peer's", ({ also }) => formatNumber(also?.peerCpuUs)]
]

/** Formats the results as a Markdown table, omitting empty columns. */
function formatTable(results: readonly BenchmarkResult[]): string {
  const visibleColumns = columns.filter(([, cell]) => results.some(result => cell(result) !== ''))
  const row = (text: (column: Column) => string): string => `| ${visibleColumns.map(text).join(' | ')} |\n`
  return [row(([title]) => title), row(() => '---'), ...results.map(result => row(([, cell]) => cell(result)))].join('')
}

/** Describes the machine's CPUs, memory, Node.js version and load average. */
const describeMachine = (): string => {
  const cpus = os.cpus()
  const gib = Math.round(os.totalmem() / 2 ** 30)
  return `${cpus.length} x ${cpus[0]?.model.trim() ?? 'unknown'}, ${gib} GiB, Node ${process.version}, load ${os.loadavg()[0]?.toFixed(1)}`
}

export function printResults(scenario: string, results: readonly BenchmarkResult[]): void {
  for (const result of results) console.log(JSON.stringify({ scenario, ...result }))
  console.log(`\n${formatTable(results)}\n${describeMachine()}`)
}

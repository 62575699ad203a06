// Samples a case and sums it up, the same way on upstream and in kabuki.
//
// A call counts in the interval in which it ends, so calls that are still open at the end of the load do not count.

export const sampleS = 5

export interface CallCounts {
  readonly ok: number
  readonly failed: number
}

export interface WorkloadState {
  /** The number of pods that the Deployment asks for. */
  readonly replicas: number
  readonly ready: number
  /** The restarts of all containers so far. */
  readonly restarts: number
  /** The percentage in the autoscaler's status. */
  readonly utilization?: number
}

/** The calls of one interval, and the state at its end. */
export type Sample = CallCounts & WorkloadState

export interface Outcome {
  readonly failedPercent: number
  readonly peakReplicas: number
  readonly restarts: number
}

export const isReady = ({ status }): boolean =>
  status.conditions?.some(condition => condition.type === 'Ready' && condition.status === 'True') === true

const sum = (numbers: readonly number[]): number => numbers.reduce((total, each) => total + each, 0)

export const stateOf = (deployment, pods: readonly any[], autoscaler): WorkloadState => ({
  replicas: deployment.spec.replicas,
  ready: pods.filter(isReady).length,
  restarts: sum(pods.map(({ status }) => status.containerStatuses?.[0]?.restartCount ?? 0)),
  utilization: autoscaler?.status?.currentMetrics?.[0]?.resource?.current.averageUtilization
})

export function outcomeOf(timeline: readonly Sample[]): Outcome {
  const failed = sum(timeline.map(sample => sample.failed))
  const ok = sum(timeline.map(sample => sample.ok))
  return {
    failedPercent: (100 * failed) / (ok + failed),
    peakReplicas: Math.max(...timeline.map(sample => sample.replicas)),
    restarts: Math.max(...timeline.map(sample => sample.restarts))
  }
}

const columns = ['ok', 'failed', 'replicas', 'ready', 'restarts', 'utilization'] as const

/** Returns a table with the named time lines side by side. */
export function formatTimelines(timelines: Record<string, readonly Sample[]>): string {
  const sides = Object.values(timelines)
  const format = (cells: readonly unknown[]): string =>
    cells.map((cell, index) => String(cell).padStart(Math.max(5, columns[index].length))).join(' ')
  const row = (first: unknown, parts: string[]): string => [String(first).padStart(5), ...parts].join(' | ')
  const heading = format(columns)
  const names = Object.keys(timelines).map(name => name.padEnd(heading.length))
  const headings = sides.map(() => heading)
  const rows = sides[0].map((_, index) => {
    const parts = sides.map(side => format(columns.map(column => side[index][column] ?? '-')))
    return row((index + 1) * sampleS, parts)
  })
  return [row('', names).trimEnd(), row('s', headings), ...rows].join('\n')
}

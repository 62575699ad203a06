// Computes the rows below the timeline that show when each probe's calls succeeded and failed.

import { formatNameList } from '../../../observability/history/story/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import type { CallsRecord } from '../../../runtime/trace/index.js'
import type { TimeWindow } from './timeline-marks.js'

export interface ProbeRow {
  readonly label: string
  readonly calls: readonly CallsRecord[]
}

/** In a period that is `partly` failed, other calls succeeded between the failed ones. */
export type CallOutcome = 'succeeded' | 'partly' | 'failed'

const rowsMax = 4
/** A period takes at least this fraction of a row, so that one failed call is visible in a long run. */
const widthMin = 0.003

const hasFailed = ({ failure }: CallsRecord): boolean => failure !== ''
const countFailed = ({ calls }: ProbeRow): number => calls.filter(hasFailed).reduce((sum, { count }) => sum + count, 0)

/** The probes with the most failed calls get a row each, and the others share the last one. */
export function probeRowsOf(records: readonly CallsRecord[]): ProbeRow[] {
  const byProbe = Map.groupBy(records, record => record.probe)
  const rows = [...byProbe].map(([label, calls]) => ({ label, calls })).sort((a, b) => countFailed(b) - countFailed(a))
  const ownRowCount = Math.min(rowsMax - 1, rows.filter(row => countFailed(row) > 0).length)
  const others = rows.slice(ownRowCount)
  if (others.length < 2) return rows
  const label = formatCount(others.length, ownRowCount === 0 ? 'probe' : 'other probe')
  return [...rows.slice(0, ownRowCount), { label, calls: others.flatMap(({ calls }) => calls) }]
}

function outcomeOf(record: CallsRecord): CallOutcome {
  if (!hasFailed(record)) return 'succeeded'
  return record.succeeded > 0 ? 'partly' : 'failed'
}

/** Returns an SVG path for each outcome, in a 1 by 1 coordinate space and in the order of drawing. */
export function callPaths(
  records: readonly CallsRecord[],
  { fromUs, toUs }: TimeWindow,
  placeOf = (us: number): number => us
): Readonly<Record<CallOutcome, string>> {
  const paths = { succeeded: '', partly: '', failed: '' }
  const positionOf = (us: number): number => Math.max(0, Math.min(1, (placeOf(us) - fromUs) / (toUs - fromUs)))
  for (const record of records) {
    if (record.untilUs <= fromUs || record.sinceUs > toUs) continue
    const outcome = outcomeOf(record)
    const left = positionOf(record.sinceUs)
    const width = Math.max(widthMin, positionOf(record.untilUs) - left).toFixed(4)
    paths[outcome] += `M${left.toFixed(4)} 1h${width}v-${outcome === 'partly' ? 0.5 : 1}h-${width}z`
  }
  return paths
}

/** Returns the failed periods that include a time, the latest first. A link's time is rounded to a millisecond. */
export const failuresAt = (records: readonly CallsRecord[], us: number): CallsRecord[] =>
  records
    .filter(record => hasFailed(record) && record.sinceUs <= us + 1000 && us < record.untilUs)
    .sort((a, b) => b.sinceUs - a.sinceUs)

/** Returns the start of the next failed period, and of the first one after the last. */
export function nextFailureUs(records: readonly CallsRecord[], us: number): number | undefined {
  const starts = records.filter(hasFailed).map(({ sinceUs }) => sinceUs)
  starts.sort((a, b) => a - b)
  return starts.find(sinceUs => sinceUs > us + 1000) ?? starts[0]
}

/**
 * Returns the start of the failed period that is drawn at a time, if it is too narrow to click, and otherwise that
 * time.
 */
export function snapToFailure(records: readonly CallsRecord[], us: number, { fromUs, toUs }: TimeWindow): number {
  if (failuresAt(records, us).length > 0) return us
  const withinUs = 2 * widthMin * (toUs - fromUs)
  return records.find(record => hasFailed(record) && Math.abs(record.sinceUs - us) <= withinUs)?.sinceUs ?? us
}

/** Returns the words before and after the pod's name, which the page draws as a link. */
export function describeFailure({ count, clientNodes, endpoint, pod, podNode, failure }: CallsRecord): {
  before: string
  after: string
} {
  const from = clientNodes.length === 0 ? '' : ` from ${formatNameList(clientNodes)}`
  const calls = `${formatCount(count, 'call')}${from}`
  if (pod === '') return { before: endpoint === '' ? calls : `${calls} to ${endpoint}`, after: ` failed: ${failure}` }
  return { before: `${calls} to the pod `, after: ` on ${podNode} failed: ${failure}` }
}

// The timelines of a run and its fork, one above the other, and the first important difference between them.

import type { ComponentChildren } from 'preact'
import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import {
  compareRuns,
  explainOccurrence,
  type FirstDifference,
  type RunComparison
} from '../../../observability/history/compare/index.js'
import { abbreviateLongWords, componentsAt, formatDurationUs } from '../../../observability/history/story/index.js'
import { shortChainOf } from '../../../observability/history/why/index.js'
import { formatCount } from '../../../runtime/std/index.js'
import { describeAction } from '../actions/index.js'
import { type Divergence, findDivergences } from '../playground/index.js'
import type { TimelineAxis, TimeWindow } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { formatDisplayTime } from './format-time.js'
import { useThrottled } from './throttled-signal.js'
import { Marks } from './timeline-marks.js'
import type { RunDescription, RunPair } from './trace-source.js'

export interface ForkedTimelinesProps {
  readonly dashboard: DashboardState
  readonly otherHistory: ClusterHistory
  readonly visibleRange: TimeWindow
  readonly axis: TimelineAxis
  /** The timeline of the shown run. */
  readonly children: ComponentChildren
}

/** The original is the left side of a comparison. */
type Side = FirstDifference['side']

interface Comparison extends Partial<RunComparison> {
  readonly divergences: readonly Divergence[]
  /** Both runs have reached this time. */
  readonly untilUs: number
  readonly isPending?: boolean
}

const sides: readonly Side[] = ['left', 'right']
const labelDivergencesMax = 3
const titleDivergencesMax = 10
const runNames = { left: 'Original', right: 'Fork' } as const

const shownSideOf = ({ source }: DashboardState): Side => (source.runs?.isForkShown === true ? 'right' : 'left')

export function ForkedTimelines(props: ForkedTimelinesProps) {
  const { dashboard, otherHistory, visibleRange, axis, children } = props
  const comparison = useThrottled(
    () => dashboard.historyVersion.value,
    () => compare(dashboard, otherHistory)
  ).value
  const { divergences, difference } = comparison
  const [divergence] = divergences
  const percentAt = (us: number): string => `${axis.fractionAt(us) * 100}%`
  const isVisible = (us: number): boolean => us >= visibleRange.fromUs && us <= visibleRange.toUs
  const shownSide = shownSideOf(dashboard)
  return (
    <>
      <div class="runs">
        {sides.map(side => {
          const isShown = side === shownSide
          const { untilUs } = isShown ? dashboard.history : otherHistory
          return (
            <div key={side} class="run-row" style={{ '--end': percentAt(untilUs) }}>
              <button
                type="button"
                class="quiet run-name"
                aria-pressed={isShown}
                title={`${runNames[side]}${describeSide(side, divergences, titleDivergencesMax)}`}
                onClick={() => isShown || dashboard.forks.switchRuns(dashboard.displayedUs.value)}
              >
                <b>{runNames[side]}</b>
                {describeSide(side, divergences, labelDivergencesMax)}
              </button>
              {isShown ? children : <OtherStrip {...props} />}
              {divergence !== undefined && isVisible(divergence.atUs) && (
                <span class="fork-point" style={{ left: percentAt(divergence.atUs) }} />
              )}
              {difference?.side === side && isVisible(difference.atUs) && (
                <button
                  type="button"
                  class="difference-mark"
                  style={{ left: percentAt(difference.atUs) }}
                  aria-label="Explain the first difference"
                  title={`First difference: ${difference.text}`}
                  onClick={() => explain(dashboard, difference)}
                />
              )}
            </div>
          )
        })}
      </div>
      <section class="run-difference" aria-label="First difference">
        <p>
          {difference === undefined ? (
            describeSameness(dashboard, comparison)
          ) : (
            <>
              <b>First difference</b> at {formatDisplayTime(difference.atUs)}, only in the{' '}
              {runNames[difference.side].toLowerCase()}: {abbreviateLongWords(difference.text)}{' '}
              <button type="button" class="link" onClick={() => explain(dashboard, difference)}>
                Why
              </button>
            </>
          )}
        </p>
        <button type="button" class="link" onClick={() => dashboard.forks.closeOther()}>
          Close the {shownSide === 'left' ? 'fork' : 'original'}
        </button>
      </section>
    </>
  )
}

/** A click shows this run at that time. The keyboard uses the run's name instead. */
function OtherStrip({ dashboard, otherHistory, visibleRange, axis }: ForkedTimelinesProps) {
  const { fromUs, toUs } = visibleRange
  const show = ({ clientX, currentTarget }: MouseEvent): void => {
    const { left, width } = (currentTarget as Element).getBoundingClientRect()
    dashboard.forks.switchRuns(axis.usAt(fromUs + ((clientX - left) / width) * (toUs - fromUs)))
  }
  return (
    <button type="button" class="strip other" tabIndex={-1} title="Show this run at this time" onClick={show}>
      <Marks dashboard={dashboard} history={otherHistory} visibleRange={visibleRange} axis={axis} />
    </button>
  )
}

function compare({ source, history }: DashboardState, otherHistory: ClusterHistory): Comparison {
  const { shown, other, isForkShown } = source.runs as RunPair
  if (other === undefined) return { divergences: [], untilUs: 0, isPending: true }
  const order = <T,>(ofShown: T, ofOther: T): [T, T] => (isForkShown ? [ofOther, ofShown] : [ofShown, ofOther])
  const divergences = findDivergences(...order<RunDescription>(shown, other))
  const [divergence] = divergences
  const untilUs = Math.min(shown.nowUs, other.nowUs)
  if (!shown.hasArrived || !other.hasArrived) return { divergences, untilUs, isPending: true }
  if (divergence === undefined || source.isSystem === true) return { divergences, untilUs }
  const [left, right] = order(history.causes.at(), otherHistory.causes.at())
  return { divergences, untilUs, ...compareRuns({ left, right }, { fromUs: divergence.atUs, untilUs }) }
}

function describeSide(side: Side, divergences: readonly Divergence[], max: number): string {
  const parts = divergences.slice(0, max).map(({ side: owner, action, fault, atUs }) => {
    const text = abbreviateLongWords(fault?.text ?? (action === undefined ? '' : describeAction(action)))
    return `, ${side === owner ? 'with' : 'without'} “${text}” at ${formatDisplayTime(atUs)}`
  })
  const more = divergences.length > max ? `, and ${formatCount(divergences.length - max, 'more difference')}` : ''
  return parts.join('') + more
}

function describeSameness({ source }: DashboardState, { divergences, delay, untilUs, isPending }: Comparison): string {
  if (isPending === true) return 'The runs will be compared when both have been replayed.'
  if (divergences.length === 0) return 'Both runs have the same actions so far.'
  if (source.isSystem === true)
    return 'Only the runs of a cluster are compared. Switch between these to see how they differ.'
  if (delay !== undefined) {
    const later = `up to ${formatDurationUs(delay.ms * 1000)} later in the ${runNames[delay.side].toLowerCase()}`
    return `Both runs have the same important changes up to ${formatDisplayTime(untilUs)}, but some come ${later}.`
  }
  return `Nothing important differs up to ${formatDisplayTime(untilUs)}. The last second does not count until more time passes.`
}

/** Shows the run that has the change, at its time, with its causes. */
function explain(dashboard: DashboardState, { side, atUs, text, object, occurrence }: FirstDifference): void {
  if (side === shownSideOf(dashboard)) dashboard.seekTo(atUs)
  else dashboard.forks.switchRuns(atUs)
  const { history } = dashboard
  const steps = explainOccurrence(history.causes.at(), componentsAt(history, atUs), occurrence)
  const shortChain = shortChainOf({ object, steps, faults: [], waiting: [] })
  dashboard.question.value = {
    sentence: { atUs, text, after: '', sinceUs: undefined, tone: 'plain', subject: object, records: [] },
    answer: { shortChain, steps, waiting: [], note: '' }
  }
}

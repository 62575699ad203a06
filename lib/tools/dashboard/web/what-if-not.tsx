// The button that forks a simulated run without the faults that a sentence of the timeline reports.

import type { Sentence } from '../../../observability/history/story/index.js'
import { findReportedFaults } from '../playground/index.js'
import type { DashboardState } from './dashboard-state.js'

interface WhatIfNotProps {
  readonly dashboard: DashboardState
  readonly sentence: Sentence
  readonly isTabStop: boolean
}

export function WhatIfNot({ dashboard, sentence, isTabStop }: WhatIfNotProps) {
  const { runs } = dashboard.source
  if (runs === undefined || sentence.tone !== 'harm') return null
  const findFaults = () => findReportedFaults(runs.shown.faults, sentence.records)
  if (findFaults().length === 0) return null
  const fork = ({ detail: clickCount }: MouseEvent): void => {
    // The list is redrawn a moment after a fork. Until then, it has buttons for faults that the run no longer has.
    const faults = findFaults()
    if (clickCount <= 1 && faults.length > 0) void dashboard.forks.forkWithout(faults)
  }
  return (
    <button
      type="button"
      class="quiet ask"
      title="Run it again without this fault, and compare the two runs"
      tabIndex={isTabStop ? 0 : -1}
      onClick={fork}
    >
      What if not?
    </button>
  )
}

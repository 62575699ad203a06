// Loads the timelines of a forked run, and with them the comparison of two histories, when the run is first forked.

import { signal } from '@preact/signals'
import { DiscardForkDialog } from './discard-fork-dialog.js'
import type { ForkedTimelines, ForkedTimelinesProps } from './forked-timelines.js'

const loaded = signal<typeof ForkedTimelines | undefined>(undefined)

async function load(): Promise<void> {
  loaded.value = (await import('./forked-timelines.js')).ForkedTimelines
}

/** The question does not wait for the timelines, because an action waits for its answer. */
export function LazyForkedTimelines(props: ForkedTimelinesProps) {
  const { forks, source } = props.dashboard
  const answer = forks.answerDiscard.value
  return (
    <>
      <Timelines {...props} />
      {answer !== undefined && <DiscardForkDialog isForkShown={source.runs?.isForkShown === true} answer={answer} />}
    </>
  )
}

function Timelines(props: ForkedTimelinesProps) {
  const { value: Loaded } = loaded
  if (Loaded !== undefined) return <Loaded {...props} />
  load().catch(() => {
    props.dashboard.notice.value = { text: 'The second timeline could not be loaded. Reload the page.', isError: true }
  })
  return <>{props.children}</>
}

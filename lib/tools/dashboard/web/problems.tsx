// Shows the problems at the displayed time. A lost quorum gets a banner, and other problems appear below the machine
// list.

import type { ClusterHistory } from '../../../observability/history/cluster/index.js'
import { abbreviateLongWords, quorumSubject, selectProblems } from '../../../observability/history/story/index.js'
import { activeFaultsAt, groupedProblemsAt, type Problem, podFaultProblems, withoutCommands } from '../views/index.js'
import type { DashboardState } from './dashboard-state.js'
import { useThrottled } from './throttled-signal.js'

const displayedMax = 6

export const useProblems = (dashboard: DashboardState) =>
  useThrottled(
    () => [dashboard.displayedUs.value, dashboard.historyVersion.value],
    () => (dashboard.source.isSystem === true ? [] : allProblemsAt(dashboard.history, dashboard.displayedUs.value))
  )

const allProblemsAt = (history: ClusterHistory, us: number): Problem[] => [
  ...groupedProblemsAt(history, us),
  ...podFaultProblems(activeFaultsAt(history, us))
]

type Problems = ReturnType<typeof useProblems>

export function QuorumBanner({ problems }: { readonly problems: Problems }) {
  const lostQuorum = problems.value.find(({ subject }) => subject === quorumSubject)
  return (
    <div class="banner" role="alert">
      {lostQuorum !== undefined && (
        <p>
          <b>{`${lostQuorum.text.charAt(0).toUpperCase()}${lostQuorum.text.slice(1)}.`}</b> {lostQuorum.detail}
        </p>
      )}
    </div>
  )
}

/** Lists only serious problems. Transitional states disappear too quickly to be read. */
export function ProblemList({ problems }: { readonly problems: Problems }) {
  const bad = problems.value.filter(({ subject, level }: Problem) => level === 'bad' && subject !== quorumSubject)
  if (bad.length === 0) return null
  return (
    <ul class="plain problems" aria-label="Problems">
      {selectProblems(bad, displayedMax).map(({ kind, text, detail }) => (
        <li key={text} title={detail}>
          {abbreviateLongWords(withoutCommands(text))}
          {(kind === 'requests' || kind === 'overloaded-pod') && detail !== undefined && (
            <span class="soft">{abbreviateLongWords(detail)}</span>
          )}
        </li>
      ))}
      {bad.length > displayedMax && <li>and {bad.length - displayedMax} more</li>}
    </ul>
  )
}

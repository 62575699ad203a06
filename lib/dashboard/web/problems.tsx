// Shows the problems at the displayed time. A lost quorum gets a banner, and other problems appear below the machine list.

import { brief, type Problem, problemsAt, quorum } from '../views/index.js'
import { useCalm } from './calm.js'
import type { Play } from './play.js'

const shownMax = 6

export const useProblems = (play: Play) =>
  useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => (play.source.isSystem === true ? [] : problemsAt(play.chronicle, play.momentUs.value))
  )

type Problems = ReturnType<typeof useProblems>

export function Banner({ problems }: { readonly problems: Problems }) {
  const lost = problems.value.find(({ subject }) => subject === quorum)
  return (
    <div class="banner" role="alert">
      {lost !== undefined && (
        <p>
          <b>{`${lost.text.charAt(0).toUpperCase()}${lost.text.slice(1)}.`}</b> {lost.detail}
        </p>
      )}
    </div>
  )
}

/** Lists only serious problems. Transitional states disappear too quickly to be read. */
export function ProblemList({ problems }: { readonly problems: Problems }) {
  const bad = problems.value.filter(({ subject, level }: Problem) => level === 'bad' && subject !== quorum)
  if (bad.length === 0) return null
  return (
    <ul class="plain problems" aria-label="Problems">
      {bad.slice(0, shownMax).map(({ text, detail }) => (
        <li key={text} title={detail}>
          {brief(text)}
        </li>
      ))}
      {bad.length > shownMax && <li>and {bad.length - shownMax} more</li>}
    </ul>
  )
}

// A banner that shows the first violation in a user's system, with a link to the time when it happened.

import { verdictAt } from '../views/index.js'
import { useCalm } from './calm.js'
import { moment } from './clock.js'
import type { Play } from './play.js'

export function Verdict({ play }: { readonly play: Play }) {
  const verdict = useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => verdictAt(play.chronicle, play.momentUs.value)
  ).value
  return (
    <div class="banner" role="alert">
      {verdict !== undefined && (
        <div class="verdict">
          <p>
            <button type="button" class="link" title="Go to this time" onClick={() => play.lookAt(verdict.atUs)}>
              {moment(verdict.atUs)}
            </button>{' '}
            <b>Violation: {verdict.guarantee}</b>
          </p>
          {/* biome-ignore lint/a11y/noNoninteractiveTabindex: it scrolls, also by keys */}
          {verdict.excerpt !== '' && <pre tabIndex={0}>{verdict.excerpt}</pre>}
        </div>
      )}
    </div>
  )
}

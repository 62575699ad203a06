// Shows the first violation in a user's system, with a link to the time when it happened.

import type { VerdictRecord } from '../../runtime/trace/index.js'
import { verdictAt } from '../views/index.js'
import { useCalm } from './calm.js'
import { moment } from './clock.js'
import type { Play } from './play.js'

/** The banner is empty while the sequence diagram is visible, because that ends with the violation. */
export function Verdict({ play }: { readonly play: Play }) {
  const verdict = useCalm(
    () => [play.momentUs.value, play.changes.value],
    () => verdictAt(play.chronicle, play.momentUs.value)
  ).value
  const isInDiagram = play.spacing.value === 'order' && play.view.value !== 'stage'
  return (
    <div class="banner" role="alert">
      {verdict !== undefined && !isInDiagram && <Violation play={play} verdict={verdict} />}
    </div>
  )
}

export function Violation({ play, verdict }: { readonly play: Play; readonly verdict: VerdictRecord }) {
  return (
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
  )
}

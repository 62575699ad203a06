// The panel that lists the steps in the selected message's causal chain.

import { useMemo } from 'preact/hooks'
import { type Answered, type Chain, duration, listed, type Step, stepsOf, waitsOf } from '../../../views/index.js'
import { moment } from '../../clock.js'
import type { Play } from '../../play.js'
import type { Pointed } from './sight.js'

interface ChainProps {
  readonly play: Play
  readonly chain: Chain
  readonly pointed: Pointed
  /** Zooms the diagram to the given time range. */
  readonly onFit: (fromUs: number, toUs: number) => void
}

export function ChainPanel({ play, chain, pointed, onFit }: ChainProps) {
  const told = useMemo(() => stepsOf(play.chronicle, chain), [chain])
  const answered = useMemo(() => waitsOf(play.chronicle, chain.chosen), [chain])
  const { steps, more, events } = told
  const beganUs = steps[0]?.atUs ?? chain.chosen.sentUs
  const tookUs = (chain.messages.at(-1)?.atUs ?? beganUs) - beganUs
  const stop = (): void => {
    play.selection.value = undefined
  }
  return (
    <aside class="chain" aria-label="Causes and consequences">
      <header>
        <h2>Causes and consequences</h2>
        <button type="button" class="quiet" aria-label="Stop following" title="Stop following (Esc)" onClick={stop}>
          ×
        </button>
      </header>
      <p class="soft summary">
        <span>
          {chain.messages.length} messages in {duration(tookUs)}
        </span>
        <button type="button" onClick={() => onFit(beganUs, Math.max(...steps.map(({ untilUs }) => untilUs)))}>
          Zoom to fit
        </button>
      </p>
      {answered !== undefined && <Waits answered={answered} />}
      <ol class="plain">
        {steps.map(step => (
          <StepLine
            key={step.ids[0]}
            play={play}
            step={step}
            pointed={pointed}
            beganUs={beganUs}
            isChosen={step.ids.includes(chain.chosen.id)}
          />
        ))}
      </ol>
      {more > 0 && <p class="soft">and {more} more steps</p>}
      {events > 0 && <p class="soft">Events written: {events}</p>}
      {!chain.isWhole && <p class="soft">The chain is too long to show in full.</p>}
    </aside>
  )
}

function Waits({ answered: { tookUs, waits } }: { readonly answered: Answered }) {
  return (
    <section class="waits" aria-label="Latency breakdown">
      <p>
        The selected request took <b>{duration(tookUs)}</b>
        {waits.length > 0 && ', including'}
      </p>
      <ul class="plain">
        {waits.map(({ text, us }) => (
          <li key={text} style={{ '--share': us / tookUs }}>
            <span>{duration(us)}</span>
            <span>{text}</span>
          </li>
        ))}
      </ul>
    </section>
  )
}

interface StepProps {
  readonly play: Play
  readonly step: Step
  readonly pointed: Pointed
  readonly beganUs: number
  readonly isChosen: boolean
}

function StepLine({ play, step, pointed, beganUs, isChosen }: StepProps) {
  const { atUs, untilUs, actor, text, heard, ids } = step
  const look = (): void => {
    const { value: span } = play.spanUs
    const { value: us } = play.momentUs
    if (atUs < us - span || atUs > us) play.lookAt(atUs + span / 2)
    pointed.value = ids[0]
  }
  return (
    <li class={isChosen ? 'chosen' : ''}>
      <button type="button" class="quiet" aria-current={isChosen ? 'step' : undefined} onClick={look}>
        <time>{atUs === beganUs ? moment(atUs) : `+${duration(atUs - beganUs)}`}</time>
        <span>
          <b>{actor}</b> {text}
          {untilUs - atUs > 1000 && ids.length > 1 && <span class="soft">, within {duration(untilUs - atUs)}</span>}
          {heard.length > 0 && <span class="soft told">seen by {listed(heard)}</span>}
        </span>
      </button>
    </li>
  )
}

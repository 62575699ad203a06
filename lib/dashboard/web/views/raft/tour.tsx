// The box below the ring that shows the tour. Its text and actions come from lib/dashboard/views/raft/tour.ts.

import { useEffect, useRef } from 'preact/hooks'
import type { TourOffer, TourProgress, TourStop } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { endTour, tourProgress } from '../../tour-state.js'
import type { Stepper } from './stepper.js'

interface TourProps {
  readonly play: Play
  readonly stepper: Stepper
  readonly progress: TourProgress
  readonly stop: TourStop
}

export function Tour({ play, stepper, progress, stop: { text, chapter, of, offer } }: TourProps) {
  const button = useRef<HTMLButtonElement>(null)
  useEffect(() => stepper.watch(), [progress])
  const isReady = offer !== undefined && !play.isReplaying.value
  // Focus the button so that Enter advances the tour, unless the user has focused something else.
  useEffect(() => {
    if (isReady && chapter > 1 && document.activeElement === document.body) button.current?.focus({ preventScroll: true })
  }, [isReady])
  const end = (): void => {
    endTour()
    stepper.watch()
  }
  const accept = ({ fromUs, actions, progress: next, isLast }: TourOffer): void => {
    if (fromUs !== undefined) play.hold(fromUs)
    if (actions.length > 0) void play.performHere(actions)
    if (isLast === undefined) tourProgress.value = next
    else end()
  }
  const skip = (): void => {
    if (chapter > 1) void play.performHere([{ action: 'heal', targets: [], all: true }])
    end()
  }
  return (
    <section class="tour" aria-label="Tour">
      <p aria-live="polite">{text}</p>
      <p>
        <button type="button" class="quiet" onClick={skip}>
          Skip
        </button>
        <span class="chapters" role="img" aria-label={`Part ${chapter} of ${of}`}>
          {Array.from({ length: of }, (_, at) => (
            <i key={at} class={at < chapter ? 'reached' : ''} />
          ))}
        </span>
        {isReady ? (
          <button key="offer" type="button" class="main" ref={button} onClick={() => accept(offer)}>
            {offer.title}
          </button>
        ) : (
          <button key="pause" type="button" onClick={() => stepper.toggle()}>
            {stepper.isPlaying ? 'Pause' : 'Play'}
          </button>
        )}
      </p>
    </section>
  )
}

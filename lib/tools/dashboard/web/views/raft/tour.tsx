// The box below the ring that shows the tour. Its text and actions come from lib/tools/dashboard/views/raft/tour.ts.

import { useEffect, useRef } from 'preact/hooks'
import type { TourButton, TourProgress, TourStop } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { endTour, tourProgress } from '../../tour-state.js'
import type { Stepper } from './playback-controls.js'

interface TourProps {
  readonly dashboard: DashboardState
  readonly stepper: Stepper
  readonly progress: TourProgress
  readonly stop: TourStop
}

export function Tour({
  dashboard,
  stepper,
  progress,
  stop: { text, chapter, chapterCount, button: offer }
}: TourProps) {
  const buttonRef = useRef<HTMLButtonElement>(null)
  useEffect(() => stepper.startPlayback(), [progress])
  const isReady = offer !== undefined && !dashboard.isReplaying.value
  // Focus the button so that Enter advances the tour, unless the user has focused something else.
  useEffect(() => {
    if (isReady && chapter > 1 && document.activeElement === document.body)
      buttonRef.current?.focus({ preventScroll: true })
  }, [isReady])
  const end = (): void => {
    endTour()
    stepper.startPlayback()
  }
  const accept = ({ rewindToUs, actions, progress: next, isLast }: TourButton): void => {
    if (rewindToUs !== undefined) dashboard.pauseAt(rewindToUs)
    if (actions.length > 0) void dashboard.performAtDisplayedTime(actions)
    if (isLast === undefined) tourProgress.value = next
    else end()
  }
  const skip = (): void => {
    if (chapter > 1) void dashboard.performAtDisplayedTime([{ action: 'heal', targets: [], all: true }])
    end()
  }
  return (
    <section class="tour" aria-label="Tour">
      <p aria-live="polite">{text}</p>
      <p>
        <button type="button" class="quiet" onClick={skip}>
          Skip
        </button>
        <span class="chapters" role="img" aria-label={`Part ${chapter} of ${chapterCount}`}>
          {Array.from({ length: chapterCount }, (_, at) => (
            <i key={at} class={at < chapter ? 'reached' : ''} />
          ))}
        </span>
        {isReady ? (
          <button key="offer" type="button" class="main" ref={buttonRef} onClick={() => accept(offer)}>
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

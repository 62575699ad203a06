// The Raft view: the ring of store members at the displayed time, a sentence for each step, and the logs.

import { useEffect, useMemo, useRef } from 'preact/hooks'
import type { Action } from '../../../actions/index.js'
import { captionOf, type RaftStep, type Ring as RingModel, ringAt, stepAt, tourAt } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { restartTour, tourProgress } from '../../tour-state.js'
import type { View } from '../view.js'
import { Campaigns } from './election-list.js'
import { RaftLogs } from './logs.js'
import { Stepper } from './playback-controls.js'
import { Ring } from './ring.js'
import { Tour } from './tour.js'

function Raft({ dashboard }: { readonly dashboard: DashboardState }) {
  const stepper = useStepper(dashboard)
  const { history, source } = dashboard
  const us = dashboard.displayedUs.value
  const ring = useRing(dashboard)
  const { value: progress } = tourProgress
  const stop = progress === undefined ? undefined : tourAt(history, us, progress)
  // During playback only election steps get a caption, because heartbeat captions would change too quickly to read.
  const step = stop === undefined ? stepAt(history, us, stepper.isPlaying ? 'election' : 'message') : undefined
  const performAction =
    source.kind === 'playground' ? (action: Action) => void stepper.performAction(action) : undefined
  if (ring.members.length === 0 && stop === undefined) return <p class="soft">No store member has started yet.</p>
  return (
    <div class="raft">
      {stop === undefined && <h2>{ring.headline}</h2>}
      <Ring
        ring={ring}
        us={us}
        highlighted={stop?.highlighted ?? []}
        message={stepper.isPlaying ? undefined : step?.message}
        performAction={performAction}
        inspect={address => dashboard.select('actor', address)}
      />
      {progress !== undefined && stop !== undefined ? (
        <Tour dashboard={dashboard} stepper={stepper} progress={progress} stop={stop} />
      ) : (
        <StepControls
          stepper={stepper}
          ring={ring}
          step={step}
          caption={captionOf(history, step, us)}
          performAction={performAction}
        />
      )}
      <div class="beside">
        {ring.members.length > 0 && <RaftLogs ring={ring} />}
        {stop === undefined && <HintsAndElections dashboard={dashboard} missingDataNote={ring.missingDataNote} />}
      </div>
    </div>
  )
}

/** Gives the Raft view control of playback and of the playback keys while it is open. */
function useStepper(dashboard: DashboardState): Stepper {
  const stepper = useMemo(() => new Stepper(dashboard), [dashboard])
  useEffect(() => {
    stepper.open()
    document.addEventListener('keydown', stepper.handleKeyDown)
    return () => {
      document.removeEventListener('keydown', stepper.handleKeyDown)
      dashboard.stopTimeDriver()
    }
  }, [stepper])
  // A paused playground must run slightly ahead to learn which messages are in flight.
  const { timeControl } = dashboard.source
  const isPausedAtPresent =
    timeControl?.hasReachedLinkTime === true && dashboard.speed.value === 0 && dashboard.playheadUs.value === undefined
  useEffect(() => (isPausedAtPresent ? dashboard.pauseAt() : undefined), [isPausedAtPresent])
  return stepper
}

/**
 * Returns the ring at the displayed time. After an action, the messages in flight are unknown until the simulation has
 * replayed, so the previous ring is kept until then.
 */
function useRing(dashboard: DashboardState): RingModel {
  const last = useRef<RingModel | undefined>(undefined)
  const us = dashboard.displayedUs.value
  dashboard.historyVersion.value
  const isWaitingForSimulation =
    dashboard.isReplaying.value ||
    (dashboard.playheadUs.value === dashboard.history.untilUs && dashboard.source.timeControl !== undefined)
  if (!isWaitingForSimulation || last.current === undefined) last.current = ringAt(dashboard.history, us)
  return last.current
}

interface StepControlsProps {
  readonly stepper: Stepper
  readonly ring: RingModel
  readonly step: RaftStep | undefined
  readonly caption: string
  readonly performAction: ((action: Action) => void) | undefined
}

function StepControls({ stepper, ring, step, caption, performAction }: StepControlsProps) {
  const { isPlaying } = stepper
  const drop = isPlaying
    ? undefined
    : ring.messages.find(({ id, state }) => id === step?.message && state === 'flying')?.dropAction
  return (
    <section class="raft-steps" aria-label="Steps">
      <p>
        <button type="button" title="Step back (←)" aria-label="Step back" onClick={() => stepper.step(-1)}>
          <Icon path="M4 3v10M13 3 6 8l7 5z" />
        </button>
        <button
          type="button"
          title="Play, slowing down for each message (Space)"
          aria-label={isPlaying ? 'Stop' : 'Play'}
          onClick={() => stepper.toggle()}
        >
          <Icon path={isPlaying ? 'M4 3h2v10H4zM10 3h2v10h-2z' : 'M4 2.5 13 8l-9 5.5z'} />
        </button>
        <button type="button" title="Step forward (→)" aria-label="Step forward" onClick={() => stepper.step(1)}>
          <Icon path="M12 3v10M3 3l7 5-7 5z" />
        </button>
        {performAction !== undefined && (
          <button
            type="button"
            class="harm"
            aria-disabled={drop === undefined}
            onClick={() => drop !== undefined && performAction(drop)}
          >
            Drop it
          </button>
        )}
      </p>
      <p aria-live={isPlaying ? 'off' : 'polite'}>{caption}</p>
    </section>
  )
}

const Icon = ({ path }: { readonly path: string }) => (
  <svg viewBox="0 0 16 16" aria-hidden="true">
    <path d={path} />
  </svg>
)

function HintsAndElections({
  dashboard,
  missingDataNote
}: {
  readonly dashboard: DashboardState
  readonly missingDataNote: string
}) {
  const isPlayground = dashboard.source.kind === 'playground'
  return (
    <>
      {isPlayground ? (
        <p>Click a message to drop it, or a member to make it time out now.</p>
      ) : (
        <p class="soft">
          {missingDataNote} To drop a message or make a member time out, use <code>kabuki playground</code>.
        </p>
      )}
      <Campaigns dashboard={dashboard} />
      {isPlayground && (
        <button type="button" class="link" onClick={restartTour}>
          Take the tour in a new run
        </button>
      )}
    </>
  )
}

export const raft: View = { name: 'raft', title: 'Raft', Component: Raft }

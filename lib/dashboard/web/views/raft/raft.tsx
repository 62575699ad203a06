// The Raft view: the ring of store members at the displayed time, a sentence for each step, and the logs.

import { useEffect, useMemo, useRef } from 'preact/hooks'
import type { Action } from '../../../actions/index.js'
import { captionOf, type RaftStep, type Ring as RingModel, ringAt, stepAt, tourAt } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { beginTourAgain, tourProgress } from '../../tour-state.js'
import type { View } from '../view.js'
import { Campaigns } from './campaigns.js'
import { Logs } from './logs.js'
import { Ring } from './ring.js'
import { Stepper } from './stepper.js'
import { Tour } from './tour.js'

function Raft({ play }: { readonly play: Play }) {
  const stepper = useStepper(play)
  const { chronicle, source } = play
  const us = play.momentUs.value
  const ring = useRing(play)
  const { value: progress } = tourProgress
  const stop = progress === undefined ? undefined : tourAt(chronicle, us, progress)
  // During playback only election steps get a caption, because heartbeat captions would change too quickly to read.
  const step = stop === undefined ? stepAt(chronicle, us, stepper.isPlaying ? 'election' : 'message') : undefined
  const act = source.kind === 'playground' ? (action: Action) => void stepper.act(action) : undefined
  if (ring.members.length === 0 && stop === undefined) return <p class="soft">No store member has started yet.</p>
  return (
    <div class="raft">
      {stop === undefined && <h2>{ring.headline}</h2>}
      <Ring
        ring={ring}
        us={us}
        about={stop?.about ?? []}
        message={stepper.isPlaying ? undefined : step?.message}
        act={act}
        inspect={address => play.select('actor', address)}
      />
      {progress !== undefined && stop !== undefined ? (
        <Tour play={play} stepper={stepper} progress={progress} stop={stop} />
      ) : (
        <Steps stepper={stepper} ring={ring} step={step} us={us} act={act} />
      )}
      <div class="beside">
        {ring.members.length > 0 && <Logs ring={ring} />}
        {stop === undefined && <More play={play} unknown={ring.unknown} />}
      </div>
    </div>
  )
}

/** Gives the Raft view control of playback and of the playback keys while it is open. */
function useStepper(play: Play): Stepper {
  const stepper = useMemo(() => new Stepper(play), [play])
  useEffect(() => {
    stepper.open()
    document.addEventListener('keydown', stepper.press)
    return () => {
      document.removeEventListener('keydown', stepper.press)
      play.letGo()
    }
  }, [stepper])
  // A paused playground must run slightly ahead to learn which messages are in flight.
  const { pace } = play.source
  const stands = pace?.isThere === true && play.speed.value === 0 && play.heldUs.value === undefined
  useEffect(() => (stands ? play.hold() : undefined), [stands])
  return stepper
}

/**
 * Returns the ring at the displayed time. After an action, the messages in flight are unknown until the simulation has
 * replayed, so the previous ring is kept until then.
 */
function useRing(play: Play): RingModel {
  const last = useRef<RingModel | undefined>(undefined)
  const us = play.momentUs.value
  play.changes.value
  const isAwaited = play.isReplaying.value || (play.heldUs.value === play.chronicle.untilUs && play.source.pace !== undefined)
  if (!isAwaited || last.current === undefined) last.current = ringAt(play.chronicle, us)
  return last.current
}

interface StepsProps {
  readonly stepper: Stepper
  readonly ring: RingModel
  readonly step: RaftStep | undefined
  readonly us: number
  readonly act: ((action: Action) => void) | undefined
}

function Steps({ stepper, ring, step, us, act }: StepsProps) {
  const { isPlaying } = stepper
  const drop = isPlaying ? undefined : ring.messages.find(({ id, state }) => id === step?.message && state === 'flying')?.drop
  return (
    <section class="raft-steps" aria-label="Steps">
      <p>
        <button type="button" title="Step back (←)" aria-label="Step back" onClick={() => stepper.step(-1)}>
          <Sign path="M4 3v10M13 3 6 8l7 5z" />
        </button>
        <button
          type="button"
          title="Play, slowing down for each message (Space)"
          aria-label={isPlaying ? 'Stop' : 'Play'}
          onClick={() => stepper.toggle()}
        >
          <Sign path={isPlaying ? 'M4 3h2v10H4zM10 3h2v10h-2z' : 'M4 2.5 13 8l-9 5.5z'} />
        </button>
        <button type="button" title="Step forward (→)" aria-label="Step forward" onClick={() => stepper.step(1)}>
          <Sign path="M12 3v10M3 3l7 5-7 5z" />
        </button>
        {act !== undefined && (
          <button type="button" class="harm" aria-disabled={drop === undefined} onClick={() => drop !== undefined && act(drop)}>
            Drop it
          </button>
        )}
      </p>
      <p aria-live={isPlaying ? 'off' : 'polite'}>{captionOf(step, us)}</p>
    </section>
  )
}

const Sign = ({ path }: { readonly path: string }) => (
  <svg viewBox="0 0 16 16" aria-hidden="true">
    <path d={path} />
  </svg>
)

function More({ play, unknown }: { readonly play: Play; readonly unknown: string }) {
  const isPlayground = play.source.kind === 'playground'
  return (
    <>
      {isPlayground ? (
        <p>Click a message to drop it, or a member to make it time out now.</p>
      ) : (
        <p class="soft">
          {unknown} To drop a message or make a member time out, use <code>kabuki playground</code>.
        </p>
      )}
      <Campaigns play={play} />
      {isPlayground && (
        <button type="button" class="link" onClick={beginTourAgain}>
          Take the tour in a new run
        </button>
      )}
    </>
  )
}

export const raft: View = { name: 'raft', title: 'Raft', Component: Raft }

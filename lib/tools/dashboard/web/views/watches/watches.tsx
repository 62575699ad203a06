// The Watches view: follows one write from the store to its watchers. It shows an interesting recent write until the
// user chooses one.

import { useComputed, useSignal } from '@preact/signals'
import { useMemo } from 'preact/hooks'
import { Watches, type Write, type WriteId } from '../../../views/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { formatDisplayTime } from '../../format-time.js'
import { useThrottled } from '../../throttled-signal.js'
import type { View } from '../view.js'
import { FanOutPicture } from './picture.js'
import { SlowMotion } from './slow-motion.js'

/** Choosing a write moves a paused dashboard at most this far past the write, so that its picture is not empty. */
const revealUsMax = 1_000_000

function WatchesView({ dashboard }: { readonly dashboard: DashboardState }) {
  const { history, displayedUs } = dashboard
  const chosen = useSignal(lastWriteOfSelection(dashboard))
  const slowMotion = useMemo(() => new SlowMotion(dashboard), [dashboard])
  const model = useThrottled(
    () => dashboard.historyVersion.value,
    () => new Watches(history)
  )
  const pinned = useComputed(() => chosen.value && model.value.writes.find(chosen.value))
  const layout = useThrottled(
    () => [model.value, pinned.value, displayedUs.value],
    () => {
      const write = pinned.value ?? model.value.interestingAt(displayedUs.value)
      return write && model.value.layoutOf(write)
    }
  ).value
  const us = displayedUs.value
  const isUnrecorded = chosen.value !== undefined && pinned.value === undefined
  const gap = isUnrecorded && <p class="soft">{unrecordedWrite}</p>
  if (layout === undefined) return gap || <p class="soft">No write was recorded up to {formatDisplayTime(us)}.</p>

  const { write, committedUs } = layout.fanOut
  const { writes } = model.value
  const cause = writes.causeOf(write)
  const picture = layout.at(us)
  const choose = (id: WriteId | undefined): void => {
    slowMotion.stop()
    chosen.value = id
    const next = id && writes.find(id)
    if (next === undefined || dashboard.playheadUs.value === undefined) return
    const revealUs = Math.min(model.value.layoutOf(next).lastUs, next.atUs + revealUsMax)
    if (displayedUs.value < revealUs) dashboard.pauseAt(revealUs)
  }
  const togglePlayback = (): void => {
    chosen.value = write
    slowMotion.toggle(layout)
  }
  return (
    <div class="watches">
      <div class="controls">
        <button type="button" onClick={togglePlayback}>
          {slowMotion.isPlaying ? '❚❚ Pause' : '▶ Play in slow motion'}
        </button>
        <WritePicker dashboard={dashboard} model={model} pinned={pinned.value} choose={choose} />
        {cause !== undefined && (
          <button type="button" title={writes.describe(cause)} onClick={() => choose(cause)}>
            ← Its cause
          </button>
        )}
      </div>
      {gap}
      <h2>
        <time class="soft">{formatDisplayTime(committedUs)}</time> {writes.describe(write)}
      </h2>
      <p class="summary">{us < committedUs ? 'This write comes after the displayed time.' : picture.summary}</p>
      <FanOutPicture dashboard={dashboard} layout={layout} picture={picture} choose={choose} />
      <WatcherList dashboard={dashboard} model={model.value} />
    </div>
  )
}

const unrecordedWrite =
  'The record does not have that write: it was made before the recording, or a restore has changed the object since.'

function lastWriteOfSelection({ selection, history, displayedUs }: DashboardState): WriteId | undefined {
  const { what, name = '' } = selection.peek() ?? {}
  return what === 'object' ? history.objectVersions(name).findLast(({ atUs }) => atUs <= displayedUs.peek()) : undefined
}

interface PickerProps {
  readonly dashboard: DashboardState
  readonly model: { readonly value: Watches }
  readonly pinned: Write | undefined
  readonly choose: (id: WriteId | undefined) => void
}

const valueOfWrite = ({ revision, key }: WriteId): string => `${revision} ${key}`

/** The choices are computed when the user reaches for them, so that they do not move while the list is open. */
function WritePicker({ dashboard, model, pinned, choose }: PickerProps) {
  const choices = useSignal<ReturnType<Watches['choicesAt']>>([])
  const refresh = (): void => {
    choices.value = model.value.choicesAt(dashboard.displayedUs.value)
  }
  const value = pinned === undefined ? '' : valueOfWrite(pinned)
  const isListed = choices.value.some(({ write }) => valueOfWrite(write) === value)
  return (
    <select
      aria-label="The write to follow"
      value={value}
      onFocus={refresh}
      onPointerDown={refresh}
      onChange={({ currentTarget }) =>
        choose(choices.value.find(({ write }) => valueOfWrite(write) === currentTarget.value)?.write)
      }
    >
      <option value="">{pinned === undefined ? 'Choose another write…' : 'Follow the latest writes'}</option>
      {pinned !== undefined && !isListed && <option value={value}>{model.value.writes.describe(pinned)}</option>}
      {choices.value.map(({ write, text, behind }) => (
        <option key={valueOfWrite(write)} value={valueOfWrite(write)}>
          {formatDisplayTime(write.atUs)} {text}
          {behind > 0 && ` (${behind} behind)`}
        </option>
      ))}
    </select>
  )
}

function WatcherList({ dashboard, model }: { readonly dashboard: DashboardState; readonly model: Watches }) {
  const isOpen = useSignal(false)
  const watched = isOpen.value ? model.watchersAt(dashboard.displayedUs.value) : []
  return (
    <details
      onToggle={({ currentTarget }) => {
        isOpen.value = currentTarget.open
      }}
    >
      <summary>Who watches each kind</summary>
      <dl>
        {watched.map(({ resource, names }) => (
          <div key={resource}>
            <dt>{resource}</dt>
            <dd>{names.join(', ')}</dd>
          </div>
        ))}
      </dl>
    </details>
  )
}

export const watches: View = { name: 'watches', title: 'Watches', Component: WatchesView }

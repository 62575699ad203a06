// The header: the cluster's name, the displayed time and the speed controls.

import { moment } from './clock.js'
import type { Play } from './play.js'
import { nextTheme, theme } from './theme.js'
import { Chooser } from './welcome.js'

interface PaceButton {
  readonly speed: number
  readonly label: string
  readonly hint: string
}

const paces: readonly PaceButton[] = [
  { speed: 0, label: 'pause', hint: 'Pause (Space)' },
  { speed: 0.02, label: '1/50', hint: 'Slow motion: 1/50 of real time' },
  { speed: 0.05, label: '1/20', hint: 'Slow motion: 1/20 of real time' },
  { speed: 0.25, label: '1/4', hint: 'Slow motion: 1/4 of real time' },
  { speed: 1, label: 'real', hint: 'Real time' },
  { speed: 10, label: '10×', hint: 'Ten times real time' }
]
const finestUs = 10_000

const themeSigns = { system: '◐', light: '☀', dark: '☾' }

export function Header({ play, openFile }: { readonly play: Play; readonly openFile: (file: Blob) => Promise<void> }) {
  const speed = play.speed.value
  return (
    <header>
      <h1>kabuki</h1>
      <output class="moment" aria-label="Displayed time" aria-live="off" title={clockText(play)}>
        {moment(play.momentUs.value, speed > 0 && speed < 0.01 ? finestUs : play.spanUs.value)}
      </output>
      <Pace play={play} />
      <span class="source" title={play.source.title}>
        {play.source.title}
      </span>
      <div class="tools">
        {play.source.perform === undefined ? (
          <Chooser openFile={openFile} />
        ) : (
          <>
            {play.source.isSystem !== true && (
              <button type="button" title="Apply your own objects as YAML (a)" onClick={() => write(play)}>
                Apply…
              </button>
            )}
            <button type="button" title="End all faults" onClick={() => play.perform({ action: 'heal', targets: [], all: true })}>
              Heal all
            </button>
          </>
        )}
        <button type="button" class="quiet" title={`Theme: ${theme.value}`} aria-label={`Theme: ${theme.value}`} onClick={nextTheme}>
          {themeSigns[theme.value]}
        </button>
        <button
          type="button"
          class="quiet"
          title="Legend and shortcuts (?)"
          aria-label="Legend and shortcuts"
          aria-expanded={play.isHelpOpen.value}
          onClick={() => (play.isHelpOpen.value = !play.isHelpOpen.value)}
        >
          ?
        </button>
      </div>
    </header>
  )
}

/** Formats the time on the cluster's own clock, which is the time that appears in its logs. */
function clockText(play: Play): string {
  const us = play.momentUs.value
  const clock = play.chronicle.clockAt(us)
  if (clock === undefined) return ''
  const clusterMs = clock.clusterMs + ((us - clock.atUs) / 1000) * clock.scale
  return `Cluster clock: ${new Date(clusterMs).toISOString()}`
}

const write = (play: Play): void => {
  play.draft.value = play.draft.value === undefined ? '' : undefined
}

/** The speed buttons. If the current speed is not a preset, it gets an extra button. Pressing the active button pauses playback. */
function Pace({ play }: { readonly play: Play }) {
  // No button is active while a view varies the playback speed.
  const speed = play.course.value === undefined ? play.speed.value : Number.NaN
  const isUsual = paces.some(pace => pace.speed === speed)
  const own = { speed, label: speed < 1 ? `1/${Math.round(1 / speed)}` : `${Math.round(speed)}×`, hint: 'Current speed' }
  const all = isUsual || !Number.isFinite(speed) ? paces : [...paces, own].sort((a, b) => a.speed - b.speed)
  return (
    <fieldset class="choice" aria-label="Speed">
      {all.map(({ speed: its, label, hint }) => (
        <button key={label} type="button" title={hint} aria-pressed={its === speed} onClick={() => play.setSpeed(its === speed ? 0 : its)}>
          {label}
        </button>
      ))}
    </fieldset>
  )
}

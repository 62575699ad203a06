// The header: the cluster's name, the displayed time and the speed controls.

import type { DashboardState } from './dashboard-state.js'
import { TraceFileChooser } from './empty-state-screen.js'
import { formatDisplayTime } from './format-time.js'
import { IncidentMenu } from './incident-menu.js'
import { isEditorOpen } from './manifest-draft.js'
import { performOnce } from './pending-actions.js'
import { nextTheme, theme } from './theme.js'

interface SpeedButton {
  readonly speed: number
  readonly label: string
  readonly hint: string
}

const speedButtons: readonly SpeedButton[] = [
  { speed: 0, label: 'pause', hint: 'Pause (Space)' },
  { speed: 0.02, label: '1/50', hint: 'Slow motion: 1/50 of real time' },
  { speed: 0.05, label: '1/20', hint: 'Slow motion: 1/20 of real time' },
  { speed: 0.25, label: '1/4', hint: 'Slow motion: 1/4 of real time' },
  { speed: 1, label: 'real', hint: 'Real time' },
  { speed: 10, label: '10×', hint: 'Ten times real time' }
]
const finestSpanUs = 10_000

const themeIcons = { system: '◐', light: '☀', dark: '☾' }

export function Header({
  dashboard,
  openFile
}: {
  readonly dashboard: DashboardState
  readonly openFile: (file: Blob) => Promise<void>
}) {
  const speed = dashboard.speed.value
  return (
    <header>
      <h1>kabuki</h1>
      <output class="moment" aria-label="Displayed time" aria-live="off" title={clockText(dashboard)}>
        {formatDisplayTime(
          dashboard.displayedUs.value,
          speed > 0 && speed < 0.01 ? finestSpanUs : dashboard.spanUs.value
        )}
      </output>
      <SpeedControls dashboard={dashboard} />
      <span class="source" title={dashboard.source.title}>
        {dashboard.source.title}
      </span>
      <IncidentMenu />
      <div class="tools">
        {dashboard.source.perform === undefined ? (
          <TraceFileChooser openFile={openFile} />
        ) : (
          <>
            {dashboard.source.isSystem !== true && (
              <button
                type="button"
                title="Apply your own objects as YAML (a)"
                onClick={() => (isEditorOpen.value = !isEditorOpen.value)}
              >
                Apply…
              </button>
            )}
            <button
              type="button"
              title="End all faults"
              onClick={() => performOnce(dashboard, { action: 'heal', targets: [], all: true })}
            >
              Heal all
            </button>
            {dashboard.source.controlPlane !== undefined && (
              <button
                type="button"
                aria-label="Save as experiment"
                title="Download what you did as an experiment file, for kabuki chaos run and kabuki study"
                onClick={() => void save(dashboard)}
              >
                Save<span class="on-wide-screens"> as experiment</span>
              </button>
            )}
          </>
        )}
        <button
          type="button"
          class="quiet"
          title={`Theme: ${theme.value}`}
          aria-label={`Theme: ${theme.value}`}
          onClick={nextTheme}
        >
          {themeIcons[theme.value]}
        </button>
        <button
          type="button"
          class="quiet"
          title="Legend and shortcuts (?)"
          aria-label="Legend and shortcuts"
          aria-expanded={dashboard.isHelpOpen.value}
          onClick={() => (dashboard.isHelpOpen.value = !dashboard.isHelpOpen.value)}
        >
          ?
        </button>
      </div>
    </header>
  )
}

/** Formats the displayed time in full and in UTC, as it appears in the cluster's objects and logs. */
function clockText({ history: { time }, displayedUs }: DashboardState): string {
  return time.isKnown ? `Cluster clock: ${new Date(time.msAt(displayedUs.value)).toISOString()}` : ''
}

async function save(dashboard: DashboardState): Promise<void> {
  try {
    dashboard.notice.value = await (await import('./save-experiment.js')).saveExperiment(dashboard)
  } catch (error) {
    dashboard.notice.value = { text: `The run was not saved: ${(error as Error).message}`, isError: true }
  }
}

/**
 * The speed buttons. If the current speed is not a preset, it gets an extra button. Pressing the active button pauses
 * playback.
 */
function SpeedControls({ dashboard }: { readonly dashboard: DashboardState }) {
  // No button is active while a view varies the playback speed.
  const speed = dashboard.timeDriver.value === undefined ? dashboard.speed.value : Number.NaN
  const isPreset = speedButtons.some(preset => preset.speed === speed)
  const custom = {
    speed,
    label: speed < 1 ? `1/${Math.round(1 / speed)}` : `${Math.round(speed)}×`,
    hint: 'Current speed'
  }
  const all =
    isPreset || !Number.isFinite(speed) ? speedButtons : [...speedButtons, custom].sort((a, b) => a.speed - b.speed)
  return (
    <fieldset class="choice" aria-label="Speed">
      {all.map(({ speed: buttonSpeed, label, hint }) => (
        <button
          key={label}
          type="button"
          title={hint}
          aria-pressed={buttonSpeed === speed}
          onClick={() => dashboard.setSpeed(buttonSpeed === speed ? 0 : buttonSpeed)}
        >
          {label}
        </button>
      ))}
    </fieldset>
  )
}

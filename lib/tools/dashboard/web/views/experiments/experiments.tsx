// The Experiments view: runs an example from `examples/chaos` or the user's own experiment, and shows its progress and
// result.

import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import { formatDurationUs } from '../../../../../observability/history/story/index.js'
import { getOwn } from '../../../../../runtime/std/index.js'
import type {
  ExperimentCheck,
  ExperimentProgress,
  ExperimentReport,
  SubmittedExperiment
} from '../../../../chaos/experiment/index.js'
import { formatProbeReport } from '../../../../chaos/probe/index.js'
import { textLengthMax } from '../../../actions/index.js'
import type { DashboardState } from '../../dashboard-state.js'
import { openExperiment } from '../../simulation-source.js'
import { usePolling } from '../polling.js'
import type { View } from '../view.js'
import {
  controlLiveRun,
  experimentError,
  liveRun,
  pollLiveRun,
  simulate,
  simulatedRun,
  stopSimulating
} from './experiment-launcher.js'

/**
 * The example experiments and the manifests that they refer to, by their path in `examples/chaos`. The build injects
 * them.
 */
const files = (import.meta as unknown as { readonly experiments: Readonly<Record<string, string>> }).experiments
const exampleNames = Object.keys(files).filter(name => !name.includes('/'))
const customFileName = 'your-own.yaml'
const template = `question: Does the API accept writes again within 5 s when the store's leader dies?
probes:
  - call: api/write
    longestOutage: { atMost: 5s }
steps:
  - fault: { action: kill, targets: [store:leader], power: true }
  - wait: 6s
`

const selectedFile = signal(customFileName)
/** The user's edits, by file name. */
const drafts = signal<Readonly<Record<string, string>>>({ [customFileName]: template })

const questionOf = (text = ''): string => /^question: (.*)/m.exec(text)?.[1] ?? ''

function ExperimentsView({ dashboard }: { readonly dashboard: DashboardState }) {
  const isLive = dashboard.source.kind === 'live'
  usePolling(isLive ? pollLiveRun : undefined)
  const { value: file } = selectedFile
  const experiment = { file, text: getOwn(drafts.value, file) ?? getOwn(files, file) ?? '', files }
  return (
    <div class="experiments">
      <section>
        <h2>Run an experiment</h2>
        <select
          aria-label="Experiment"
          value={file}
          onChange={event => (selectedFile.value = event.currentTarget.value)}
        >
          <option value={customFileName}>Your own: write or paste it below</option>
          {exampleNames.map(name => (
            <option key={name} value={name}>
              {questionOf(files[name]) || name}
            </option>
          ))}
        </select>
        <textarea
          aria-label="Experiment as YAML"
          spellcheck={false}
          maxLength={textLengthMax}
          value={experiment.text}
          onInput={event => (drafts.value = { ...drafts.value, [file]: event.currentTarget.value })}
        />
        <RunButtons given={experiment} isLive={isLive} />
        <p role="alert" class="result bad">
          {experimentError.value}
        </p>
      </section>
      <Runs dashboard={dashboard} isLive={isLive} />
    </div>
  )
}

function RunButtons({ given: experiment, isLive }: { readonly given: SubmittedExperiment; readonly isLive: boolean }) {
  return (
    <ul class="plain starters">
      <li>
        <button type="button" class="main" onClick={() => simulate(experiment)}>
          Run in the simulator
        </button>
        <span class="soft">
          Runs in a separate cluster in this tab, in virtual time. The cluster shown here is not affected.
        </span>
      </li>
      <li>
        <button
          type="button"
          class={isLive ? 'harm' : ''}
          disabled={!isLive}
          onClick={() => controlLiveRun('start', experiment)}
        >
          Run in this cluster
        </button>
        <span class="soft">
          {isLive
            ? 'Runs in real time with real faults, and heals them at the end. Clock changes are not undone.'
            : 'This needs a running cluster. Use the dashboard of `kabuki up`.'}
        </span>
      </li>
    </ul>
  )
}

function Runs({ dashboard, isLive }: { readonly dashboard: DashboardState; readonly isLive: boolean }) {
  const liveProgress = isLive ? liveRun.value : undefined
  const { value: simulation } = simulatedRun
  return (
    <div>
      {liveProgress === undefined && simulation === undefined && (
        <p class="soft">The steps and the result will appear here.</p>
      )}
      {simulation !== undefined && (
        <Run title="In the simulator" progress={simulation.progress} stop={stopSimulating}>
          <button
            type="button"
            onClick={() => openRun(dashboard, simulation.experiment)}
            title="Your browser’s Back button returns to this page"
          >
            Open this run
          </button>
        </Run>
      )}
      {liveProgress !== undefined && (
        <Run title="In this cluster" progress={liveProgress} stop={() => void controlLiveRun('stop', {})} />
      )}
    </div>
  )
}

function openRun(dashboard: DashboardState, given: SubmittedExperiment): void {
  dashboard.nextSource.value = openExperiment({ title: given.file, played: { given } })
}

interface RunProps {
  readonly title: string
  readonly progress: ExperimentProgress
  readonly stop: () => void
  /** The children are rendered next to the verdict. */
  readonly children?: ComponentChildren
}

function Run({ title, progress: { file, doing, checks, report }, stop, children }: RunProps) {
  const box = useRef<HTMLElement>(null)
  const isFinished = report !== undefined
  // Scroll to a new run, because on a phone it appears below the editor.
  useEffect(() => void (isFinished || box.current?.scrollIntoView({ block: 'nearest' })), [isFinished])
  return (
    <section class="run" aria-label={title} ref={box}>
      <h2>
        {title} <span class="soft">{file}</span>
      </h2>
      <div class="outcome">
        <p role="status" class={report?.result}>
          {isFinished ? verdictOf(report) : `Running: ${doing}`}
        </p>
        {isFinished ? (
          children
        ) : (
          <button type="button" onClick={stop}>
            Stop
          </button>
        )}
      </div>
      {isFinished && <p class="result bad">{report.errors.join('\n')}</p>}
      {report?.result === 'passed' && <p>{report.answer}</p>}
      <ol class="plain">
        {checks.map((check, at) => (
          <CheckLine key={at} check={check} isOver={isFinished} />
        ))}
      </ol>
      {isFinished && report.probes.length > 0 && (
        <pre>{report.probes.flatMap(probe => formatProbeReport(probe.name, probe)).join('\n')}</pre>
      )}
      {isFinished && (
        <p class="result soft">
          {[
            ...report.notes,
            ...report.warnings.map(warning => `Warning: ${warning}`),
            ...(report.hash ? [`Seed ${report.seed}, trace ${report.hash}.`] : [])
          ].join('\n')}
        </p>
      )}
    </section>
  )
}

function verdictOf({ result, checks, clusterTookMs }: ExperimentReport): string {
  if (result === 'error') return 'No result'
  const failed = checks.filter(check => check.result === 'failed').length
  return `${result === 'passed' ? 'Passed' : `Failed: ${failed} of ${checks.length} checks,`} after ${formatDurationUs(clusterTookMs * 1000)}`
}

const resultIcons = { passed: '✓', failed: '✕', skipped: '○' } as const
const groupPrefixes = {
  step: '',
  always: 'always: ',
  eventually: 'eventually: ',
  probe: '',
  workload: '',
  diagnosis: '',
  losses: ''
} as const

function CheckLine({
  check: { group, name, line, result, detail },
  isOver: isFinished
}: {
  readonly check: ExperimentCheck
  readonly isOver: boolean
}) {
  return (
    <li class={result}>
      <span role="img" aria-label={result === 'skipped' && !isFinished ? 'pending' : result}>
        {resultIcons[result]}
      </span>
      <span>
        {groupPrefixes[group]}
        {name}
        {result === 'failed' && ` (line ${line})`}
        <span class="result soft">{detail}</span>
      </span>
    </li>
  )
}

export const experiments: View = { name: 'experiments', title: 'Experiments', Component: ExperimentsView }

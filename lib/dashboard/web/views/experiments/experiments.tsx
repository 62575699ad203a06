// The Experiments view: runs an example from `examples/chaos` or the user's own experiment, and shows its progress and result.

import { signal } from '@preact/signals'
import type { ComponentChildren } from 'preact'
import { useEffect, useRef } from 'preact/hooks'
import type { Check, GivenExperiment, Progress, Report } from '../../../../chaos/experiment/index.js'
import { probeLines } from '../../../../chaos/probe/index.js'
import { getOwn } from '../../../../runtime/std/index.js'
import { textLengthMax } from '../../../actions/index.js'
import { duration } from '../../../views/index.js'
import type { Play } from '../../play.js'
import { usePolling } from '../polling.js'
import type { View } from '../view.js'
import { commandReal, followReal, real, refusal, simulate, simulated, sourceOf, stopSimulating } from './runs.js'

/** The example experiments and the manifests that they refer to, by their path in `examples/chaos`. The build injects them. */
const files = (import.meta as unknown as { readonly experiments: Readonly<Record<string, string>> }).experiments
const ours = Object.keys(files).filter(name => !name.includes('/'))
const own = 'your-own.yaml'
const beginning = `question: Does the API accept writes again within 5 s when the store's leader dies?
probes:
  - call: api/write
    longestOutage: { atMost: 5s }
steps:
  - fault: { action: kill, targets: [store:leader], power: true }
  - wait: 6s
`

const chosen = signal(own)
/** The user's edits, by file name. */
const drafts = signal<Readonly<Record<string, string>>>({ [own]: beginning })

const questionOf = (text = ''): string => /^question: (.*)/m.exec(text)?.[1] ?? ''

function ExperimentsView({ play }: { readonly play: Play }) {
  const isLive = play.source.kind === 'live'
  usePolling(isLive ? followReal : undefined)
  const { value: file } = chosen
  const given = { file, text: getOwn(drafts.value, file) ?? getOwn(files, file) ?? '', files }
  return (
    <div class="experiments">
      <section>
        <h2>Run an experiment</h2>
        <select aria-label="Experiment" value={file} onChange={event => (chosen.value = event.currentTarget.value)}>
          <option value={own}>Your own: write or paste it below</option>
          {ours.map(name => (
            <option key={name} value={name}>
              {questionOf(files[name]) || name}
            </option>
          ))}
        </select>
        <textarea
          aria-label="Experiment as YAML"
          spellcheck={false}
          maxLength={textLengthMax}
          value={given.text}
          onInput={event => (drafts.value = { ...drafts.value, [file]: event.currentTarget.value })}
        />
        <Starters given={given} isLive={isLive} />
        <p role="alert" class="result bad">
          {refusal.value}
        </p>
      </section>
      <Runs play={play} isLive={isLive} />
    </div>
  )
}

function Starters({ given, isLive }: { readonly given: GivenExperiment; readonly isLive: boolean }) {
  return (
    <ul class="plain starters">
      <li>
        <button type="button" class="main" onClick={() => simulate(given)}>
          Run in the simulator
        </button>
        <span class="soft">Runs in a separate cluster in this tab, in virtual time. The cluster shown here is not affected.</span>
      </li>
      <li>
        <button type="button" class={isLive ? 'harm' : ''} disabled={!isLive} onClick={() => commandReal('start', given)}>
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

function Runs({ play, isLive }: { readonly play: Play; readonly isLive: boolean }) {
  const here = isLive ? real.value : undefined
  const { value: there } = simulated
  return (
    <div>
      {here === undefined && there === undefined && <p class="soft">The steps and the result will appear here.</p>}
      {there !== undefined && (
        <Run title="In the simulator" progress={there.progress} stop={stopSimulating}>
          <button type="button" onClick={() => (play.successor.value = sourceOf(there.given))}>
            Open this run
          </button>
        </Run>
      )}
      {here !== undefined && <Run title="In this cluster" progress={here} stop={() => void commandReal('stop', {})} />}
    </div>
  )
}

interface RunProps {
  readonly title: string
  readonly progress: Progress
  readonly stop: () => void
  /** The children are rendered next to the verdict. */
  readonly children?: ComponentChildren
}

function Run({ title, progress: { file, doing, checks, report }, stop, children }: RunProps) {
  const box = useRef<HTMLElement>(null)
  const isOver = report !== undefined
  // Scroll to a new run, because on a phone it appears below the editor.
  useEffect(() => void (isOver || box.current?.scrollIntoView({ block: 'nearest' })), [isOver])
  return (
    <section class="run" aria-label={title} ref={box}>
      <h2>
        {title} <span class="soft">{file}</span>
      </h2>
      <div class="outcome">
        <p role="status" class={report?.result}>
          {isOver ? verdictOf(report) : `Running: ${doing}`}
        </p>
        {isOver ? (
          children
        ) : (
          <button type="button" onClick={stop}>
            Stop
          </button>
        )}
      </div>
      {isOver && <p class="result bad">{report.errors.join('\n')}</p>}
      {report?.result === 'passed' && <p>{report.answer}</p>}
      <ol class="plain">
        {checks.map((check, at) => (
          <CheckLine key={at} check={check} isOver={isOver} />
        ))}
      </ol>
      {isOver && report.probes.length > 0 && <pre>{report.probes.flatMap(probe => probeLines(probe.name, probe)).join('\n')}</pre>}
      {isOver && (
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

function verdictOf({ result, checks, tookMs }: Report): string {
  if (result === 'error') return 'No result'
  const failed = checks.filter(check => check.result === 'failed').length
  return `${result === 'passed' ? 'Passed' : `Failed: ${failed} of ${checks.length} checks,`} after ${duration(tookMs * 1000)}`
}

const marks = { passed: '✓', failed: '✕', skipped: '○' } as const
const groups = { step: '', always: 'always: ', eventually: 'eventually: ', probe: '' } as const

function CheckLine({ check: { group, name, line, result, detail }, isOver }: { readonly check: Check; readonly isOver: boolean }) {
  return (
    <li class={result}>
      <span role="img" aria-label={result === 'skipped' && !isOver ? 'pending' : result}>
        {marks[result]}
      </span>
      <span>
        {groups[group]}
        {name}
        {result === 'failed' && ` (line ${line})`}
        <span class="result soft">{detail}</span>
      </span>
    </li>
  )
}

export const experiments: View = { name: 'experiments', title: 'Experiments', Component: ExperimentsView }

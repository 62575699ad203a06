// Runs experiments, either in a simulation worker in this tab or in the main thread of a running cluster.
//
// Their state outlives the view, so the user can watch the cluster in another view meanwhile.

import { signal } from '@preact/signals'
import type { GivenExperiment, Progress } from '../../../../chaos/experiment/index.js'
import type { FromExperiment, ToExperiment } from '../../../playground/index.js'
import { askCluster } from '../../live-source.js'
import type { Source } from '../../source.js'

/** The last run in the simulator. */
export const simulated = signal<{ readonly given: GivenExperiment; readonly progress: Progress } | undefined>(undefined)
/** The last run in the live cluster, even if another browser tab started it. */
export const real = signal<Progress | undefined>(undefined)
/** The reason why the last request to start or stop an experiment failed. */
export const refusal = signal('')

let worker: Worker | undefined

export function simulate(given: GivenExperiment): void {
  stopSimulating()
  simulated.value = { given, progress: { file: given.file, doing: 'starting a cluster', checks: [] } }
  worker = workerFor({ given, isRecorded: false }, message => {
    if (message.type === 'failed') refusal.value = message.reason
    simulated.value = message.type === 'failed' ? undefined : { given, progress: message.progress }
  })
}

export function stopSimulating(): void {
  worker?.terminate()
  simulated.value = undefined
  refusal.value = ''
}

/** Returns a source that reruns the experiment and records it. The simulator is deterministic, so this is the same run. */
export function sourceOf(given: GivenExperiment): Source {
  let own: Worker | undefined
  return {
    kind: 'file',
    title: `${given.file} in the simulator`,
    view: 'objects',
    stop: () => own?.terminate(),
    start(listener) {
      own = workerFor({ given, isRecorded: true }, message => {
        if (message.type === 'failed') return listener.ended(message.reason)
        const { doing, report } = message.progress
        listener.records(message.records)
        if (report !== undefined) listener.ended('')
        listener.told(report === undefined ? `Running: ${doing}` : 'Select an event below. Use your browser’s Back button to leave.')
      })
    }
  }
}

function workerFor(order: ToExperiment, hear: (message: FromExperiment) => void): Worker {
  const started = new Worker(new URL('experiment.js', document.baseURI), { type: 'module' })
  const take = (message: FromExperiment): void => {
    if (message.type === 'failed' || message.progress.report !== undefined) started.terminate()
    hear(message)
  }
  started.onmessage = ({ data }) => take(data)
  started.onerror = event =>
    take({ type: 'failed', reason: `The experiment cannot run in this browser: ${event.message || 'its script did not load'}` })
  started.postMessage(order)
  return started
}

async function ask(route: string, body?: object): Promise<void> {
  real.value = JSON.parse(await askCluster(route, body)).progress
}

/** Errors are ignored, because the dashboard already reports an unresponsive cluster elsewhere. */
export const followReal = (): Promise<void> => ask('experiment').catch(() => {})

export async function commandReal(command: 'start' | 'stop', body: object): Promise<void> {
  refusal.value = ''
  // Clear a finished simulation, whose verdict would otherwise appear above the new run.
  if (command === 'start' && simulated.value?.progress.report !== undefined) simulated.value = undefined
  await ask(`experiment/${command}`, body).catch((error: Error) => {
    refusal.value = error.message
  })
}

// Runs experiments, either in a simulation worker in this tab or in the main thread of a running cluster.
//
// Their state outlives the view, so the user can watch the cluster in another view meanwhile.

import { signal } from '@preact/signals'
import type { ExperimentProgress, ExperimentReport, SubmittedExperiment } from '../../../../chaos/experiment/index.js'
import type { FromExperiment, ToExperiment } from '../../../playground/index.js'
import { fetchFromCluster } from '../../live-source.js'
import type { DashboardSource } from '../../trace-source.js'

/** The last run in the simulator. */
export const simulatedRun = signal<
  { readonly experiment: SubmittedExperiment; readonly progress: ExperimentProgress } | undefined
>(undefined)
/** The last run in the live cluster, even if another browser tab started it. */
export const liveRun = signal<ExperimentProgress | undefined>(undefined)
/** The reason why the last request to start or stop an experiment failed. */
export const experimentError = signal('')

let worker: Worker | undefined

export function simulate(experiment: SubmittedExperiment): void {
  stopSimulating()
  simulatedRun.value = { experiment, progress: { file: experiment.file, doing: 'starting a cluster', checks: [] } }
  worker = startWorker({ given: experiment, isRecorded: false }, message => {
    if (message.type === 'failed') experimentError.value = message.reason
    simulatedRun.value = message.type === 'failed' ? undefined : { experiment, progress: message.progress }
  })
}

export function stopSimulating(): void {
  worker?.terminate()
  simulatedRun.value = undefined
  experimentError.value = ''
}

interface ReplayOptions {
  readonly view?: string
  /** Returns the moment to show once the run has ended, and what to say about it. */
  momentOf?(report: ExperimentReport): { readonly atUs: number; readonly text: string } | undefined
}

/**
 * Returns a source that reruns the experiment and records it. The simulator is deterministic, so this is the same run.
 */
export function createReplaySource(
  experiment: SubmittedExperiment,
  { view = 'objects', momentOf }: ReplayOptions = {}
): DashboardSource {
  let replayWorker: Worker | undefined
  let atUs: number | undefined
  return {
    kind: 'file',
    title: `${experiment.file} in the simulator`,
    view,
    get atUs() {
      return atUs
    },
    stop: () => replayWorker?.terminate(),
    start(listener) {
      replayWorker = startWorker({ given: experiment, isRecorded: true }, message => {
        if (message.type === 'failed') return listener.ended(message.reason)
        const { doing, report } = message.progress
        listener.records(message.records)
        if (report === undefined) return listener.statusChanged(`Running: ${doing}`)
        const moment = momentOf?.(report)
        atUs = moment?.atUs
        listener.ended('')
        listener.statusChanged(moment?.text ?? 'Select an event below. Use your browser’s Back button to leave.')
      })
    }
  }
}

function startWorker(request: ToExperiment, onMessage: (message: FromExperiment) => void): Worker {
  const newWorker = new Worker(new URL('experiment.js', document.baseURI), { type: 'module' })
  const handleMessage = (message: FromExperiment): void => {
    if (message.type === 'failed' || message.progress.report !== undefined) newWorker.terminate()
    onMessage(message)
  }
  newWorker.onmessage = ({ data }) => handleMessage(data)
  newWorker.onerror = event =>
    handleMessage({
      type: 'failed',
      reason: `The experiment cannot run in this browser: ${event.message || 'its script did not load'}`
    })
  newWorker.postMessage(request)
  return newWorker
}

async function fetchProgress(route: string, body?: object): Promise<void> {
  liveRun.value = JSON.parse(await fetchFromCluster(route, body)).progress
}

/** Errors are ignored, because the dashboard already reports an unresponsive cluster elsewhere. */
export const pollLiveRun = (): Promise<void> => fetchProgress('experiment').catch(() => {})

export async function controlLiveRun(command: 'start' | 'stop', body: object): Promise<void> {
  experimentError.value = ''
  // Clear a finished simulation, whose verdict would otherwise appear above the new run.
  if (command === 'start' && simulatedRun.value?.progress.report !== undefined) simulatedRun.value = undefined
  await fetchProgress(`experiment/${command}`, body).catch((error: Error) => {
    experimentError.value = error.message
  })
}

// Runs the routes of update plans, and decides when each of their steps is over.

import { memoizeByObject } from '../../../../runtime/std/index.js'
import { canLeaveStep, endsLike, evaluateUpdate, type RecordedRun, type Reference } from '../../analysis/index.js'
import type { ContinuationCost, JobPriority } from '../cluster-pool.js'
import type { WorkloadStep } from '../options-progress-and-result.js'
import type { CustomSteps, RunSpec } from '../run-recorder.js'
import { freshSteps, type UpdateRoutes, undoStepName } from './update-plans.js'

export interface RunQueue {
  readonly trials: { readonly reference: Reference }
  readonly updateTimeoutMs: number
  run(spec: () => Omit<RunSpec, 'reference'>, priority: JobPriority, costAfter?: ContinuationCost): Promise<RecordedRun>
}

export class RouteRunner {
  readonly #queue: RunQueue
  readonly #userSteps: readonly WorkloadStep[]
  #sampleRun: Promise<RecordedRun> | undefined
  /** Whether a run has undone its update and is back in the sample's state. */
  #isBackAtSample: (run: RecordedRun) => boolean = () => false

  constructor(queue: RunQueue, userSteps: readonly WorkloadStep[]) {
    this.#queue = queue
    this.#userSteps = userSteps
  }

  /** Resolves to a fresh start with the user's own objects, which runs only once. */
  runSample(): Promise<RecordedRun> {
    this.#sampleRun ??= this.runFresh(freshSteps(this.#userSteps), 'first').then(sample => {
      this.#isBackAtSample = memoizeByObject(
        run => run.steps.at(-1)?.name === undoStepName && endsLike(this.#queue.trials.reference, run, sample)
      )
      return sample
    })
    return this.#sampleRun
  }

  runFresh(
    steps: readonly WorkloadStep[],
    priority: JobPriority,
    lastMs = this.#queue.updateTimeoutMs
  ): Promise<RecordedRun> {
    const { updateTimeoutMs } = this.#queue
    const route = this.#routeOf(
      steps,
      (run, quietMs) => run.steps.at(-1)?.name !== steps.at(-1)?.name && quietMs >= updateTimeoutMs
    )
    return this.#queue.run(() => ({ route, patienceMs: lastMs }), priority)
  }

  runUpdated(
    { updated, steps }: UpdateRoutes,
    fresh: RecordedRun,
    priority: JobPriority,
    patienceMs: number
  ): Promise<RecordedRun> {
    const verdictOf = memoizeByObject((run: RecordedRun) =>
      evaluateUpdate(this.#queue.trials.reference, steps, { fresh: [fresh], updated: run })
    )
    const route = this.#routeOf(updated, (run, quietMs) => {
      const hasWaited = quietMs >= this.#queue.updateTimeoutMs
      const step = run.steps.at(-1)?.name ?? ''
      return step === steps.update || step === steps.undo ? canLeaveStep(verdictOf(run), step, hasWaited) : hasWaited
    })
    return this.#queue.run(() => ({ route, patienceMs }), priority)
  }

  /**
   * Updates the sample and undoes that, before a fresh start has shown what to expect. It continues the run of another
   * edit if it can.
   */
  runEditOfSample({ updated }: UpdateRoutes): Promise<RecordedRun> {
    const isBack = (run: RecordedRun): boolean => this.#isBackAtSample(run)
    const spec = () => ({ route: this.#routeOf(updated, isBack), patienceMs: this.#queue.updateTimeoutMs })
    return this.#queue.run(spec, 'in-turn', run => (isBack(run) ? 0 : undefined))
  }

  /**
   * While the steps match the user's, the reference determines when each is finished. `isDone` decides for the
   * remaining steps.
   */
  #routeOf(steps: readonly WorkloadStep[], isDone: NonNullable<CustomSteps['isDone']>): CustomSteps {
    const differsAt = steps.findIndex(
      (step, at) => step !== this.#userSteps[at] || !this.#queue.trials.reference.steps.has(step.name)
    )
    return { steps, own: steps.slice(differsAt).map(({ name }) => name), isDone }
  }
}

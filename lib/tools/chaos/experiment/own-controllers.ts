// Starts the user's own controllers for an experiment, and removes them from a cluster that outlives the run.
//
// It never replaces or removes a controller that the cluster had before.

import { controllerAddress, controllerMachine } from '../../../kubernetes/topology/index.js'
import type { ExperimentApiClient } from './api-client.js'
import {
  awaitResult,
  type ControllerCrash,
  type ExperimentHost,
  ExperimentRunError,
  type PendingResult,
  type Task
} from './cluster-interface.js'
import { type Experiment, type ExperimentController, formatProblemAt } from './experiment.js'

const ownWritesWarning =
  'your controllers always see their own earlier writes. controller-runtime does not guarantee that, so this run cannot show the bugs that a stale cache causes'

/** This is longer than it takes the watchdog to end a thread that is stuck. */
const responseMsMax = 30_000

interface ControllerReview {
  /** The exceptions that a `reconcile` still throws. They are retried, as in any controller. */
  readonly failures: string[]
  /** What kept a controller from running as it was written, so that the run has no verdict. */
  readonly crashes: string[]
}

function* valueOrUndefined<V>(pending: PendingResult<V>): Task<V | undefined> {
  while (!pending.done) yield
  return pending.value
}

export class OwnControllers {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #experiment: Experiment
  readonly #additions = new Map<ExperimentController, PendingResult<unknown>>()
  /** How often an earlier controller of the same name has crashed in this cluster, by its address. */
  readonly #earlierCrashes = new Map<string, number>()

  constructor(host: ExperimentHost, client: ExperimentApiClient, experiment: Experiment) {
    this.#host = host
    this.#client = client
    this.#experiment = experiment
  }

  get warnings(): string[] {
    return this.#additions.size > 0 ? [ownWritesWarning] : []
  }

  /** Throws an `ExperimentRunError` if the cluster already has a controller with one of the names. */
  *checkNames(): Task<void> {
    if (this.#host.removeController === undefined) return // Such a cluster was made for this run.
    for (const { definition, path } of this.#experiment.controllers) {
      const { name } = definition
      if (yield* this.#isInCluster(name))
        throw new ExperimentRunError(
          `the cluster already has a controller ${name}: run \`kabuki controller remove ${name}\`, or remove this entry`,
          path
        )
    }
  }

  *start(): Task<void> {
    for (const controller of this.#experiment.controllers) {
      yield* this.#awaitKinds(controller)
      const address = controllerAddress(controller.definition.name)
      this.#earlierCrashes.set(address, (yield* this.#readLatestCrash(address))?.count ?? 0)
      const addition = this.#host.addController(controller.definition)
      this.#additions.set(controller, addition)
      yield* awaitResult(addition, controller.path)
    }
  }

  /** Says what has gone wrong in the controllers. The simulator keeps no log that would show it. */
  *review(): Task<ControllerReview> {
    const review: ControllerReview = { failures: [], crashes: [] }
    for (const { definition, path } of this.#additions.keys()) {
      const { failure, crash } = yield* this.#examine(definition.name)
      if (crash !== undefined) review.crashes.push(formatProblemAt(this.#experiment, path, crash))
      else if (failure !== undefined) review.failures.push(formatProblemAt(this.#experiment, path, failure))
    }
    return review
  }

  /** A controller that does not respond is in a long turn, which ends by itself or in a crash. */
  *#examine(name: string): Task<{ readonly failure?: string | undefined; readonly crash?: string | undefined }> {
    const address = controllerAddress(name)
    for (const deadlineMs = this.#host.nowMs() + responseMsMax; this.#host.nowMs() < deadlineMs; yield) {
      const inspection = yield* valueOrUndefined(this.#host.inspect(address))
      const crash = yield* this.#readLatestCrash(address)
      if (crash !== undefined && crash.count > (this.#earlierCrashes.get(address) ?? 0))
        return { crash: `${name} ${crash.cause}: look for a loop or a regular expression that does not end` }
      if (inspection !== undefined) return { failure: inspection.failure, crash: inspection.brokenRule }
      const topology = yield* valueOrUndefined(this.#host.topology({ pods: false }))
      if (topology?.parts.find(part => part.address === address)?.state !== 'running') return {}
    }
    return { crash: `${name} has not responded for ${responseMsMax / 1000} s: look for a loop that does not end` }
  }

  *#readLatestCrash(address: string): Task<ControllerCrash | undefined> {
    if (this.#host.controllerCrashes === undefined) return undefined
    return (yield* valueOrUndefined(this.#host.controllerCrashes()))?.[address]
  }

  /** Tries to remove every controller before it throws for those that remain. */
  *remove(): Task<void> {
    const { cluster } = this.#experiment
    const isTemporary = cluster !== undefined && !('dataDir' in cluster)
    if (isTemporary || this.#host.removeController === undefined) return
    const problems: string[] = []
    for (const [{ definition }, addition] of this.#additions) {
      const { name } = definition
      // An addition may be under way after an interruption, and one that failed may have left the controller there.
      while (!addition.done) yield
      try {
        if (yield* this.#isInCluster(name)) yield* awaitResult(this.#host.removeController(name))
      } catch (error) {
        problems.push(`\`kabuki controller remove ${name}\` failed: ${(error as Error).message}`)
      }
    }
    if (problems.length > 0) throw new ExperimentRunError(problems.join('\n'), 'controllers')
  }

  /** A kind is served only a moment after its CRD was applied. */
  *#awaitKinds({ definition, path }: ExperimentController): Task<void> {
    for (const { apiVersion, kind } of [definition.for, ...(definition.owns ?? [])]) {
      const [, group = ''] = apiVersion.split('/').reverse()
      try {
        yield* this.#client.resolveResource({ resource: `${kind.toLowerCase()}.${group}`, path })
      } catch (error) {
        if (!(error instanceof ExperimentRunError) || error.path !== path) throw error
        throw new ExperimentRunError(
          `the cluster has no kind ${kind} in ${apiVersion}: correct it, or add its CustomResourceDefinition to \`manifests\``,
          path
        )
      }
    }
  }

  *#isInCluster(name: string): Task<boolean> {
    const { machines } = yield* awaitResult(this.#host.topology({ pods: false }))
    return machines.some(machine => machine.name === controllerMachine(name))
  }
}

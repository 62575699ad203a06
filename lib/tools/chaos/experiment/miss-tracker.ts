// Finds the pods that the faults of a run have missed, and says which checks have no verdict because of them.

import {
  type FaultMiss,
  type FaultRecord,
  faultKindOf,
  podPlaceMatcher,
  type RuntimeName
} from '../../../faults/index.js'
import type { Pod, Service } from '../../../kubernetes/kinds/index.js'
import { names } from '../../../kubernetes/names/index.js'
import { workloadClientLabel } from '../clients/index.js'
import type { ExperimentApiClient } from './api-client.js'
import { awaitResult, type ExperimentHost, type Imitation, type Task } from './cluster-interface.js'
import { type Experiment, formatProblemAt, manifestsOf } from './experiment.js'
import { findImitations } from './imitated-pods.js'
import { isWebhookConfiguration } from './installer.js'
import { couldChange, type MissedPod, type Observed, servicesOf } from './missed-checks.js'
import type { Injection } from './step-executor.js'
import { readObjects } from './stored-objects.js'

interface TrackedMiss {
  readonly injection: Injection
  readonly miss: FaultMiss
  /** The keys are UIDs. This is undefined if the pods could not be read. */
  pods: Map<unknown, MissedPod> | undefined
  /** True once the fault has turned out to hit after all. */
  isVoid?: boolean
}

const readEveryMs = 1_000
const noStartText = 'no container of its pods started while this fault was active, so it tested nothing'
const realRuntimes: readonly RuntimeName[] = ['runc', 'module', 'program']

export class MissTracker {
  readonly #host: ExperimentHost
  readonly #client: ExperimentApiClient
  readonly #experiment: Experiment
  readonly #tracked: TrackedMiss[] = []

  constructor(host: ExperimentHost, client: ExperimentApiClient, experiment: Experiment) {
    this.#host = host
    this.#client = client
    this.#experiment = experiment
  }

  /** Reads the pods when a fault with a miss begins, and once a second while it is active, because pods move. */
  *run(
    disruptions: readonly { readonly response?: Injection['response'] }[],
    isFinished: () => boolean
  ): Task<boolean> {
    let active: TrackedMiss[] = []
    let seenCount = 0
    for (let dueMs = 0; !isFinished() || seenCount < disruptions.length; yield) {
      for (; seenCount < disruptions.length && disruptions[seenCount]?.response?.done !== false; seenCount++) {
        const injection = disruptions[seenCount] as Injection
        const added = this.#track(injection, missesOf(injection))
        yield* this.#findPods(added)
        active.push(...added)
      }
      if (active.length === 0 || this.#host.nowMs() < dueMs) continue
      const { faults } = yield* awaitResult(this.#host.faults())
      active = active.filter(({ injection }) => faults.some(({ id }) => id === injection.response.value?.id))
      yield* this.#findPods(active)
      dueMs = this.#host.nowMs() + readEveryMs
    }
    return true
  }

  /** Adds the misses that the cluster found while a fault was active. */
  *addLater(injections: readonly Injection[], ended: readonly FaultRecord[]): Task<void> {
    const added = injections.flatMap(injection =>
      this.#track(injection, ended.findLast(({ id }) => id === injection.response.value?.id)?.misses)
    )
    yield* this.#findPods(added)
  }

  /** Returns why a check that ended at this time on the host's clock has no verdict. */
  findDoubts(observed: Observed, endedMs = Number.POSITIVE_INFINITY): string[] {
    if (this.#tracked.length === 0) return []
    const hasWebhooks = manifestsOf(this.#experiment).some(isWebhookConfiguration)
    const context = { isSimulator: this.#host.name === 'simulator', hasWebhooks }
    return this.#tracked
      .filter(({ injection, isVoid }) => isVoid !== true && injection.atMs < endedMs + 1)
      .filter(({ miss, pods }) => couldChange(miss, pods && [...pods.values()], observed, context))
      .map(({ injection: { step }, miss }) =>
        formatProblemAt(
          this.#experiment,
          step.path,
          `${miss.text}. That could have changed a check: change the fault, or add \`ignoreMisses: true\` to its step`
        )
      )
  }

  #track(injection: Injection, misses: readonly FaultMiss[] = []): TrackedMiss[] {
    if (injection.step.ignoresMisses === true) return []
    const isTracked = ({ text }: FaultMiss): boolean =>
      this.#tracked.some(tracked => tracked.injection === injection && tracked.miss.text === text)
    const added = misses.filter(miss => !isTracked(miss)).map(miss => ({ injection, miss, pods: new Map() }))
    this.#tracked.push(...added)
    return added
  }

  *#findPods(misses: readonly TrackedMiss[]): Task<void> {
    const ofPods = misses.filter(({ miss }) => miss.places.length > 0)
    if (ofPods.length === 0) return
    const pods = yield* readObjects<Pod>(this.#host, this.#client, names.pods)
    const services = yield* readObjects<Service>(this.#host, this.#client, names.services)
    for (const tracked of ofPods) {
      if (tracked.miss.text === noStartText) tracked.isVoid ||= hasHeldStart(tracked.miss, pods ?? [])
      else if (pods === undefined || services === undefined) tracked.pods = undefined
      else yield* this.#addPods(tracked, pods, services)
    }
  }

  *#addPods({ miss, pods: known }: TrackedMiss, pods: readonly Pod[], services: readonly Service[]): Task<void> {
    const isPlaced = placeMatcherOf(miss.places)
    const isMissed = (pod: Pod): boolean =>
      pod.status?.phase !== 'Succeeded' && !(workloadClientLabel in (pod.metadata.labels ?? {})) && isPlaced(pod)
    const added = pods.filter(pod => known?.has(pod.metadata.uid) === false && isMissed(pod))
    if (added.length === 0) return
    for (const [pod, imitations] of yield* findImitations(this.#host, added)) {
      if (!imitations.some(imitation => isOfRuntimes(imitation, miss))) continue
      known?.set(pod.metadata.uid, { pod, imitations, services: servicesOf(pod, services) })
    }
  }
}

/** A fault that waits for a container to start has missed everything until one does. */
function missesOf({ step, response }: Injection): readonly FaultMiss[] {
  if (response?.value === undefined) return []
  const { misses = [], targets } = response.value
  if (faultKindOf(step.fault).actsOnlyOnStart?.(step.fault) !== true) return misses
  return [...misses, { text: noStartText, aspect: 'cluster', places: targets }]
}

function hasHeldStart({ places }: FaultMiss, pods: readonly Pod[]): boolean {
  const isHeld = ({ status }: Pod): boolean =>
    [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])].some(
      ({ started, state }) => started !== true && state?.terminated === undefined
    )
  return pods.filter(placeMatcherOf(places)).some(isHeld)
}

function placeMatcherOf(places: readonly string[]): (pod: Pod) => boolean {
  const isPlaced = podPlaceMatcher(places)
  return ({ metadata: { name = '', namespace = '', labels = {} }, spec }) =>
    isPlaced({ name, namespace, labels, node: spec.nodeName ?? '' })
}

const isOfRuntimes = (imitation: Imitation | null, { runtimes }: FaultMiss): boolean =>
  runtimes?.some(runtime => (imitation === null ? realRuntimes.includes(runtime) : runtime === imitation)) ?? true

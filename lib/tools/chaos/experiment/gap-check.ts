// Says which checks have no verdict, because a gap of the experiment's export could have changed them.

import type { Service } from '../../../kubernetes/kinds/index.js'
import { zoneLabel } from '../../../kubernetes/topology/index.js'
import { describeWithheld, findGaps, type Gap, type Withheld, withhold } from '../gaps/index.js'
import { type Experiment, manifestsOf } from './experiment.js'
import { isSelected, type Observed, servicesOf } from './missed-checks.js'
import type { StepExecutor } from './step-executor.js'

export class GapCheck {
  readonly #experiment: Experiment
  readonly #executor: StepExecutor
  readonly #gaps: readonly Gap[]
  #final: readonly Withheld[] | undefined

  constructor(experiment: Experiment, executor: StepExecutor) {
    this.#experiment = experiment
    this.#executor = executor
    this.#gaps = experiment.export === undefined || experiment.ignoresGaps === true ? [] : findGaps(experiment.export)
  }

  get hasGaps(): boolean {
    return this.#gaps.length > 0
  }

  /** Returns what is withheld after all that has happened so far. */
  findWithheld(): Withheld[] {
    if (!this.hasGaps) return []
    const { tracker, disruptions } = this.#executor
    const { outages, failedAtMs, byName } = tracker.nodes
    const zones = Map.groupBy(byName.keys(), name => byName.get(name)?.metadata.labels?.[zoneLabel])
    const hasLostZone = zones.values().some(nodes => outages.some(down => nodes.every(node => down.has(node))))
    const hasDrained = disruptions.some(({ step }) => step.verb === 'drain')
    return withhold(this.#gaps, { hasDrained, outages, hasLostZone, failedAtMs, records: tracker.pods.all })
  }

  /** Read this only once the run has ended. */
  get withheld(): readonly Withheld[] {
    this.#final ??= this.findWithheld()
    return this.#final
  }

  /** Returns why a check that ended at this time on the host's clock has no verdict. */
  findDoubts(observed: Observed, endedMs = Number.POSITIVE_INFINITY): string[] {
    if (this.withheld.length === 0 || observed.of === 'components') return []
    if (endedMs <= (this.#executor.periods(0)[0]?.atMs ?? 0)) return []
    return this.withheld.filter(each => this.#couldChange(each, observed)).map(each => describeWithheld(each))
  }

  #couldChange({ workloads }: Withheld, observed: Observed): boolean {
    if (workloads === undefined) return true
    // The check of the recovery leaves these workloads out.
    if (observed.of === 'recovery') return false
    const objects = [
      ...(this.#experiment.export?.objects ?? []),
      ...manifestsOf(this.#experiment).map(each => each.object)
    ]
    const services = objects.filter(({ kind }) => kind === 'Service') as Service[]
    const concerned = new Set(workloads)
    const records = this.#executor.tracker.pods.all.filter(({ workload }) => concerned.has(workload))
    return records.some(({ pod }) => isSelected({ pod, services: servicesOf(pod, services) }, observed))
  }
}

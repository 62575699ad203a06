// Plans the faults of a whole-cluster run. General faults, kills by role and outages of workers each have their own
// rate and duration.

import { type FaultPlan, planFaults, variantsOf } from '../../../../faults/index.js'
import { forkSeed, type Random } from '../../../../runtime/std/index.js'
import { faultRateSpread } from '../fault-settings.js'
import type { ClusterRunConfig } from './run-config.js'

const generalDurationMs = { min: 0, max: 8_000 }
const componentDownMs = { min: 200, max: 8_000 }
/** This exceeds the node grace period plus the pods' toleration time, so the pods get evicted. */
const workerDownMs = { min: 19_000, max: 30_000 }

export function planClusterFaults(config: ClusterRunConfig, random: Random): FaultPlan[] {
  const { troubles, troubleEveryMs, journey, journeyEveryMs, forMs } = config
  const general = planFaults(forkSeed(random), {
    variants: variantsOf(troubles),
    everyMs: troubleEveryMs,
    rateSpread: faultRateSpread,
    durationMs: generalDurationMs,
    forMs
  })
  const byRole = planFaults(forkSeed(random), {
    variants: variantsOf(journey.filter(kind => kind !== 'killWorker')),
    everyMs: journeyEveryMs,
    durationMs: componentDownMs,
    forMs
  })
  return [general, byRole, planWorkerOutages(config, forkSeed(random))]
}

function planWorkerOutages(config: ClusterRunConfig, seed: number): FaultPlan {
  const { journey, journeyEveryMs, workerLostAtMs: atMs, forMs } = config
  const variants = variantsOf(journey.filter(kind => kind === 'killWorker'))
  if (atMs !== undefined)
    return { enabled: variants, faults: variants.map(variant => ({ atMs, variant, durationMs: forMs, seed })) }
  return planFaults(seed, { variants, everyMs: journeyEveryMs * journey.length, durationMs: workerDownMs, forMs })
}

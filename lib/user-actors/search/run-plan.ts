// Runs one plan of the search.

import { type LoadedSystem, type SimulateOptions, type SupervisorOf, simulate } from '../index.js'
import { PlanGuide } from './guide.js'
import type { Plan, PlanResult } from './plan.js'
import { rolesOf } from './roles.js'

export function planRunner(
  system: LoadedSystem,
  supervisorOf: SupervisorOf
): (plan: Plan, options: SimulateOptions) => Omit<PlanResult, 'isHung'> {
  const roles = rolesOf(system)
  return (plan, options) => {
    const { seed, strikes, steps, endUs } = plan
    let made: PlanGuide | undefined
    const guideOf: SimulateOptions['guideOf'] = ({ events }, world) => (made = new PlanGuide(plan, roles, world, events))
    const run = simulate(system, supervisorOf, seed, { ...options, strikes, steps, endUs, guideOf })
    const guide = made as PlanGuide
    const taken = (run.stepper?.taken ?? []).map(({ step, event, atUs, releasedBy }) => ({
      step,
      atUs,
      on: guide.classOf(event),
      until: releasedBy && guide.classOf(releasedBy)
    }))
    return {
      failure: run.verdict.failure,
      endUs: run.endUs,
      strikes: run.strikes.flatMap(({ number }) => number || []),
      taken,
      ...guide.coverage
    }
  }
}

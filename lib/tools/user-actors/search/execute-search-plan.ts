// Runs one plan of the search.

import { type LoadedSystem, type SimulateOptions, type SupervisorFactory, simulate } from '../index.js'
import { rolesOf } from './actor-roles.js'
import { PlanGuide } from './choose-faults-from-plan.js'
import type { PlanResult, SearchPlan } from './search-plan.js'

export function createPlanRunner(
  system: LoadedSystem,
  createSupervisor: SupervisorFactory
): (plan: SearchPlan, options: SimulateOptions) => Omit<PlanResult, 'isHung'> {
  const roles = rolesOf(system)
  return (plan, options) => {
    const { seed, strikes, steps, endUs } = plan
    let createdGuide: PlanGuide | undefined
    const createGuide: SimulateOptions['createGuide'] = ({ events }, world) =>
      (createdGuide = new PlanGuide(plan, roles, world, events))
    const run = simulate(system, createSupervisor, seed, { ...options, strikes, steps, endUs, createGuide })
    const guide = createdGuide as PlanGuide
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

// The guided search for failures of a user's system. It is pure: whoever drives it runs the plans.

export { type Bounds, boundsOf } from './bounds.js'
export type { Plan, PlanResult } from './plan.js'
export { Planner } from './planner.js'
export { type UnusedHandlers, unusedHandlers } from './roles.js'
export { planRunner } from './run-plan.js'
export { type Failing, failingOf, Shrinker } from './shrinker.js'

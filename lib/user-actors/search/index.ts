// The guided search for failures of a user's system. It does no I/O: it produces plans, and the caller runs them.

export { type Bounds, boundsOf } from './bounds.js'
export type { Plan, PlanResult } from './plan.js'
export { Planner } from './planner.js'
export { type UnusedHandlers, unusedHandlers } from './roles.js'
export { planRunner } from './run-plan.js'
export { type Failing, failingOf, Shrinker } from './shrinker.js'

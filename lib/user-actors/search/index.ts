// The guided search for failures of a user's system. It does no I/O: it produces plans, and the caller runs them.

export { computeSearchBounds, type SearchBounds } from './bounds.js'
export type { PlanResult, SearchPlan } from './plan.js'
export { SearchPlanner } from './planner.js'
export { findUnusedHandlers, type UnusedHandlers } from './roles.js'
export { createPlanRunner } from './run-plan.js'
export { type FailingRun, Shrinker, toFailingRun } from './shrinker.js'

// The guided search for failures of a user's system. It does no I/O: it produces plans, and the caller runs them.

export { findUnusedHandlers, type UnusedHandlers } from './actor-roles.js'
export { createPlanRunner } from './execute-search-plan.js'
export { computeSearchBounds, type SearchBounds } from './fault-bounds.js'
export { SearchPlanner } from './planner.js'
export type { PlanResult, SearchPlan } from './search-plan.js'
export { type FailingRun, Shrinker, toFailingRun } from './shrinker.js'

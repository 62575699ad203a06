// The logic of the supervisor actor (actors/supervisor.ts), which starts other actors and restarts them when they die.

export { Placements } from './actor-placements.js'
export type {
  BootMode,
  ChildSpec,
  ChildStatus,
  FaultInjectable,
  GracefullyStoppable,
  HoldTarget,
  NestedSupervisor,
  Revisable
} from './child-protocols.js'
export { SupervisedChildren } from './children.js'

// Steps are faults that target specific events of a simulated system. This folder parses, performs and describes them.

export type { ActorEvent, EventTracker, Fields } from './event-tracker.js'
export {
  type ActionName,
  type EventKind,
  type FaultStep,
  formatSteps,
  isMessageAction,
  parseSteps,
  type StepAction,
  validateSteps
} from './event-triggered-fault.js'
export { type StepGuide, Stepper } from './fault-step-injector.js'
export type { StoryLine } from './run-description.js'

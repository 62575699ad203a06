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
} from './step.js'
export { type StepGuide, Stepper } from './stepper.js'
export type { StoryLine } from './story.js'

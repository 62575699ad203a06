// Steps are faults that target specific events of a simulated system. This folder parses, performs and describes them.

export type { ActorEvent, Events, Fields } from './events.js'
export { type ActionName, type EventKind, isOfMessage, parseSteps, type Step, type StepAction, stepsRefusal, stepsText } from './step.js'
export { type Guide, Stepper } from './stepper.js'
export type { StoryLine } from './story.js'

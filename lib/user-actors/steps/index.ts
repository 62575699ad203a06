// Faults that are aimed at the events of a simulated system: their text form, and how they are performed and described.

export type { ActorEvent, Events, Fields } from './events.js'
export { type ActionName, type EventKind, isOfMessage, parseSteps, type Step, type StepAction, stepsRefusal, stepsText } from './step.js'
export { type Guide, Stepper } from './stepper.js'
export type { StoryLine } from './story.js'

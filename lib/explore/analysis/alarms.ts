// Runs the oracles on a recorded run. The symptoms of one step are combined into an anomaly. Its leading symptom is the
// one that is closest to the root cause.

import { addTo } from '../../runtime/std/index.js'
import { differencesOf, withoutMistakes } from './differences.js'
import { type Oracle, type OracleName, ranks, type StepContext, type Symptom } from './oracle.js'
import { commands } from './oracles/commands.js'
import { counts } from './oracles/counts.js'
import { crash } from './oracles/crash.js'
import { deaf } from './oracles/deaf.js'
import { drift } from './oracles/drift.js'
import { leader } from './oracles/leader.js'
import { masked } from './oracles/masked.js'
import { promises } from './oracles/promises.js'
import { refused, restless } from './oracles/rest.js'
import { state } from './oracles/state.js'
import { atRest } from './oracles/time.js'
import { upgrade } from './oracles/upgrade.js'
import type { Reading } from './reading.js'
import { type Reference, readingOf } from './reference.js'
import type { Phase, RecordedStep, Run } from './run.js'
import type { State } from './state.js'

/** These oracles compare with the reference, so they skip steps that the operator was prevented from seeing. */
const oracles: readonly Oracle[] = [state, masked, counts, commands, deaf, drift, restless, refused]
/**
 * The oracles for the phase in which a new operator version takes over. A migration may create objects, delete objects
 * and run commands, so those are not compared with the reference.
 */
const takeoverOracles: readonly Oracle[] = [state, masked, upgrade, restless]
const ofAnyStep: readonly Oracle[] = [crash, leader, promises]

export interface Alarm {
  readonly oracle: OracleName
  /** The id of the first symptom. Anomalies with the same cause usually have the same key. */
  readonly key: string
  readonly isNote: boolean
  /** True if the fault had not fired yet, or if the run has no fault. */
  readonly isBeforeFault: boolean
  readonly step: string
  readonly title: string
  readonly symptoms: readonly [Symptom, ...Symptom[]]
}

/**
 * Returns the anomalies of a run. If the run's plan hides a step from the operator, `control` is a fault-free run that
 * omitted that step.
 */
export function alarmsOf(reference: Reference, run: Run, control?: Run): Alarm[] {
  const alarms: Alarm[] = []
  for (const step of run.steps)
    for (const phase of judgedPhases(run, step)) {
      const context = contextOf(reference, run, step, phase, control)
      if (context === undefined) continue
      const symptoms = [...(step.isUnseen ? [] : oraclesFor(context)), ...ofAnyStep].flatMap(oracle => oracle(context)).sort(byRank)
      const byExcuse = new Map<string | undefined, Symptom[]>()
      // If the root cause is only a note, the symptoms that follow from it belong to the same note.
      const ofCause = symptoms[0]?.rank === 'deaf' ? symptoms[0].excuse : undefined
      for (const symptom of symptoms) addTo(byExcuse, ofCause ?? symptom.excuse, symptom)
      const wrong = byExcuse.get(undefined)
      // If the step has a real problem, drop the symptoms that are only notes. They are most likely its consequences.
      const groups = wrong === undefined ? [...byExcuse.values()] : [wrong]
      alarms.push(...groups.map(group => alarmOf(context, group as [Symptom, ...Symptom[]])))
      // Stop at the first wrong state, because anomalies in later steps would only be its consequences.
      if (wrong !== undefined && state(context).some(({ excuse }) => excuse === undefined)) return alarms
    }
  return alarms
}

/**
 * Returns the phases of a step that the oracles check. The reference does not describe the old operator version, so an
 * upgrade run is checked only after the new version takes over.
 */
function judgedPhases({ plan, steps }: Run, step: RecordedStep): Phase[] {
  const restart = step.restart === undefined ? [] : [step.restart]
  if (plan?.kind !== 'upgrade') return plan?.kind === 'restart' ? [step, ...restart] : [step]
  if (step.name === plan.step) return restart
  return steps.slice(0, steps.indexOf(step)).some(({ name }) => name === plan.step) ? [step] : []
}

const isTakeover = ({ fault, isStepOfFault }: StepContext): boolean => fault === 'upgrade' && isStepOfFault

/** Whether the last step so far matches the reference, with nothing left to wait for. Past mistakes, such as a deletion, are ignored. */
export function isExpected(reference: Reference, run: Run): boolean {
  const step = run.steps.at(-1)
  return step === undefined || step.isUnseen || isRight(reference, run, step, step.restart ?? step)
}

export function isRight(reference: Reference, run: Run, step: RecordedStep, phase: Phase): boolean {
  const context = contextOf(reference, run, step, phase, undefined)
  if (context === undefined) return true
  const others = isTakeover(context) ? [masked] : [masked, counts, commands]
  const open = [...state(context), ...others.flatMap(oracle => oracle(context)).filter(({ mayHeal }) => mayHeal)]
  return open.every(({ excuse }) => excuse !== undefined)
}

const oraclesFor = (context: StepContext): readonly Oracle[] =>
  context.fault === 'rest' ? [atRest, restless] : isTakeover(context) ? takeoverOracles : oracles

function contextOf(reference: Reference, run: Run, step: RecordedStep, phase: Phase, control: Run | undefined): StepContext | undefined {
  const expected = reference.steps.get(step.name)
  if (expected === undefined) return undefined
  const reading = readingOf(reference, run)
  const before = run.steps.slice(0, run.steps.indexOf(step))
  const isStepOfFault = run.fired?.step === step.name && (run.plan?.kind !== 'restart' || phase !== step)
  const hasFired = isStepOfFault || before.some(({ name }) => name === run.fired?.step)
  return {
    reference,
    expected,
    reading,
    step,
    phase,
    fault: hasFired ? run.plan?.kind : undefined,
    isStepOfFault,
    unseen: before.findLast(({ isUnseen }) => isUnseen),
    isAfterUnseen: before.at(-1)?.isUnseen === true,
    shorter: control && shorterOf(readingOf(reference, control), reading, step),
    differences: step.isUnseen ? [] : withoutMistakes(reference, step, differencesOf(reference, expected, reading.state(phase)))
  }
}

/**
 * Returns the state of the control run at this step, or undefined if the two runs have different user objects. That
 * happens if the omitted step creates an object.
 */
function shorterOf(control: Reading, reading: Reading, step: RecordedStep): State | undefined {
  const same = control.run.steps.find(({ name }) => name === step.name)
  const usersOf = (its: Reading, phase: Phase): string =>
    [...its.state(phase)]
      .filter(([, { objects }]) => objects.some(one => its.lifeOf(one)?.creation === undefined && one.apiVersion.includes('.')))
      .map(([key]) => key)
      .join()
  return same !== undefined && usersOf(control, same) === usersOf(reading, step) ? control.state(same) : undefined
}

function alarmOf({ step, phase, fault }: StepContext, symptoms: [Symptom, ...Symptom[]]): Alarm {
  const [{ oracle, id, title, rank, excuse }] = symptoms
  const alarm = { oracle, key: id, title, step: step.name, symptoms, isNote: excuse !== undefined, isBeforeFault: fault === undefined }
  if (phase === step || ranks.indexOf(rank) <= ranks.indexOf('deaf')) return alarm
  if (fault === 'upgrade') return { ...alarm, oracle: 'upgrade', title: `After the upgrade, ${title}` }
  return { ...alarm, oracle: 'restart', title: `Restarting the idle operator changes the state: ${title}` }
}

const byRank = (a: Symptom, b: Symptom): number => ranks.indexOf(a.rank) - ranks.indexOf(b.rank) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)

// Runs the oracles on a recorded run. The symptoms of one step are combined into an anomaly. Its first symptom is the
// one that is closest to the root cause.

import { differencesOf, mayReplace, withoutReferenceErrors } from './differences-from-reference.js'
import { normalizeRun, type Reference } from './fault-free-reference.js'
import type { NormalizedRun } from './normalized-run.js'
import type { NormalizedState } from './normalized-state.js'
import { type Oracle, rankOf, type StateDifference, type StepContext, type Symptom, symptomRanks } from './oracle.js'
import { isBenign } from './oracles/benign-differences.js'
import { crashOracle } from './oracles/crash.js'
import { deletionCountsOracle } from './oracles/deletion-counts.js'
import { deposedLeaderOracle } from './oracles/deposed-leader.js'
import { idleActivityOracle } from './oracles/idle-activity.js'
import { invariantsOracle } from './oracles/invariants.js'
import { lostWatchOracle } from './oracles/lost-watch.js'
import { maskedValuesOracle } from './oracles/random-value-consistency.js'
import { commandsOracle } from './oracles/skipped-or-repeated-pod-commands.js'
import { stateOracle } from './oracles/state-mismatch.js'
import { rejectedStepOracle, unsettledOracle } from './oracles/unfinished-step.js'
import { driftOracle } from './oracles/unrestored-children.js'
import { upgradeOracle } from './oracles/upgrade.js'
import type { RecordedRun, RecordedStep, RunPhase } from './recorded-run.js'
import { findNewDefects } from './step-defects.js'

const newDefects: Oracle = ({ reference, normalized, phase }) => findNewDefects(reference, normalized, phase)
/** These oracles compare with the reference, so they skip steps that the operator was prevented from seeing. */
const referenceOracles: readonly Oracle[] = [
  stateOracle,
  maskedValuesOracle,
  deletionCountsOracle,
  commandsOracle,
  lostWatchOracle,
  driftOracle,
  unsettledOracle,
  rejectedStepOracle
]
/**
 * The oracles for the phase in which a new operator version takes over. A migration may create objects, delete objects
 * and run commands, so those are not compared with the reference.
 */
const takeoverOracles: readonly Oracle[] = [stateOracle, maskedValuesOracle, upgradeOracle, unsettledOracle, newDefects]
const everyStepOracles: readonly Oracle[] = [crashOracle, deposedLeaderOracle, invariantsOracle]

export interface Anomaly {
  /** The id of the first symptom. */
  readonly key: string
  readonly isNote: boolean
  /** True if the fault had not fired yet, or if the run has no fault. */
  readonly isBeforeFault: boolean
  readonly step: string
  readonly symptoms: readonly [Symptom, ...Symptom[]]
  /** The symptoms that are not just consequences of others. Each can become a finding. */
  readonly leads: readonly Symptom[]
}

/**
 * Returns the anomalies of a run. If the run's plan hides a step from the operator, `control` is a fault-free run that
 * omitted that step.
 */
export function findAnomalies(reference: Reference, run: RecordedRun, control?: RecordedRun): readonly Anomaly[] {
  const cached = anomaliesCache.get(run)
  if (cached?.reference === reference && cached.control === control) return cached.anomalies
  const anomalies = runOracles(reference, run, control)
  anomaliesCache.set(run, { reference, control, anomalies })
  return anomalies
}

/** The findings are merged again after each plan, from all runs that had an anomaly. */
const anomaliesCache = new WeakMap<
  RecordedRun,
  { reference: Reference; control: RecordedRun | undefined; anomalies: readonly Anomaly[] }
>()

function runOracles(reference: Reference, run: RecordedRun, control: RecordedRun | undefined): Anomaly[] {
  const anomalies: Anomaly[] = []
  for (const step of run.steps)
    for (const phase of phasesToCheck(run, step)) {
      const context = contextOf(reference, run, step, phase, control)
      if (context === undefined) continue
      const symptoms = [...(step.isUnseen ? [] : oraclesFor(context)), ...everyStepOracles]
        .flatMap(oracle => oracle(context))
        .sort(byRank)
      const byNoteReason = Map.groupBy(
        symptoms,
        symptom => inheritedNoteReason(symptom, symptoms[0] as Symptom) ?? symptom.excuse
      )
      const problems = byNoteReason.get(undefined)
      // If the step has a real problem, drop the symptoms that are only notes. They are most likely its consequences.
      const groups = problems === undefined ? [...byNoteReason.values()] : splitByCrash(problems)
      anomalies.push(...groups.map(group => createAnomaly(context, group as [Symptom, ...Symptom[]])))
      // Stop at the first wrong state, because anomalies in later steps would only be its consequences.
      if (problems !== undefined && stateOracle(context).some(({ excuse: noteReason }) => noteReason === undefined))
        return anomalies
    }
  return anomalies
}

/** Each panic is a cause of its own. */
function splitByCrash(symptoms: Symptom[]): Symptom[][] {
  const others = symptoms.filter(({ oracle }) => oracle === 'crash').slice(1)
  return [symptoms.filter(symptom => !others.includes(symptom)), ...others.map(symptom => [symptom])]
}

/**
 * If a child that is not restored is only a note, so is what follows from it: a replacement, dependents, statuses and
 * checksums.
 */
function inheritedNoteReason({ rank, difference }: Symptom, lead: Symptom): string | undefined {
  const isReplacement =
    difference !== undefined && lead.difference !== undefined && mayReplace(difference, lead.difference)
  const isConsequence =
    isReplacement ||
    symptomRanks.indexOf(rank) >= symptomRanks.indexOf('effect') ||
    difference?.key === lead.difference?.key ||
    difference?.path?.includes('.annotations.') ||
    difference?.actual?.includes(` of former ${lead.difference?.key}>`)
  return lead.rank === 'deaf' && isConsequence ? lead.excuse : undefined
}

/** Returns the differences of a run that a rule excused, with or without a note. */
export function findExcusedDifferences(reference: Reference, run: RecordedRun): string[] {
  const contexts = run.steps.flatMap(step =>
    phasesToCheck(run, step).flatMap(phase => contextOf(reference, run, step, phase, undefined) ?? [])
  )
  const describe = ({ key, path = '' }: StateDifference): string => `${key} ${path}`.trim()
  const notes = findAnomalies(reference, run).flatMap(({ isNote, symptoms }) => (isNote ? symptoms : []))
  return [
    ...contexts.flatMap(context =>
      context.differences.filter(difference => isBenign(context, difference)).map(describe)
    ),
    ...notes.map(({ difference, title }) => (difference === undefined ? title : describe(difference)))
  ]
}

/**
 * Returns the phases of a step that the oracles check. The reference does not describe the old operator version, so an
 * upgrade run is checked only after the new version takes over.
 */
function phasesToCheck({ plan, steps }: RecordedRun, step: RecordedStep): RunPhase[] {
  const restart = step.restart === undefined ? [] : [step.restart]
  if (plan?.kind !== 'upgrade') return plan?.kind === 'restart' ? [step, ...restart] : [step]
  if (step.name === plan.step) return restart
  return steps.slice(0, steps.indexOf(step)).some(({ name }) => name === plan.step) ? [step] : []
}

const isTakeover = ({ fault, isFaultStep }: StepContext): boolean => fault === 'upgrade' && isFaultStep

/**
 * Whether the last step so far matches the reference, with nothing left to wait for. Past mistakes, such as a deletion,
 * are ignored.
 */
export function lastStepMatchesReference(reference: Reference, run: RecordedRun): boolean {
  const step = run.steps.at(-1)
  return step === undefined || step.isUnseen || phaseMatchesReference(reference, run, step, step.restart ?? step)
}

export function phaseMatchesReference(
  reference: Reference,
  run: RecordedRun,
  step: RecordedStep,
  phase: RunPhase
): boolean {
  const context = contextOf(reference, run, step, phase, undefined)
  if (context === undefined) return true
  const others = isTakeover(context)
    ? [maskedValuesOracle, newDefects]
    : [maskedValuesOracle, deletionCountsOracle, commandsOracle]
  const unresolved = [
    ...stateOracle(context),
    ...others.flatMap(oracle => oracle(context)).filter(({ mayHeal }) => mayHeal)
  ]
  return unresolved.every(({ excuse: noteReason }) => noteReason !== undefined)
}

const oraclesFor = (context: StepContext): readonly Oracle[] =>
  context.fault === 'rest'
    ? [idleActivityOracle, unsettledOracle]
    : isTakeover(context)
      ? takeoverOracles
      : referenceOracles

function contextOf(
  reference: Reference,
  run: RecordedRun,
  step: RecordedStep,
  phase: RunPhase,
  control: RecordedRun | undefined
): StepContext | undefined {
  const expected = reference.steps.get(step.name)
  if (expected === undefined) return undefined
  const normalized = normalizeRun(reference, run)
  const earlierSteps = run.steps.slice(0, run.steps.indexOf(step))
  const isFaultStep = run.fired?.step === step.name && (run.plan?.kind !== 'restart' || phase !== step)
  const hasFired = isFaultStep || earlierSteps.some(({ name }) => name === run.fired?.step)
  return {
    reference,
    expected,
    normalized,
    step,
    phase,
    fault: hasFired ? run.plan?.kind : undefined,
    isFaultStep,
    unseenStep: earlierSteps.findLast(({ isUnseen }) => isUnseen),
    isAfterUnseen: earlierSteps.at(-1)?.isUnseen === true,
    controlState: control && controlStateAt(normalizeRun(reference, control), normalized, step),
    differences: step.isUnseen
      ? []
      : withoutReferenceErrors(reference, step, differencesOf(reference, expected, normalized.state(phase)))
  }
}

/**
 * Returns the state of the control run at this step, or undefined if the two runs have different user objects. That
 * happens if the omitted step creates an object.
 */
function controlStateAt(
  control: NormalizedRun,
  normalized: NormalizedRun,
  step: RecordedStep
): NormalizedState | undefined {
  const controlStep = control.run.steps.find(({ name }) => name === step.name)
  const userObjectKeys = (source: NormalizedRun, phase: RunPhase): string =>
    [...source.state(phase)]
      .filter(([, { objects }]) =>
        objects.some(object => source.lifetimeOf(object)?.creation === undefined && object.apiVersion.includes('.'))
      )
      .map(([key]) => key)
      .join()
  return controlStep !== undefined && userObjectKeys(control, controlStep) === userObjectKeys(normalized, step)
    ? control.state(controlStep)
    : undefined
}

function createAnomaly(context: StepContext, symptoms: [Symptom, ...Symptom[]]): Anomaly {
  const [{ id, excuse }] = symptoms
  const leads = leadsOf(symptoms).map(symptom => withPhaseInTitle(context, symptom))
  return {
    key: id,
    step: context.step.name,
    symptoms,
    leads,
    isNote: excuse !== undefined,
    isBeforeFault: context.fault === undefined
  }
}

/** A violated invariant does not identify its cause. A wrong object does not explain a wrong field in another one. */
function leadsOf(symptoms: readonly Symptom[]): Symptom[] {
  const rank = symptoms.find(symptom => symptom.rank !== 'promise')?.rank ?? 'promise'
  const stateRanks = ['object', 'rest', 'field']
  const ranks = stateRanks.includes(rank) ? stateRanks : [rank]
  return symptoms.filter(symptom => symptom.rank === 'promise' || ranks.includes(symptom.rank))
}

function withPhaseInTitle({ step, phase, fault }: StepContext, symptom: Symptom): Symptom {
  if (phase === step || rankOf(symptom) <= symptomRanks.indexOf('deaf')) return symptom
  if (fault === 'upgrade') return { ...symptom, oracle: 'upgrade', title: `After the upgrade, ${symptom.title}` }
  return { ...symptom, oracle: 'restart', title: `Restarting the idle operator changes the state: ${symptom.title}` }
}

const byRank = (a: Symptom, b: Symptom): number => rankOf(a) - rankOf(b) || (a.id < b.id ? -1 : a.id > b.id ? 1 : 0)

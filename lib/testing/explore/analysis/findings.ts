// Merges anomalies into findings, one for each symptom. A race in the operator causes anomalies in unrelated plans, so
// a finding is attributed to a fault only if it reproduces with that fault and rarely or never without it.

import { definedFieldsOf, firstLines } from '../../../runtime/std/index.js'
import { type Anomaly, findAnomalies, phaseMatchesReference } from './anomalies.js'
import type { Reference } from './fault-free-reference.js'
import type { Plan } from './fault-plan.js'
import { type IdGeneralizer, idGeneralizerFor } from './group-similar-objects.js'
import { type OracleName, rankOf, type Symptom } from './oracle.js'
import type { RecordedRun } from './recorded-run.js'

export interface ConfirmationRuns {
  /** The run in which the anomaly first appeared. */
  readonly first: RecordedRun
  /** Reruns of the same plan, in which the operator gets the full `--patience` timeout to recover. */
  readonly replays: readonly RecordedRun[]
  /** Runs without a fault. For a plan that skips a step, one of them leaves that step out. */
  readonly controls: readonly RecordedRun[]
}

export interface Finding {
  /** Identifies the difference independently of the plan, for example `missing:secret:default/web`. */
  readonly id: string
  /** The ids of the symptom in each object that has it. Which of them becomes `id` depends on the plans that ran. */
  readonly ids: readonly string[]
  /**
   * A `note` cannot be fixed in the operator, or did not reproduce. `unconfirmed` means that the plan was not rerun.
   */
  readonly verdict: 'finding' | 'note' | 'unconfirmed'
  readonly oracle: OracleName
  readonly title: string
  readonly step: string
  /** The differences, most significant first. No text in a finding contains a Secret's value. */
  readonly lines: readonly string[]
  /** Describes the write that caused the problem, or the missing write that would have prevented it. */
  readonly harm?: string
  /** For a note, the reason why it is not a finding. */
  readonly why?: string
  readonly isMendedByRestart?: boolean
  /** The plan whose fault causes the problem. It is unset if the problem is not attributed to a fault. */
  readonly plan?: Plan
  /** The update plan that revealed the problem. */
  readonly change?: { readonly id: string; readonly text: string }
  /** Two versions of an object, as YAML. Updating from the first to the second and back reproduces the problem. */
  readonly manifests?: readonly [string, string]
  readonly withFault: ReproductionCount
  readonly withoutFault: ReproductionCount
  readonly otherPlans: readonly string[]
  /** True if operators usually do this work only after their application has responded. */
  readonly mayNeedApplication?: boolean
  /**
   * True for a note that would be a finding, if the operator had its application. The exploration then has no verdict.
   */
  readonly isBlocked?: true
  /** A run that shows the finding. It contains Secrets. */
  readonly run: RecordedRun
}

interface ReproductionCount {
  readonly times: number
  readonly of: number
}

type FindingDetails = Pick<Finding, 'id' | 'oracle' | 'title' | 'lines' | 'run'> & Partial<Finding>

/** By default, the result is a note about the last step of its run. */
export const findingWithoutFault = (details: FindingDetails, times: number): Finding => ({
  ids: [details.id],
  verdict: 'note',
  step: details.step ?? details.run.steps.at(-1)?.name ?? '',
  withFault: { times: 0, of: 0 },
  withoutFault: { times, of: times },
  otherPlans: [],
  ...details
})

interface Observation {
  readonly anomaly: Anomaly
  readonly lead: Symptom
  readonly run: RecordedRun
}

export const linesMax = 8
export const shorten = (lines: readonly string[], max = linesMax): readonly string[] =>
  lines.length <= max ? lines : firstLines(lines, max - 1)
/**
 * A permanent symptom that is observed this many times is reported as a finding, even if no single plan reproduces it.
 */
const raceObservationsMin = 3

/**
 * Merges the anomalies of all runs. Confirmed findings are sorted first, starting with those closest to a root cause.
 */
export function mergeIntoFindings(reference: Reference, trials: readonly ConfirmationRuns[]): Finding[] {
  const controls = trials.flatMap(trial => trial.controls)
  const runs = new Set([
    ...reference.inputRuns,
    ...trials.flatMap(({ first, replays }) => [first, ...replays]),
    ...controls
  ])
  const checkedRuns = [...runs].filter(({ omitted }) => omitted === undefined)
  const controlOf = ({ plan }: RecordedRun): RecordedRun | undefined =>
    plan?.skips &&
    controls.filter(({ omitted }) => omitted === plan.step).sort((a, b) => b.steps.length - a.steps.length)[0]
  const observations = checkedRuns.flatMap(run =>
    findAnomalies(reference, run, controlOf(run)).flatMap(anomaly =>
      anomaly.leads.map(lead => ({ anomaly, lead, run }))
    )
  )
  const bugs = observations.filter(({ anomaly }) => !anomaly.isNote)
  const findings = groupBySymptom(bugs, idGeneralizerFor(reference)).flatMap(
    group => findingOf(reference, group, checkedRuns) ?? []
  )
  const noteObservations = observations.filter(({ anomaly }) => anomaly.isNote && !anomaly.isBeforeFault)
  const notes = [...new Set(noteObservations.map(({ anomaly }) => anomaly.symptoms[0].excuse))].map(why => {
    const group = noteObservations.filter(({ anomaly }) => anomaly.symptoms[0].excuse === why)
    const note = describeFinding(reference, group, group[0] as Observation, checkedRuns, true)
    // Prefix the id, because the same difference can be a finding under another fault, and output files are named after
    // the id.
    return { ...note, id: `note:${note.id}`, verdict: 'note' as const, why: why ?? '' }
  })
  const order = ({ verdict }: Finding): number => ['finding', 'unconfirmed', 'note'].indexOf(verdict)
  return [...findings, ...notes].sort((a, b) => order(a) - order(b))
}

/**
 * Returns one group for each leading symptom, so every anomaly of a group has the symptom that its finding shows.
 * Symptoms that only ever occur together get one group, that of the first, because its anomalies show them all.
 */
function groupBySymptom(observations: readonly Observation[], generalizeId: IdGeneralizer): Observation[][] {
  const byId = new Map<string, Observation[]>()
  for (const observation of observations.toSorted((a, b) => rankOf(a.lead) - rankOf(b.lead))) {
    const id = generalizeId(observation.lead.id)
    // An anomaly counts once, even if several siblings have the symptom.
    if (byId.get(id)?.at(-1)?.anomaly !== observation.anomaly) byId.getOrInsert(id, []).push(observation)
  }
  const isSame = (a: Observation[], b: Observation[]): boolean =>
    a.length === b.length && a.every(({ anomaly }) => b.some(other => other.anomaly === anomaly))
  return [...byId.values()].filter((group, _, all) => all.find(other => isSame(group, other)) === group)
}

/** Returns undefined if the operator was only slow. */
function findingOf(
  reference: Reference,
  group: readonly Observation[],
  checkedRuns: readonly RecordedRun[]
): Finding | undefined {
  const isConclusive = ({ anomaly, run }: Observation): boolean =>
    run.isPatient === true || anomaly.symptoms.some(isPermanent)
  const withFault = group.filter(({ anomaly }) => !anomaly.isBeforeFault)
  const withoutFault = group.filter(({ anomaly }) => anomaly.isBeforeFault)
  const repeatsOf = ({ run }: Observation): ReproductionCount => countWithFault(run.plan, group, checkedRuns)
  const withVerdict = (verdict: Finding['verdict'], observation: Observation, isCausedByFault: boolean): Finding => ({
    ...describeFinding(reference, group, observation, checkedRuns, isCausedByFault),
    verdict
  })
  const rateOf = ({ times, of }: ReproductionCount): number => times / Math.max(1, of)
  const [repeated] = withFault
    .filter(member => repeatsOf(member).times > 1 && isConclusive(member))
    .sort((a, b) => rateOf(repeatsOf(b)) - rateOf(repeatsOf(a)))
  if (repeated !== undefined) {
    const faultFreeRate = rateOf(countWithoutFault(repeated.anomaly.step, group.filter(isConclusive), checkedRuns))
    return withVerdict(
      'finding',
      repeated,
      faultFreeRate === 0 || (faultFreeRate <= 1 / 4 && rateOf(repeatsOf(repeated)) === 1)
    )
  }
  const faultFree =
    withoutFault.find(({ anomaly }) => anomaly.symptoms.some(isPermanent)) ?? withoutFault.filter(isConclusive)[1]
  if (faultFree !== undefined) return withVerdict('finding', faultFree, false)
  const replayed = withFault.filter(member => repeatsOf(member).of > 1)
  const permanent = withFault.filter(member => member.anomaly.symptoms.some(isPermanent))
  if (permanent[0] !== undefined && replayed.length > 0 && permanent.length >= raceObservationsMin)
    return withVerdict('finding', permanent[0], false)
  const notReplayed = withFault.find(({ run }) => !replayed.some(other => other.run.plan?.kind === run.plan?.kind))
  if (notReplayed !== undefined) return withVerdict('unconfirmed', notReplayed, true)
  const isSlow = ({ run }: Observation): boolean =>
    checkedRuns.some(
      other => other.plan?.id === run.plan?.id && other.steps.some(({ silenceMs }) => silenceMs > run.patienceMs)
    )
  const once = group.find(isConclusive) ?? (group.some(isSlow) ? undefined : group[0])
  return (
    once && {
      ...withVerdict('note', once, !once.anomaly.isBeforeFault),
      why: 'It did not happen again when the run was repeated.'
    }
  )
}

const isStateAnomaly = ({ symptoms }: Anomaly): boolean =>
  symptoms.some(({ oracle }) => ['state', 'left-over', 'finalizer'].includes(oracle))
const isPermanent = ({ mayHeal }: Symptom): boolean => !mayHeal

function countWithFault(
  plan: Plan | undefined,
  group: readonly Observation[],
  checkedRuns: readonly RecordedRun[]
): ReproductionCount {
  const runs = checkedRuns.filter(run => plan !== undefined && run.plan?.id === plan.id && run.fired !== undefined)
  return {
    times: runs.filter(run => group.some(member => member.run === run && !member.anomaly.isBeforeFault)).length,
    of: runs.length
  }
}

function countWithoutFault(
  step: string,
  group: readonly Observation[],
  checkedRuns: readonly RecordedRun[]
): ReproductionCount {
  const affectedRuns = new Set(group.filter(({ anomaly }) => anomaly.isBeforeFault).map(({ run }) => run))
  const clean = checkedRuns.filter(
    run => run.plan === undefined && !affectedRuns.has(run) && run.steps.some(({ name }) => name === step)
  )
  return { times: affectedRuns.size, of: affectedRuns.size + clean.length }
}

function describeFinding(
  reference: Reference,
  group: readonly Observation[],
  { anomaly, lead, run }: Observation,
  checkedRuns: readonly RecordedRun[],
  isCausedByFault: boolean
): Omit<Finding, 'verdict'> {
  const plan = isCausedByFault ? run.plan : undefined
  const symptoms = [lead, ...anomaly.symptoms]
  const harm = symptoms
    .slice(0, linesMax + 1)
    .reduce<string | undefined>((found, symptom) => found ?? symptom.harm?.(), undefined)
  const step = run.steps.find(({ name }) => name === anomaly.step)
  const isRestartOfPlan =
    run.plan?.kind === 'restart' || (run.plan?.kind === 'upgrade' && run.plan.step === anomaly.step)
  const restart = !isRestartOfPlan && !anomaly.isNote && step?.restart
  const plans = new Set(
    group.flatMap(member => (member.anomaly.isBeforeFault || member.run.plan === undefined ? [] : [member.run.plan.id]))
  )
  return {
    id: lead.id,
    ids: [...new Set([lead.id, ...group.map(member => member.lead.id)])],
    oracle: lead.oracle,
    title: lead.title,
    step: anomaly.step,
    lines: [...shorten([...new Set(symptoms.map(({ line }) => line))]), ...shorten(linesOfOtherRuns(group, symptoms))],
    ...definedFieldsOf({ harm, plan }),
    ...(restart &&
      anomaly.symptoms.some(({ mayHeal }) => mayHeal) &&
      isStateAnomaly(anomaly) && { isMendedByRestart: phaseMatchesReference(reference, run, step, restart) }),
    withFault: countWithFault(run.plan, group, checkedRuns),
    withoutFault: countWithoutFault(anomaly.step, group, checkedRuns),
    mayNeedApplication: lead.mayNeedApplication === true,
    otherPlans: [...plans].filter(id => id !== plan?.id),
    run
  }
}

/** Returns what only the other runs show: the symptom in another object, and other consequences. */
function linesOfOtherRuns(group: readonly Observation[], shown: readonly Symptom[]): string[] {
  const titles = new Set(shown.map(({ title }) => title))
  return group.flatMap(({ anomaly, lead, run }) =>
    [lead, ...anomaly.symptoms.slice(anomaly.leads.length)]
      .filter(({ title }) => !titles.has(title) && titles.add(title))
      .map(({ line }) => `${line} (in ${run.plan?.id ?? 'another run'})`)
  )
}

// Merges anomalies into findings, grouped by what differs from the reference. A race in the operator causes anomalies
// in unrelated plans, so a finding is attributed to a fault only if it reproduces with that fault and rarely or never
// without it.

import { firstLines } from '../../runtime/std/index.js'
import { type Alarm, alarmsOf, isRight } from './alarms.js'
import { type OracleName, ranks, type Symptom } from './oracle.js'
import type { Plan } from './plan.js'
import type { Reference } from './reference.js'
import type { Run } from './run.js'
import { type Generalising, generalOf } from './siblings.js'

export interface Trial {
  /** The run in which the anomaly first appeared. */
  readonly first: Run
  /** Reruns of the same plan, in which the operator gets the full `--patience` timeout to recover. */
  readonly replays: readonly Run[]
  /** Runs without a fault. For a plan that skips a step, one of them leaves that step out. */
  readonly controls: readonly Run[]
}

export interface Finding {
  /** Identifies the difference independently of the plan, for example `missing:secret:default/web`. */
  readonly id: string
  /** The ids of all merged anomalies. Which of them becomes `id` depends on the plans that ran. */
  readonly ids: readonly string[]
  /** A `note` cannot be fixed in the operator, or did not reproduce. `unconfirmed` means that the plan was not rerun. */
  readonly verdict: 'finding' | 'note' | 'unconfirmed'
  readonly oracle: OracleName
  readonly title: string
  readonly step: string
  /** The differences, most significant first. No text in a finding contains a Secret's value. */
  readonly lines: readonly string[]
  /** Describes the write that caused the problem, or the missing write that would have prevented it. */
  readonly harm?: string
  readonly why?: string
  readonly isMendedByRestart?: boolean
  /** The plan whose fault causes the problem. It is unset if the problem is not attributed to a fault. */
  readonly plan?: Plan
  /** The update plan that revealed the problem. */
  readonly change?: { readonly id: string; readonly text: string }
  /** Two versions of an object, as YAML. Updating from the first to the second and back reproduces the problem. */
  readonly manifests?: readonly [string, string]
  readonly withFault: Repeats
  readonly withoutFault: Repeats
  readonly otherPlans: readonly string[]
  /** A run that shows the finding. It contains Secrets. */
  readonly run: Run
}

export interface Repeats {
  readonly times: number
  readonly of: number
}

interface Sighting {
  readonly alarm: Alarm
  readonly run: Run
}

const linesMax = 8
/** A symptom that is observed this many times is reported as a finding, even if no single plan reproduces it. */
const racySightingsMin = 3

/** Merges the anomalies of all runs. Confirmed findings are sorted first, starting with those closest to a root cause. */
export function fold(reference: Reference, trials: readonly Trial[]): Finding[] {
  const controls = trials.flatMap(trial => trial.controls)
  const runs = new Set([...reference.given, ...trials.flatMap(({ first, replays }) => [first, ...replays]), ...controls])
  const played = [...runs].filter(({ omitted }) => omitted === undefined)
  const controlOf = ({ plan }: Run): Run | undefined =>
    plan?.skips && controls.filter(({ omitted }) => omitted === plan.step).sort((a, b) => b.steps.length - a.steps.length)[0]
  const sightings = played.flatMap(run => alarmsOf(reference, run, controlOf(run)).map(alarm => ({ alarm, run })))
  const wrong = groupsOf(
    sightings.filter(({ alarm }) => !alarm.isNote),
    generalOf(reference)
  ).flatMap(group => findingOf(reference, group, played) ?? [])
  const excused = sightings.filter(({ alarm }) => alarm.isNote && !alarm.isBeforeFault)
  const notes = [...new Set(excused.map(({ alarm }) => alarm.symptoms[0].excuse))].map(why => {
    const group = excused.filter(({ alarm }) => alarm.symptoms[0].excuse === why)
    const note = describe(reference, group, group[0] as Sighting, played, true)
    // Prefix the id, because the same difference can be a finding under another fault, and output files are named after the id.
    return { ...note, id: `note:${note.id}`, ids: [`note:${note.id}`], verdict: 'note' as const, why: why ?? '' }
  })
  const order = ({ verdict }: Finding): number => ['finding', 'unconfirmed', 'note'].indexOf(verdict)
  return [...wrong, ...notes].sort((a, b) => order(a) - order(b))
}

/**
 * Groups anomalies by cause. Two anomalies have the same cause if they share a leading symptom, or if the leading
 * symptoms of one are only consequences and all occur in the other.
 */
function groupsOf(sightings: readonly Sighting[], general: Generalising): Sighting[][] {
  const rankOf = ({ alarm }: Sighting): number => ranks.indexOf(alarm.symptoms[0].rank)
  const groups: { readonly leads: Set<string>; readonly members: Sighting[] }[] = []
  for (const sighting of sightings.toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const leads = leadsOf(sighting.alarm).map(general)
    const hasAll = ({ alarm }: Sighting): boolean => leads.every(id => alarm.symptoms.some(symptom => general(symptom.id) === id))
    const sharing = groups.filter(group => leads.some(id => group.leads.has(id)))
    const isConsequence = sharing.length === 0 && rankOf(sighting) >= ranks.indexOf('effect')
    const mayExplain = (other: Sighting): boolean => rankOf(other) > ranks.indexOf('finalizer') && hasAll(other)
    const [into, ...others] = isConsequence ? groups.filter(({ members }) => members.some(mayExplain)).slice(0, 1) : sharing
    if (into === undefined) groups.push({ leads: new Set(leads), members: [sighting] })
    else {
      for (const id of [...leads, ...others.flatMap(other => [...other.leads])]) into.leads.add(id)
      into.members.push(...others.flatMap(({ members }) => members), sighting)
      for (const other of others) groups.splice(groups.indexOf(other), 1)
    }
  }
  return groups.map(({ members }) => members)
}

/**
 * Returns the ids of the violated invariants and of the highest-ranked other symptoms. A violated invariant alone does
 * not identify the cause.
 */
function leadsOf({ symptoms }: Alarm): string[] {
  const rank = symptoms.find(symptom => symptom.rank !== 'promise')?.rank
  return symptoms.filter(symptom => symptom.rank === 'promise' || symptom.rank === rank).map(({ id }) => id)
}

/** Returns undefined if the operator was only slow. */
function findingOf(reference: Reference, group: readonly Sighting[], played: readonly Run[]): Finding | undefined {
  const isSure = ({ alarm, run }: Sighting): boolean => run.isPatient === true || alarm.symptoms.some(isLasting)
  const withFault = group.filter(({ alarm }) => !alarm.isBeforeFault)
  const without = group.filter(({ alarm }) => alarm.isBeforeFault)
  const repeatsOf = ({ run }: Sighting): Repeats => repeatsWith(run.plan, group, played)
  const as = (verdict: Finding['verdict'], sighting: Sighting, isBlamed: boolean): Finding => ({
    ...describe(reference, group, sighting, played, isBlamed),
    verdict
  })
  const rateOf = ({ times, of }: Repeats): number => times / Math.max(1, of)
  const [repeated] = withFault
    .filter(one => repeatsOf(one).times > 1 && isSure(one))
    .sort((a, b) => rateOf(repeatsOf(b)) - rateOf(repeatsOf(a)))
  if (repeated !== undefined) {
    const usual = rateOf(repeatsWithout(repeated.alarm.step, group.filter(isSure), played))
    return as('finding', repeated, usual === 0 || (usual <= 1 / 4 && rateOf(repeatsOf(repeated)) === 1))
  }
  const unprovoked = without.find(({ alarm }) => alarm.symptoms.some(isLasting)) ?? without.filter(isSure)[1]
  if (unprovoked !== undefined) return as('finding', unprovoked, false)
  const replayed = withFault.filter(one => repeatsOf(one).of > 1)
  const sure = withFault.filter(one => one.alarm.symptoms.some(isLasting))
  if (sure[0] !== undefined && replayed.length > 0 && sure.length >= racySightingsMin) return as('finding', sure[0], false)
  const open = withFault.find(({ run }) => !replayed.some(other => other.run.plan?.kind === run.plan?.kind))
  if (open !== undefined) return as('unconfirmed', open, true)
  const isSlow = ({ run }: Sighting): boolean =>
    played.some(other => other.plan?.id === run.plan?.id && other.steps.some(({ silenceMs }) => silenceMs > run.patienceMs))
  const once = group.find(isSure) ?? (group.some(isSlow) ? undefined : group[0])
  return once && { ...as('note', once, !once.alarm.isBeforeFault), why: 'It did not happen again when the run was repeated.' }
}

const isOfState = ({ symptoms }: Alarm): boolean => symptoms.some(({ oracle }) => ['state', 'left-over', 'finalizer'].includes(oracle))
const isLasting = ({ mayHeal }: Symptom): boolean => !mayHeal

function repeatsWith(plan: Plan | undefined, group: readonly Sighting[], played: readonly Run[]): Repeats {
  const runs = played.filter(run => plan !== undefined && run.plan?.id === plan.id && run.fired !== undefined)
  return { times: runs.filter(run => group.some(one => one.run === run && !one.alarm.isBeforeFault)).length, of: runs.length }
}

function repeatsWithout(step: string, group: readonly Sighting[], played: readonly Run[]): Repeats {
  const showing = new Set(group.filter(({ alarm }) => alarm.isBeforeFault).map(({ run }) => run))
  const clean = played.filter(run => run.plan === undefined && !showing.has(run) && run.steps.some(({ name }) => name === step))
  return { times: showing.size, of: showing.size + clean.length }
}

function describe(
  reference: Reference,
  group: readonly Sighting[],
  { alarm, run }: Sighting,
  played: readonly Run[],
  isBlamed: boolean
): Omit<Finding, 'verdict'> {
  const plan = isBlamed ? run.plan : undefined
  const all = [...new Set(alarm.symptoms.map(({ line }) => line))]
  const harm = alarm.symptoms.slice(0, linesMax).reduce<string | undefined>((found, symptom) => found ?? symptom.harm?.(), undefined)
  const step = run.steps.find(({ name }) => name === alarm.step)
  const isRestartOfPlan = run.plan?.kind === 'restart' || (run.plan?.kind === 'upgrade' && run.plan.step === alarm.step)
  const restart = !isRestartOfPlan && !alarm.isNote && step?.restart
  const plans = new Set(group.flatMap(one => (one.alarm.isBeforeFault || one.run.plan === undefined ? [] : [one.run.plan.id])))
  return {
    id: alarm.key,
    ids: [...new Set([alarm.key, ...group.map(one => one.alarm.key)])],
    oracle: alarm.oracle,
    title: alarm.title,
    step: alarm.step,
    lines: all.length <= linesMax ? all : firstLines(all, linesMax - 1),
    ...(harm !== undefined && { harm }),
    ...(restart &&
      alarm.symptoms.some(({ mayHeal }) => mayHeal) &&
      isOfState(alarm) && { isMendedByRestart: isRight(reference, run, step, restart) }),
    ...(plan !== undefined && { plan }),
    withFault: repeatsWith(run.plan, group, played),
    withoutFault: repeatsWithout(alarm.step, group, played),
    otherPlans: [...plans].filter(id => id !== plan?.id),
    run
  }
}

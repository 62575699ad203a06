// Learns the reference, which is the result of the steps without any fault, from runs that agree.
//
// Values that differ between these runs are masked. A missing object or unfinished work is never masked: a run that was cut short or hit a
// bug is an outlier and is ignored.

import { addTo, firstLines } from '../../runtime/std/index.js'
import { countersOf } from './counters.js'
import type { Difference } from './oracle.js'
import { patternsOf, wordsFilling } from './patterns.js'
import { plainVocabulary, Reading, type Vocabulary } from './reading.js'
import type { RecordedStep, Run } from './run.js'
import { isVital, type State } from './state.js'

export interface Reference {
  /** The complete runs that agree. */
  readonly runs: readonly Run[]
  /** The masked values, for the report: `Secret default/web .data.password`. Values that Kubernetes itself randomizes are not listed. */
  readonly masks: readonly string[]
  /** All input runs, including outliers. */
  readonly given: readonly Run[]
  readonly vocabulary: Vocabulary
  /** The fields that may have any value, each as `key path`. */
  readonly anyValue: ReadonlySet<string>
  /** The expected result of each step, keyed by step name. */
  readonly steps: ReadonlyMap<string, Expected>
  /**
   * For each step, the differences between the reference and a fresh start with the same spec. A run that matches the
   * fresh start in these fields is correct.
   */
  readonly mistakes?: ReadonlyMap<string, readonly Difference[]>
}

export interface Expected {
  /** This step as recorded in each of the agreeing runs. The first sample comes from a complete run. */
  readonly samples: readonly [Sample, ...Sample[]]
  /** Whether a field, as `key path`, may be absent. */
  isOptional(field: string): boolean
}

export interface Sample {
  readonly reading: Reading
  readonly step: RecordedStep
  readonly state: State
}

export type Learnt =
  | { readonly reference: Reference; readonly outliers: readonly Run[] }
  | { readonly reference?: undefined; readonly differences: readonly string[] }

const agreeingMin = 3
/**
 * With at least this many complete runs, only their states have to agree. An operator that polls its pods runs a
 * different set of commands in every run.
 */
const lenientFrom = 6
const differencesMax = 12

/** Learns the reference from all fault-free runs. Runs that ended early contribute only masks. */
export function learn(runs: readonly Run[], { ignore = [] }: { readonly ignore?: readonly string[] | undefined } = {}): Learnt {
  const vocabulary = vocabularyOf(runs, ignore)
  const length = Math.max(...runs.map(({ steps }) => steps.length))
  const isComplete = ({ run }: Reading): boolean => run.steps.length === length
  const all = runs.map(run => new Reading(run, vocabulary))
  const isLenient = all.filter(isComplete).length >= lenientFrom
  const sound = all.map(reading => untilRevival(reading, vocabulary))
  // If every run recreates a deleted custom object, assume that the operator does so on purpose.
  const readings = isLenient && !sound.some(isComplete) ? all : sound
  const complete = readings.filter(isComplete)
  let differences: string[] = []
  for (const isStrict of isLenient ? [true, false] : [true]) {
    const factsByRun = factsOf(readings, isStrict)
    const texts = new Map([...factsByRun].map(([reading, steps]) => [reading, steps.map(lines => lines.join('\n'))]))
    const agreeingWith = (one: Reading): Reading[] =>
      readings.filter(other => texts.get(other)?.every((text, at) => text === texts.get(one)?.[at]))
    const wholeOf = (group: readonly Reading[]): Reading[] => group.filter(reading => complete.includes(reading))
    const [agreeing = []] = complete.map(agreeingWith).sort((a, b) => wholeOf(b).length - wholeOf(a).length)
    const whole = wholeOf(agreeing)
    if (whole.length >= (isLenient ? 1 : agreeingMin) && whole.length * 2 > complete.length) {
      const learnt = masksOf([...new Set([...whole, ...agreeing])], vocabulary)
      const outliers = runs.filter(run => !agreeing.some(reading => reading.run === run))
      return { reference: { runs: whole.map(({ run }) => run), given: runs, vocabulary, ...learnt }, outliers }
    }
    differences = disagreementOf(complete.map(reading => factsByRun.get(reading) ?? []))
  }
  return { differences }
}

/** Returns the first step by which every run differs from every other. More runs are then unlikely to produce a majority. */
export function splitOf(
  runs: readonly Run[],
  { ignore = [] }: { readonly ignore?: readonly string[] | undefined } = {}
): string | undefined {
  const vocabulary = vocabularyOf(runs, ignore)
  const readings = runs.map(run => new Reading(run, vocabulary))
  const facts = [...factsOf(readings, false).values()]
  const isSplit = (at: number): boolean =>
    facts.every(steps => at < steps.length) && new Set(facts.map(steps => steps.slice(0, at + 1).join('\n'))).size === runs.length
  return runs[0]?.steps.find((_, at) => isSplit(at))?.name
}

/**
 * Cuts a run off before the step in which the operator recreates a deleted custom object. That is a bug even if most
 * runs do it, as they may on a busy machine.
 */
function untilRevival(reading: Reading, vocabulary: Vocabulary): Reading {
  const { run } = reading
  const at = run.steps.findIndex(step => reading.revivedIn(step).length > 0)
  return at < 0 ? reading : new Reading({ ...run, steps: run.steps.slice(0, at) }, vocabulary)
}

const cachedReadings = new WeakMap<Run, { readonly vocabulary: Vocabulary; readonly reading: Reading }>()

export function readingOf({ vocabulary }: Reference, run: Run): Reading {
  const known = cachedReadings.get(run)
  if (known?.vocabulary === vocabulary) return known.reading
  const reading = new Reading(run, vocabulary)
  cachedReadings.set(run, { vocabulary, reading })
  return reading
}

/** Returns an object's name with its random parts replaced by `*`. */
export const plainName = (reference: Reference, run: Run, name: string): string => readingOf(reference, run).names.name(name)

/** Returns the text without the values that Secrets had in the run. */
export const redacted = (reference: Reference, run: Run, text: string): string => readingOf(reference, run).names.withoutSecrets(text)

/**
 * Serializes a run's last state, leaving out timestamps, counters and ignored fields. If there is a reference, only its
 * counters are left out, so that a write loop caused by a fault is still detected.
 */
export function stateText(
  run: Run,
  { reference, ignore = [] }: { readonly reference?: Reference | undefined; readonly ignore?: readonly string[] | undefined } = {}
): string {
  const step = run.steps.at(-1)
  const vocabulary = reference?.vocabulary ?? { ...plainVocabulary, ignore, counters: countersOf(new Reading(run, plainVocabulary)) }
  const state = step === undefined ? [] : new Reading(run, vocabulary).state(step.restart ?? step)
  return JSON.stringify(
    [...state].map(([key, { objects, fields }]) => [key, objects.map(({ metadata }) => metadata.uid).sort(), [...fields]])
  )
}

/** Groups the recorded steps of all runs by step name. */
function byStep(readings: readonly Reading[]): Map<string, Omit<Sample, 'state'>[]> {
  const steps = new Map<string, Omit<Sample, 'state'>[]>()
  for (const reading of readings) for (const step of reading.run.steps) addTo(steps, step.name, { reading, step })
  return steps
}

function vocabularyOf(runs: readonly Run[], ignore: readonly string[]): Vocabulary {
  const stepsBy = (vocabulary: Vocabulary) => [...byStep(runs.map(run => new Reading(run, vocabulary))).values()]
  const stable = new Set<string>()
  const patterns = stepsBy(plainVocabulary).flatMap(samples => {
    const made = samples.map(({ reading, step }) =>
      step.changes
        .filter(({ type }) => type === 'created')
        .map(({ object }) => `${object.kind} ${reading.names.name(object.metadata.name ?? '')}`)
    )
    for (const name of made[0] ?? []) if (made.every(names => names.includes(name))) stable.add(name)
    const kinds = new Set(made.flat().map(name => name.slice(0, name.indexOf(' ') + 1)))
    return [...kinds].flatMap(kind => patternsOf(made.map(names => names.filter(name => name.startsWith(kind)))))
  })
  const names = { patterns: [...new Set(patterns)], stable }
  const commands = stepsBy({ ...plainVocabulary, names }).flatMap(samples =>
    patternsOf(samples.map(({ reading, step }) => [...reading.commands(step).keys()]))
  )
  const counters = runs.flatMap(run => countersOf(new Reading(run, { ...plainVocabulary, names })))
  return { names, commands: [...new Set(commands)], ignore, counters: [...new Set(counters)] }
}

const fieldsIn = (state: State): string[] => [...state].flatMap(([key, { fields }]) => [...fields.keys()].map(path => `${key} ${path}`))

/** Describes each step of each run as a list of statements. Two runs agree if their statements are equal. */
function factsOf(readings: readonly Reading[], isStrict: boolean): Map<Reading, string[][]> {
  const factsByRun = new Map<Reading, string[][]>()
  for (const [name, samples] of byStep(readings)) {
    const fields = samples.map(({ reading, step }) => new Set(fieldsIn(reading.state(step))))
    const all = [...new Set(fields.flatMap(its => [...its]))]
    // If only one run lacks a field, the operator had not finished its work in that run.
    const rare = samples.length < agreeingMin ? [] : all.filter(field => fields.filter(its => !its.has(field)).length === 1)
    samples.forEach(({ reading, step }, at) => {
      const lacking = rare.filter(field => !fields[at]?.has(field)).map(field => `${field} is absent`)
      const facts = [...stateFacts(reading.state(step)), ...(isStrict ? [...lacking, ...effectFacts(reading, step)] : [])]
      if (!step.isAtRest) facts.push('the cluster does not settle')
      if (step.refusal !== undefined) facts.push('the API rejects the step')
      addTo(factsByRun, reading, [...new Set(facts)].map(fact => `after ${name}: ${reading.names.withoutSecrets(fact)}`).sort())
    })
  }
  return factsByRun
}

function stateFacts(state: State): string[] {
  return [...state].flatMap(([key, { objects, fields }]) => [
    objects.length === 1 ? `${key} exists` : `${objects.length} objects match ${key}`,
    ...[...fields]
      .filter(([path, value]) => isVital(path, value) && !(key.startsWith('Secret ') && path.startsWith('.data')))
      .map(([path, value]) => `${key} ${path} is ${value}`)
  ])
}

/**
 * Describes a step's deletions and commands. It leaves out objects that depend on timing: short-lived ones that
 * Kubernetes controllers create, and children of a deleted owner.
 */
function effectFacts(reading: Reading, step: RecordedStep): string[] {
  const ended = reading.endedIn(step).filter(({ isDoomed }) => !isDoomed)
  const older = ended.filter(({ born }) => born?.phase !== step)
  const brief = step.role === 'delete' ? [] : ended.filter(({ born, creation }) => born?.phase === step && creation !== undefined)
  return [
    ...older.map(({ key }) => `${older.filter(other => other.key === key).length} of ${key} deleted`),
    ...brief.map(({ key }) => `${key} is created and deleted`),
    ...reading.commands(step).keys()
  ]
}

/** Describes how the runs differ, for the first step in which they disagree. */
function disagreementOf(factsByRun: readonly (readonly string[])[][]): string[] {
  for (const at of factsByRun[0]?.keys() ?? []) {
    const counts = new Map<string, number>()
    for (const steps of factsByRun) for (const fact of steps[at] ?? []) counts.set(fact, (counts.get(fact) ?? 0) + 1)
    const lines = [...counts]
      .filter(([, count]) => count < factsByRun.length)
      .map(([fact, count]) => `${fact} (${count} of ${factsByRun.length} runs)`)
    if (lines.length > 0) return [...firstLines(lines.sort(), differencesMax)]
  }
  return []
}

function masksOf(agreeing: readonly Reading[], vocabulary: Vocabulary): Pick<Reference, 'masks' | 'anyValue' | 'steps'> {
  const anyValue = new Set<string>()
  const shown = new Set<string>([...vocabulary.names.patterns.map(pattern => `${pattern} (its name)`), ...vocabulary.commands])
  const steps = new Map<string, Expected>()
  for (const [name, played] of byStep(agreeing)) {
    const samples = played.map(({ reading, step }) => ({ reading, step, state: reading.state(step) })) as [Sample, ...Sample[]]
    const values = new Map<string, string[]>()
    for (const { state } of samples)
      for (const [key, { fields }] of state) for (const [path, value] of fields) addTo(values, `${key} ${path}`, value)
    for (const [field, all] of values) if (new Set(all).size > 1) anyValue.add(field)
    const optional = new Set([...values].filter(([, all]) => all.length < samples.length).map(([field]) => field))
    // Field paths can be random too, because they contain map keys and the names of list items.
    const patterns = optional.size === 0 ? [] : patternsOf(samples.map(({ state }) => fieldsIn(state)))
    const patternOf = (field: string): string | undefined => patterns.find(pattern => wordsFilling(pattern, field) !== undefined)
    for (const field of optional) shown.add(`${patternOf(field) ?? field} (may be absent)`)
    const isEverywhere = (field: string): boolean => values.get(field)?.length === samples.length
    steps.set(name, { samples, isOptional: field => optional.has(field) || (!isEverywhere(field) && patternOf(field) !== undefined) })
  }
  return { masks: [...shown, ...vocabulary.counters, ...anyValue].sort(), anyValue, steps }
}

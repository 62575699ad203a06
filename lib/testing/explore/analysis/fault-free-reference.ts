// Learns the reference, which is the result of the steps without any fault, from runs that agree.
//
// Values that differ between these runs are masked. A missing object is never masked: a run that was cut short or hit a
// bug is an outlier. So is a run with unfinished work, unless no majority agrees on how far the work gets.

import { findChangingFields } from './changing-fields.js'
import { emptyNormalizationRules, type NormalizationRules, NormalizedRun } from './normalized-run.js'
import { isProgressField, type NormalizedState } from './normalized-state.js'
import type { StateDifference } from './oracle.js'
import type { RecordedRun, RecordedStep } from './recorded-run.js'
import { learnWildcardPatterns, matchWildcards } from './wildcard-patterns.js'

export interface Reference {
  /** The complete runs that agree. */
  readonly runs: readonly RecordedRun[]
  /**
   * The masked values, for the report: `Secret default/web .data.password`. Values that Kubernetes itself randomizes
   * are not listed.
   */
  readonly masks: readonly string[]
  /** All input runs, including outliers. */
  readonly inputRuns: readonly RecordedRun[]
  readonly rules: NormalizationRules
  /** The fields that may have any value, each as `key path`. */
  readonly maskedFields: ReadonlySet<string>
  /** The masked fields that indicate progress. Only runs without a majority have any. */
  readonly races: readonly string[]
  readonly hasMajority: boolean
  /** The expected result of each step, keyed by step name. */
  readonly steps: ReadonlyMap<string, ExpectedStep>
  /**
   * For each step, the differences between the reference and a fresh start with the same spec. A run that matches the
   * fresh start in these fields is correct.
   */
  readonly knownErrors?: ReadonlyMap<string, readonly StateDifference[]>
}

export interface ExpectedStep {
  /** This step as recorded in each of the agreeing runs. The first sample comes from a complete run. */
  readonly samples: readonly [StepSample, ...StepSample[]]
  /** Whether a field, as `key path`, may be absent. */
  isOptional(field: string): boolean
}

export interface StepSample {
  readonly normalized: NormalizedRun
  readonly step: RecordedStep
  readonly state: NormalizedState
}

export interface LearnOptions {
  readonly ignore?: readonly string[] | undefined
  /** If false, the largest group of runs with the same objects becomes the reference, however small it is. */
  readonly needsMajority?: boolean
}

/** What two runs must have in common. Each level includes those before it. */
type Agreement = 'objects' | 'progress' | 'effects'

const agreeingRunsMin = 3
/**
 * With at least this many complete runs, only their states have to agree. An operator that polls its pods runs a
 * different set of commands in every run.
 */
const lenientRunsMin = 6

/**
 * Learns the reference from all fault-free runs. Runs that ended early only help to find the values that vary between
 * runs.
 */
export function learnReference(
  runs: readonly RecordedRun[],
  { ignore = [], needsMajority = true }: LearnOptions = {}
): Reference | undefined {
  const rules = learnNormalizationRules(runs, ignore)
  const length = Math.max(...runs.map(({ steps }) => steps.length))
  const isComplete = ({ run }: NormalizedRun): boolean => run.steps.length === length
  const all = runs.map(run => new NormalizedRun(run, rules))
  const isLenient = !needsMajority || all.filter(isComplete).length >= lenientRunsMin
  const truncated = all.map(normalized => truncateAtRecreation(normalized, rules))
  // If every run recreates a deleted custom object, assume that the operator does so on purpose.
  const normalizedRuns = isLenient && !truncated.some(isComplete) ? all : truncated
  const complete = normalizedRuns.filter(isComplete)
  const levels: Agreement[] = !needsMajority ? ['objects'] : isLenient ? ['effects', 'progress'] : ['effects']
  for (const level of levels) {
    const texts = factsOf(normalizedRuns, level)
    const agreeingWith = (candidate: NormalizedRun): NormalizedRun[] =>
      normalizedRuns.filter(other => texts.get(other)?.every((text, index) => text === texts.get(candidate)?.[index]))
    const completeRunsOf = (group: readonly NormalizedRun[]): NormalizedRun[] =>
      group.filter(normalized => complete.includes(normalized))
    const [agreeing = []] = complete
      .map(agreeingWith)
      .sort((a, b) => completeRunsOf(b).length - completeRunsOf(a).length)
    const completeAgreeing = completeRunsOf(agreeing)
    const isMajority =
      completeAgreeing.length >= (isLenient ? 1 : agreeingRunsMin) && completeAgreeing.length * 2 > complete.length
    if (needsMajority && !isMajority) continue
    const masking = masksOf([...new Set([...completeAgreeing, ...agreeing])], rules)
    // A small group does not show all the values that are random.
    const { maskedFields } = isMajority ? masking : masksOf(complete, rules)
    return {
      runs: completeAgreeing.map(({ run }) => run),
      inputRuns: runs,
      rules,
      hasMajority: needsMajority,
      ...masking,
      maskedFields
    }
  }
  return undefined
}

/**
 * Cuts a run off before the step in which the operator recreates a deleted custom object. That is a bug even if most
 * runs do it, as they may on a busy machine.
 */
function truncateAtRecreation(normalized: NormalizedRun, rules: NormalizationRules): NormalizedRun {
  const { run } = normalized
  const index = run.steps.findIndex(step => normalized.recreatedIn(step).length > 0)
  return index < 0 ? normalized : new NormalizedRun({ ...run, steps: run.steps.slice(0, index) }, rules)
}

const normalizedRunCache = new WeakMap<
  RecordedRun,
  { readonly rules: NormalizationRules; readonly normalized: NormalizedRun }
>()

export function normalizeRun({ rules }: Reference, run: RecordedRun): NormalizedRun {
  const cached = normalizedRunCache.get(run)
  if (cached?.rules === rules) return cached.normalized
  const normalized = new NormalizedRun(run, rules)
  normalizedRunCache.set(run, { rules, normalized })
  return normalized
}

export function sampleOf(reference: Reference, run: RecordedRun, name: string | undefined): StepSample | undefined {
  const step = run.steps.find(candidate => candidate.name === name && candidate.refusal === undefined)
  const normalized = normalizeRun(reference, run)
  return step && { normalized, step, state: normalized.state(step) }
}

/**
 * Serializes a run's last state, without what varies anyway. If there is a reference, only that says what varies, so
 * that a write loop caused by a fault is still detected.
 */
export function stateFingerprint(
  run: RecordedRun,
  { reference, ignore = [] }: LearnOptions & { reference?: Reference | undefined } = {}
): string {
  const step = run.steps.at(-1)
  const userRules = { ...emptyNormalizationRules, ignore }
  const rules = reference?.rules ?? { ...userRules, changing: findChangingFields(new NormalizedRun(run, userRules)) }
  const state = step === undefined ? [] : new NormalizedRun(run, rules).state(step.restart ?? step)
  const described = [...state].map(([key, { objects, fields }]) => {
    const unmasked = [...fields].filter(([path]) => !reference?.maskedFields.has(`${key} ${path}`))
    return run.schedule?.keys.includes(key)
      ? [key, objects.length]
      : [key, objects.map(({ metadata }) => metadata.uid).sort(), unmasked]
  })
  return JSON.stringify(described)
}

/** Groups the recorded steps of all runs by step name. */
function groupByStep(normalizedRuns: readonly NormalizedRun[]): Map<string, Omit<StepSample, 'state'>[]> {
  const steps = new Map<string, Omit<StepSample, 'state'>[]>()
  for (const normalized of normalizedRuns)
    for (const step of normalized.run.steps) steps.getOrInsert(step.name, []).push({ normalized, step })
  return steps
}

function learnNormalizationRules(runs: readonly RecordedRun[], ignore: readonly string[]): NormalizationRules {
  const stepsBy = (rules: NormalizationRules) => [
    ...groupByStep(runs.map(run => new NormalizedRun(run, rules))).values()
  ]
  const stable = new Set<string>()
  const patterns = stepsBy(emptyNormalizationRules).flatMap(samples => {
    const createdNames = samples.map(({ normalized, step }) =>
      step.changes
        .filter(({ type }) => type === 'created')
        .map(({ object }) => `${object.kind} ${normalized.names.normalizeName(object.metadata.name ?? '')}`)
    )
    for (const name of createdNames[0] ?? []) if (createdNames.every(names => names.includes(name))) stable.add(name)
    const kinds = new Set(createdNames.flat().map(name => name.slice(0, name.indexOf(' ') + 1)))
    return [...kinds].flatMap(kind =>
      learnWildcardPatterns(createdNames.map(names => names.filter(name => name.startsWith(kind))))
    )
  })
  const names = { patterns: [...new Set(patterns)], stable }
  const commands = stepsBy({ ...emptyNormalizationRules, names }).flatMap(samples =>
    learnWildcardPatterns(samples.map(({ normalized, step }) => [...normalized.commands(step).keys()]))
  )
  const changing = runs.flatMap(run =>
    findChangingFields(new NormalizedRun(run, { ...emptyNormalizationRules, names, ignore }))
  )
  return { names, commands: [...new Set(commands)], ignore, changing: [...new Set(changing)].sort() }
}

const fieldsIn = (state: NormalizedState): string[] =>
  [...state].flatMap(([key, { fields }]) => [...fields.keys()].map(path => `${key} ${path}`))

/** Describes each step of each run as a text. Two runs agree if their texts are equal. */
function factsOf(normalizedRuns: readonly NormalizedRun[], level: Agreement): Map<NormalizedRun, string[]> {
  const factsByRun = new Map<NormalizedRun, string[]>()
  for (const [name, samples] of groupByStep(normalizedRuns)) {
    const fields = samples.map(({ normalized, step }) => new Set(fieldsIn(normalized.state(step))))
    const all = [...new Set(fields.flatMap(runFields => [...runFields]))]
    // If only one run lacks a field, the operator had not finished its work in that run.
    const missingInOneRun =
      samples.length < agreeingRunsMin
        ? []
        : all.filter(field => fields.filter(runFields => !runFields.has(field)).length === 1)
    samples.forEach(({ normalized, step }, index) => {
      const absentFields = missingInOneRun
        .filter(field => !fields[index]?.has(field))
        .map(field => `${field} is absent`)
      const state = normalized.state(step)
      const facts = [...state].map(([key, { objects }]) => `${objects.length} of ${key}`)
      if (level !== 'objects') facts.push(...progressOf(state).map(String))
      if (level === 'effects') facts.push(...absentFields, ...sideEffectFacts(normalized, step))
      factsByRun
        .getOrInsert(normalized, [])
        .push([name, step.isAtRest, step.refusal === undefined, ...new Set(facts.sort())].join('\n'))
    })
  }
  return factsByRun
}

const progressOf = (state: NormalizedState): (readonly [field: string, value: string])[] =>
  [...state].flatMap(([key, { fields }]) =>
    [...fields]
      .filter(
        ([path, value]) => isProgressField(path, value) && !(key.startsWith('Secret ') && path.startsWith('.data'))
      )
      .map(([path, value]) => [`${key} ${path}`, value] as const)
  )

/**
 * Describes a step's deletions and commands. It leaves out objects that depend on timing: short-lived ones that
 * Kubernetes controllers create, and children of a deleted owner.
 */
function sideEffectFacts(normalized: NormalizedRun, step: RecordedStep): string[] {
  const deleted = normalized.deletedIn(step).filter(({ isDoomed: hasDeletedOwner }) => !hasDeletedOwner)
  const preexisting = deleted.filter(({ born }) => born?.phase !== step)
  const transient =
    step.role === 'delete' ? [] : deleted.filter(({ born, creation }) => born?.phase === step && creation !== undefined)
  return [
    ...preexisting.map(({ key }) => `${preexisting.filter(other => other.key === key).length} of ${key} deleted`),
    ...transient.map(({ key }) => `${key} is created and deleted`),
    ...normalized.commands(step).keys()
  ]
}

function masksOf(
  agreeing: readonly NormalizedRun[],
  rules: NormalizationRules
): Pick<Reference, 'masks' | 'maskedFields' | 'races' | 'steps'> {
  const races = new Set<string>()
  const maskedFields = new Set<string>()
  const descriptions = new Set<string>([
    ...rules.names.patterns.map(pattern => `${pattern} (its name)`),
    ...rules.commands
  ])
  const steps = new Map<string, ExpectedStep>()
  for (const [name, stepSamples] of groupByStep(agreeing)) {
    const samples = stepSamples.map(({ normalized, step }) => ({
      normalized,
      step,
      state: normalized.state(step)
    })) as [StepSample, ...StepSample[]]
    const values = new Map<string, string[]>()
    for (const { state } of samples)
      for (const [key, { fields }] of state)
        for (const [path, value] of fields) values.getOrInsert(`${key} ${path}`, []).push(value)
    for (const [field, all] of values) if (new Set(all).size > 1) maskedFields.add(field)
    const optional = new Set([...values].filter(([, all]) => all.length < samples.length).map(([field]) => field))
    for (const [field] of samples.flatMap(({ state }) => progressOf(state)))
      if (optional.has(field) || new Set(values.get(field)).size > 1) races.add(field)
    // Field paths can be random too, because they contain map keys and the names of list items.
    const patterns = optional.size === 0 ? [] : learnWildcardPatterns(samples.map(({ state }) => fieldsIn(state)))
    const patternOf = (field: string): string | undefined =>
      patterns.find(pattern => matchWildcards(pattern, field) !== undefined)
    for (const field of optional) descriptions.add(`${patternOf(field) ?? field} (may be absent)`)
    const isInAllRuns = (field: string): boolean => values.get(field)?.length === samples.length
    steps.set(name, {
      samples,
      isOptional: field => optional.has(field) || (!isInAllRuns(field) && patternOf(field) !== undefined)
    })
  }
  return {
    masks: [...descriptions, ...rules.changing, ...maskedFields].sort(),
    maskedFields,
    races: [...races].sort(),
    steps
  }
}

// Learns the reference, which is the result of the steps without any fault, from runs that agree.
//
// Values that differ between these runs are masked. A missing object or unfinished work is never masked: a run that was cut short or hit a
// bug is an outlier and is ignored.

import { addToMultimap, firstLines } from '../../runtime/std/index.js'
import { emptyNormalizationRules, type NormalizationRules, NormalizedRun } from './normalized-run.js'
import { isProgressField, type NormalizedState } from './normalized-state.js'
import type { StateDifference } from './oracle.js'
import type { RecordedRun, RecordedStep } from './recorded-run.js'
import { findStatusCounters } from './status-counters.js'
import { learnWildcardPatterns, matchWildcards } from './wildcard-patterns.js'

export interface Reference {
  /** The complete runs that agree. */
  readonly runs: readonly RecordedRun[]
  /** The masked values, for the report: `Secret default/web .data.password`. Values that Kubernetes itself randomizes are not listed. */
  readonly masks: readonly string[]
  /** All input runs, including outliers. */
  readonly inputRuns: readonly RecordedRun[]
  readonly rules: NormalizationRules
  /** The fields that may have any value, each as `key path`. */
  readonly maskedFields: ReadonlySet<string>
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

export type LearnResult =
  | { readonly reference: Reference; readonly outliers: readonly RecordedRun[] }
  | { readonly reference?: undefined; readonly differences: readonly string[] }

const agreeingRunsMin = 3
/**
 * With at least this many complete runs, only their states have to agree. An operator that polls its pods runs a
 * different set of commands in every run.
 */
const lenientRunsMin = 6
const differencesMax = 12

/** Learns the reference from all fault-free runs. Runs that ended early only help to find the values that vary between runs. */
export function learnReference(
  runs: readonly RecordedRun[],
  { ignore = [] }: { readonly ignore?: readonly string[] | undefined } = {}
): LearnResult {
  const rules = learnNormalizationRules(runs, ignore)
  const length = Math.max(...runs.map(({ steps }) => steps.length))
  const isComplete = ({ run }: NormalizedRun): boolean => run.steps.length === length
  const all = runs.map(run => new NormalizedRun(run, rules))
  const isLenient = all.filter(isComplete).length >= lenientRunsMin
  const truncated = all.map(normalized => truncateAtRecreation(normalized, rules))
  // If every run recreates a deleted custom object, assume that the operator does so on purpose.
  const normalizedRuns = isLenient && !truncated.some(isComplete) ? all : truncated
  const complete = normalizedRuns.filter(isComplete)
  let differences: string[] = []
  for (const isStrict of isLenient ? [true, false] : [true]) {
    const factsByRun = factsOf(normalizedRuns, isStrict)
    const texts = new Map([...factsByRun].map(([normalized, steps]) => [normalized, steps.map(lines => lines.join('\n'))]))
    const agreeingWith = (candidate: NormalizedRun): NormalizedRun[] =>
      normalizedRuns.filter(other => texts.get(other)?.every((text, index) => text === texts.get(candidate)?.[index]))
    const completeRunsOf = (group: readonly NormalizedRun[]): NormalizedRun[] => group.filter(normalized => complete.includes(normalized))
    const [agreeing = []] = complete.map(agreeingWith).sort((a, b) => completeRunsOf(b).length - completeRunsOf(a).length)
    const completeAgreeing = completeRunsOf(agreeing)
    if (completeAgreeing.length >= (isLenient ? 1 : agreeingRunsMin) && completeAgreeing.length * 2 > complete.length) {
      const masking = masksOf([...new Set([...completeAgreeing, ...agreeing])], rules)
      const outliers = runs.filter(run => !agreeing.some(normalized => normalized.run === run))
      return { reference: { runs: completeAgreeing.map(({ run }) => run), inputRuns: runs, rules, ...masking }, outliers }
    }
    differences = disagreementOf(complete.map(normalized => factsByRun.get(normalized) ?? []))
  }
  return { differences }
}

/** Returns the first step by which every run differs from every other. More runs are then unlikely to produce a majority. */
export function findDivergingStep(
  runs: readonly RecordedRun[],
  { ignore = [] }: { readonly ignore?: readonly string[] | undefined } = {}
): string | undefined {
  const rules = learnNormalizationRules(runs, ignore)
  const normalizedRuns = runs.map(run => new NormalizedRun(run, rules))
  const facts = [...factsOf(normalizedRuns, false).values()]
  const hasDiverged = (index: number): boolean =>
    facts.every(steps => index < steps.length) && new Set(facts.map(steps => steps.slice(0, index + 1).join('\n'))).size === runs.length
  return runs[0]?.steps.find((_, index) => hasDiverged(index))?.name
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

const normalizedRunCache = new WeakMap<RecordedRun, { readonly rules: NormalizationRules; readonly normalized: NormalizedRun }>()

export function normalizeRun({ rules }: Reference, run: RecordedRun): NormalizedRun {
  const cached = normalizedRunCache.get(run)
  if (cached?.rules === rules) return cached.normalized
  const normalized = new NormalizedRun(run, rules)
  normalizedRunCache.set(run, { rules, normalized })
  return normalized
}

/** Returns an object's name with its random parts replaced by `*`. */
export const normalizeObjectName = (reference: Reference, run: RecordedRun, name: string): string =>
  normalizeRun(reference, run).names.normalizeName(name)

/** Returns the text without the values that Secrets had in the run. */
export const redactRunSecrets = (reference: Reference, run: RecordedRun, text: string): string =>
  normalizeRun(reference, run).names.withoutSecrets(text)

/**
 * Serializes a run's last state, leaving out timestamps, counters and ignored fields. If there is a reference, the
 * counters are taken from the reference and not from this run, so that a write loop caused by a fault is still
 * detected.
 */
export function stateFingerprint(
  run: RecordedRun,
  { reference, ignore = [] }: { readonly reference?: Reference | undefined; readonly ignore?: readonly string[] | undefined } = {}
): string {
  const step = run.steps.at(-1)
  const rules = reference?.rules ?? {
    ...emptyNormalizationRules,
    ignore,
    counters: findStatusCounters(new NormalizedRun(run, emptyNormalizationRules))
  }
  const state = step === undefined ? [] : new NormalizedRun(run, rules).state(step.restart ?? step)
  return JSON.stringify(
    [...state].map(([key, { objects, fields }]) =>
      run.schedule?.keys.includes(key) ? [key, objects.length] : [key, objects.map(({ metadata }) => metadata.uid).sort(), [...fields]]
    )
  )
}

/** Groups the recorded steps of all runs by step name. */
function groupByStep(normalizedRuns: readonly NormalizedRun[]): Map<string, Omit<StepSample, 'state'>[]> {
  const steps = new Map<string, Omit<StepSample, 'state'>[]>()
  for (const normalized of normalizedRuns) for (const step of normalized.run.steps) addToMultimap(steps, step.name, { normalized, step })
  return steps
}

function learnNormalizationRules(runs: readonly RecordedRun[], ignore: readonly string[]): NormalizationRules {
  const stepsBy = (rules: NormalizationRules) => [...groupByStep(runs.map(run => new NormalizedRun(run, rules))).values()]
  const stable = new Set<string>()
  const patterns = stepsBy(emptyNormalizationRules).flatMap(samples => {
    const createdNames = samples.map(({ normalized, step }) =>
      step.changes
        .filter(({ type }) => type === 'created')
        .map(({ object }) => `${object.kind} ${normalized.names.normalizeName(object.metadata.name ?? '')}`)
    )
    for (const name of createdNames[0] ?? []) if (createdNames.every(names => names.includes(name))) stable.add(name)
    const kinds = new Set(createdNames.flat().map(name => name.slice(0, name.indexOf(' ') + 1)))
    return [...kinds].flatMap(kind => learnWildcardPatterns(createdNames.map(names => names.filter(name => name.startsWith(kind)))))
  })
  const names = { patterns: [...new Set(patterns)], stable }
  const commands = stepsBy({ ...emptyNormalizationRules, names }).flatMap(samples =>
    learnWildcardPatterns(samples.map(({ normalized, step }) => [...normalized.commands(step).keys()]))
  )
  const counters = runs.flatMap(run => findStatusCounters(new NormalizedRun(run, { ...emptyNormalizationRules, names })))
  return { names, commands: [...new Set(commands)], ignore, counters: [...new Set(counters)] }
}

const fieldsIn = (state: NormalizedState): string[] =>
  [...state].flatMap(([key, { fields }]) => [...fields.keys()].map(path => `${key} ${path}`))

/** Describes each step of each run as a list of statements. Two runs agree if their statements are equal. */
function factsOf(normalizedRuns: readonly NormalizedRun[], isStrict: boolean): Map<NormalizedRun, string[][]> {
  const factsByRun = new Map<NormalizedRun, string[][]>()
  for (const [name, samples] of groupByStep(normalizedRuns)) {
    const fields = samples.map(({ normalized, step }) => new Set(fieldsIn(normalized.state(step))))
    const all = [...new Set(fields.flatMap(runFields => [...runFields]))]
    // If only one run lacks a field, the operator had not finished its work in that run.
    const missingInOneRun =
      samples.length < agreeingRunsMin ? [] : all.filter(field => fields.filter(runFields => !runFields.has(field)).length === 1)
    samples.forEach(({ normalized, step }, index) => {
      const absentFields = missingInOneRun.filter(field => !fields[index]?.has(field)).map(field => `${field} is absent`)
      const facts = [...stateFacts(normalized.state(step)), ...(isStrict ? [...absentFields, ...sideEffectFacts(normalized, step)] : [])]
      if (!step.isAtRest) facts.push('the cluster does not settle')
      if (step.refusal !== undefined) facts.push('the API rejects the step')
      addToMultimap(
        factsByRun,
        normalized,
        [...new Set(facts)].map(fact => `after ${name}: ${normalized.names.withoutSecrets(fact)}`).sort()
      )
    })
  }
  return factsByRun
}

function stateFacts(state: NormalizedState): string[] {
  return [...state].flatMap(([key, { objects, fields }]) => [
    objects.length === 1 ? `${key} exists` : `${objects.length} objects match ${key}`,
    ...[...fields]
      .filter(([path, value]) => isProgressField(path, value) && !(key.startsWith('Secret ') && path.startsWith('.data')))
      .map(([path, value]) => `${key} ${path} is ${value}`)
  ])
}

/**
 * Describes a step's deletions and commands. It leaves out objects that depend on timing: short-lived ones that
 * Kubernetes controllers create, and children of a deleted owner.
 */
function sideEffectFacts(normalized: NormalizedRun, step: RecordedStep): string[] {
  const deleted = normalized.deletedIn(step).filter(({ isDoomed: hasDeletedOwner }) => !hasDeletedOwner)
  const preexisting = deleted.filter(({ born }) => born?.phase !== step)
  const transient = step.role === 'delete' ? [] : deleted.filter(({ born, creation }) => born?.phase === step && creation !== undefined)
  return [
    ...preexisting.map(({ key }) => `${preexisting.filter(other => other.key === key).length} of ${key} deleted`),
    ...transient.map(({ key }) => `${key} is created and deleted`),
    ...normalized.commands(step).keys()
  ]
}

/** Describes how the runs differ, for the first step in which they disagree. */
function disagreementOf(factsByRun: readonly (readonly string[])[][]): string[] {
  for (const index of factsByRun[0]?.keys() ?? []) {
    const counts = new Map<string, number>()
    for (const steps of factsByRun) for (const fact of steps[index] ?? []) counts.set(fact, (counts.get(fact) ?? 0) + 1)
    const lines = [...counts]
      .filter(([, count]) => count < factsByRun.length)
      .map(([fact, count]) => `${fact} (${count} of ${factsByRun.length} runs)`)
    if (lines.length > 0) return [...firstLines(lines.sort(), differencesMax)]
  }
  return []
}

function masksOf(agreeing: readonly NormalizedRun[], rules: NormalizationRules): Pick<Reference, 'masks' | 'maskedFields' | 'steps'> {
  const maskedFields = new Set<string>()
  const descriptions = new Set<string>([...rules.names.patterns.map(pattern => `${pattern} (its name)`), ...rules.commands])
  const steps = new Map<string, ExpectedStep>()
  for (const [name, stepSamples] of groupByStep(agreeing)) {
    const samples = stepSamples.map(({ normalized, step }) => ({ normalized, step, state: normalized.state(step) })) as [
      StepSample,
      ...StepSample[]
    ]
    const values = new Map<string, string[]>()
    for (const { state } of samples)
      for (const [key, { fields }] of state) for (const [path, value] of fields) addToMultimap(values, `${key} ${path}`, value)
    for (const [field, all] of values) if (new Set(all).size > 1) maskedFields.add(field)
    const optional = new Set([...values].filter(([, all]) => all.length < samples.length).map(([field]) => field))
    // Field paths can be random too, because they contain map keys and the names of list items.
    const patterns = optional.size === 0 ? [] : learnWildcardPatterns(samples.map(({ state }) => fieldsIn(state)))
    const patternOf = (field: string): string | undefined => patterns.find(pattern => matchWildcards(pattern, field) !== undefined)
    for (const field of optional) descriptions.add(`${patternOf(field) ?? field} (may be absent)`)
    const isInAllRuns = (field: string): boolean => values.get(field)?.length === samples.length
    steps.set(name, { samples, isOptional: field => optional.has(field) || (!isInAllRuns(field) && patternOf(field) !== undefined) })
  }
  return { masks: [...descriptions, ...rules.counters, ...maskedFields].sort(), maskedFields, steps }
}

// Generates the trials of a run from a seed.
//
// With `--exhaustive`, every field takes every value by every method through every subresource, which takes hours.
// Otherwise each run changes every field, and three consecutive seeds together cover the following:
// - Every field takes every value, and is written through every subresource. The method is random.
// - Every declaration takes every value by every method. Many fields share a declaration. For example, a container's
//   `image` appears in 18 places.
//
// The field managers, `force` and the order of steps are always random.

import { integerBelow, type Random, seededRandom } from '../../../lib/runtime/std/index.js'
import { primarySubresourceOf, type Subject, subjects } from './compared-kinds.js'
import type { Trial, TrialStep } from './field-change-trial.js'
import { type Method, methods } from './requests.js'
import { sampleOf, type ValueName, valueNames } from './samples.js'
import { type Field, fieldsOf } from './schema-fields.js'

export interface Selection {
  readonly seed: number
  /** Undefined selects all kinds. */
  readonly kind: string | undefined
  /** Selects fields by `Kind.path`. */
  readonly field: RegExp | undefined
  readonly isExhaustive: boolean
}

export const titleOf = ({ subject: { apiVersion, kind, parent }, field }: Pick<Trial, 'subject' | 'field'>): string =>
  `${parent === undefined ? `${apiVersion} ${kind}` : `${parent.apiVersion} ${parent.kind}/scale`}.${field.path.join('.')}`

interface FieldTarget {
  readonly subject: Subject
  readonly field: Field
}

const targetsOf = (chosen: readonly Subject[]): FieldTarget[] =>
  chosen.flatMap(subject => fieldsOf(subject.schema).map(field => ({ subject, field })))

export function fieldTrials(selection: Selection): Trial[] {
  const { seed, isExhaustive } = selection
  const random = seededRandom(seed)
  const targets = targetsOf(subjects)
  const thorough = onePerDeclaration(targets, random)
  const share = <T>(all: readonly T[], offset: number) =>
    all.filter((_, index) => isExhaustive || (index + offset + seed) % 3 === 0)
  const trials = targets.flatMap((target, number) => {
    const primarySubresource = primarySubresourceOf(target.subject, target.field.path)
    const isThorough = isExhaustive || thorough.has(target) || target.field.declaration.includes('ScaleSpec')
    const allSteps = (to: string) =>
      valueNames.flatMap((value, index) => share(methods, index).map(by => stepOf(value, by, to, random)))
    const randomStep = (to: string, value = pick(valueNames, random)) =>
      stepOf(value, pick(methods, random), to, random)
    const mainSteps = isThorough
      ? allSteps(primarySubresource)
      : share(valueNames, number).map(value => randomStep(primarySubresource, value))
    const others = target.subject.subresources.filter(name => name !== primarySubresource)
    // Each subresource has its own rules for metadata, and only a real change shows them.
    if (target.field.path[0] === 'metadata' && target.field.path.length === 2)
      mainSteps.push(...others.map(name => randomStep(name, 'other')))
    const steps = shuffled(
      [...mainSteps, ...share(others, number).flatMap(name => (isExhaustive ? allSteps(name) : randomStep(name)))],
      random
    )
    if (!isThorough) return [trialOf(target, steps, random)]
    // An immutable field can get its valid value only at creation, so the first trial creates the object with that
    // value.
    const setUp =
      primarySubresource === '' ? [] : [{ ...stepOf('valid', 'apply', primarySubresource, random), force: true }]
    return [
      trialOf(target, [...setUp, ...steps.splice(steps.length >> 1)], random, 'valid'),
      trialOf(target, steps, random)
    ]
  })
  return filterTrials(trials, selection)
}

/** One trial for each declaration in a pod template, on a workload that the seed chooses. */
export function rolloutTrials(selection: Selection): Trial[] {
  const random = seededRandom(selection.seed)
  const targets = targetsOf(
    subjects.filter(({ kind }) => ['DaemonSet', 'Deployment', 'StatefulSet'].includes(kind))
  ).filter(({ field: { path } }) => path[1] === 'template' && !path.includes('ephemeralContainers'))
  const stepsOf = () => valueNames.map(value => ({ ...stepOf(value, pick(methods, random), '', random), force: true }))
  return filterTrials(
    [...onePerDeclaration(targets, random)].map(target => ({
      ...trialOf(target, shuffled(stepsOf(), random), random),
      countsRevisions: true
    })),
    selection
  )
}

/** Trials are filtered after they are generated, so a seed gives a field the same trial regardless of the filter. */
const filterTrials = (trials: Trial[], { kind, field }: Selection): Trial[] =>
  trials.filter(trial => (kind ?? trial.subject.kind) === trial.subject.kind && field?.test(titleOf(trial)) !== false)

/** Returns true for the fields in which upstream rejects most values. */
const isMostlyRejected = ({ subject, field: { path, declaration } }: FieldTarget): boolean =>
  path.slice(0, -1).includes('inlineVolumeSpec') ||
  (path.includes('ephemeralContainers') && !(subject.kind === 'Pod' && declaration.includes('phemeralContainer')))

function onePerDeclaration(targets: readonly FieldTarget[], random: Random): Set<FieldTarget> {
  const candidates = shuffled(targets, random).filter(target => !isMostlyRejected(target))
  return new Set(new Map(candidates.map(target => [target.field.declaration, target])).values())
}

function trialOf(
  { subject, field }: FieldTarget,
  steps: readonly TrialStep[],
  random: Random,
  value = pick(valueNames, random)
): Trial {
  const creation = { value, isApplied: random() < 0.5 }
  return {
    subject,
    field,
    get sample() {
      return sampleOf(subject.schema, field.path)
    },
    creation,
    steps,
    countsRevisions: false
  }
}

const stepOf = (value: ValueName, method: Method, subresource: string, random: Random): TrialStep => ({
  value,
  method,
  subresource,
  manager: random() < 0.5 ? 'one' : 'two',
  force: random() < 0.5
})

const pick = <T>(choices: readonly T[], random: Random): T => choices[integerBelow(random, choices.length)] as T

const shuffled = <T>(items: readonly T[], random: Random): T[] =>
  items
    .map(item => ({ item, rank: random() }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ item }) => item)

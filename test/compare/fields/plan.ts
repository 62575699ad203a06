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
import { type Field, fieldsOf } from './field.js'
import { type Method, methods } from './requests.js'
import { sampleOf, type ValueName, valueNames } from './samples.js'
import { homeOf, type Subject, subjects } from './subjects.js'
import type { Step, Trial } from './trial.js'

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

interface Place {
  readonly subject: Subject
  readonly field: Field
}

const placesOf = (chosen: readonly Subject[]): Place[] =>
  chosen.flatMap(subject => fieldsOf(subject.schema).map(field => ({ subject, field })))

export function fieldTrials(selection: Selection): Trial[] {
  const { seed, isExhaustive } = selection
  const random = seededRandom(seed)
  const places = placesOf(subjects)
  const thorough = onePerDeclaration(places, random)
  const share = <T>(all: readonly T[], offset: number) => all.filter((_, index) => isExhaustive || (index + offset + seed) % 3 === 0)
  const trials = places.flatMap((place, number) => {
    const home = homeOf(place.subject, place.field.path)
    const isThorough = isExhaustive || thorough.has(place) || place.field.declaration.includes('ScaleSpec')
    const everyWay = (to: string) => valueNames.flatMap((value, index) => share(methods, index).map(by => stepOf(value, by, to, random)))
    const oneWay = (to: string, value = pick(valueNames, random)) => stepOf(value, pick(methods, random), to, random)
    const own = isThorough ? everyWay(home) : share(valueNames, number).map(value => oneWay(home, value))
    const others = place.subject.subresources.filter(name => name !== home)
    // Each subresource has its own rules for metadata, and only a real change shows them.
    if (place.field.path[0] === 'metadata' && place.field.path.length === 2) own.push(...others.map(name => oneWay(name, 'other')))
    const steps = shuffled([...own, ...share(others, number).flatMap(name => (isExhaustive ? everyWay(name) : oneWay(name)))], random)
    if (!isThorough) return [trialOf(place, steps, random)]
    // A field that may not change gets its valid value only when the object is created.
    const setUp = home === '' ? [] : [{ ...stepOf('valid', 'apply', home, random), force: true }]
    return [trialOf(place, [...setUp, ...steps.splice(steps.length >> 1)], random, 'valid'), trialOf(place, steps, random)]
  })
  return selected(trials, selection)
}

/** One trial for each declaration in a pod template, on a workload that the seed chooses. */
export function rolloutTrials(selection: Selection): Trial[] {
  const random = seededRandom(selection.seed)
  const places = placesOf(subjects.filter(({ kind }) => ['DaemonSet', 'Deployment', 'StatefulSet'].includes(kind))).filter(
    ({ field: { path } }) => path[1] === 'template' && !path.includes('ephemeralContainers')
  )
  const stepsOf = () => valueNames.map(value => ({ ...stepOf(value, pick(methods, random), '', random), force: true }))
  return selected(
    [...onePerDeclaration(places, random)].map(place => ({
      ...trialOf(place, shuffled(stepsOf(), random), random),
      countsRevisions: true
    })),
    selection
  )
}

/** Trials are filtered after they are generated, so a seed gives a field the same trial regardless of the filter. */
const selected = (trials: Trial[], { kind, field }: Selection): Trial[] =>
  trials.filter(trial => (kind ?? trial.subject.kind) === trial.subject.kind && field?.test(titleOf(trial)) !== false)

/** Returns true for the fields in which upstream rejects most values. */
const isBarren = ({ subject, field: { path, declaration } }: Place): boolean =>
  path.slice(0, -1).includes('inlineVolumeSpec') ||
  (path.includes('ephemeralContainers') && !(subject.kind === 'Pod' && declaration.includes('phemeralContainer')))

function onePerDeclaration(places: readonly Place[], random: Random): Set<Place> {
  const candidates = shuffled(places, random).filter(place => !isBarren(place))
  return new Set(new Map(candidates.map(place => [place.field.declaration, place])).values())
}

function trialOf({ subject, field }: Place, steps: readonly Step[], random: Random, value = pick(valueNames, random)): Trial {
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

const stepOf = (value: ValueName, method: Method, subresource: string, random: Random): Step => ({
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

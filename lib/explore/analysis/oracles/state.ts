// Detects a state that differs from the reference: a missing or leftover object, a wrong field or a stuck finalizer.

import { isExtra, isMissing } from '../differences.js'
import { harmOf } from '../harm.js'
import { type Difference, idOf, type Oracle, type StepContext, type Symptom } from '../oracle.js'
import type { Reading } from '../reading.js'
import { excuseOf, isBenign } from './benign.js'

const valueLengthMax = 60

export const state: Oracle = context =>
  context.differences
    .filter(difference => !isBenign(context, difference))
    .map(difference => ({
      mayHeal: true,
      harm: () => harmOf(context, difference),
      excuse: excuseOf(context, difference),
      ...(difference.path === undefined ? ofObject(context, difference) : ofField(context, difference, difference.path))
    }))

type Told = Pick<Symptom, 'oracle' | 'id' | 'rank' | 'title' | 'line'> & Partial<Symptom>

function ofObject(context: StepContext, difference: Difference): Told {
  const { key, expected, actual } = difference
  const rank = isDependent(context, key) ? 'dependent' : 'object'
  const told = (oracle: Told['oracle'], what: string, title: string): Told => {
    const line = Number(expected) + Number(actual) === 1 ? title : `${key}: found ${actual}, expected ${expected}`
    return { oracle, id: idOf(what, key), rank, title, line }
  }
  // An object that existed before the run appears in the state only after a write. So "missing" means unchanged here,
  // and "extra" means changed.
  const lives = [context.reading, context.expected.samples[0].reading].flatMap(({ lives }) =>
    [...lives.values()].filter(life => life.key === key)
  )
  if (lives.every(({ born, ended }) => born === undefined && ended === undefined))
    return isMissing(difference) ? told('state', 'unchanged', `${key} is never changed`) : told('state', 'changed', `${key} is changed`)
  if (isMissing(difference)) return told('state', 'missing', `${key} is missing`)
  const { reading, phase, step } = context
  const objects = reading.state(phase).get(key)?.objects ?? []
  const stuck = objects.flatMap(({ metadata }) => (metadata.deletionTimestamp === undefined ? [] : (metadata.finalizers ?? [])))
  // Ignore built-in finalizers, which only wait for other objects.
  const own = stuck.filter(name => !/^(kubernetes\.io\/|foregroundDeletion$|orphan$)/.test(name))
  if (own.length > 0) return { ...told('finalizer', 'stuck', `${key} is never deleted: finalizer ${own[0]} is stuck`), rank: 'finalizer' }
  if (reading.revivedIn(phase).some(life => life.key === key))
    return { ...told('state', 'extra', `${key} is recreated after its deletion`), rank: 'finalizer', mayHeal: false }
  if (step.role === 'delete') return told('left-over', 'extra', `${key} is left over`)
  return told('state', 'extra', expected === '0' ? `${key} should not exist` : `Duplicate ${key}`)
}

function ofField(context: StepContext, difference: Difference, path: string): Told {
  const { key, actual } = difference
  const rank = path.startsWith('.status') ? 'status' : isDependent(context, key) ? 'dependent' : 'field'
  const id = idOf('differs', key, path)
  if (path === '.metadata.deletionTimestamp' && actual !== undefined) {
    const deletion = context.reading
      .state(context.phase)
      .get(key)
      ?.objects.map(object => context.reading.lifeOf(object)?.deletion)[0]
    const title = `${key} is being deleted`
    // Use the same id as for a completed deletion, because it is the same bug.
    return { oracle: 'state', id: idOf('deleted', key), rank: deletion === undefined ? rank : 'object', title, line: title }
  }
  const title = fieldTitle(difference)
  return { oracle: 'state', id, rank, title, line: differenceLine(difference, context.reading, context.expected.samples[0].reading) }
}

const fieldTitle = ({ key, path, expected, actual }: Difference): string =>
  `${key} ${actual === undefined ? 'is missing' : expected === undefined ? 'should not have' : 'has the wrong'} ${path}`

/** Describes a field that differs, without the value of any Secret. */
export function differenceLine(difference: Difference, reading: Reading, usual: Reading): string {
  const { key, path = '', expected, actual } = difference
  if (key.startsWith('Secret ') && /^\.(data|metadata\.annotations)/.test(path)) return fieldTitle(difference)
  const [is, not] = [actual, expected].map(value => value && usual.names.withoutSecrets(reading.names.withoutSecrets(value)))
  return `${key} ${path}: ${shown(is, not)}, expected ${shown(not, is)}`
}

/** Shortens a long value to the part where it starts to differ. */
function shown(value: string | undefined, other = ''): string {
  if (value === undefined) return 'absent'
  if (/^[\w<[][^\n]*$/.test(value) && value.length <= valueLengthMax) return value
  let same = 0
  while (same < value.length && value[same] === other[same]) same++
  const from = value.length <= valueLengthMax ? 0 : Math.max(0, same - valueLengthMax / 3)
  return `${from > 0 ? '...' : ''}${JSON.stringify(value.slice(from, from + valueLengthMax))}${from + valueLengthMax < value.length ? '...' : ''}`
}

/**
 * Returns whether a difference in this object is only a consequence of its owner. That is so if Kubernetes created it
 * for the owner, or if the owner is itself missing or extra.
 */
function isDependent({ reading, phase, expected, differences }: StepContext, key: string): boolean {
  const [usual] = expected.samples
  const own = reading.state(phase).get(key)?.objects[0]
  const [its, object] = own === undefined ? [usual.reading, usual.state.get(key)?.objects[0]] : [reading, own]
  const owners = (object?.metadata.ownerReferences ?? []).map(({ uid }) => its.lives.get(uid)?.key)
  if (object === undefined || owners.length === 0) return false
  const isWrong = (owner: string | undefined): boolean => differences.some(one => one.key === owner && (isMissing(one) || isExtra(one)))
  return its.lifeOf(object)?.creation === undefined || owners.some(isWrong)
}

// Reads the times and the outcome of an operation from one line of a history.

import type { Failure, Outcome } from '../../runtime/actor/index.js'
import type { Fields } from './fields.js'

export function timesOf(line: Fields): { invokedUs: number; returnedUs: number } {
  const invokedUs = line.number('from')
  const returnedUs = line.raw('until') == null ? Number.POSITIVE_INFINITY : line.number('until')
  if (returnedUs < invokedUs) line.refuse('until', `a time that is not before ${invokedUs}, or null`)
  return { invokedUs, returnedUs }
}

export function outcomeOf<V>(line: Fields, read: (answer: Fields) => V): Outcome<V> | undefined {
  if (line.has('answer')) {
    if (line.raw('until') == null) line.refuse('until', 'a time, because the operation returned')
    return { ok: true, value: read(line.fields('answer')) }
  }
  return line.has('failure') ? { ok: false, error: failureOf(line.fields('failure')) } : undefined
}

export const failureOf = (of: Fields): Failure => ({
  code: of.string('code'),
  definite: of.boolean('definite'),
  detail: of.optionalString('detail') ?? ''
})

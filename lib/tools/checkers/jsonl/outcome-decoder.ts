// Reads the times and the outcome of an operation from one line of a history.

import type { Failure, Outcome } from '../../../runtime/actor/index.js'
import type { FieldReader } from './field-reader.js'

export function decodeTimes(line: FieldReader): { invokedUs: number; returnedUs: number } {
  const invokedUs = line.number('from')
  const returnedUs = line.raw('until') == null ? Number.POSITIVE_INFINITY : line.number('until')
  if (returnedUs < invokedUs) line.reject('until', `a time that is not before ${invokedUs}, or null`)
  return { invokedUs, returnedUs }
}

export function decodeOutcome<V>(
  line: FieldReader,
  decodeResponse: (response: FieldReader) => V
): Outcome<V> | undefined {
  if (line.has('answer')) {
    if (line.raw('until') == null) line.reject('until', 'a time, because the operation returned')
    return { ok: true, value: decodeResponse(line.fields('answer')) }
  }
  return line.has('failure') ? { ok: false, error: decodeFailure(line.fields('failure')) } : undefined
}

export const decodeFailure = (fields: FieldReader): Failure => ({
  code: fields.string('code'),
  definite: fields.boolean('definite'),
  detail: fields.optionalString('detail') ?? ''
})

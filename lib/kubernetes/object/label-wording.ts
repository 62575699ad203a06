// Label wording: since 1.35 the errors of label keys and values count bytes, not characters, and name a key differently.
//
// Hundreds of rules check labels, and none of them knows the version. So their errors are reworded afterwards, which costs valid objects nothing.

import type { Gates } from '../gates/index.js'
import type { FieldError } from './field.js'

/** A label value and a DNS label that are too long have the same error: only the field tells them apart. A toleration blames its operator. */
const valueFields = /(?:labels|selector|\.value|\.operator|values\[\d+\]|forZones\[\d+\]\.name)$/i

/** `isOfLabels`: the text is about nothing but labels. */
export function labelWording(text: string, gates: Gates | undefined, isOfLabels = true): string {
  if (!gates?.has('LabelErrorsInBytes')) return text
  const lengths = isOfLabels ? /(part must be no more than \d+|no more than 63) characters/g : /(part must be no more than \d+) characters/g
  return text.replace(lengths, '$1 bytes').replaceAll('a qualified name must consist', 'a valid label key must consist')
}

export const withLabelWording = (faults: readonly FieldError[], gates: Gates | undefined): FieldError[] =>
  faults.map(fault => {
    const message = labelWording(fault.message, gates, valueFields.test(fault.field))
    return message === fault.message ? fault : { ...fault, message }
  })

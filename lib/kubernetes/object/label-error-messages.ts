// Adapts label errors to the Kubernetes version. Since 1.35, they count bytes instead of characters and describe a
// label key differently.
//
// Hundreds of validation rules check labels, and none of them knows the version. Their errors are therefore reworded
// afterwards, which costs nothing for valid objects.

import type { Gates } from '../feature-gates/index.js'
import type { FieldError } from './field-errors.js'

/**
 * Matches the fields that hold label values. An overlong label value and an overlong DNS label have the same message,
 * so only the field distinguishes them. A toleration reports an invalid value on its `operator` field.
 */
const valueFields = /(?:labels|selector|\.value|\.operator|values\[\d+\]|forZones\[\d+\]\.name)$/i

/** `isOnlyAboutLabels` means that every length error in the text concerns a label. */
export function adaptLabelMessage(text: string, gates: Gates | undefined, isOnlyAboutLabels = true): string {
  if (!gates?.has('LabelErrorsInBytes')) return text
  const lengths = isOnlyAboutLabels
    ? /(part must be no more than \d+|no more than 63) characters/g
    : /(part must be no more than \d+) characters/g
  return text.replace(lengths, '$1 bytes').replaceAll('a qualified name must consist', 'a valid label key must consist')
}

export const adaptLabelErrors = (errors: readonly FieldError[], gates: Gates | undefined): FieldError[] =>
  errors.map(error => {
    const message = adaptLabelMessage(error.message, gates, valueFields.test(error.field))
    return message === error.message ? error : { ...error, message }
  })

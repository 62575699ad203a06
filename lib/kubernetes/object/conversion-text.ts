// Formats a decoding failure like upstream's unstructured converter, whose messages differ from its JSON decoder's
// (apimachinery, runtime/converter.go). The results of strategic merge patches and of server-side apply go through that
// converter.

import type { Failure } from './validate-schema.js'

export function conversionText({ message, mismatch }: Failure): string {
  if (mismatch === undefined) return message.startsWith('illegal base64') ? `error decoding from json: ${message}` : message
  const { form, goType } = mismatch
  const given = kindOf(mismatch.value)
  if (form === 'struct') return `cannot restore struct from: ${given}`
  if (form === 'map' || form === 'slice') return `cannot restore ${form} from ${given}`
  // Go could convert an integer to a one-character string, or one numeric type to another. The converter rejects these
  // cases with a different message.
  const isConvertible = form === 'string' ? given === 'int64' : form !== 'bool' && (given === 'int64' || given === 'float64')
  return isConvertible ? `cannot convert ${given} to ${goType}` : `unrecognized type: ${form}`
}

function kindOf(value: unknown): string {
  if (typeof value === 'bigint') return 'int64'
  if (typeof value === 'number') return Number.isSafeInteger(value) ? 'int64' : 'float64'
  if (typeof value === 'boolean') return 'bool'
  return typeof value === 'string' ? 'string' : Array.isArray(value) ? 'slice' : 'map'
}

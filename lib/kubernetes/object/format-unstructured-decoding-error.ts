// Formats a decoding failure like upstream's unstructured converter, whose messages differ from its JSON decoder's
// (apimachinery, runtime/converter.go). The results of strategic merge patches and of server-side apply go through that
// converter.

import type { DecodeFailure } from './validate-against-schema.js'

export function formatConversionError({ message, mismatch }: DecodeFailure): string {
  if (mismatch === undefined)
    return message.startsWith('illegal base64') ? `error decoding from json: ${message}` : message
  const { goKind, goType } = mismatch
  const actualKind = kindOf(mismatch.value)
  if (goKind === 'struct') return `cannot restore struct from: ${actualKind}`
  if (goKind === 'map' || goKind === 'slice') return `cannot restore ${goKind} from ${actualKind}`
  // Go could convert an integer to a one-character string, or one numeric type to another. The converter rejects these
  // cases with a different message.
  const isConvertible =
    goKind === 'string'
      ? actualKind === 'int64'
      : goKind !== 'bool' && (actualKind === 'int64' || actualKind === 'float64')
  return isConvertible ? `cannot convert ${actualKind} to ${goType}` : `unrecognized type: ${goKind}`
}

function kindOf(value: unknown): string {
  if (typeof value === 'bigint') return 'int64'
  if (typeof value === 'number') return Number.isSafeInteger(value) ? 'int64' : 'float64'
  if (typeof value === 'boolean') return 'bool'
  return typeof value === 'string' ? 'string' : Array.isArray(value) ? 'slice' : 'map'
}

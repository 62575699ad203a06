// Reads the object name from the body of a create request, for filters that need it before the verb handler runs. The
// URL of a create does not contain the name.

import { protobufType } from './content-negotiation.js'
import { parseBody } from './decoding.js'
import type { IncomingRequest } from './incoming-request.js'
import type { ProtobufCodec } from './protobuf/codec.js'

/** The maximum length of an object name. Names are truncated to it, because they have not been validated yet. */
const nameLengthMax = 253

const textOf = (value: unknown): string => (typeof value === 'string' ? value.slice(0, nameLengthMax) : '')

/** Returns an empty string for a missing field. It ignores a malformed body, which the verb handler rejects later. */
export function readNameFromBody(
  { body, contentType }: IncomingRequest,
  protobuf: ProtobufCodec | undefined
): { readonly name: string; readonly generateName: string } {
  try {
    const json = contentType?.startsWith(protobufType) ? protobuf?.toJsonBytes(body) : undefined
    const { value } = json === undefined ? parseBody(body, contentType, '') : parseBody(json, undefined, '')
    const { metadata } = value as { metadata?: { name?: unknown; generateName?: unknown } }
    return { name: textOf(metadata?.name), generateName: textOf(metadata?.generateName) }
  } catch {
    return { name: '', generateName: '' }
  }
}

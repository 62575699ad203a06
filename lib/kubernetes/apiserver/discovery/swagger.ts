// Swagger: the document of version 2, which has all kinds, written piece by piece: each part is a kind, or what another server says of its own.
//
// Hundreds of kinds make tens of megabytes, and clients of old ask for them at every start.

import { writeJson } from '../../object/index.js'
import { type Json, OpenApiEncoder, type Part } from '../../openapi/index.js'
import type { Pieces } from '../request/list-pieces.js'

export interface Swagger extends Part {
  readonly [member: string]: unknown
}

const encoder = new TextEncoder()

export function* swaggerJson({ paths, definitions, ...head }: Swagger, parts: Iterable<Part>): Pieces {
  yield [encoder.encode(`${JSON.stringify(head).slice(0, -1)},"paths":{${membersOf(paths)}`)]
  const defined = [encoder.encode(`},"definitions":{${membersOf(definitions)}`)]
  for (const part of parts) {
    yield [encoder.encode(next(part.paths))]
    defined.push(encoder.encode(next(part.definitions)))
  }
  defined.push(encoder.encode('}}'))
  return defined
}

const membersOf = (json: Json): string => writeJson(json).slice(1, -1)

function next(json: Json): string {
  const members = membersOf(json)
  return members === '' ? '' : `,${members}`
}

/** Messages one after the other are one message: their lists are joined (protobuf's encoding, "Last One Wins"). */
export function* swaggerProtobuf(built: Uint8Array, parts: Iterable<Part>): Pieces {
  yield [built]
  const openApi = new OpenApiEncoder(2)
  for (const part of parts) yield [openApi.encode(part)]
  return []
}

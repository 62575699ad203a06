// Encodes the OpenAPI v2 (Swagger) document in chunks. The document contains every kind, and each fragment is either
// one kind or the API of an aggregated server.
//
// With hundreds of kinds the document is tens of megabytes, and older clients request it every time they start.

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

/** Concatenated protobuf messages parse as one message with their repeated fields joined (protobuf encoding guide, "Last One Wins"). */
export function* swaggerProtobuf(built: Uint8Array, parts: Iterable<Part>): Pieces {
  yield [built]
  const openApi = new OpenApiEncoder(2)
  for (const part of parts) yield [openApi.encode(part)]
  return []
}

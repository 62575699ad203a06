// Encodes the OpenAPI v2 (Swagger) document in chunks. The document contains every kind, and each fragment is either
// one kind or the API of an aggregated server.
//
// With hundreds of kinds the document is tens of megabytes, and older clients request it every time they start.

import { writeJson } from '../../object/index.js'
import { type Json, OpenApiEncoder, type SwaggerFragment } from '../../openapi/index.js'
import type { BodyChunks } from '../request/list-chunks.js'

export interface Swagger extends SwaggerFragment {
  readonly [member: string]: unknown
}

const encoder = new TextEncoder()

export function* encodeSwaggerJson(
  { paths, definitions, ...head }: Swagger,
  fragments: Iterable<SwaggerFragment>
): BodyChunks {
  yield [encoder.encode(`${JSON.stringify(head).slice(0, -1)},"paths":{${membersOf(paths)}`)]
  const definitionChunks = [encoder.encode(`},"definitions":{${membersOf(definitions)}`)]
  for (const fragment of fragments) {
    yield [encoder.encode(membersWithLeadingComma(fragment.paths))]
    definitionChunks.push(encoder.encode(membersWithLeadingComma(fragment.definitions)))
  }
  definitionChunks.push(encoder.encode('}}'))
  return definitionChunks
}

const membersOf = (json: Json): string => writeJson(json).slice(1, -1)

function membersWithLeadingComma(json: Json): string {
  const members = membersOf(json)
  return members === '' ? '' : `,${members}`
}

/**
 * Concatenated protobuf messages parse as one message with their repeated fields joined (protobuf encoding guide, "Last
 * One Wins").
 */
export function* encodeSwaggerProtobuf(prebuilt: Uint8Array, fragments: Iterable<SwaggerFragment>): BodyChunks {
  yield [prebuilt]
  const openApi = new OpenApiEncoder(2)
  for (const fragment of fragments) yield [openApi.encode(fragment)]
  return []
}

// Lists the OpenAPI documents of custom resources, which are generated at runtime rather than at build time.
//
// The documents are generated on request and are not cached. Only a hash of each kind's definition is cached. Clients
// use the hashes to identify a document.

import { crc32c, hexOf, sha256 } from '../../../runtime/std/index.js'
import type { Kind } from '../../kinds/index.js'
import { documentOf } from '../../openapi/index.js'
import type { Catalogue, Resource } from '../resources/catalogue.js'

export interface CustomDocument {
  readonly resources: readonly Resource[]
  readonly hash: string
}

interface Known {
  readonly edition: number
  readonly documents: ReadonlyMap<string, CustomDocument>
}

const known = new WeakMap<Catalogue, Known>()
const hashes = new WeakMap<Resource, string>()
const encoder = new TextEncoder()

/** Returns the documents keyed by name, such as `apis/example.com/v1`. */
export function customDocumentsOf(catalogue: Catalogue): ReadonlyMap<string, CustomDocument> {
  const last = known.get(catalogue)
  if (last?.edition === catalogue.edition) return last.documents
  const found = new Map<string, Resource[]>()
  for (const resource of catalogue.all) {
    if (resource.kind.schema === undefined) continue
    const name = documentOf(resource.kind)
    found.set(name, [...(found.get(name) ?? []), resource])
  }
  const documents = new Map(
    [...found].map(([name, resources]) => [name, { resources, hash: hashOf(resources.map(hashOfResource).join()) }])
  )
  known.set(catalogue, { edition: catalogue.edition, documents })
  return documents
}

function hashOfResource(resource: Resource): string {
  let hash = hashes.get(resource)
  if (hash === undefined) {
    const { subresources, namespaced, kind, edition = checksum(resource.kind) } = resource.kind
    hash = hashOf(JSON.stringify([resource.groupResource, resource.apiVersion, kind, namespaced, subresources, edition]))
    hashes.set(resource, hash)
  }
  return hash
}

/** Returns the length and CRC of the kind's schema, which is ten times faster than hashing the schema. */
function checksum({ schema, openApi }: Kind): string {
  const said = encoder.encode(JSON.stringify(openApi?.() ?? schema?.()))
  return `${said.length} ${crc32c(said)}`
}

export const hashOf = (text: string): string => hexOf(sha256(text)).toUpperCase()

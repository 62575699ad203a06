// Lists the OpenAPI documents of custom resources, which are generated at runtime rather than at build time.
//
// The documents are generated on request and are not cached. Only a hash of each kind's definition is cached. Clients
// use the hashes to identify a document.

import { crc32c, sha256 } from '../../../runtime/std/index.js'
import type { Kind } from '../../kinds/index.js'
import { documentOf } from '../../openapi/index.js'
import type { Catalogue, Resource } from '../resources/catalogue.js'

export interface CrdOpenApiDocument {
  readonly resources: readonly Resource[]
  readonly hash: string
}

interface CachedDocuments {
  readonly edition: number
  readonly documents: ReadonlyMap<string, CrdOpenApiDocument>
}

const documentCache = new WeakMap<Catalogue, CachedDocuments>()
const hashes = new WeakMap<Resource, string>()
const encoder = new TextEncoder()

/** Returns the documents keyed by name, such as `apis/example.com/v1`. */
export function crdOpenApiDocumentsOf(catalogue: Catalogue): ReadonlyMap<string, CrdOpenApiDocument> {
  const cached = documentCache.get(catalogue)
  if (cached?.edition === catalogue.generation) return cached.documents
  const resourcesByDocument = new Map<string, Resource[]>()
  for (const resource of catalogue.all) {
    if (resource.kind.schema === undefined) continue
    const name = documentOf(resource.kind)
    resourcesByDocument.getOrInsert(name, []).push(resource)
  }
  const documents = new Map(
    [...resourcesByDocument].map(([name, resources]) => [
      name,
      { resources, hash: documentHash(resources.map(hashOfResource).join()) }
    ])
  )
  documentCache.set(catalogue, { edition: catalogue.generation, documents })
  return documents
}

function hashOfResource(resource: Resource): string {
  return hashes.getOrInsertComputed(resource, () => {
    const { subresources, namespaced, kind, schemaFingerprint = checksum(resource.kind) } = resource.kind
    return documentHash(
      JSON.stringify([resource.groupResource, resource.apiVersion, kind, namespaced, subresources, schemaFingerprint])
    )
  })
}

/** Returns the length and CRC of the kind's schema, which is ten times faster than hashing the schema. */
function checksum({ schema, openApi }: Kind): string {
  const schemaBytes = encoder.encode(JSON.stringify(openApi?.() ?? schema?.()))
  return `${schemaBytes.length} ${crc32c(schemaBytes)}`
}

export const documentHash = (text: string): string => sha256(text).toHex().toUpperCase()

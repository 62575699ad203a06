// CRD OpenAPI: which OpenAPI documents are of kinds that brought their schema with them, and so are written here rather than by the build.
//
// They are written when they are asked for, and not kept: what is kept is a hash of what each kind says, by which clients know a document.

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

/** By name: `apis/example.com/v1`. */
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

/** Ten times as fast as a hash of all that. */
function checksum({ schema, openApi }: Kind): string {
  const said = encoder.encode(JSON.stringify(openApi?.() ?? schema?.()))
  return `${said.length} ${crc32c(said)}`
}

export const hashOf = (text: string): string => hexOf(sha256(text)).toUpperCase()

// Encodes an object into the JSON bytes that are written to the store.

import type { Kind } from '../../../kinds/index.js'
import {
  type ApiObject,
  everyMap,
  JsonWriter,
  type MapIndex,
  mapsOf,
  type ObjectMeta,
  type Schemas
} from '../../../object/index.js'

const writer = new JsonWriter()

/** `prefix` is the JSON up to the first field of `metadata`. The object's resource version is omitted. */
export function encodeForStorage(prefix: Uint8Array, object: ApiObject, maps: MapIndex | undefined): Uint8Array {
  const { metadata } = object
  const metadataMaps = maps?.fields.get('metadata')
  writer.start(prefix)
  for (const name in metadata)
    if (name !== 'resourceVersion') writer.member(name, metadata[name as keyof ObjectMeta], metadataMaps)
  writer.close()
  for (const name in object) {
    if (name !== 'kind' && name !== 'apiVersion' && name !== 'metadata')
      writer.member(name, object[name as keyof ApiObject], maps)
  }
  writer.close()
  return writer.take()
}

/** Returns the index of the kind's fields that are maps, or undefined until the schemas are loaded. */
export function mapsOfKind(schemas: Schemas, { schema, schemaName }: Kind): MapIndex | undefined {
  if (schema === undefined) return mapsOf(schemas, schemaName)
  const metadata = mapsOf(schemas, 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta')
  return metadata && { ...everyMap, fields: new Map([['metadata', metadata]]) }
}

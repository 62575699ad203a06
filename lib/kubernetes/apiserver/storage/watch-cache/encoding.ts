// Encoding: an object as the bytes that the store keeps.

import { type ApiObject, JsonWriter, type ObjectMeta } from '../../../object/index.js'

const writer = new JsonWriter()

/** `head`: the JSON up to the first member of metadata. Whatever resource version the object has is left out. */
export function encoded(head: Uint8Array, object: ApiObject): Uint8Array {
  const { metadata } = object
  writer.begin(head)
  for (const name in metadata) if (name !== 'resourceVersion') writer.member(name, metadata[name as keyof ObjectMeta])
  writer.close()
  for (const name in object) {
    if (name !== 'kind' && name !== 'apiVersion' && name !== 'metadata') writer.member(name, object[name as keyof ApiObject])
  }
  writer.close()
  return writer.take()
}

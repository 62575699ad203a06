// Encoding: an object as the bytes that the store keeps.

import { type ApiObject, writeJson } from '../../../object/index.js'

const encoder = new TextEncoder()

/** `head`: the text up to the first member of metadata. Whatever resource version the object has is left out. */
export function encoded(head: string, object: ApiObject): Uint8Array {
  const { metadata } = object
  const stored = metadata.resourceVersion === undefined ? metadata : Object.assign({}, metadata, { resourceVersion: undefined })
  let text = head + writeJson(stored).slice(1)
  // Member by member: an object put together for this would have a shape of its own.
  for (const name of Object.keys(object)) {
    if (name === 'kind' || name === 'apiVersion' || name === 'metadata') continue
    const value: string | undefined = writeJson(object[name as keyof ApiObject])
    if (value !== undefined) text += `,${JSON.stringify(name)}:${value}`
  }
  return encoder.encode(`${text}}`)
}

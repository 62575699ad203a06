// Later versions: notices requests for a resource, or with a field, that this version does not know. It changes no response.

import { gatedFields } from '../../gates/index.js'
import type { Registry } from '../verbs/registry.js'
import type { Filter } from './filter.js'

const scannedBytesMax = 8_192
/** The last name in the path of such a field, in the words of the decoder and of server-side apply. */
const unknownField = /unknown field \\?"[^"]*\.(\w+)\\?"|\.(\w+): field not declared in schema/g

export const laterVersions = ({ registry: { later, schemas } }: { registry: Registry }): Filter => ({
  end({ answer, call, target }) {
    if (answer === undefined || (answer.reply.status < 400 && answer.warnings.length === 0)) return
    const { status, body } = answer.reply
    const asked = target?.resource
    if (status === 404 && call === undefined && asked !== undefined) later.noteResource(asked.group, asked.version, asked.resource)
    if (status === 404 || call === undefined || call.resource.kind.schema !== undefined) return
    const text =
      status < 400 ? answer.warnings.join().slice(0, scannedBytesMax) : new TextDecoder().decode(body.subarray(0, scannedBytesMax))
    const group = call.resource.kind.schemaName.replace(/\w+$/, '')
    for (const [, decoded, applied] of text.matchAll(unknownField)) {
      const name = decoded ?? applied ?? ''
      for (const [field, gate] of gatedFields) {
        if (!field.endsWith(`.${name}`) || !(field.startsWith(group) || field.includes('.core.'))) continue
        if (schemas.get(field.slice(0, -name.length - 1))?.properties?.[name] === undefined) later.noteGate(gate)
      }
    }
  }
})

// The filter that detects requests for a resource or field that the served Kubernetes version does not have. It never
// changes a response.

import { gatedFields } from '../../feature-gates/index.js'
import type { Registry } from '../verbs/handler-dependencies.js'
import type { Filter } from './filter.js'

const scannedBytesMax = 8_192
/**
 * Matches the unknown field errors of the decoder and of server-side apply, and captures the last segment of the field
 * path.
 */
const unknownFieldPattern = /unknown field \\?"[^"]*\.(\w+)\\?"|\.(\w+): field not declared in schema/g

export const newerFeatureDetection = ({ registry: { newerFeatures, schemas } }: { registry: Registry }): Filter => ({
  end({ answer: response, call, target }) {
    if (response === undefined || (response.reply.status < 400 && response.warnings.length === 0)) return
    const { status, body } = response.reply
    const requested = target?.resource
    if (status === 404 && call === undefined && requested !== undefined)
      newerFeatures.noteResource(requested.group, requested.version, requested.resource)
    if (status === 404 || call === undefined || call.resource.kind.schema !== undefined) return
    const text =
      status < 400
        ? response.warnings.join().slice(0, scannedBytesMax)
        : new TextDecoder().decode(body.subarray(0, scannedBytesMax))
    const group = call.resource.kind.schemaName.replace(/\w+$/, '')
    for (const [, decoded, applied] of text.matchAll(unknownFieldPattern)) {
      const name = decoded ?? applied ?? ''
      for (const [field, gate] of gatedFields) {
        if (!field.endsWith(`.${name}`) || !(field.startsWith(group) || field.includes('.core.'))) continue
        if (schemas.get(field.slice(0, -name.length - 1))?.properties?.[name] === undefined)
          newerFeatures.noteGate(gate)
      }
    }
  }
})

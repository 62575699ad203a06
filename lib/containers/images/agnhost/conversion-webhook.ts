// Implements agnhost's `crd-conversion-webhook` for upstream's tests. In `stable.example.com`, v1 has `hostPort`, and
// v2 has `host` and `port`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { serveReviews } from './webhook-https-server.js'

type Json = Readonly<Record<string, unknown>>

const group = 'stable.example.com'

export const conversionWebhook = (process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> =>
  serveReviews(process, args, (path, { desiredAPIVersion: targetVersion = '', objects = [] }) => {
    if (path !== '/crdconvert') return undefined
    const convertedObjects: Json[] = []
    for (const object of objects) {
      const converted = convert(object, targetVersion)
      if (typeof converted === 'string') return { result: { status: 'Failure', message: converted } }
      convertedObjects.push({ ...converted, apiVersion: targetVersion })
    }
    return { convertedObjects, result: { status: 'Success' } }
  })

/** Returns the converted object, or an error message. */
function convert({ hostPort, host, port, ...object }: Json, targetVersion: string): Json | string {
  const { apiVersion } = object
  if (apiVersion === targetVersion)
    return `conversion from a version to itself should not call the webhook: ${targetVersion}`
  if (apiVersion === `${group}/v1` && targetVersion === `${group}/v2`) {
    if (hostPort === undefined) return object
    const parts = String(hostPort).split(':')
    return parts.length === 2 ? { ...object, host: parts[0], port: parts[1] } : `invalid hostPort value \`${hostPort}\``
  }
  if (apiVersion === `${group}/v2` && targetVersion === `${group}/v1`) {
    return host === undefined && port === undefined ? object : { ...object, hostPort: `${host ?? ''}:${port ?? ''}` }
  }
  return `unexpected conversion version ${JSON.stringify(targetVersion)}`
}

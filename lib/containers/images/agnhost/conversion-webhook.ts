// crd-conversion-webhook: converts the objects of upstream's tests: v1 of `stable.example.com` has a `hostPort`, v2 a `host` and a `port`.

import type { Flow } from '../../../runtime/actor/index.js'
import type { Process, Running } from '../program.js'
import { serveReviews } from './tls-server.js'

type Json = Readonly<Record<string, unknown>>

const group = 'stable.example.com'

export const conversionWebhook = (process: Process, args: readonly string[]): Flow<Running> =>
  serveReviews(process, args, (path, { desiredAPIVersion: wanted = '', objects = [] }) => {
    if (path !== '/crdconvert') return undefined
    const convertedObjects: Json[] = []
    for (const object of objects) {
      const converted = convert(object, wanted)
      if (typeof converted === 'string') return { result: { status: 'Failure', message: converted } }
      convertedObjects.push({ ...converted, apiVersion: wanted })
    }
    return { convertedObjects, result: { status: 'Success' } }
  })

/** A text says why it cannot be. */
function convert({ hostPort, host, port, ...object }: Json, wanted: string): Json | string {
  const { apiVersion } = object
  if (apiVersion === wanted) return `conversion from a version to itself should not call the webhook: ${wanted}`
  if (apiVersion === `${group}/v1` && wanted === `${group}/v2`) {
    if (hostPort === undefined) return object
    const parts = String(hostPort).split(':')
    return parts.length === 2 ? { ...object, host: parts[0], port: parts[1] } : `invalid hostPort value \`${hostPort}\``
  }
  if (apiVersion === `${group}/v2` && wanted === `${group}/v1`) {
    return host === undefined && port === undefined ? object : { ...object, hostPort: `${host ?? ''}:${port ?? ''}` }
  }
  return `unexpected conversion version ${JSON.stringify(wanted)}`
}

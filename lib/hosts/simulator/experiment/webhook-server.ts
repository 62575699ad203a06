// Responds to the API server's calls of a webhook in a simulated pod. It admits every request unchanged, and converts
// an object by changing its apiVersion.

import type { FetchRequest, FetchResponse } from '../../../io/sockets/index.js'

/** Returns undefined if the request is not a review. */
export function respondAsWebhook({ body }: FetchRequest): FetchResponse | undefined {
  const text = body === undefined ? '' : new TextDecoder().decode(body)
  if (!/"kind":"(Admission|Conversion)Review"/.test(text)) return undefined
  const { apiVersion, kind, request } = JSON.parse(text)
  const convertedObjects = request.objects?.map((object: object) => ({
    ...object,
    apiVersion: request.desiredAPIVersion
  }))
  const result =
    convertedObjects === undefined ? { allowed: true } : { result: { status: 'Success' }, convertedObjects }
  const review = JSON.stringify({ apiVersion, kind, response: { uid: request.uid, ...result } })
  return { status: 200, headers: { 'content-type': 'application/json' }, body: new TextEncoder().encode(review) }
}

// Fuzzes the apiserver with random requests for the operations in its own OpenAPI document. Every request must get a
// response that is not an unexpected server error, and every stored object must survive being read and written back.
// `KABUKI_LONG` runs for 30 s, and `KABUKI_DRAWN_SEED` sets the first seed.

import t from 'tap'
import { isLong } from '../../../support/long.js'
import { TestCluster, type TestResponse } from './fixture-cluster.js'
import { type OpenApiOperation, operationsOf, RequestGenerator } from './request-generator.js'

const firstSeed = Number(process.env.KABUKI_DRAWN_SEED ?? 1)
// Each seed gets a new server, because earlier requests may have made the server reject everything.
const requestsPerSeed = 250
const seedsDefault = 1
const longMs = 30_000

/** These server errors are expected, because upstream returns them too or the feature is not implemented. */
const expectedServerErrors =
  /^Timeout: Too large resource version|^resourceVersion should not be set on objects to be created$|^failed to create typed patch object|is not served by this server|range is full$/

function checkResponse({ status, body }: TestResponse): string | undefined {
  if (status < 400) return undefined
  if (body?.kind !== 'Status' || body.code !== status) return 'no Status of its code'
  return status < 500 || expectedServerErrors.test(body.message) ? undefined : 'a fault of the server'
}

/** Checks that an object can be written back unchanged without getting a new resourceVersion. */
async function checkRoundTrip(cluster: TestCluster, path: string): Promise<string | undefined> {
  const { status, body } = await cluster.get(path)
  if (status !== 200) return undefined
  const again = await cluster.put(path, body)
  if (again.status !== 200) return `cannot be written back: ${JSON.stringify(again.body)} ${JSON.stringify(body)}`
  const { resourceVersion } = body.metadata
  return again.body.metadata?.resourceVersion === resourceVersion
    ? undefined
    : `changes by being written back: ${JSON.stringify([body, again.body])}`
}

t.test('every random request gets a valid response, and stored objects can be written back', async t => {
  const startMs = performance.now()
  const statuses = new Map<string, number>()
  let operations: OpenApiOperation[] | undefined
  for (let seed = firstSeed; isLong ? performance.now() - startMs < longMs : seed < firstSeed + seedsDefault; seed++) {
    const cluster = await TestCluster.start()
    operations ??= operationsOf((await cluster.get('/openapi/v2')).body)
    const generator = new RequestGenerator(seed, operations)
    await cluster.createDefaultServiceAccount()
    for (let count = 0; count < requestsPerSeed; count++) {
      const request = generator.request()
      const describe = (message: string): string => `seed ${seed}, ${count}: ${message}\n${JSON.stringify(request)}`
      const response = await cluster.request(request).catch(error => ({ status: 0, body: String(error) }))
      const problem = response.status === 0 ? 'no answer' : checkResponse(response)
      if (problem !== undefined) t.fail(describe(problem), { answer: response })
      if (response.status === 0) break
      const key = `${request.method} ${response.status}`
      statuses.set(key, (statuses.get(key) ?? 0) + 1)
      const path = request.path.split('?', 1)[0] as string
      const isWritten =
        response.status < 300 &&
        request.method !== 'GET' &&
        request.method !== 'DELETE' &&
        response.body?.metadata?.name
      if (!isWritten || request.path.includes('dryRun')) continue
      const written = request.method === 'POST' ? `${path}/${response.body.metadata.name}` : path
      if (request.method === 'POST') generator.addExistingPath(written)
      const roundTripProblem = await checkRoundTrip(cluster, written)
      if (roundTripProblem !== undefined) t.fail(describe(roundTripProblem))
    }
    cluster.close()
  }
  t.comment(Object.fromEntries([...statuses].sort()))
  t.ok((statuses.get('POST 201') ?? 0) > 20, 'some of the random requests create objects')
})

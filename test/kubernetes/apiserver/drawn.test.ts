// Fuzzes the apiserver with random requests for the operations in its own OpenAPI document. Every request must get a
// response that is not an unexpected server error, and every stored object must survive being read and written back.
// `KABUKI_LONG` runs for a minute, and `KABUKI_DRAWN_SEED` sets the first seed.

import t from 'tap'
import { isLong } from '../../long.js'
import { Drawer, type Operation, operationsOf } from './drawer.js'
import { type Answer, TestCluster } from './fixture-cluster.js'

const firstSeed = Number(process.env.KABUKI_DRAWN_SEED ?? 1)
const requestsOfSeed = 250 // Each seed gets a new server, because earlier requests may have made the server reject everything.
const seedsUsual = 1
const longMs = 60_000

/** These server errors are expected, because upstream returns them too or the feature is not implemented. */
const allowed =
  /^Timeout: Too large resource version|^resourceVersion should not be set on objects to be created$|^failed to create typed patch object|is not served by this server|range is full$/

function faultOf({ status, body }: Answer): string | undefined {
  if (status < 400) return undefined
  if (body?.kind !== 'Status' || body.code !== status) return 'no Status of its code'
  return status < 500 || allowed.test(body.message) ? undefined : 'a fault of the server'
}

/** Checks that an object can be written back unchanged without getting a new resourceVersion. */
async function writtenBack(cluster: TestCluster, path: string): Promise<string | undefined> {
  const { status, body } = await cluster.get(path)
  if (status !== 200) return undefined
  const again = await cluster.put(path, body)
  if (again.status !== 200) return `cannot be written back: ${JSON.stringify(again.body)} ${JSON.stringify(body)}`
  const { resourceVersion } = body.metadata
  return again.body.metadata?.resourceVersion === resourceVersion
    ? undefined
    : `changes by being written back: ${JSON.stringify([body, again.body])}`
}

t.test('every random request gets a valid response, and stored objects can be written back', { timeout: 10 * longMs }, async t => {
  const beganMs = performance.now()
  const statuses = new Map<string, number>()
  let operations: Operation[] | undefined
  for (let seed = firstSeed; isLong ? performance.now() - beganMs < longMs : seed < firstSeed + seedsUsual; seed++) {
    const cluster = await TestCluster.start()
    operations ??= operationsOf((await cluster.get('/openapi/v2')).body)
    const drawer = new Drawer(seed, operations)
    await cluster.admitPods()
    for (let count = 0; count < requestsOfSeed; count++) {
      const request = drawer.request()
      const say = (what: string): string => `seed ${seed}, ${count}: ${what}\n${JSON.stringify(request)}`
      const answer = await cluster.request(request).catch(error => ({ status: 0, body: String(error) }))
      const fault = answer.status === 0 ? 'no answer' : faultOf(answer)
      if (fault !== undefined) t.fail(say(fault), { answer })
      if (answer.status === 0) break
      const key = `${request.method} ${answer.status}`
      statuses.set(key, (statuses.get(key) ?? 0) + 1)
      const path = request.path.split('?', 1)[0] as string
      const isWritten = answer.status < 300 && request.method !== 'GET' && request.method !== 'DELETE' && answer.body?.metadata?.name
      if (!isWritten || request.path.includes('dryRun')) continue
      const written = request.method === 'POST' ? `${path}/${answer.body.metadata.name}` : path
      if (request.method === 'POST') drawer.know(written)
      const wrong = await writtenBack(cluster, written)
      if (wrong !== undefined) t.fail(say(wrong))
    }
    cluster.close()
  }
  t.comment(Object.fromEntries([...statuses].sort()))
  t.ok((statuses.get('POST 201') ?? 0) > 20, 'some of the random requests create objects')
})

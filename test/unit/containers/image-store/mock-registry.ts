// A mock registry on loopback that serves sample images by tag, under any repository name. A test can intercept
// requests to make it misbehave.

import { once } from 'node:events'
import * as http from 'node:http'
import * as https from 'node:https'
import type { AddressInfo } from 'node:net'
import type { Test } from 'tap'
import type { SampleImage } from './samples.js'

/** Returns a truthy value if it has handled the request, which skips the default response. */
export type Handler = (request: http.IncomingMessage & { url: string }, response: http.ServerResponse) => unknown

export async function mockRegistry(
  t: Test,
  tags: Record<string, SampleImage>,
  intercept?: Handler,
  tls?: https.ServerOptions
) {
  const requests: string[] = []
  const serve = async (request: http.IncomingMessage, response: http.ServerResponse): Promise<void> => {
    const url = request.url ?? ''
    requests.push(`${request.method} ${url}`)
    if (await intercept?.(Object.assign(request, { url }), response)) return
    const reference = /([^/?]+)(\?.*)?$/.exec(url)?.[1] ?? ''
    const digest = tags[reference]?.digest ?? reference
    const [bytes] = Object.values(tags).flatMap(({ blobs }) => blobs.get(digest) ?? [])
    const from = Number(/\d+/.exec(request.headers.range ?? '0'))
    response.writeHead(bytes === undefined ? 404 : from > 0 ? 206 : 200, {
      'docker-content-digest': digest,
      'content-length': (bytes?.length ?? 0) - from
    })
    response.end(bytes?.subarray(from))
  }
  const server = (tls === undefined ? http.createServer(serve) : https.createServer(tls, serve)).listen(0, '127.0.0.1')
  await once(server, 'listening')
  t.teardown(() => void server.close().closeAllConnections())
  const { port } = server.address() as AddressInfo
  return {
    server,
    port,
    host: `127.0.0.1:${port}`,
    requests,
    count: (part: string) => requests.filter(line => line.includes(part)).length
  }
}

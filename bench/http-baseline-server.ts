// The baseline of the API benchmark is a bare node:http2 server over TLS. It runs in a worker thread, and serves the
// same bytes as the API server from memory.

import { createSecureServer, type IncomingHttpHeaders, type ServerHttp2Stream } from 'node:http2'
import type { AddressInfo } from 'node:net'
import { parentPort, workerData } from 'node:worker_threads'

export interface BaselineServerSetup {
  readonly certPem: string
  readonly keyPem: string
  readonly object: Uint8Array
  readonly list: Uint8Array
}

const { certPem, keyPem, object, list } = workerData as BaselineServerSetup
const headers = { ':status': 200, 'content-type': 'application/json' }
const event = Buffer.concat([Buffer.from('{"type":"ADDED","object":'), object, Buffer.from('}\n')])
const watchers = new Set<ServerHttp2Stream>()
const server = createSecureServer({
  cert: certPem,
  key: keyPem,
  maxSessionMemory: 1024,
  settings: { maxConcurrentStreams: 4096, initialWindowSize: 1 << 20 }
})

server.on('stream', (stream: ServerHttp2Stream, requestHeaders: IncomingHttpHeaders) => {
  const path = requestHeaders[':path'] as string
  stream.on('error', () => undefined)
  if (path.includes('watch')) {
    stream.respond(headers)
    watchers.add(stream)
    stream.on('close', () => watchers.delete(stream))
    return
  }
  if (requestHeaders[':method'] === 'GET') {
    stream.respond(headers)
    stream.end(path.includes('list') ? list : object)
    return
  }
  stream.resume()
  stream.on('end', () => {
    stream.respond({ ...headers, ':status': 201 })
    stream.end(object)
    for (const watcher of watchers) watcher.write(event)
  })
})
server.listen(0, '127.0.0.1', () => parentPort?.postMessage((server.address() as AddressInfo).port))

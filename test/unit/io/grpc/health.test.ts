// Tests the grpc-health port against a grpc-js server, a hanging server, an HTTP/1.1 server and a closed port.

import * as http from 'node:http'
import * as net from 'node:net'
import * as grpc from '@grpc/grpc-js'
import t from 'tap'
import type { GrpcHealthResponse } from '../../../../lib/io/grpc-health/index.js'
import { loadGrpcHealth } from '../../../../lib/io/grpc-health/node/port.js'
import { reservePorts } from '../../../support/reservations.js'
import { PortHarness } from '../port-harness.js'

const address = '127.0.0.1'
const longName = 'a'.repeat(200)
const identity = (bytes: Buffer): Buffer => bytes
const check = {
  path: '/grpc.health.v1.Health/Check',
  requestStream: false,
  responseStream: false,
  requestSerialize: identity,
  requestDeserialize: identity,
  responseSerialize: identity,
  responseDeserialize: identity
}

const listening = (server: net.Server): Promise<number> =>
  new Promise(resolve => server.listen(0, address, () => resolve((server.address() as net.AddressInfo).port)))

t.test("a health check returns the server's status, or reports a timeout or an unreachable server", async t => {
  const port = await PortHarness.start('grpc-health', loadGrpcHealth, {})
  const server = new grpc.Server()
  server.addService({ Check: check } as grpc.ServiceDefinition, {
    Check(call: grpc.ServerUnaryCall<Buffer, Buffer>, respond: grpc.sendUnaryData<Buffer>) {
      const text = call.request.toString('latin1')
      if (text === '') respond(null, Buffer.from([8, 1]))
      else if (text === '\n\u0004shop') respond(null, Buffer.from([8, 2]))
      else if (text === `\n\u00c8\u0001${longName}`) respond(null, Buffer.alloc(0))
      else if (text.endsWith('late')) respond({ code: grpc.status.DEADLINE_EXCEEDED })
      else if (!text.endsWith('hang')) respond({ code: grpc.status.NOT_FOUND, details: 'unknown service: 100 %' })
    }
  })
  const open = (instance: grpc.Server): Promise<number> =>
    new Promise((resolve, reject) =>
      instance.bindAsync(`${address}:0`, grpc.ServerCredentials.createInsecure(), (error, serverPort) =>
        error === null ? resolve(serverPort) : reject(error)
      )
    )
  const healthy = await open(server)
  const bare = new grpc.Server()
  const unhealthy = await open(bare)
  const http1Server = http.createServer((_, response) => response.end('hello'))
  const silent = net.createServer(() => undefined)
  const closedPort = await reservePorts()
  t.teardown(() => {
    port.kill()
    for (const instance of [server, bare]) instance.forceShutdown()
    for (const instance of [http1Server, silent]) instance.close()
  })
  const cases: [what: string, at: number, service: string, expected: Partial<GrpcHealthResponse> | string][] = [
    ['a healthy server reports SERVING', healthy, '', { code: 0, status: 1 }],
    ['an unhealthy service reports NOT_SERVING', healthy, 'shop', { code: 0, status: 2 }],
    ['a long service name is encoded, and an empty response means UNKNOWN', healthy, longName, { code: 0, status: 0 }],
    ['an unknown service gives NOT_FOUND', healthy, 'other', { code: 5, text: 'unknown service: 100 %' }],
    ['a server without the health service gives UNIMPLEMENTED', unhealthy, '', { code: 12 }],
    ['a hanging call times out', healthy, 'hang', 'timeout'],
    ["the server's DEADLINE_EXCEEDED is a timeout too", healthy, 'late', 'timeout'],
    ['HTTP/1.1', await listening(http1Server), '', 'unreachable'],
    ['a silent server times out', await listening(silent), '', 'timeout'],
    ['a closed port is unreachable', closedPort, '', 'unreachable']
  ]
  for (const [title, serverPort, service, expected] of cases) {
    port.addresses.note('TCP', address, serverPort, serverPort) // Record the listener, as a pod would.
    const timeoutMs = expected === 'timeout' ? 1_000 : 10_000 // The timeout includes connecting.
    const outcome = await port.ask<GrpcHealthResponse>('check', { address, port: serverPort, service, timeoutMs })
    if (typeof expected === 'string') t.equal(outcome.ok ? '' : outcome.error.code, expected, title)
    else t.hasStrict(outcome.ok ? outcome.value : outcome.error, expected, title)
  }
})

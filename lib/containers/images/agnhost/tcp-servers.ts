// The plain TCP servers of agnhost. One resets every client that sends data, and the other is used to test
// `kubectl port-forward`.

import { joinHostPort } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, SocketReply } from '../stand-in-program-interface.js'
import { exitOnTermination } from '../web/http-server.js'

const noBytes = new Uint8Array(0)
const decoder = new TextDecoder()

export function tcpReset(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const port = new GoFlags(args, 'port').number('port', 8080)
  process.err(`Serving on port ${port}.`)
  process.listenSocket('TCP', port)
  return {
    onData({ client, bytes, isOver }): SocketReply {
      if (bytes.length === 0 && !isOver) return { bytes: noBytes }
      process.err(`TCP request from ${joinHostPort(client.address, client.port)}`)
      return { bytes: noBytes, hangsUp: 'reset' }
    },
    signal: exitOnTermination(process)
  }
}

/**
 * Accepts one connection and waits for any expected client data. It then sends the configured number of chunks of `x`,
 * and exits.
 */
export function portForwardTester(process: ProgramContext): ProgramHandlers {
  const {
    BIND_PORT = '',
    EXPECTED_CLIENT_DATA: expected = '',
    CHUNKS = '',
    CHUNK_SIZE = '',
    CHUNK_INTERVAL = ''
  } = process.env
  const sizes = [BIND_PORT, CHUNKS, CHUNK_SIZE, CHUNK_INTERVAL].map(Number)
  const [port = 0, chunks = 0, size = 0, intervalMs = 0] = sizes
  if (sizes.some(number => !Number.isInteger(number) || number < 0)) {
    process.err('Error parsing BIND_PORT, CHUNKS, CHUNK_SIZE or CHUNK_INTERVAL')
    process.exit(1)
    return {}
  }
  let accepted: number | undefined
  let received = ''
  let chunksSent = 0
  process.listenSocket('TCP', port)
  const end = (code: number): void => process.run(exitAfterLinger(process, code))
  return {
    onData({ connection, bytes, isOver }): SocketReply {
      if (accepted === undefined) process.out('Accepted client connection')
      accepted ??= connection
      if (accepted !== connection) return { bytes: noBytes, hangsUp: 'reset' }
      received += decoder.decode(bytes)
      if (received.length < expected.length && !isOver) return { bytes: noBytes }
      if (received.length < expected.length) {
        process.out(
          `Expected to read ${expected.length} bytes from client, but got ${received.length} instead. err=${received === '' ? 'EOF' : '<nil>'}`
        )
        end(2)
        return { bytes: noBytes, hangsUp: true }
      }
      if (received.slice(0, expected.length) !== expected) {
        process.out(`Expect to read ${JSON.stringify(expected)}, but got ${JSON.stringify(received)}. err=<nil>`)
        end(3)
        return { bytes: noBytes, hangsUp: true }
      }
      if (expected !== '' && chunksSent === 0) process.out('Received expected client data')
      const chunk = new TextEncoder().encode('x'.repeat(chunks === 0 ? 0 : size))
      if (++chunksSent < chunks) return { bytes: chunk, goesOnAfterMs: intervalMs }
      process.out('Shutting down connection')
      process.out('Done')
      end(0)
      return { bytes: chunk, hangsUp: true }
    }
  }
}

const lingerMs = 500 // Like upstream, wait before exiting so that the client receives the last bytes.

function* exitAfterLinger(process: ProgramContext, code: number) {
  yield { step: 'sleep', clock: 'monotonic', delayMs: lingerMs } as const
  process.exit(code)
}

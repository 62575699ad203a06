// The plain TCP servers of agnhost. One resets every client that sends data, and the other is used to test `kubectl port-forward`.

import { joinHostPort } from '../../../runtime/std/index.js'
import { Arguments } from '../arguments.js'
import type { Heard, Process, Running } from '../program.js'
import { ending } from '../web/answers.js'

const nothing = new Uint8Array(0)
const decoder = new TextDecoder()

export function tcpReset(process: Process, args: readonly string[]): Running {
  const port = new Arguments(args, 'port').number('port', 8080)
  process.err(`Serving on port ${port}.`)
  process.hear('TCP', port)
  return {
    heard({ client, bytes, isOver }): Heard {
      if (bytes.length === 0 && !isOver) return { bytes: nothing }
      process.err(`TCP request from ${joinHostPort(client.address, client.port)}`)
      return { bytes: nothing, hangsUp: 'reset' }
    },
    signal: ending(process)
  }
}

/** Accepts one connection and waits for any expected client data. It then sends the configured number of chunks of `x`, and exits. */
export function portForwardTester(process: Process): Running {
  const { BIND_PORT = '', EXPECTED_CLIENT_DATA: expected = '', CHUNKS = '', CHUNK_SIZE = '', CHUNK_INTERVAL = '' } = process.env
  const sizes = [BIND_PORT, CHUNKS, CHUNK_SIZE, CHUNK_INTERVAL].map(Number)
  const [port = 0, chunks = 0, size = 0, betweenMs = 0] = sizes
  if (sizes.some(number => !Number.isInteger(number) || number < 0)) {
    process.err('Error parsing BIND_PORT, CHUNKS, CHUNK_SIZE or CHUNK_INTERVAL')
    process.exit(1)
    return {}
  }
  let accepted: number | undefined
  let said = ''
  let chunksSaid = 0
  process.hear('TCP', port)
  const end = (code: number): void => process.run(endSoon(process, code))
  return {
    heard({ connection, bytes, isOver }): Heard {
      if (accepted === undefined) process.out('Accepted client connection')
      accepted ??= connection
      if (accepted !== connection) return { bytes: nothing, hangsUp: 'reset' }
      said += decoder.decode(bytes)
      if (said.length < expected.length && !isOver) return { bytes: nothing }
      if (said.length < expected.length) {
        process.out(
          `Expected to read ${expected.length} bytes from client, but got ${said.length} instead. err=${said === '' ? 'EOF' : '<nil>'}`
        )
        end(2)
        return { bytes: nothing, hangsUp: true }
      }
      if (said.slice(0, expected.length) !== expected) {
        process.out(`Expect to read ${JSON.stringify(expected)}, but got ${JSON.stringify(said)}. err=<nil>`)
        end(3)
        return { bytes: nothing, hangsUp: true }
      }
      if (expected !== '' && chunksSaid === 0) process.out('Received expected client data')
      const chunk = new TextEncoder().encode('x'.repeat(chunks === 0 ? 0 : size))
      if (++chunksSaid < chunks) return { bytes: chunk, goesOnAfterMs: betweenMs }
      process.out('Shutting down connection')
      process.out('Done')
      end(0)
      return { bytes: chunk, hangsUp: true }
    }
  }
}

const lingerMs = 500 // Like upstream, wait before exiting so that the client receives the last bytes.

function* endSoon(process: Process, code: number) {
  yield { step: 'sleep', clock: 'real', delayMs: lingerMs } as const
  process.exit(code)
}

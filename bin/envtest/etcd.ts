// The etcd that envtest starts. It stores nothing: it reports that it is healthy, and tells the kube-apiserver where to
// keep its data. It does not serve etcd's API; `kabuki up --etcd-port` does. It implements the little HTTP that it
// needs, because node:http would add 2.5 MB to an idle process.

import { createServer, type Socket } from 'node:net'
import * as path from 'node:path'
import { write, writeError } from '../output.js'
import { exitOnSignal, exitWithParent } from './exit-with-parent.js'
import { type FlagKinds, formatUsage, lastValue, parseFlags } from './flags.js'

const flagKinds: FlagKinds = {
  'advertise-client-urls': 'idle',
  'auto-compaction-mode': 'idle',
  'auto-compaction-retention': 'idle',
  'backend-batch-interval': 'idle',
  'backend-batch-limit': 'idle',
  'data-dir': 'text',
  'election-timeout': 'idle',
  'heartbeat-interval': 'idle',
  help: 'switch',
  'initial-advertise-peer-urls': 'idle',
  'initial-cluster': 'idle',
  'initial-cluster-state': 'idle',
  'initial-cluster-token': 'idle',
  'listen-client-urls': 'text',
  'listen-peer-urls': 'idle',
  'log-level': 'idle',
  'log-outputs': 'idle',
  logger: 'idle',
  'max-request-bytes': 'idle',
  'max-snapshots': 'idle',
  'max-txn-ops': 'idle',
  'max-wals': 'idle',
  metrics: 'idle',
  name: 'idle',
  'quota-backend-bytes': 'idle',
  'snapshot-count': 'idle',
  'unsafe-no-fsync': 'switch',
  'wal-dir': 'idle'
}

const dataDirPath = '/kabuki/data-dir'
const urlDefault = 'http://127.0.0.1:2379'
const headCharsMax = 64 << 10

function main(args: readonly string[]): void {
  const flags = parseFlags(flagKinds, args)
  if (lastValue(flags, 'help') === 'true') return write(formatUsage('etcd', flagKinds))
  const dataDir = path.resolve(lastValue(flags, 'data-dir') ?? 'default.etcd')
  const responses: Readonly<Record<string, object>> = {
    '/health': { health: 'true', reason: '' },
    '/version': { etcdserver: '3.6.0', etcdcluster: '3.6.0', kabuki: true },
    [dataDirPath]: { dataDir, skipsSyncs: lastValue(flags, 'unsafe-no-fsync') === 'true' }
  }
  exitWithParent()
  exitOnSignal()
  const server = createServer(socket => serve(socket, responses))
  server.on('error', fail)
  for (const url of (lastValue(flags, 'listen-client-urls') ?? urlDefault).split(',').slice(0, 1)) {
    const { hostname, port, protocol } = new URL(url)
    if (protocol !== 'http:') throw new Error(`${url}: only http is supported`)
    server.listen(Number(port), hostname)
  }
}

/** Serves one request per connection. */
function serve(socket: Socket, responses: Readonly<Record<string, object>>): void {
  let head = ''
  socket.setEncoding('latin1')
  socket.on('error', () => socket.destroy())
  socket.on('data', (chunk: string) => {
    if (socket.writableEnded) return
    head += chunk
    if (!head.includes('\r\n\r\n') && head.length < headCharsMax) return
    const { asked: requestPath = '' } = /^\S+ (?<asked>\S+) HTTP/.exec(head)?.groups ?? {}
    const response = Object.hasOwn(responses, requestPath) ? responses[requestPath] : undefined
    const body = JSON.stringify(
      response ?? { error: "this is kabuki's stand-in for envtest: etcd's API is not served here" }
    )
    const fields = ['content-type: application/json', `content-length: ${Buffer.byteLength(body)}`, 'connection: close']
    socket.end([`HTTP/1.1 ${response === undefined ? '404 Not Found' : '200 OK'}`, ...fields, '', body].join('\r\n'))
  })
}

function fail(error: Error): void {
  writeError(`etcd (kabuki): ${error.message}\n`)
  process.exit(1)
}

export function run(args: readonly string[]): void {
  try {
    main(args)
  } catch (error) {
    fail(error as Error)
  }
}

// Implements agnhost's `guestbook`, which acts as a frontend, a primary or a replica depending on its flags. Upstream's
// tests and the guestbook tutorial deploy all three.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { GoFlags } from '../go-flags.js'
import type { ProgramContext, ProgramHandlers, ProgramResponse } from '../stand-in-program-interface.js'
import { parseQuery, serveHttp, textResponse } from '../web/http-server.js'

const registerTimeoutMs = 15_000
const retryMs = 1_000
const timeoutMs = 5_000
const keysMax = 10_000

interface GuestbookState {
  readonly process: ProgramContext
  readonly backendPort: number
  readonly replicas: Set<string>
  store: Map<string, string>
}

export function guestbook(process: ProgramContext, args: readonly string[]): ProgramHandlers {
  const flags = new GoFlags(args, 'http-port backend-port replicaof')
  const book: GuestbookState = {
    process,
    backendPort: flags.number('backend-port', 6379),
    replicas: new Set(),
    store: new Map()
  }
  const primary = flags.text('replicaof')
  if (primary !== '') process.run(register(book, primary))
  return serveHttp(process, flags.number('http-port', 80), ({ path }) => handle(book, path))
}

function handle(book: GuestbookState, path: string): ProgramResponse | Flow<ProgramResponse> {
  const { key = '', value = '', host = '', cmd = '' } = parseQuery(path)
  book.process.out(`GET ${path}`)
  switch (path.split('?', 1)[0]) {
    case '/register':
      book.replicas.add(host)
      return textResponse(200, JSON.stringify({ data: Object.fromEntries(book.store) }))
    case '/get':
      return textResponse(
        200,
        JSON.stringify({ data: key === '' ? Object.fromEntries(book.store) : (book.store.get(key) ?? '') })
      )
    case '/set':
      return set(book, key, value)
    case '/guestbook':
      return forwardToBackend(book, cmd.toLowerCase(), key, value)
    default:
      return textResponse(404, '404 page not found\n')
  }
}

function* set(
  { process, store, replicas, backendPort }: GuestbookState,
  key: string,
  value: string
): Flow<ProgramResponse> {
  if (key === '') return textResponse(400, 'cannot set with empty key.\n')
  if (store.size >= keysMax && !store.has(key)) return textResponse(507, `there are ${keysMax} keys already\n`)
  store.set(key, value)
  for (const replica of replicas) {
    if ((yield* get(process, replica, backendPort, setPath(key, value))) === undefined)
      return textResponse(417, `encountered error while propagating to replica '${replica}'\n`)
  }
  return textResponse(200, JSON.stringify({ message: 'Updated' }))
}

function* forwardToBackend(
  { process, backendPort }: GuestbookState,
  cmd: string,
  key: string,
  value: string
): Flow<ProgramResponse> {
  if (cmd !== 'get' && cmd !== 'set') return textResponse(400, `unsupported cmd: '${cmd}'\n`)
  if (cmd === 'set' && key === '') return textResponse(400, 'cannot set with empty key.\n')
  const host = cmd === 'set' ? 'agnhost-primary' : 'agnhost-replica'
  const response = yield* get(
    process,
    host,
    backendPort,
    cmd === 'set' ? setPath(key, value) : `/get?key=${encodeURIComponent(key)}`
  )
  return response === undefined
    ? textResponse(417, `encountered error: no answer from ${joinHostPort(host, backendPort)}\n`)
    : textResponse(200, response)
}

function* register(book: GuestbookState, primary: string): Flow<void> {
  const { process, backendPort } = book
  const untilMs = process.nowMs + registerTimeoutMs
  while (process.nowMs < untilMs) {
    const response = yield* get(process, primary, backendPort, `/register?host=${process.pod.ip}`)
    if (response !== undefined) {
      book.store = new Map(Object.entries((JSON.parse(response) as { data: Record<string, string> }).data))
      return process.out(`Registered to node: ${primary}`)
    }
    yield* sleep('cluster', retryMs)
  }
  process.err('Timed out while registering to primary.')
  process.exit(1)
}

const setPath = (key: string, value: string): string =>
  `/set?key=${encodeURIComponent(key)}&value=${encodeURIComponent(value)}`

function* get(process: ProgramContext, host: string, port: number, path: string): Flow<string | undefined> {
  const response = yield* process.fetch({ host, port, method: 'GET', path, headers: {}, timeoutMs })
  return response?.status === 200 ? new TextDecoder().decode(response.body) : undefined
}

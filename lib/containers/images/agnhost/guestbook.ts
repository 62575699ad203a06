// Implements agnhost's `guestbook`, which acts as a frontend, a primary or a replica depending on its flags. Upstream's
// tests and the guestbook tutorial deploy all three.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { joinHostPort } from '../../../runtime/std/index.js'
import { Arguments } from '../arguments.js'
import type { Answer, Process, Running } from '../program.js'
import { answering, parametersOf, text } from '../web/answers.js'

const registerForMs = 15_000
const retryMs = 1_000
const timeoutMs = 5_000
const keysMax = 10_000

interface Book {
  readonly process: Process
  readonly backendPort: number
  readonly replicas: Set<string>
  store: Map<string, string>
}

export function guestbook(process: Process, args: readonly string[]): Running {
  const flags = new Arguments(args, 'http-port backend-port replicaof')
  const book: Book = { process, backendPort: flags.number('backend-port', 6379), replicas: new Set(), store: new Map() }
  const primary = flags.text('replicaof')
  if (primary !== '') process.run(register(book, primary))
  return answering(process, flags.number('http-port', 80), ({ path }) => handle(book, path))
}

function handle(book: Book, path: string): Answer | Flow<Answer> {
  const { key = '', value = '', host = '', cmd = '' } = parametersOf(path)
  book.process.out(`GET ${path}`)
  switch (path.split('?', 1)[0]) {
    case '/register':
      book.replicas.add(host)
      return text(200, JSON.stringify({ data: Object.fromEntries(book.store) }))
    case '/get':
      return text(200, JSON.stringify({ data: key === '' ? Object.fromEntries(book.store) : (book.store.get(key) ?? '') }))
    case '/set':
      return set(book, key, value)
    case '/guestbook':
      return pass(book, cmd.toLowerCase(), key, value)
    default:
      return text(404, '404 page not found\n')
  }
}

function* set({ process, store, replicas, backendPort }: Book, key: string, value: string): Flow<Answer> {
  if (key === '') return text(400, 'cannot set with empty key.\n')
  if (store.size >= keysMax && !store.has(key)) return text(507, `there are ${keysMax} keys already\n`)
  store.set(key, value)
  for (const replica of replicas) {
    if ((yield* get(process, replica, backendPort, setPath(key, value))) === undefined)
      return text(417, `encountered error while propagating to replica '${replica}'\n`)
  }
  return text(200, JSON.stringify({ message: 'Updated' }))
}

function* pass({ process, backendPort }: Book, cmd: string, key: string, value: string): Flow<Answer> {
  if (cmd !== 'get' && cmd !== 'set') return text(400, `unsupported cmd: '${cmd}'\n`)
  if (cmd === 'set' && key === '') return text(400, 'cannot set with empty key.\n')
  const host = cmd === 'set' ? 'agnhost-primary' : 'agnhost-replica'
  const answer = yield* get(process, host, backendPort, cmd === 'set' ? setPath(key, value) : `/get?key=${encodeURIComponent(key)}`)
  return answer === undefined ? text(417, `encountered error: no answer from ${joinHostPort(host, backendPort)}\n`) : text(200, answer)
}

function* register(book: Book, primary: string): Flow<void> {
  const { process, backendPort } = book
  const untilMs = process.nowMs + registerForMs
  while (process.nowMs < untilMs) {
    const answer = yield* get(process, primary, backendPort, `/register?host=${process.pod.ip}`)
    if (answer !== undefined) {
      book.store = new Map(Object.entries((JSON.parse(answer) as { data: Record<string, string> }).data))
      return process.out(`Registered to node: ${primary}`)
    }
    yield* sleep('cluster', retryMs)
  }
  process.err('Timed out while registering to primary.')
  process.exit(1)
}

const setPath = (key: string, value: string): string => `/set?key=${encodeURIComponent(key)}&value=${encodeURIComponent(value)}`

function* get(process: Process, host: string, port: number, path: string): Flow<string | undefined> {
  const answer = yield* process.fetch({ host, port, method: 'GET', path, headers: {}, timeoutMs })
  return answer?.status === 200 ? new TextDecoder().decode(answer.body) : undefined
}

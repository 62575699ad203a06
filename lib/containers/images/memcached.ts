// A stand-in for memcached that implements the text protocol
// (https://github.com/memcached/memcached/blob/master/doc/protocol.txt). It supports neither the binary protocol nor
// the meta commands.

import { GoFlags } from './go-flags.js'
import type { Image, ProgramContext, ProgramHandlers, SocketReply } from './stand-in-program-interface.js'
import { exitOnTermination } from './web/http-server.js'

export const memcached: Image = {
  repositories: ['docker.io/library/memcached', 'docker.io/bitnami/memcached'],
  entrypoint: ['docker-entrypoint.sh'],
  cmd: ['memcached'],
  stopSignal: 'SIGTERM',
  commands: ['memcached'],
  program: { start }
}

interface Item {
  readonly flags: string
  readonly data: string
  readonly unique: number
  readonly untilMs: number
}

interface Cache {
  readonly items: Map<string, Item>
  uniqueLast: number
}

const itemBytesMax = 1 << 20
const itemsMax = 100_000
const keyPattern = /^[^\s]{1,250}$/
/** An expiration time above this value is a Unix timestamp, and not a number of seconds from now. */
const relativeSecondsMax = 60 * 60 * 24 * 30

function start(process: ProgramContext): ProgramHandlers {
  const args = process.argv[0] === 'docker-entrypoint.sh' ? process.argv.slice(1) : process.argv
  const [first = ''] = args
  if (first !== 'memcached' && !first.startsWith('-')) {
    process.shell(args)
    return {}
  }
  const flags = new GoFlags(
    first === 'memcached' ? args.slice(1) : args,
    'p port m memory-limit c conn-limit t threads l listen u user I o v'
  )
  const port = flags.number('p', flags.number('port', 11_211))
  const cache: Cache = { items: new Map(), uniqueLast: 0 }
  const buffers = new Map<number, string>()
  process.listenSocket('TCP', port)
  return {
    onData({ connection, bytes, isOver }): SocketReply {
      let rest = (buffers.get(connection) ?? '') + Array.from(bytes, byte => String.fromCharCode(byte)).join('')
      let output = ''
      let isQuitting = false
      for (
        let next = handleNextCommand(cache, rest, process.nowMs);
        next !== undefined && !isQuitting;
        next = handleNextCommand(cache, rest, process.nowMs)
      ) {
        rest = next.rest
        output += next.output
        isQuitting = next.isQuitting === true
      }
      if (isOver || isQuitting) buffers.delete(connection)
      else buffers.set(connection, rest)
      const response = { bytes: Uint8Array.from(output, char => char.charCodeAt(0)) }
      return isQuitting
        ? { ...response, hangsUp: true }
        : rest.length > 2 * itemBytesMax
          ? { ...response, hangsUp: 'reset' }
          : response
    },
    signal: exitOnTermination(process)
  }
}

interface Reply {
  readonly output: string
  readonly rest: string
  readonly isQuitting?: true
}

/** Runs the first command in the input. Returns undefined if that command is still incomplete. */
function handleNextCommand(cache: Cache, text: string, nowMs: number): Reply | undefined {
  const end = text.indexOf('\n')
  if (end < 0) return undefined
  const [name = '', ...args] = text.slice(0, end).trim().split(/\s+/)
  const rest = text.slice(end + 1)
  if (name === 'quit') return { output: '', rest, isQuitting: true }
  if (!storageCommands.has(name)) return { output: unlessNoReply(args, runCommand(cache, name, args, nowMs)), rest }
  const size = Number(args[3])
  if (args.length < 4 || !(size >= 0)) return { output: 'ERROR\r\n', rest }
  if (rest.length < size + 1 || (rest[size] === '\r' && rest.length < size + 2)) return undefined
  const after = rest.slice(size + (rest[size] === '\r' ? 2 : 1))
  if (rest[size] !== '\r' && rest[size] !== '\n') return { output: 'CLIENT_ERROR bad data chunk\r\n', rest: after }
  return { output: unlessNoReply(args, store(cache, name, args, rest.slice(0, size), nowMs)), rest: after }
}

const unlessNoReply = (args: readonly string[], output: string): string => (args.at(-1) === 'noreply' ? '' : output)
const storageCommands = new Set(['set', 'add', 'replace', 'append', 'prepend', 'cas'])

function expiryMs(seconds: string, nowMs: number): number {
  const number = Number(seconds)
  if (number === 0) return Number.POSITIVE_INFINITY
  return number > relativeSecondsMax ? number * 1000 : nowMs + number * 1000
}

/** Returns undefined if the item does not exist or has expired. */
function itemAt({ items }: Cache, key: string, nowMs: number): Item | undefined {
  const item = items.get(key)
  if (item !== undefined && item.untilMs > nowMs) return item
  items.delete(key)
  return undefined
}

function store(
  cache: Cache,
  verb: string,
  [key = '', flags = '0', seconds = '0', , unique]: readonly string[],
  data: string,
  nowMs: number
): string {
  if (!keyPattern.test(key)) return 'CLIENT_ERROR bad command line format\r\n'
  if (data.length > itemBytesMax) return 'SERVER_ERROR object too large for cache\r\n'
  const old = itemAt(cache, key, nowMs)
  if (verb === 'cas') {
    if (old === undefined) return 'NOT_FOUND\r\n'
    if (old.unique !== Number(unique)) return 'EXISTS\r\n'
  } else if (verb !== 'set' && (old === undefined) !== (verb === 'add')) return 'NOT_STORED\r\n'
  if (cache.items.size >= itemsMax) cache.items.delete(cache.items.keys().next().value as string)
  const newData = verb === 'append' ? (old?.data ?? '') + data : verb === 'prepend' ? data + (old?.data ?? '') : data
  const isConcatenation = verb === 'append' || verb === 'prepend'
  const metadata = isConcatenation && old !== undefined ? old : { flags, untilMs: expiryMs(seconds, nowMs) }
  cache.items.delete(key)
  cache.items.set(key, { flags: metadata.flags, untilMs: metadata.untilMs, data: newData, unique: ++cache.uniqueLast })
  return 'STORED\r\n'
}

function runCommand(cache: Cache, name: string, args: readonly string[], nowMs: number): string {
  const [key = '', value = ''] = args
  const old = itemAt(cache, key, nowMs)
  switch (name) {
    case 'get':
    case 'gets':
      return `${args.map(itemKey => formatValue(itemKey, itemAt(cache, itemKey, nowMs), name === 'gets')).join('')}END\r\n`
    case 'delete':
      return cache.items.delete(key) ? 'DELETED\r\n' : 'NOT_FOUND\r\n'
    case 'incr':
    case 'decr': {
      if (old === undefined) return 'NOT_FOUND\r\n'
      if (!/^\d+$/.test(old.data)) return 'CLIENT_ERROR cannot increment or decrement non-numeric value\r\n'
      const sum = BigInt(old.data) + (name === 'incr' ? BigInt(value) : -BigInt(value))
      const data = String(sum < 0n ? 0n : BigInt.asUintN(64, sum))
      cache.items.set(key, { ...old, data, unique: ++cache.uniqueLast })
      return `${data}\r\n`
    }
    case 'touch':
      if (old !== undefined) cache.items.set(key, { ...old, untilMs: expiryMs(value, nowMs) })
      return old === undefined ? 'NOT_FOUND\r\n' : 'TOUCHED\r\n'
    case 'flush_all':
      cache.items.clear()
      return 'OK\r\n'
    case 'version':
      return 'VERSION 1.6.0\r\n'
    case 'verbosity':
      return 'OK\r\n'
    case 'stats':
      return `STAT curr_items ${cache.items.size}\r\nSTAT total_items ${cache.uniqueLast}\r\nEND\r\n`
    default:
      return 'ERROR\r\n'
  }
}

const formatValue = (key: string, item: Item | undefined, hasUnique: boolean): string =>
  item === undefined
    ? ''
    : `VALUE ${key} ${item.flags} ${item.data.length}${hasUnique ? ` ${item.unique}` : ''}\r\n${item.data}\r\n`

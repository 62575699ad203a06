// Implements nc(1), which connects or listens and then streams bytes in both directions.

import { joinHostPort } from '../../../../../runtime/std/index.js'
import { addressOf, Connection, listen, openConnection } from '../../system/connections.js'
import { spawn } from '../../system/executables.js'
import { codeOf, Failure, reasonOf, trying, unsupported } from '../../system/failures.js'
import { type Options, parseDurationMs, parseOptions } from '../../system/options.js'
import type { Process, Program } from '../../system/process.js'
import { readAll } from '../../system/readers.js'
import { type Stream, unlessAborted } from '../../system/streams.js'

const datagramTimeoutMs = 10_000
/** How long to wait for more input after the peer has closed its side of the connection. */
const lingerMs = 50

export const nc: Program = async (process, args) => {
  const at = args.indexOf('-e')
  const options = parseOptions(at < 0 ? args : args.slice(0, at), 'z v u t n l k U N 4 6 w= p= q=')
  const program = at < 0 ? undefined : args.slice(at + 1)
  if (options.has('U')) return listenAtFile(process, options)
  if (options.has('l')) {
    const port = Number(options.value('p') ?? options.operands.at(-1))
    if (options.has('u')) throw unsupported('listening for UDP')
    if (!(port > 0 && port < 65_536)) throw new Failure('usage: nc -l -p PORT')
    const accept = await trying('bind', listen(process, port))
    do await talk(process, options, await accept(), program)
    while (options.has('k'))
    return
  }
  if (options.has('p')) throw unsupported('choosing the source port (-p)')
  if (options.operands.length !== 2) throw new Failure('usage: nc [-zvu] [-w SECONDS] HOST PORT')
  const [host = '', port] = options.operands
  const timeoutMs = options.has('w') ? parseDurationMs(options.value('w') ?? '') : options.has('u') ? datagramTimeoutMs : undefined
  const refused = (error: unknown): never => {
    throw new Failure(
      codeOf(error) === 'ENOTFOUND' ? `bad address '${host}'` : `${host} (${joinHostPort(host, Number(port))}): ${reasonOf(error)}`
    )
  }
  const { address } = await addressOf(process, host, Number(port)).catch(refused)
  const stream = await openConnection(process, options.has('u') ? 'UDP' : 'TCP', address, Number(port), timeoutMs).catch(refused)
  if (!(stream instanceof Connection)) {
    await process.write(process.keep(stream.hold()), (options.has('z') ? '' : await readAll(process, process.file(0))) || '\n')
    const answer = await process.read(stream)
    if (answer === undefined) throw new Failure(`${host} (${joinHostPort(address, Number(port))}): no answer`)
    await process.print(options.has('z') ? '' : answer)
  } else process.keep(stream.hold())
  if (options.has('v')) await process.warn(`${host} (${joinHostPort(address, Number(port))}) open\n`)
  if (stream instanceof Connection && !options.has('z')) await talk(process, options, stream, program)
}

async function talk(process: Process, options: Options, connection: Connection, program: readonly string[] | undefined): Promise<void> {
  connection.hold()
  try {
    if (program === undefined) return await relay(process, options, connection)
    const child = spawn(process, program, child => {
      for (const fd of [0, 1]) child.setFile(fd, connection)
    })
    // With `-k` each connection has its own program, and the next one does not wait.
    if (!options.has('k')) await process.wait(child.exited)
  } finally {
    connection.release()
  }
}

function relay(process: Process, options: Options, connection: Connection): Promise<void> {
  const idleMs = options.has('w') ? parseDurationMs(options.value('w') ?? '') : undefined
  return process.within(Number.POSITIVE_INFINITY, async (signal, abort) => {
    let timer = idleMs === undefined ? undefined : setTimeout(abort, idleMs)
    let isSending = false
    const pump = async (from: Stream, to: (piece: string) => Promise<void>): Promise<void> => {
      for (let piece = await process.read(from, signal); piece !== undefined; piece = await process.read(from, signal)) {
        await to(piece)
        timer?.refresh()
      }
    }
    const send = async (piece: string): Promise<void> => {
      isSending = true
      await connection.write(piece, signal)
      isSending = false
    }
    const sent = pump(process.file(0), send).then(
      () => connection.shutdown(),
      () => undefined // The peer no longer accepts data.
    )
    try {
      await pump(connection, piece => process.print(piece))
      clearTimeout(timer)
      timer = setTimeout(() => (isSending ? timer?.refresh() : abort()), lingerMs)
      await unlessAborted(sent, signal)
    } finally {
      clearTimeout(timer)
    }
  })
}

/** Only creates the socket file, so that scripts can check that it exists. It does not accept connections. */
async function listenAtFile(process: Process, options: Options): Promise<void> {
  if (!options.has('l')) throw unsupported('connecting to the socket of a file (-U)')
  await trying('bind', process.fs.mknod(process.path(options.expect(1, 1)[0]), 'socket'))
  await process.sleep(Number.POSITIVE_INFINITY)
}

// Implements nc(1), which connects or listens and then streams bytes in both directions.

import { joinHostPort } from '../../../../../runtime/std/index.js'
import { spawn } from '../../system/command-lookup.js'
import { Connection, listen, openConnection, resolveSocketAddress } from '../../system/connections.js'
import { errorCodeOf, ProgramError, strerror, unsupported, withErrorContext } from '../../system/errors.js'
import { type ParsedOptions, parseDurationMs, parseOptions } from '../../system/getopt-parser.js'
import { readAll } from '../../system/input-readers.js'
import type { Process, Program } from '../../system/process.js'
import { type Stream, unlessAborted } from '../../system/streams.js'

const datagramTimeoutMs = 10_000
/** How long to wait for more input after the peer has closed its side of the connection. */
const lingerMs = 50

export const nc: Program = async (process, args) => {
  const execIndex = args.indexOf('-e')
  const options = parseOptions(execIndex < 0 ? args : args.slice(0, execIndex), 'z v u t n l k U N 4 6 w= p= q=')
  const program = execIndex < 0 ? undefined : args.slice(execIndex + 1)
  if (options.has('U')) return listenOnUnixSocket(process, options)
  if (options.has('l')) {
    const port = Number(options.value('p') ?? options.operands.at(-1))
    if (options.has('u')) throw unsupported('listening for UDP')
    if (!(port > 0 && port < 65_536)) throw new ProgramError('usage: nc -l -p PORT')
    const accept = await withErrorContext('bind', listen(process, port))
    do await handleConnection(process, options, await accept(), program)
    while (options.has('k'))
    return
  }
  if (options.has('p')) throw unsupported('choosing the source port (-p)')
  if (options.operands.length !== 2) throw new ProgramError('usage: nc [-zvu] [-w SECONDS] HOST PORT')
  const [host = '', port] = options.operands
  const timeoutMs = options.has('w')
    ? parseDurationMs(options.value('w') ?? '')
    : options.has('u')
      ? datagramTimeoutMs
      : undefined
  const throwConnectError = (error: unknown): never => {
    throw new ProgramError(
      errorCodeOf(error) === 'ENOTFOUND'
        ? `bad address '${host}'`
        : `${host} (${joinHostPort(host, Number(port))}): ${strerror(error)}`
    )
  }
  const { address } = await resolveSocketAddress(process, host, Number(port)).catch(throwConnectError)
  const stream = await openConnection(
    process,
    options.has('u') ? 'UDP' : 'TCP',
    address,
    Number(port),
    timeoutMs
  ).catch(throwConnectError)
  if (!(stream instanceof Connection)) {
    await process.write(
      process.adoptStream(stream.retain()),
      (options.has('z') ? '' : await readAll(process, process.file(0))) || '\n'
    )
    const response = await process.read(stream)
    if (response === undefined) throw new ProgramError(`${host} (${joinHostPort(address, Number(port))}): no answer`)
    await process.print(options.has('z') ? '' : response)
  } else process.adoptStream(stream.retain())
  if (options.has('v')) await process.warn(`${host} (${joinHostPort(address, Number(port))}) open\n`)
  if (stream instanceof Connection && !options.has('z')) await handleConnection(process, options, stream, program)
}

async function handleConnection(
  process: Process,
  options: ParsedOptions,
  connection: Connection,
  program: readonly string[] | undefined
): Promise<void> {
  connection.retain()
  try {
    if (program === undefined) return await relay(process, options, connection)
    const child = spawn(process, program, child => {
      for (const fd of [0, 1]) child.setFile(fd, connection)
    })
    // With `-k`, each connection gets its own process, and nc accepts the next connection without waiting for that
    // process to exit.
    if (!options.has('k')) await process.wait(child.exited)
  } finally {
    connection.release()
  }
}

function relay(process: Process, options: ParsedOptions, connection: Connection): Promise<void> {
  const idleMs = options.has('w') ? parseDurationMs(options.value('w') ?? '') : undefined
  return process.withTimeout(Number.POSITIVE_INFINITY, async (signal, abort) => {
    let timer = idleMs === undefined ? undefined : setTimeout(abort, idleMs)
    let isSending = false
    const pump = async (from: Stream, to: (chunk: string) => Promise<void>): Promise<void> => {
      for (
        let chunk = await process.read(from, signal);
        chunk !== undefined;
        chunk = await process.read(from, signal)
      ) {
        await to(chunk)
        timer?.refresh()
      }
    }
    const send = async (chunk: string): Promise<void> => {
      isSending = true
      await connection.write(chunk, signal)
      isSending = false
    }
    const sent = pump(process.file(0), send).then(
      () => connection.shutdown(),
      () => undefined // The peer no longer accepts data.
    )
    try {
      await pump(connection, chunk => process.print(chunk))
      clearTimeout(timer)
      timer = setTimeout(() => (isSending ? timer?.refresh() : abort()), lingerMs)
      await unlessAborted(sent, signal)
    } finally {
      clearTimeout(timer)
    }
  })
}

/** Only creates the socket file, so that scripts can check that it exists. It does not accept connections. */
async function listenOnUnixSocket(process: Process, options: ParsedOptions): Promise<void> {
  if (!options.has('l')) throw unsupported('connecting to the socket of a file (-U)')
  await withErrorContext('bind', process.fs.mknod(process.path(options.expectOperands(1, 1)[0]), 'socket'))
  await process.sleep(Number.POSITIVE_INFINITY)
}

// Applies a command's redirections (POSIX, Shell Command Language, 2.7), including bash's /dev/tcp.

import { openConnection } from '../system/connections.js'
import { errorCodeOf, ProgramError, strerror } from '../system/errors.js'
import type { OpenMode } from '../system/open-files.js'
import { type Stream, textStream } from '../system/streams.js'
import { expandText, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import type { Redirection } from './syntax-tree.js'

const modes: Readonly<Record<string, OpenMode>> = { '<': 'read', '<>': 'update', '>>': 'append', '&>>': 'append' }
const firstFreeFd = 10
const fdMax = 1023

/**
 * Runs `work` with the redirections applied, and undoes them unless they are permanent. If a redirection fails, `work`
 * is not run and the `failed` callback gives the exit code, which is 1 by default.
 */
export async function withRedirections(
  shell: Interpreter,
  redirections: readonly Redirection[],
  work: () => Promise<number>,
  { lasts: isPermanent = false, failed: onFailure = async (): Promise<number> => 1 } = {}
): Promise<number> {
  if (redirections.length === 0) return work()
  const { process } = shell
  const saved = new Map<number, Stream | undefined>()
  const setFd = (fd: number, stream: Stream | undefined): void => {
    if (fd > fdMax) throw new ProgramError(`${fd}: Bad file descriptor`)
    if (!isPermanent && !saved.has(fd)) saved.set(fd, process.files.get(fd)?.retain())
    process.setFile(fd, stream)
  }
  let areApplied = false
  try {
    for (const redirection of redirections) await redirect(shell, redirection, setFd)
    areApplied = true
    return await work()
  } catch (error) {
    if (areApplied || !(error instanceof ProgramError)) throw error
    await shell.printError(error.message)
  } finally {
    for (const [fd, stream] of saved) {
      process.setFile(fd, stream)
      stream?.release()
    }
  }
  return onFailure()
}

async function redirect(
  shell: Interpreter,
  redirection: Redirection,
  setFd: (fd: number, stream: Stream | undefined) => void
): Promise<void> {
  const { operator, target, variable } = redirection
  const { process } = shell
  const isHereDoc = operator.startsWith('<<')
  const names =
    isHereDoc || shell.dialect === 'ash' ? [await expandText(shell, target)] : await expandWords(shell, [target])
  const [name] = names
  if (name === undefined || names.length > 1) throw new ProgramError('ambiguous redirect')
  const fd =
    variable === undefined
      ? (redirection.fd ?? (operator.startsWith('<') ? 0 : 1))
      : namedFd(shell, variable, name === '-')
  if (isHereDoc) return setFd(fd, textStream(operator === '<<<' ? `${name}\n` : name))
  if (operator.endsWith('&')) {
    if (name === '-') return setFd(fd, undefined)
    const [, from, moves] = /^(\d+)(-?)$/.exec(name) ?? []
    if (from !== undefined) {
      setFd(fd, process.files.get(Number(from)) ?? fail(`${from}: Bad file descriptor`))
      return moves === '' ? undefined : setFd(Number(from), undefined)
    }
    if (operator === '<&' || fd !== 1) throw new ProgramError(`${name}: ambiguous redirect`)
  }
  if (operator === '>' && shell.options.has('noclobber') && (await process.stat(name))?.isFile)
    throw new ProgramError(`${name}: cannot overwrite existing file`)
  const stream = await open(shell, name, modes[operator] ?? 'write')
  try {
    setFd(fd, stream)
    if (operator.includes('&')) setFd(2, stream)
  } finally {
    stream.release()
  }
}

function fail(message: string): never {
  throw new ProgramError(message)
}

function namedFd(shell: Interpreter, variable: string, isClosed: boolean): number {
  if (isClosed) return Number(shell.variables.get(variable) ?? fail(`${variable}: ambiguous redirect`))
  let fd = firstFreeFd
  while (shell.process.files.has(fd)) fd++
  shell.assign(variable, String(fd))
  return fd
}

async function open({ process, dialect }: Interpreter, name: string, mode: OpenMode): Promise<Stream> {
  const [, transport, host = '', port] = (dialect === 'bash' && /^\/dev\/(tcp|udp)\/([^/]+)\/([^/]+)$/.exec(name)) || []
  try {
    if (transport === undefined) return await process.open(name, mode)
    return (await openConnection(process, transport === 'tcp' ? 'TCP' : 'UDP', host, Number(port))).retain()
  } catch (error) {
    if (dialect === 'bash') throw new ProgramError(`${name}: ${strerror(error)}`)
    const missing = mode === 'read' ? 'no such file' : 'nonexistent directory'
    throw new ProgramError(
      `can't ${mode === 'read' ? 'open' : 'create'} ${name}: ${errorCodeOf(error) === 'ENOENT' ? missing : strerror(error)}`
    )
  }
}

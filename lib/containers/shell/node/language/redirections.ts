// Applies a command's redirections (POSIX, Shell Command Language, 2.7), including bash's /dev/tcp.

import { openConnection } from '../system/connections.js'
import { codeOf, Failure, reasonOf } from '../system/failures.js'
import type { OpenMode } from '../system/open-files.js'
import { type Stream, textStream } from '../system/streams.js'
import { expandText, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import type { Redirection } from './syntax.js'

const modes: Readonly<Record<string, OpenMode>> = { '<': 'read', '<>': 'update', '>>': 'append', '&>>': 'append' }
const firstFreeFd = 10
const fdMax = 1023

/**
 * Runs `work` with the redirections applied, and undoes them unless they are permanent. If a redirection fails, `work`
 * is not run and the exit code is 1.
 */
export async function redirected(
  shell: Interpreter,
  redirections: readonly Redirection[],
  work: () => Promise<number>,
  { lasts = false, failed = async (): Promise<number> => 1 } = {}
): Promise<number> {
  if (redirections.length === 0) return work()
  const { process } = shell
  const saved = new Map<number, Stream | undefined>()
  const set = (fd: number, stream: Stream | undefined): void => {
    if (fd > fdMax) throw new Failure(`${fd}: Bad file descriptor`)
    if (!lasts && !saved.has(fd)) saved.set(fd, process.files.get(fd)?.hold())
    process.setFile(fd, stream)
  }
  let isOpen = false
  try {
    for (const redirection of redirections) await redirect(shell, redirection, set)
    isOpen = true
    return await work()
  } catch (error) {
    if (isOpen || !(error instanceof Failure)) throw error
    await shell.complain(error.message)
  } finally {
    for (const [fd, stream] of saved) {
      process.setFile(fd, stream)
      stream?.release()
    }
  }
  return failed()
}

async function redirect(
  shell: Interpreter,
  redirection: Redirection,
  set: (fd: number, stream: Stream | undefined) => void
): Promise<void> {
  const { operator, target, variable } = redirection
  const { process } = shell
  const isText = operator.startsWith('<<')
  const names = isText || shell.dialect === 'ash' ? [await expandText(shell, target)] : await expandWords(shell, [target])
  const [name] = names
  if (name === undefined || names.length > 1) throw new Failure('ambiguous redirect')
  const fd = variable === undefined ? (redirection.fd ?? (operator.startsWith('<') ? 0 : 1)) : namedFd(shell, variable, name === '-')
  if (isText) return set(fd, textStream(operator === '<<<' ? `${name}\n` : name))
  if (operator.endsWith('&')) {
    if (name === '-') return set(fd, undefined)
    const [, from, moves] = /^(\d+)(-?)$/.exec(name) ?? []
    if (from !== undefined) {
      set(fd, process.files.get(Number(from)) ?? fail(`${from}: Bad file descriptor`))
      return moves === '' ? undefined : set(Number(from), undefined)
    }
    if (operator === '<&' || fd !== 1) throw new Failure(`${name}: ambiguous redirect`)
  }
  if (operator === '>' && shell.options.has('noclobber') && (await process.stat(name))?.isFile)
    throw new Failure(`${name}: cannot overwrite existing file`)
  const stream = await open(shell, name, modes[operator] ?? 'write')
  try {
    set(fd, stream)
    if (operator.includes('&')) set(2, stream)
  } finally {
    stream.release()
  }
}

function fail(message: string): never {
  throw new Failure(message)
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
    return (await openConnection(process, transport === 'tcp' ? 'TCP' : 'UDP', host, Number(port))).hold()
  } catch (error) {
    if (dialect === 'bash') throw new Failure(`${name}: ${reasonOf(error)}`)
    const missing = mode === 'read' ? 'no such file' : 'nonexistent directory'
    throw new Failure(`can't ${mode === 'read' ? 'open' : 'create'} ${name}: ${codeOf(error) === 'ENOENT' ? missing : reasonOf(error)}`)
  }
}

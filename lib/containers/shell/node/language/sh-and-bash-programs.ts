// Implements the `sh` and `bash` programs. They run a `-c` string, a script file or commands from standard input, with
// a prompt on a terminal.

import { baseName, fromByteString, toByteString } from '../system/byte-strings.js'
import { defaultPath, findExecutable } from '../system/command-lookup.js'
import { ProgramError } from '../system/errors.js'
import { readFile, readLine } from '../system/input-readers.js'
import type { Program } from '../system/process.js'
import { unlessAborted } from '../system/streams.js'
import { completionsOf } from '../terminal/completion.js'
import { defineFunction } from './compound-commands.js'
import { Interrupt } from './control-flow-exceptions.js'
import { withTilde } from './directory-builtins.js'
import { Interpreter } from './interpreter.js'
import { ScriptParser } from './parser.js'
import { applyOptions } from './shell-option-builtins.js'
import { type Dialect, ScriptSyntaxError, type StatementList } from './syntax-tree.js'

const drainTimeoutMs = 1000
const bashVersion = ['5', '2', '15', '1', 'release', 'x86_64-pc-linux-gnu']

const createShellProgram =
  (dialect: Dialect): Program =>
  async (process, args) => {
    if (dialect === 'bash' && args[0] === '--version')
      return process.print("GNU bash, version 5.2.15(1)-release (kabuki's simulated shell)\n")
    const shell = new Interpreter(process, dialect)
    shell.name = process.argv[0] ?? 'sh'
    initVariables(shell)
    const main = (body: () => Promise<number>): Promise<number> =>
      shell.main(body).finally(() => drainSubstitutions(shell))
    // Skip the options about startup files, because this shell reads none.
    const start = args.findIndex(arg => !['--login', '--noprofile', '--norc'].includes(arg))
    const { operands, letters } = applyOptions(shell, start < 0 ? [] : args.slice(start), 'cisl')
    const [first, ...rest] = operands
    if (letters.includes('c')) {
      if (first === undefined) throw new ProgramError('-c requires an argument', 2)
      Object.assign(shell, { name: rest[0] ?? shell.name, args: rest.slice(1) })
      return main(() => shell.runText(first, 1, true))
    }
    if (first === undefined || letters.includes('s')) {
      shell.args = operands
      shell.isInteractive = letters.includes('i') || process.files.get(0)?.terminal !== undefined
      return main(() => runInput(shell))
    }
    const file = (await process.stat(first)) === undefined ? ((await findExecutable(process, first)) ?? first) : first
    const text = await readFile(process, file, dialect === 'bash' ? 127 : 2)
    Object.assign(shell, { name: first, args: rest })
    shell.options.add('file')
    if (dialect === 'bash') shell.variables.setArray('BASH_SOURCE', [first])
    return main(() => shell.runText(text))
  }

/**
 * Waits for process substitutions to finish. After `exec > >(tee log)`, the last lines are still in the pipe when the
 * script ends, and would be lost when the container exits.
 */
async function drainSubstitutions({ process, jobs }: Interpreter): Promise<void> {
  const readers = jobs.substitutions()
  if (readers.length === 0) return
  for (const fd of [...process.files.keys()]) process.setFile(fd, undefined)
  await unlessAborted(Promise.all(readers.map(({ exited }) => exited)), AbortSignal.timeout(drainTimeoutMs))
}

export const shells: Readonly<Record<string, Program>> = {
  sh: createShellProgram('ash'),
  ash: createShellProgram('ash'),
  dash: createShellProgram('ash'),
  bash: createShellProgram('bash')
}

/**
 * Initializes the shell's variables from the environment. Variables with invalid shell names, such as `data-1`, are
 * still passed on to programs.
 */
function initVariables(shell: Interpreter): void {
  const { process, variables, dialect } = shell
  const exportVariable = (name: string, value: string): void => {
    variables.set(name, value)
    variables.declare(name).flags = 'x'
  }
  exportVariable('SHLVL', '')
  exportVariable('PWD', '')
  for (const [name, value] of process.env) {
    const [, functionName] = (dialect === 'bash' && /^BASH_FUNC_([\w.:@+-]+)%%$/.exec(name)) || []
    const definition =
      functionName === undefined
        ? undefined
        : new ScriptParser(`${functionName} ${value}`, dialect).parseAll()[0]?.pipelines[0]?.commands[0]
    if (definition?.kind !== 'function') exportVariable(name, value)
    else {
      defineFunction(shell, definition)
      shell.functions.set(definition.name, { ...definition, isExported: true })
    }
  }
  exportVariable('SHLVL', String((Number(process.env.get('SHLVL')) || 0) + 1))
  exportVariable('PWD', process.cwd)
  const { uid = 0, hostname } = process.host.run
  const shellVariables = { IFS: ' \t\n', OPTIND: '1', PPID: String(process.parent?.pid ?? 0) }
  const bashVariables = {
    BASH: '/bin/bash',
    BASH_VERSION: '5.2.15(1)-release',
    UID: String(uid),
    EUID: String(uid),
    OSTYPE: 'linux-gnu',
    HOSTTYPE: 'x86_64'
  }
  for (const [name, value] of Object.entries(shellVariables)) variables.set(name, value)
  for (const [name, value] of Object.entries({
    PATH: defaultPath,
    PS4: '+ ',
    HOSTNAME: hostname,
    ...(dialect === 'bash' && bashVariables)
  }))
    if (variables.get(name) === undefined) variables.set(name, value)
  if (dialect === 'bash') variables.setArray('BASH_VERSINFO', bashVersion)
}

/**
 * Runs commands from standard input. It never reads past the next command, because that command may read the remaining
 * input.
 */
async function runInput(shell: Interpreter): Promise<number> {
  if (shell.isInteractive) {
    const { session } = shell.process
    session.interactiveShells = [
      ...session.interactiveShells.filter(({ exitCode }) => exitCode === undefined),
      shell.process
    ]
    shell.setTrap('INT', undefined)
  }
  for (let line = 1; ;) {
    try {
      const next = await nextCommands(shell, line)
      if (next === undefined) return shell.status
      line += next.lines
      await shell.runLine(next.list)
    } catch (error) {
      if (!shell.isInteractive) throw error
      shell.status = error instanceof Interrupt ? 130 : await shell.reportError(error)
    }
  }
}

async function nextCommands(
  shell: Interpreter,
  firstLine: number
): Promise<{ list: StatementList; lines: number } | undefined> {
  let text = ''
  for (let lines = 1; ; lines++) {
    const line = await nextLine(shell, text === '' ? promptOf(shell) : '> ')
    if (line === undefined && text === '') return undefined
    text += line ?? ''
    shell.process.checkMemory(text.length * 16)
    if (line?.endsWith('\\\n') && !/(^|[^\\])(\\\\)+\n$/.test(line)) continue
    try {
      const parser = new ScriptParser(text, shell.dialect, firstLine)
      const list = parser.parseAll()
      if (!parser.hasUnterminatedHereDoc || line === undefined) return { list, lines }
    } catch (error) {
      if (!(error instanceof ScriptSyntaxError && error.isIncomplete) || line === undefined) throw error
    }
  }
}

async function nextLine(
  { process, isInteractive, pendingSignals }: Interpreter,
  prompt: string
): Promise<string | undefined> {
  const input = process.file(0)
  const { terminal } = input
  if (terminal === undefined) {
    if (isInteractive) await process.warn(prompt)
    return readLine(process, input)
  }
  pendingSignals.delete('INT')
  terminal.complete = before => completionsOf({ fs: process.view, cwd: fromByteString(process.cwd) }, before)
  const line = await terminal.readLine(fromByteString(prompt), process.signal)
  process.throwIfKilled()
  return line === undefined ? undefined : toByteString(line)
}

/** Expands PS1, which defaults to the prompt of BusyBox or of Debian's bash. */
function promptOf(shell: Interpreter): string {
  const { process } = shell
  const { uid = 0, hostname } = process.host.run
  const directory = withTilde(shell, process.cwd)
  const escapes: Readonly<Record<string, string>> = {
    ...{
      u: uid === 0 ? 'root' : String(uid),
      h: hostname,
      H: hostname,
      w: directory,
      W: baseName(directory),
      $: uid === 0 ? '#' : '$'
    },
    ...{ n: '\r\n', s: shell.name, '[': '', ']': '', e: '\x1b' }
  }
  const template = shell.variables.get('PS1') ?? (shell.dialect === 'bash' ? '\\u@\\h:\\w\\$ ' : '\\w \\$ ')
  return template.replace(/\\([a-zA-Z$[\]])/g, (all, letter: string) => escapes[letter] ?? all)
}

// Runs simple commands, which consist of assignments and a call to a function, builtin or program (POSIX, Shell Command
// Language, 2.9.1).

import { quoteIfNeeded, shellQuote } from '../system/byte-strings.js'
import { ExecFailure, exec } from '../system/command-lookup.js'
import { errorCodeOf, ProgramError, strerror } from '../system/errors.js'
import type { Process } from '../system/process.js'
import { assign, type DeclarationArg, expandAssignment, expandDeclarationArgs } from './assignments.js'
import { builtinOf, specialBuiltins } from './builtins.js'
import { memoryBytesOf } from './compound-commands.js'
import { ExitJump, ReturnJump } from './control-flow-exceptions.js'
import { declarationBuiltins, declare } from './declaration-builtins.js'
import { expandText, expandWords } from './expansion.js'
import type { Interpreter } from './interpreter.js'
import { ScriptParser } from './parser.js'
import { withRedirections } from './redirections.js'
import { type Command, type FunctionDefinition, literalOf, type SimpleCommand } from './syntax-tree.js'

/** `isLast` means that the shell exits after this command. */
export async function runSimple(
  shell: Interpreter,
  command: SimpleCommand & Command,
  isLast: boolean
): Promise<number> {
  const { assignments, words, redirections } = command
  if (!shell.isInTrap) shell.command = command.source
  shell.substitutionStatus = 0
  const first = literalOf(words[0]) ?? ''
  const isDeclaration =
    declarationBuiltins.has(first) && builtinOf(shell, first) !== undefined && !shell.functions.has(first)
  const declared = isDeclaration ? await expandDeclarationArgs(shell, words.slice(1)) : undefined
  const argv =
    declared === undefined
      ? await expandWords(shell, words)
      : [first, ...declared.map(arg => formatDeclarationArg(arg))]
  const [name] = argv
  const assignAll = async (isTemporary: boolean): Promise<void> => {
    for (const assignment of assignments) {
      const expanded = await expandAssignment(shell, assignment)
      await trace(shell, () => formatDeclarationArg(expanded, quoteIfNeeded))
      if (isTemporary) {
        const previous = shell.variables.get(expanded.name)
        const variable = shell.variables.declare(expanded.name, 'newest')
        variable.flags = 'x'
        shell.variables.put(variable, '0', previous)
      }
      assign(shell, expanded)
    }
  }
  if (name === undefined) {
    await assignAll(false)
    return withRedirections(shell, redirections, async () => shell.substitutionStatus)
  }
  // For a special builtin, POSIX requires that a failed redirection exits the shell and that preceding assignments
  // persist. bash does neither.
  const isSpecial = shell.dialect === 'ash' && specialBuiltins.has(name)
  const onFailure = async (): Promise<number> =>
    isSpecial && !shell.isInteractive ? Promise.reject(new ExitJump(1)) : 1
  const run = async (): Promise<number> => {
    await assignAll(!isSpecial || name === 'exec')
    await trace(shell, () => argv.map(quoteIfNeeded).join(' '))
    const work = (): Promise<number> =>
      declared === undefined
        ? invoke(shell, argv, first, isLast)
        : runBuiltin(shell, name, () => declare(shell, name, declared))
    return withRedirections(shell, redirections, work, {
      lasts: isLast || (name === 'exec' && argv.length === 1),
      failed: onFailure
    })
  }
  const code = await (assignments.length === 0 ? run() : shell.variables.withScope(false, run))
  if (shell.dialect === 'bash') shell.variables.set('_', argv.at(-1) ?? '')
  return code
}

function formatDeclarationArg(declared: DeclarationArg, quote = (text: string): string => text): string {
  if (typeof declared === 'string') return declared
  const { name, value } = declared
  return `${name}=${typeof value === 'string' ? value && quote(value) : `(${value.map(element => quote(element.value)).join(' ')})`}`
}

async function trace(shell: Interpreter, line: () => string): Promise<void> {
  if (!shell.options.has('xtrace')) return
  const { status, substitutionStatus } = shell
  shell.options.delete('xtrace')
  const prefix = await expandText(
    shell,
    new ScriptParser(shell.variables.get('PS4') ?? '', shell.dialect).parseHereDoc()
  )
  shell.options.add('xtrace')
  Object.assign(shell, { status, substitutionStatus })
  await shell.process.warn(
    `${prefix.charAt(0).repeat(shell.dialect === 'bash' ? shell.traceDepth - 1 : 0)}${prefix}${line()}\n`
  )
}

/** `literalName` is the command name as it appears in the script, if it has no quotes or expansions. */
async function invoke(
  shell: Interpreter,
  argv: readonly string[],
  literalName: string,
  isLast: boolean
): Promise<number> {
  const [name = '', ...args] = argv
  const alias =
    shell.dialect === 'ash' || shell.isInteractive || shell.options.has('expand_aliases')
      ? shell.aliases.get(literalName)
      : undefined
  if (alias !== undefined) {
    shell.aliases.delete(literalName) // Prevent recursion, because an alias may refer to a command of the same name.
    return shell
      .runText([alias, ...args.map(shellQuote)].join(' '), shell.line)
      .finally(() => shell.aliases.set(literalName, alias))
  }
  const definition = shell.functions.get(name)
  return definition === undefined ? runBuiltinOrProgram(shell, argv, isLast) : callFunction(shell, definition, args)
}

/** Runs a command, ignoring aliases and functions. */
export async function runBuiltinOrProgram(
  shell: Interpreter,
  argv: readonly string[],
  isLast = false
): Promise<number> {
  shell.throwIfInterrupted()
  const [name = '', ...args] = argv
  const builtin = builtinOf(shell, name)
  if (builtin !== undefined) return runBuiltin(shell, name, () => builtin(shell, args))
  if (isLast && shell.traps.size === 0) return execProgram(shell, shell.process, argv)
  const child = shell.process.fork()
  return shell.process.wait(child.start(() => execProgram(shell, child, argv)).exited)
}

async function runBuiltin(shell: Interpreter, name: string, run: () => Promise<number | void>): Promise<number> {
  try {
    return (await run()) ?? 0
  } catch (error) {
    if (!(error instanceof ProgramError) && errorCodeOf(error) === undefined) throw error
    await shell.printError(`${name}: ${error instanceof ProgramError ? error.message : strerror(error)}`)
    const code = error instanceof ProgramError ? error.exitCode : 1
    if (shell.dialect === 'ash' && specialBuiltins.has(name) && !shell.isInteractive && name !== 'trap')
      throw new ExitJump(2)
    return code
  }
}

/** Runs a program in `process`, with the shell's exported variables as its environment. */
export async function execProgram(
  shell: Interpreter,
  process: Process,
  argv: readonly string[],
  env = environmentOf(shell)
): Promise<number> {
  process.env = env
  process.chargeMemory(memoryBytesOf(argv))
  try {
    return await exec(process, argv)
  } catch (error) {
    if (!(error instanceof ExecFailure)) throw error
    const bashMessage = argv[0]?.includes('/') ? 'No such file or directory' : 'command not found'
    await shell.printError(shell.dialect === 'bash' ? error.message.replace(/not found$/, bashMessage) : error.message)
    return error.exitCode
  }
}

export function environmentOf({ variables, functions }: Interpreter): Map<string, string> {
  const env = variables.exported()
  // Move HOME to the end, where container runtimes add it. Upstream's tests rely on the last line of `env` not being
  // one of the pod's variables.
  const home = env.get('HOME')
  if (env.delete('HOME')) env.set('HOME', home ?? '')
  for (const { name, source, isExported } of functions.values())
    if (isExported) env.set(`BASH_FUNC_${name}%%`, `() ${source}`)
  return env
}

function callFunction(
  shell: Interpreter,
  { name, body }: FunctionDefinition,
  args: readonly string[]
): Promise<number> {
  const { variables, traps } = shell
  const errTrap = shell.options.has('errtrace') ? undefined : traps.get('ERR')
  const call = async (): Promise<number> => {
    if (shell.dialect === 'bash') pushFrame(shell, 'FUNCNAME', name)
    if (errTrap !== undefined) traps.delete('ERR')
    try {
      return await runInCallFrame(shell, args, () => shell.runCommand(body))
    } finally {
      if (errTrap !== undefined && !traps.has('ERR')) traps.set('ERR', errTrap)
    }
  }
  return shell.runNested(memoryBytesOf(args), () => variables.withScope(true, call))
}

const framesMax = 32

/** Pushes a name onto one of bash's call stack arrays, for the lifetime of the innermost scope. */
export function pushFrame({ variables }: Interpreter, stack: 'FUNCNAME' | 'BASH_SOURCE', name: string): void {
  const outer = variables.entries(stack).map(([, value]) => value)
  variables.declare(stack, 'newest')
  variables.setArray(stack, [name, ...outer.slice(0, framesMax)])
}

/**
 * Runs a function body or a sourced file, and catches its `return`. If `args` is given, it temporarily replaces the
 * positional parameters.
 */
export async function runInCallFrame(
  shell: Interpreter,
  args: readonly string[] | undefined,
  work: () => Promise<number>
): Promise<number> {
  const previous = { args: shell.args, loops: shell.loopDepth }
  Object.assign(shell, { args: args ?? shell.args, loopDepth: 0, callDepth: shell.callDepth + 1 })
  try {
    return await work()
  } catch (jump) {
    if (jump instanceof ReturnJump) return jump.code
    throw jump
  } finally {
    Object.assign(shell, {
      args: args === undefined ? shell.args : previous.args,
      loopDepth: previous.loops,
      callDepth: shell.callDepth - 1
    })
  }
}

// The table of all builtins, which are the commands that the shell runs in its own process, mostly because they need
// its state. This file also implements the control-flow builtins.

import { kill } from '../programs/processes.js'
import { test } from '../programs/test-and-expr.js'
import { echo, formatPrintf } from '../programs/text/echo-printf-seq.js'
import { joinLines, shellQuote } from '../system/byte-strings.js'
import { defaultPath, findExecutable } from '../system/command-lookup.js'
import { ProgramError, unsupported } from '../system/errors.js'
import { parseOptions } from '../system/getopt-parser.js'
import { readFile } from '../system/input-readers.js'
import { parseVariableRef } from './arithmetic.js'
import { testExitCode } from './compound-commands.js'
import { testUnaryInShell } from './conditional-expressions.js'
import { ExitJump, LoopJump, ReturnJump } from './control-flow-exceptions.js'
import { declarationBuiltins, declare, unset } from './declaration-builtins.js'
import { cd, dirs, popd, pushd, pwd } from './directory-builtins.js'
import { getopts, mapfile, read } from './input-builtins.js'
import type { Interpreter } from './interpreter.js'
import { disown, jobs, trap, wait } from './job-control.js'
import { set, shopt, ulimit, umask } from './shell-option-builtins.js'
import { environmentOf, execProgram, pushFrame, runBuiltinOrProgram, runInCallFrame } from './simple-commands.js'
import { ScriptSyntaxError } from './syntax-tree.js'

type Builtin = (shell: Interpreter, args: readonly string[]) => Promise<number | void>

/** The special builtins of POSIX (Shell Command Language, 2.14), plus those that BusyBox adds. */
export const specialBuiltins: ReadonlySet<string> = new Set(
  ': . source break continue eval exec exit export local readonly return set shift trap unset'.split(' ')
)
const keywords = new Set(
  'if then else elif fi for while until do done case esac in function time { } ! [[ ]]'.split(' ')
)
const bashOnlyBuiltins = new Set(
  'builtin declare typeset shopt mapfile readarray pushd popd dirs disown compgen'.split(' ')
)
const unsupportedBuiltins = 'fg bg bind caller complete compopt enable fc history logout suspend times help'.split(' ')

let builtins: ReadonlyMap<string, Builtin> | undefined

export function builtinOf({ dialect }: Interpreter, name: string): Builtin | undefined {
  builtins ??= new Map(Object.entries(createBuiltins()))
  return dialect === 'ash' && bashOnlyBuiltins.has(name) ? undefined : builtins.get(name)
}

/** The table is built lazily, because the modules that define builtins import each other. */
const createBuiltins = (): Readonly<Record<string, Builtin>> => ({
  ...Object.fromEntries(unsupportedBuiltins.map(name => [name, () => Promise.reject(unsupported('this builtin'))])),
  ...Object.fromEntries(
    declarationBuiltins.keys().map(name => [name, ((shell, args) => declare(shell, name, args)) as Builtin])
  ),
  ...{ cd, pwd, pushd, popd, dirs, read, mapfile, getopts, trap, wait, jobs, disown, set, shopt, ulimit, umask, unset },
  ...{ source, shift, exec, command, type, alias, printf, compgen, readarray: mapfile, '.': source },
  ':': async () => 0,
  true: async () => 0,
  false: async () => 1,
  hash: async (shell, args) => {
    for (const name of parseOptions(args, 'r').operands)
      if ((await describe(shell, name)) === undefined) throw new ProgramError(`${name}: not found`)
  },
  echo: ({ process }, args) => echo(process, args),
  test: (shell, args) => test(shell.process, args, (operator, operand) => testUnaryInShell(shell, operator, operand)),
  '[': async (shell, args) => {
    if (args.at(-1) !== ']') throw new ProgramError("missing ']'", 2)
    return test(shell.process, args.slice(0, -1), (operator, operand) => testUnaryInShell(shell, operator, operand))
  },
  kill: ({ process, jobs }, args) => kill(process, args, name => jobs.find(name)?.process.pid),
  exit: (shell, [code]) => Promise.reject(new ExitJump(numberOf(code, shell.status) & 255)),
  return: async (shell, [code]) => {
    if (shell.callDepth === 0 && shell.dialect === 'bash')
      throw new ProgramError("can only `return' from a function or sourced script", 2)
    throw new ReturnJump(numberOf(code, shell.status) & 255)
  },
  break: async (shell, [levels]) => jump(shell, 'break', levels),
  continue: async (shell, [levels]) => jump(shell, 'continue', levels),
  eval: (shell, args) => evalText(shell, args.join(' '), shell.line),
  let: (shell, args) =>
    testExitCode(shell, async () => args.map(expression => shell.calculate(expression)).at(-1) !== 0n),
  builtin: async (shell, args) => {
    if (builtinOf(shell, args[0] ?? ':') === undefined) throw new ProgramError(`${args[0]}: not a shell builtin`)
    return args.length === 0 ? 0 : runBuiltinOrProgram(shell, args)
  },
  unalias: async ({ aliases }, args) => {
    const options = parseOptions(args, 'a')
    if (options.has('a')) aliases.clear()
    for (const name of options.operands) if (!aliases.delete(name)) throw new ProgramError(`${name}: not found`)
  }
})

function numberOf(text: string | undefined, fallback: number): number {
  if (text !== undefined && !/^\s*[-+]?\d+\s*$/.test(text))
    throw new ProgramError(`${text}: numeric argument required`, 2)
  return text === undefined ? fallback : Number(text)
}

function jump({ loopDepth }: Interpreter, kind: 'break' | 'continue', levels: string | undefined): void {
  if (numberOf(levels, 1) < 1) throw new ProgramError(`${levels}: loop count out of range`)
  if (loopDepth > 0) throw new LoopJump(kind, Math.min(loopDepth, numberOf(levels, 1)))
}

async function shift(shell: Interpreter, [count]: readonly string[]): Promise<number> {
  const steps = numberOf(count, 1)
  if (steps < 0 || steps > shell.args.length) return 1
  shell.args = shell.args.slice(steps)
  return 0
}

/** Runs the text of `eval` or `source`. In bash, a syntax error in that text does not exit the shell. */
async function evalText(shell: Interpreter, text: string, line: number): Promise<number> {
  try {
    return await shell.runText(text, line)
  } catch (error) {
    if (error instanceof ScriptSyntaxError && shell.dialect === 'bash') return shell.reportError(error)
    throw error
  }
}

async function source(shell: Interpreter, [name, ...args]: readonly string[]): Promise<number> {
  if (name === undefined) throw new ProgramError('filename argument required', 2)
  let file = name
  for (const folder of name.includes('/') ? [] : (shell.variables.get('PATH') ?? '').split(':').reverse())
    if ((await shell.process.stat(`${folder}/${name}`))?.isFile) file = `${folder}/${name}`
  const text = await readFile(shell.process, file)
  return shell.variables.withScope(false, () => {
    if (shell.dialect === 'bash') pushFrame(shell, 'BASH_SOURCE', file)
    return runInCallFrame(shell, args.length > 0 ? args : undefined, () => evalText(shell, text, 1))
  })
}

async function exec(shell: Interpreter, args: readonly string[]): Promise<void> {
  const options = parseOptions(args, '+ c')
  if (options.operands.length === 0) return
  const env = environmentOf(shell)
  const exists = (await findExecutable(shell.process, options.operands[0] as string, env.get('PATH'))) !== undefined
  if (exists) shell.traps.clear()
  throw new ExitJump(await execProgram(shell, shell.process, options.operands, options.has('c') ? new Map() : env))
}

interface CommandInfo {
  readonly kind: 'alias' | 'keyword' | 'function' | 'builtin' | 'file'
  readonly path?: string
}

async function describe(shell: Interpreter, name: string, isFileOnly = false): Promise<CommandInfo | undefined> {
  const tests = { alias: shell.aliases.has(name), keyword: keywords.has(name), function: shell.functions.has(name) }
  const kind =
    (['alias', 'keyword', 'function'] as const).find(candidate => tests[candidate]) ??
    (builtinOf(shell, name) && 'builtin')
  if (kind !== undefined && !isFileOnly) return { kind }
  const path = await findExecutable(shell.process, name, shell.variables.get('PATH') ?? defaultPath)
  const isRunnable = path !== undefined && (((await shell.process.stat(path))?.mode ?? 1) & 0o111) !== 0
  return isRunnable ? { kind: 'file', path } : undefined
}

async function command(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, '+ v V p')
  if (options.has('V')) return type(shell, options.operands)
  if (!options.has('v')) return options.operands.length === 0 ? 0 : runBuiltinOrProgram(shell, options.operands)
  let code = shell.dialect === 'bash' ? 1 : 127
  for (const name of options.operands) {
    const found = await describe(shell, name)
    if (found === undefined) continue
    await shell.process.print(`${found.path ?? name}\n`)
    code = 0
  }
  return code
}

async function type(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, '+ t p P')
  const phrases = {
    alias: 'an alias',
    keyword: 'a shell keyword',
    function: 'a function',
    builtin: 'a shell builtin',
    file: ''
  }
  let code = 0
  for (const name of options.operands) {
    const found = await describe(shell, name, options.has('P'))
    if (found === undefined) {
      if (options.entries.length === 0) await shell.printError(`type: ${name}: not found`)
      code = shell.dialect === 'bash' ? 1 : 127
    } else if (options.has('t')) await shell.process.print(`${found.kind}\n`)
    else if (options.has('p', 'P')) await shell.process.print(found.path === undefined ? '' : `${found.path}\n`)
    else await shell.process.print(`${name} is ${found.path ?? phrases[found.kind]}\n`)
  }
  return code
}

async function alias({ aliases, process, dialect }: Interpreter, args: readonly string[]): Promise<void> {
  const { operands } = parseOptions(args, '+ p')
  for (const operand of operands.length > 0 ? operands : [...aliases.keys()].sort()) {
    const at = operand.indexOf('=')
    const definition = aliases.get(operand)
    if (at > 0) {
      process.chargeMemory(operand.length)
      aliases.set(operand.slice(0, at), operand.slice(at + 1))
    } else if (definition === undefined) throw new ProgramError(`${operand}: not found`)
    else await process.print(`${dialect === 'bash' ? 'alias ' : ''}${operand}=${shellQuote(definition)}\n`)
  }
}

async function printf(shell: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(shell.dialect === 'bash' || args[0] === '--' ? args : ['--', ...args], '+ v=')
  const { text, code } = await formatPrintf(shell.process, options.expectOperands(1))
  const target = options.value('v')
  const ref = parseVariableRef(target)
  if (target === undefined) await shell.process.print(text)
  else if (ref === undefined) throw new ProgramError(`${target}: not a valid identifier`, 2)
  else shell.assign(ref.name, text, shell.keyOf(ref.name, ref.index))
  return code
}

/** Supports only the listing of variables, which is what scripts use compgen for. */
async function compgen({ variables, process }: Interpreter, args: readonly string[]): Promise<number> {
  const options = parseOptions(args, 'v e A=')
  const action = options.value('A') ?? (options.has('e') ? 'export' : 'variable')
  if (action !== 'export' && action !== 'variable') throw unsupported(`the action ${action}`)
  const names = action === 'export' ? [...variables.exported().keys()] : variables.names()
  const found = names.filter(name => name.startsWith(options.operands[0] ?? '')).sort()
  await process.print(joinLines(found))
  return found.length > 0 ? 0 : 1
}

// An interpreter is one shell or subshell. It holds the variables, functions, options and traps, and runs lists and
// pipelines.
//
// Pipeline stages and background jobs are processes that run concurrently. Traps run between commands.

import { ProgramError } from '../system/errors.js'
import type { Process } from '../system/process.js'
import { nullStream, Pipe, type Stream } from '../system/streams.js'
import { evaluateArithmetic } from './arithmetic.js'
import { runCompound } from './compound-commands.js'
import { ExitJump, Interrupt, LoopJump, ReturnJump, ScriptError } from './control-flow-exceptions.js'
import { JobTable } from './jobs.js'
import { ScriptParser } from './parser.js'
import { withRedirections } from './redirections.js'
import { runSimple } from './simple-commands.js'
import { specialParameterValue } from './special-parameters.js'
import {
  type Command,
  type Dialect,
  type FunctionDefinition,
  type Pipeline,
  ScriptSyntaxError,
  type Statement,
  type StatementList
} from './syntax-tree.js'
import { Variables } from './variables.js'

const depthMax = 1000 // Nesting limit for functions, `source` and `eval`.
/** The memory that a script's syntax tree uses for each byte of source. */
const astBytesPerSourceByte = 16

export class Interpreter {
  readonly process: Process
  readonly dialect: Dialect
  readonly variables: Variables
  readonly functions: Map<string, FunctionDefinition & { readonly isExported?: boolean }>
  readonly aliases: Map<string, string>
  /** The `set -o` and `shopt` options that are enabled. */
  readonly options: Set<string>
  /** The trap commands, keyed by signal name, `EXIT` or `ERR`. */
  readonly traps = new Map<string, string>()
  readonly jobs: JobTable
  /** Signals whose traps have not run yet. */
  readonly pendingSignals = new Set<string>()
  /** The open file descriptors of process substitutions such as `<(...)`. */
  readonly pipeFds: number[] = []
  /** The value of `$$`, which a subshell inherits. */
  readonly pid: number
  name = 'sh'
  args: readonly string[] = []
  status = 0
  /** The exit code of the last `$(...)` in the current command. */
  substitutionStatus = 0
  line = 0
  command = ''
  isInteractive = false
  /** Greater than zero while a command runs as a condition, where `set -e` and the ERR trap do not apply. */
  conditionDepth = 0
  loopDepth = 0
  /** The number of active function calls and sourced files, from which `return` can exit. */
  callDepth = 0
  traceDepth = 1
  startedMs: number
  /** The directory stack of `pushd`. */
  directoryStack: readonly string[] = []
  /** The position of `getopts` within an argument that combines several options. */
  getoptsPosition = { index: 1, at: 1 }
  #depth = 0
  #isInTrap = false

  constructor(process: Process, dialect: Dialect, parent?: Interpreter) {
    this.process = process
    this.dialect = dialect
    this.variables = new Variables(process, parent?.variables)
    this.functions = new Map(parent?.functions)
    this.aliases = new Map(parent?.aliases)
    this.options = new Set(parent?.options)
    this.jobs = parent?.jobs.copy() ?? new JobTable()
    this.pid = parent?.pid ?? process.pid
    this.startedMs = parent?.startedMs ?? process.host.clusterMs()
    if (parent === undefined) return
    const { name, args, status, line, conditionDepth, callDepth, traceDepth, directoryStack } = parent
    Object.assign(this, { name, args, status, line, conditionDepth, callDepth, traceDepth, directoryStack })
    this.#depth = parent.#depth
    const errTrap = parent.traps.get('ERR')
    if (errTrap !== undefined && this.options.has('errtrace')) this.traps.set('ERR', errTrap)
  }

  // Values ---------------------------------------------------------------------------------------------

  get separators(): string {
    return this.variables.get('IFS') ?? ' \t\n'
  }

  /** Returns the value of a variable, a positional parameter or a special parameter. */
  parameter(name: string): string | undefined {
    if (/^\d/.test(name)) return name === '0' ? this.name : this.args[Number(name) - 1]
    return this.variables.get(name) ?? specialParameterValue(this, name)
  }

  /** Evaluates a subscript to the key of an array element. */
  keyOf(name: string, subscript: string | undefined): string {
    if (subscript === undefined) return '0'
    const variable = this.variables.find(name)
    if (variable?.flags.includes('A')) return subscript
    const index = this.calculate(subscript)
    return String(index < 0n ? index + BigInt(variable?.nextIndex ?? 0) : index)
  }

  assign(name: string, value: string, key = '0', appends = false): void {
    if (this.dialect === 'bash' && name === 'SECONDS')
      this.startedMs = this.process.host.clusterMs() - (Number(value) || 0) * 1000
    if (name === 'RANDOM' || (this.dialect === 'bash' && name === 'SECONDS')) return
    const variable = this.variables.writable(name)
    const before = appends ? (variable.values.get(key) ?? '') : ''
    this.variables.put(
      variable,
      key,
      variable.flags.includes('i') ? String(this.calculate(before) + this.calculate(value)) : before + value
    )
    if (key !== '0' && !/[aA]/.test(variable.flags)) variable.flags += 'a'
    if (this.options.has('allexport') && !variable.flags.includes('x')) variable.flags += 'x'
  }

  calculate(expression: string): bigint {
    return evaluateArithmetic(expression, {
      get: (name, index) => {
        const value = index === undefined ? this.parameter(name) : this.variables.get(name, this.keyOf(name, index))
        if (value === undefined && index === undefined && this.dialect === 'bash' && this.options.has('nounset'))
          throw new ScriptError(`${name}: unbound variable`)
        return value ?? ''
      },
      set: (name, index, value) => this.assign(name, value, this.keyOf(name, index))
    })
  }

  printError(message: string): Promise<void> {
    const isNumbered = !this.isInteractive && (this.dialect === 'bash' || this.options.has('file'))
    return this.process.warn(`${this.name}: ${isNumbered ? `line ${this.line}: ` : ''}${message}\n`)
  }

  // Scripts --------------------------------------------------------------------------------------------

  /** Runs the shell's main body and then its EXIT trap. Returns the exit code. */
  async main(body: () => Promise<number>): Promise<number> {
    const exitCodeOf = async (work: () => Promise<number>): Promise<number> => {
      try {
        return await work()
      } catch (error) {
        if (error instanceof ExitJump || error instanceof ReturnJump) return error.code
        return error instanceof LoopJump ? 0 : this.reportError(error)
      }
    }
    this.status = await exitCodeOf(body)
    const exitTrap = this.traps.get('EXIT')
    this.traps.delete('EXIT')
    return exitTrap === undefined ? this.status : exitCodeOf(() => this.runTrap(exitTrap).then(() => this.status))
  }

  /** Prints an error that the script caused, and returns the exit code for it. Other kinds of error are rethrown. */
  async reportError(error: unknown): Promise<number> {
    if (!(error instanceof ScriptSyntaxError || error instanceof ScriptError || error instanceof ProgramError))
      throw error
    if (error instanceof ScriptSyntaxError) this.line = error.line
    await this.printError(error.message)
    return error instanceof ProgramError
      ? error.exitCode
      : error instanceof ScriptError && this.dialect === 'bash'
        ? 1
        : 2
  }

  /** `isLast` means that the shell exits afterwards, so the last command may replace the shell's process. */
  runText(text: string, firstLine = 1, isLast = false): Promise<number> {
    return this.runNested(text.length * astBytesPerSourceByte, async () => {
      const parser = new ScriptParser(text, this.dialect, firstLine)
      let code = 0
      for (let list = parser.next(); list !== undefined; list = parser.next())
        code = await this.runLine(list, isLast && parser.isAtEnd)
      return code
    })
  }

  async runLine(list: StatementList, isLast = false): Promise<number> {
    if (this.options.has('noexec')) return 0
    if (this.options.has('verbose')) await this.process.warn(`${list.map(({ source }) => source).join('; ')}\n`)
    try {
      return await (isLast && list.length === 1 ? this.runLast(list) : this.run(list))
    } catch (error) {
      if (
        !(error instanceof ScriptError && error.abortsLineOnly) ||
        this.dialect === 'ash' ||
        this.options.has('errexit') ||
        this.callDepth > 0
      )
        throw error
      this.status = await this.reportError(error)
      return this.status
    }
  }

  /**
   * Runs `work` one nesting level deeper. It enforces the recursion limit, and charges `bytes` of memory for the
   * duration.
   */
  async runNested<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    if (this.#depth >= depthMax) throw new ScriptError(`maximum nesting level exceeded (${depthMax})`)
    this.#depth++
    try {
      this.process.chargeMemory(bytes)
      return await work()
    } finally {
      this.#depth--
      this.process.chargeMemory(-bytes)
    }
  }

  /** Starts a child that is a copy of this shell. */
  subshell(body: (shell: Interpreter) => Promise<number>, prepare?: (child: Process) => void): Process {
    this.throwIfInterrupted()
    const child = this.process.fork()
    prepare?.(child)
    const shell = new Interpreter(child, this.dialect, this)
    return child.start(() => shell.main(() => body(shell)))
  }

  // Lists ----------------------------------------------------------------------------------------------

  async run(list: StatementList): Promise<number> {
    let code = 0
    for (const statement of list)
      code = statement.isBackground ? this.#startJob(statement) : await this.#runStatement(statement)
    return code
  }

  /**
   * Runs the shell's final commands. A single program replaces the shell's process, so it keeps the PID and receives
   * its signals.
   */
  runLast(list: StatementList): Promise<number> {
    const [statement] = list
    const [pipeline] = statement?.pipelines ?? []
    const [command] = pipeline?.commands ?? []
    const isSingle = list.length === 1 && statement?.pipelines.length === 1 && pipeline?.commands.length === 1
    const isPlain =
      isSingle && !statement.isBackground && !pipeline.isNegated && !pipeline.isTimed && this.traps.size === 0
    return isPlain && command !== undefined ? this.runCommand(command, true) : this.run(list)
  }

  /** Runs commands as a condition, so that their failure does not trigger `set -e` or the ERR trap. */
  async runAsCondition(work: () => Promise<number>): Promise<number> {
    this.conditionDepth++
    try {
      return await work()
    } finally {
      this.conditionDepth--
    }
  }

  #startJob(statement: Statement): number {
    const job = this.subshell(
      shell => shell.runLast([{ ...statement, isBackground: false }]),
      child => {
        child.setFile(0, nullStream())
        for (const signal of ['INT', 'QUIT']) child.handlers.set(signal, 'ignore')
      }
    )
    this.jobs.add(job, statement.source)
    this.status = 0
    return 0
  }

  async #runStatement({ pipelines }: Statement): Promise<number> {
    for (const [at, pipeline] of pipelines.entries()) {
      if (pipeline.precedingOperator !== undefined && (pipeline.precedingOperator === '&&') !== (this.status === 0))
        continue
      const isTested = at < pipelines.length - 1 || pipeline.isNegated
      const code = await (isTested
        ? this.runAsCondition(() => this.#runPipeline(pipeline))
        : this.#runPipeline(pipeline))
      this.status = pipeline.isNegated ? Number(code === 0) : code
      if (this.pendingSignals.size > 0) await this.runPendingTraps()
      if (!isTested && hasOwnExitCode(pipeline)) await this.checkStatus(code)
    }
    return this.status
  }

  /** If a command has failed outside a condition, runs the ERR trap and applies `set -e`. */
  async checkStatus(code: number): Promise<number> {
    if (code === 0 || this.conditionDepth > 0) return code
    const errTrap = this.traps.get('ERR')
    this.status = code
    if (errTrap !== undefined && !this.#isInTrap) await this.runTrap(errTrap)
    if (this.options.has('errexit')) throw new ExitJump(code)
    return code
  }

  async #runPipeline({ commands, isTimed }: Pipeline): Promise<number> {
    const startedMs = isTimed ? this.process.host.clusterMs() : 0
    const codes =
      commands.length === 1 ? [await this.runCommand(commands[0] as Command)] : await this.#runStages(commands)
    if (this.dialect === 'bash' && hasOwnExitCode({ commands }))
      this.variables.setArray('PIPESTATUS', codes.map(String))
    if (isTimed) {
      const seconds = (this.process.host.clusterMs() - startedMs) / 1000
      await this.process.warn(
        `\nreal\t${Math.floor(seconds / 60)}m${(seconds % 60).toFixed(3)}s\nuser\t0m0.000s\nsys\t0m0.000s\n`
      )
    }
    return (this.options.has('pipefail') ? codes.findLast(code => code !== 0) : codes.at(-1)) ?? 0
  }

  async #runStages(commands: readonly Command[]): Promise<number[]> {
    let input: Stream | undefined
    const stages: Process[] = []
    try {
      for (const [at, command] of commands.entries()) {
        const pipe = at < commands.length - 1 ? new Pipe() : undefined
        const prepare = (child: Process): void => {
          if (input !== undefined) child.setFile(0, input)
          if (pipe !== undefined) child.setFile(1, pipe.writer())
        }
        stages.push(this.subshell(shell => shell.runCommand(command, true), prepare))
        input?.release()
        input = pipe?.reader().retain()
      }
    } finally {
      input?.release()
    }
    return this.process.wait(Promise.all(stages.map(stage => stage.exited)))
  }

  async runCommand(command: Command, isLast = false): Promise<number> {
    await this.process.yieldCpu()
    if (this.pendingSignals.size > 0) await this.runPendingTraps()
    this.line = command.line
    const pipesBefore = this.pipeFds.length
    try {
      if (command.kind === 'simple') return await runSimple(this, command, isLast)
      const failed = (): Promise<number> =>
        this.dialect === 'ash' || hasOwnExitCode({ commands: [command] }) ? Promise.resolve(1) : this.checkStatus(1)
      return await withRedirections(this, command.redirections, () => runCompound(this, command, isLast), { failed })
    } finally {
      for (const fd of this.pipeFds.splice(pipesBefore)) this.process.setFile(fd, undefined)
    }
  }

  // Traps ----------------------------------------------------------------------------------------------

  /** Sets a trap, or restores the signal's default action if `code` is undefined. */
  setTrap(signal: string, code: string | undefined): void {
    if (code === undefined) this.traps.delete(signal)
    else this.traps.set(signal, code)
    if (code === '') this.process.handlers.set(signal, 'ignore')
    else this.process.handlers.delete(signal)
    // An interactive shell survives Ctrl-C, and bash runs the EXIT trap even when a signal terminates it.
    const hasExitTrap = this.dialect === 'bash' && this.traps.has('EXIT')
    for (const name of new Set([signal, 'HUP', 'INT', 'TERM'])) {
      if (this.process.handlers.get(name) === 'ignore') continue
      if (this.traps.has(name) || (this.isInteractive && name === 'INT'))
        this.process.handlers.set(name, () => this.#queueSignal(name))
      else if (hasExitTrap && name !== signal) this.process.handlers.set(name, () => this.#exitOnSignal(name))
      else this.process.handlers.delete(name)
    }
  }

  async runPendingTraps(): Promise<void> {
    if (this.#isInTrap) return
    for (const signal of this.pendingSignals) {
      this.pendingSignals.delete(signal)
      const code = this.traps.get(signal)
      if (code !== undefined) await this.runTrap(code)
      else if (signal === 'INT') throw new Interrupt()
    }
  }

  /** Prevents a child from starting after Ctrl-C, because it would miss the signal. */
  throwIfInterrupted(): void {
    if (!this.traps.has('INT') && this.pendingSignals.delete('INT')) throw new Interrupt()
  }

  async runTrap(code: string): Promise<void> {
    const { status, conditionDepth, command } = this
    const wasInTrap = this.#isInTrap
    this.#isInTrap = true
    this.conditionDepth = 0
    try {
      await this.runText(code, this.line)
    } finally {
      this.#isInTrap = wasInTrap
      Object.assign(this, { status, conditionDepth, command })
    }
  }

  get isInTrap(): boolean {
    return this.#isInTrap
  }

  #queueSignal(signal: string): void {
    this.pendingSignals.add(signal)
    this.jobs.changed.notify()
  }

  /** The shell may be in the middle of a command, so a subshell runs the EXIT trap. */
  #exitOnSignal(signal: string): void {
    const code = this.traps.get('EXIT') ?? ''
    this.setTrap('EXIT', undefined)
    const die = (): void => this.process.kill(signal)
    try {
      void this.subshell(shell => shell.runText(code)).exited.then(die)
    } catch {
      die()
    }
  }
}

/**
 * Returns whether a pipeline produces its own exit code. A group or a loop passes on the code of an inner command,
 * which has already been checked.
 */
const hasOwnExitCode = ({ commands }: Pick<Pipeline, 'commands'>): boolean =>
  commands.length > 1 || ['simple', 'subshell', 'test', 'arithmetic'].includes(commands[0]?.kind ?? '')

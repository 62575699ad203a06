// An interpreter is one shell or subshell. It holds the variables, functions, options and traps, and runs lists and
// pipelines.
//
// Pipeline stages and background jobs are processes that run concurrently. Traps run between commands.

import { Failure } from '../system/failures.js'
import type { Process } from '../system/process.js'
import { nullStream, Pipe, type Stream } from '../system/streams.js'
import { evaluate } from './arithmetic.js'
import { runCompound } from './compound-commands.js'
import { computedValue } from './computed-values.js'
import { Jobs } from './jobs.js'
import { Exit, Interrupt, LoopJump, Return, ScriptError } from './jumps.js'
import { Parser } from './parser.js'
import { redirected } from './redirections.js'
import { runSimple } from './simple-commands.js'
import {
  type Command,
  type Dialect,
  type FunctionDefinition,
  type List,
  type Pipeline,
  ScriptSyntaxError,
  type Statement
} from './syntax.js'
import { Variables } from './variables.js'

const depthMax = 1000 // Nesting limit for functions, `source` and `eval`.
/** The memory that a script's syntax tree uses for each byte of source. */
const treeBytes = 16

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
  readonly jobs: Jobs
  /** Signals whose traps have not run yet. */
  readonly pending = new Set<string>()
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
  testing = 0
  loops = 0
  /** The number of active function calls and sourced files, from which `return` can exit. */
  calls = 0
  traceDepth = 1
  startedMs: number
  /** The directory stack of `pushd`. */
  directories: readonly string[] = []
  /** The position of `getopts` within an argument that combines several options. */
  optionPlace = { index: 1, at: 1 }
  #depth = 0
  #isInTrap = false

  constructor(process: Process, dialect: Dialect, parent?: Interpreter) {
    this.process = process
    this.dialect = dialect
    this.variables = new Variables(process, parent?.variables)
    this.functions = new Map(parent?.functions)
    this.aliases = new Map(parent?.aliases)
    this.options = new Set(parent?.options)
    this.jobs = parent?.jobs.copy() ?? new Jobs()
    this.pid = parent?.pid ?? process.pid
    this.startedMs = parent?.startedMs ?? process.host.clusterMs()
    if (parent === undefined) return
    const { name, args, status, line, testing, calls, traceDepth, directories } = parent
    Object.assign(this, { name, args, status, line, testing, calls, traceDepth, directories })
    this.#depth = parent.#depth
    const onError = parent.traps.get('ERR')
    if (onError !== undefined && this.options.has('errtrace')) this.traps.set('ERR', onError)
  }

  // Values ---------------------------------------------------------------------------------------------

  get separators(): string {
    return this.variables.get('IFS') ?? ' \t\n'
  }

  /** Returns the value of a variable, a positional parameter or a special parameter. */
  parameter(name: string): string | undefined {
    if (/^\d/.test(name)) return name === '0' ? this.name : this.args[Number(name) - 1]
    return this.variables.get(name) ?? computedValue(this, name)
  }

  /** Evaluates a subscript to the key of an array element. */
  keyOf(name: string, subscript: string | undefined): string {
    if (subscript === undefined) return '0'
    const variable = this.variables.find(name)
    if (variable?.flags.includes('A')) return subscript
    const index = this.calculate(subscript)
    return String(index < 0n ? index + BigInt(variable?.end ?? 0) : index)
  }

  assign(name: string, value: string, key = '0', appends = false): void {
    if (this.dialect === 'bash' && name === 'SECONDS') this.startedMs = this.process.host.clusterMs() - (Number(value) || 0) * 1000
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
    return evaluate(expression, {
      get: (name, index) => {
        const value = index === undefined ? this.parameter(name) : this.variables.get(name, this.keyOf(name, index))
        if (value === undefined && index === undefined && this.dialect === 'bash' && this.options.has('nounset'))
          throw new ScriptError(`${name}: unbound variable`)
        return value ?? ''
      },
      set: (name, index, value) => this.assign(name, value, this.keyOf(name, index))
    })
  }

  complain(message: string): Promise<void> {
    const isNumbered = !this.isInteractive && (this.dialect === 'bash' || this.options.has('file'))
    return this.process.warn(`${this.name}: ${isNumbered ? `line ${this.line}: ` : ''}${message}\n`)
  }

  // Scripts --------------------------------------------------------------------------------------------

  /** Runs the shell's main body and then its EXIT trap. Returns the exit code. */
  async main(body: () => Promise<number>): Promise<number> {
    const ended = async (work: () => Promise<number>): Promise<number> => {
      try {
        return await work()
      } catch (error) {
        if (error instanceof Exit || error instanceof Return) return error.code
        return error instanceof LoopJump ? 0 : this.reportError(error)
      }
    }
    this.status = await ended(body)
    const atExit = this.traps.get('EXIT')
    this.traps.delete('EXIT')
    return atExit === undefined ? this.status : ended(() => this.runTrap(atExit).then(() => this.status))
  }

  /** Prints an error in the script and returns the exit code for it. Other kinds of error are rethrown. */
  async reportError(error: unknown): Promise<number> {
    if (!(error instanceof ScriptSyntaxError || error instanceof ScriptError || error instanceof Failure)) throw error
    if (error instanceof ScriptSyntaxError) this.line = error.line
    await this.complain(error.message)
    return error instanceof Failure ? error.exitCode : error instanceof ScriptError && this.dialect === 'bash' ? 1 : 2
  }

  /** `isLast` means that the shell exits afterwards, so the last command may replace the shell's process. */
  runText(text: string, firstLine = 1, isLast = false): Promise<number> {
    return this.deeper(text.length * treeBytes, async () => {
      const parser = new Parser(text, this.dialect, firstLine)
      let code = 0
      for (let list = parser.next(); list !== undefined; list = parser.next()) code = await this.runLine(list, isLast && parser.isOver)
      return code
    })
  }

  async runLine(list: List, isLast = false): Promise<number> {
    if (this.options.has('noexec')) return 0
    if (this.options.has('verbose')) await this.process.warn(`${list.map(({ source }) => source).join('; ')}\n`)
    try {
      return await (isLast && list.length === 1 ? this.runLast(list) : this.run(list))
    } catch (error) {
      if (!(error instanceof ScriptError && error.endsLine) || this.dialect === 'ash' || this.options.has('errexit') || this.calls > 0)
        throw error
      this.status = await this.reportError(error)
      return this.status
    }
  }

  /** Runs `work` one nesting level deeper. It enforces the recursion limit, and charges `bytes` of memory for the duration. */
  async deeper<T>(bytes: number, work: () => Promise<T>): Promise<T> {
    if (this.#depth >= depthMax) throw new ScriptError(`maximum nesting level exceeded (${depthMax})`)
    this.#depth++
    try {
      this.process.charge(bytes)
      return await work()
    } finally {
      this.#depth--
      this.process.charge(-bytes)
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

  async run(list: List): Promise<number> {
    let code = 0
    for (const statement of list) code = statement.isBackground ? this.#startJob(statement) : await this.#runStatement(statement)
    return code
  }

  /** Runs the shell's final commands. A single program replaces the shell's process, so it keeps the PID and receives its signals. */
  runLast(list: List): Promise<number> {
    const [statement] = list
    const [pipeline] = statement?.pipelines ?? []
    const [command] = pipeline?.commands ?? []
    const isSingle = list.length === 1 && statement?.pipelines.length === 1 && pipeline?.commands.length === 1
    const isPlain = isSingle && !statement.isBackground && !pipeline.isNegated && !pipeline.isTimed && this.traps.size === 0
    return isPlain && command !== undefined ? this.runCommand(command, true) : this.run(list)
  }

  /** Runs commands as a condition, so that their failure does not trigger `set -e` or the ERR trap. */
  async tested(work: () => Promise<number>): Promise<number> {
    this.testing++
    try {
      return await work()
    } finally {
      this.testing--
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
      if (pipeline.after !== undefined && (pipeline.after === '&&') !== (this.status === 0)) continue
      const isTested = at < pipelines.length - 1 || pipeline.isNegated
      const code = await (isTested ? this.tested(() => this.#runPipeline(pipeline)) : this.#runPipeline(pipeline))
      this.status = pipeline.isNegated ? Number(code === 0) : code
      if (this.pending.size > 0) await this.runPendingTraps()
      if (!isTested && decides(pipeline)) await this.checkStatus(code)
    }
    return this.status
  }

  /** If a command has failed, runs the ERR trap and applies `set -e`. */
  async checkStatus(code: number): Promise<number> {
    if (code === 0 || this.testing > 0) return code
    const onError = this.traps.get('ERR')
    this.status = code
    if (onError !== undefined && !this.#isInTrap) await this.runTrap(onError)
    if (this.options.has('errexit')) throw new Exit(code)
    return code
  }

  async #runPipeline({ commands, isTimed }: Pipeline): Promise<number> {
    const startedMs = isTimed ? this.process.host.clusterMs() : 0
    const codes = commands.length === 1 ? [await this.runCommand(commands[0] as Command)] : await this.#runStages(commands)
    if (this.dialect === 'bash' && decides({ commands })) this.variables.setArray('PIPESTATUS', codes.map(String))
    if (isTimed) {
      const seconds = (this.process.host.clusterMs() - startedMs) / 1000
      await this.process.warn(`\nreal\t${Math.floor(seconds / 60)}m${(seconds % 60).toFixed(3)}s\nuser\t0m0.000s\nsys\t0m0.000s\n`)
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
        input = pipe?.reader().hold()
      }
    } finally {
      input?.release()
    }
    return this.process.wait(Promise.all(stages.map(stage => stage.exited)))
  }

  async runCommand(command: Command, isLast = false): Promise<number> {
    await this.process.breathe()
    if (this.pending.size > 0) await this.runPendingTraps()
    this.line = command.line
    const pipesBefore = this.pipeFds.length
    try {
      if (command.kind === 'simple') return await runSimple(this, command, isLast)
      const failed = (): Promise<number> =>
        this.dialect === 'ash' || decides({ commands: [command] }) ? Promise.resolve(1) : this.checkStatus(1)
      return await redirected(this, command.redirections, () => runCompound(this, command, isLast), { failed })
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
    const hasLastWords = this.dialect === 'bash' && this.traps.has('EXIT')
    for (const name of new Set([signal, 'HUP', 'INT', 'TERM'])) {
      if (this.process.handlers.get(name) === 'ignore') continue
      if (this.traps.has(name) || (this.isInteractive && name === 'INT')) this.process.handlers.set(name, () => this.#received(name))
      else if (hasLastWords && name !== signal) this.process.handlers.set(name, () => this.#dieOf(name))
      else this.process.handlers.delete(name)
    }
  }

  async runPendingTraps(): Promise<void> {
    if (this.#isInTrap) return
    for (const signal of this.pending) {
      this.pending.delete(signal)
      const code = this.traps.get(signal)
      if (code !== undefined) await this.runTrap(code)
      else if (signal === 'INT') throw new Interrupt()
    }
  }

  /** Prevents a child from starting after Ctrl-C, because it would miss the signal. */
  throwIfInterrupted(): void {
    if (!this.traps.has('INT') && this.pending.delete('INT')) throw new Interrupt()
  }

  async runTrap(code: string): Promise<void> {
    const { status, testing, command } = this
    const wasInTrap = this.#isInTrap
    this.#isInTrap = true
    this.testing = 0
    try {
      await this.runText(code, this.line)
    } finally {
      this.#isInTrap = wasInTrap
      Object.assign(this, { status, testing, command })
    }
  }

  get isInTrap(): boolean {
    return this.#isInTrap
  }

  #received(signal: string): void {
    this.pending.add(signal)
    this.jobs.changed.notify()
  }

  /** The shell may be in the middle of a command, so a subshell runs the EXIT trap. */
  #dieOf(signal: string): void {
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
const decides = ({ commands }: Pick<Pipeline, 'commands'>): boolean =>
  commands.length > 1 || ['simple', 'subshell', 'test', 'arithmetic'].includes(commands[0]?.kind ?? '')

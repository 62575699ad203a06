// The Node.js implementation of the shell port. The host runs one such actor for each owner. The protocol is in
// lib/containers/shell/protocol.ts.
//
// The subfolders hold the processes and streams (system/), the interpreter (language/) and the programs (programs/).
// Volumes belong to the thread rather than to an owner, because the containers of one pod can have different owners.

import type { HttpStreamsProtocol } from '../../../io/http/index.js'
import { hasOwnNetwork, Network } from '../../../io/network/index.js'
import type { ExecResult, TalkEnd } from '../../../kubernetes/kubelet/index.js'
import {
  type AnyActor,
  ask,
  type Context,
  type Flow,
  type Later,
  machineOf,
  type Outcome,
  type Ref,
  type Refusal,
  refuse
} from '../../../runtime/actor/index.js'
import { type PortLoader, type PortServices, scratchIn } from '../../../runtime/threads/index.js'
import { newRoot, podsFolderOf, provideSubPath, type RunFiles, ShellVolumes, volumeFolders } from '../../filesystem/index.js'
import {
  type CalledProgram,
  lastWordsBytesMax,
  type ProgramCall,
  type ProgramEnd,
  type ShellEntry,
  type ShellExec,
  type ShellExit,
  type ShellOwner,
  type ShellProtocol,
  type ShellRun,
  type ShellSignal,
  type ShellWrite
} from '../index.js'
import { notFound, runToEnd, ShellCommand } from './command.js'
import { lookAt, readFrom, readVolumeFile, writeTo } from './file-access.js'
import { PipeInput } from './input.js'
import { Output } from './output.js'
import { OwnerAsks } from './owner-asks.js'
import { Sleeps } from './sleeps.js'
import { ProcessTable, type ProgramResult } from './system/process-table.js'
import type { AskClient, ShellTalk } from './talk.js'
import { ShellTalks, type TalksHost } from './talks.js'
import { ShellTerminal } from './terminal/terminal.js'

const runsMax = 512
const resolveTimeoutMs = 5000
const talkMsMax = 2 ** 31 - 1 // A terminal session can stay idle for days.
const lookerBytesMax = 4 << 20 // An attached client that falls further behind than this is dropped.
const mailboxMax = 1 << 18 // No message may be lost. The actual depth is bounded by the number of runs and their pending requests.

/** The interpreter and its programs are loaded when a container first runs something. */
const loadPrograms = async () => (await import('./program-table.js')).programs

export const loadShell: PortLoader = async () => services => {
  let machine = ''
  const volumes = new ShellVolumes({
    nowMs: () => services.clusterMsOf(machine),
    hasRealContainers: hasOwnNetwork(),
    folders: () => volumeFolders(services.dataDir, machine),
    podsFolder: () => podsFolderOf(services.dataDir, machine),
    log: (event, fields) => services.log(`${machine}/volumes`, event, fields)
  })
  return (owner, post) => {
    machine = machineOf(owner)
    return shellActor(new Shell(services, owner, post, volumes), owner, scratchIn(services.dataDir))
  }
}

/** The messages that the port sends to itself. */
interface Notices {
  worked(work: { readonly id: number; readonly outcome: unknown }): void
  wrote(output: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  ended(exit: ShellExit): void
  called(call: Parameters<ShellOwner['shellProgram']>[0]): void
  gaveUp(call: ProgramCall): void
  /** A script has begun to sleep. Traces show this name. */
  napping(sleeper: { readonly id: number; readonly delayMs: number }): void
  asked(question: {
    readonly id: number
    readonly to: string
    readonly type: string
    readonly body: object
    readonly timeoutMs: number
  }): void
  talked(end: { readonly id: number; readonly outcome: TalkEnd | Refusal }): void
}

type Handlers = {
  [K in keyof ShellProtocol]: (ctx: Context<Notices>, state: undefined, ...body: Parameters<ShellProtocol[K]>) => unknown
}
type NoticeHandlers = { [K in keyof Notices]: (ctx: Context<Notices>, state: undefined, ...body: Parameters<Notices[K]>) => unknown }

const nothing = (): undefined => undefined
const unfit = (fault: string | undefined): Refusal | undefined => (fault === undefined ? undefined : refuse('unfit', fault))

function shellActor(shell: Shell, owner: string, scratch: string): AnyActor {
  const to = owner as Ref<ShellOwner>
  const talks = new ShellTalks(shell)
  const on: Handlers & NoticeHandlers = {
    volume: (ctx, _, volume) => shell.begin(ctx, shell.volumes.set(volume).then(nothing)),
    openVolume: (ctx, _, volume) => shell.begin(ctx, shell.volumes.open(volume)),
    directoryOf: (ctx, _, { volume, confinesLinks }) => shell.begin(ctx, shell.volumes.directoryOf(volume, confinesLinks, scratch)),
    removeVolume: (ctx, _, { name }) => shell.begin(ctx, shell.volumes.remove(name)),
    provide: (ctx, _, place) => shell.begin(ctx, shell.volumes.provide(place).then(unfit)),
    provideSubPath: (ctx, _, place) => shell.begin(ctx, provideSubPath(shell.volumes, place)),
    readVolumeFile: (ctx, _, file) => shell.begin(ctx, readVolumeFile(shell.volumes, file)),
    measure: (_, __, { names }) => Object.fromEntries(names.map(name => [name, shell.volumes.get(name)?.tree.bytes ?? 0])),
    run: (ctx, _, run) => shell.reserve(run) ?? shell.begin(ctx, shell.run(run)),
    exec: (ctx, _, command) =>
      shell.has(command.id) ? shell.begin(ctx, shell.exec(command)) : refuse('not found', `no run ${command.id}`),
    converse: (ctx, _, talk) => talks.begin(ctx, talk),
    signal: (_, __, { id, signal }) => shell.signal(id, signal),
    setPaused: (_, __, { isPaused }) => shell.setPaused(isPaused),
    readFile: (ctx, _, { id, path }) => shell.begin(ctx, readFrom(shell.filesOf(id)?.asRoot, path)),
    written: (_, __, { id }) => shell.filesOf(id)?.own.writtenBytes ?? 0,
    look: (ctx, _, { id, path }) => shell.begin(ctx, shell.look(id, path)),
    write: (ctx, _, file) => shell.begin(ctx, shell.write(file)),
    programEnded: (_, __, end) => shell.programEnded(end),
    knows: (ctx, _, { name }) =>
      shell.begin(
        ctx,
        loadPrograms().then(programs => programs.has(name.slice(name.lastIndexOf('/') + 1)))
      ),
    worked: (ctx, _, { id, outcome }) => shell.worked(ctx, id, outcome),
    wrote: (ctx, _, output) => ctx.tell(to, 'shellOutput', output),
    ended: (ctx, _, exit) => ctx.tell(to, 'shellExit', exit),
    called: (ctx, _, call) => ctx.tell(to, 'shellProgram', call),
    gaveUp: (ctx, _, call) => ctx.tell(to, 'shellProgramStopped', call),
    napping: (ctx, _, { id, delayMs }) => shell.sleeps.begin(ctx, id, delayMs),
    talked: (_, __, { id, outcome }) => talks.ended(id, outcome),
    *asked(_, __, { id, to: other, type, body, timeoutMs }): Flow<void> {
      shell.answered(id, yield* ask(other as Ref<HttpStreamsProtocol>, timeoutMs, type as 'say', body as never))
    }
  }
  return {
    name: 'shell',
    init: () => undefined,
    on: on as AnyActor['on'],
    sink: (_ctx, _state, sink, event) => (event === 'closed' ? talks.hangUp(sink) : undefined),
    stopping: () => shell.close(),
    mailboxMax
  }
}

interface Entry {
  process: ShellCommand | undefined
  files: RunFiles | undefined
  table: ProcessTable | undefined
  readonly run: ShellRun
  readonly output: Output
  readonly lookers: Map<ShellTalk, (code: number) => void>
}

class Shell implements TalksHost {
  readonly volumes: ShellVolumes
  readonly #services: PortServices
  readonly #owner: string
  readonly #network: Network
  readonly #post: <K extends keyof Notices & string>(type: K, body: Parameters<Notices[K]>[0]) => void
  readonly #runs = new Map<number, Entry>()
  readonly #works = new Map<number, Later<unknown>>()
  readonly sleeps: Sleeps
  readonly #questions = new Map<number, { resolve(answer: unknown): void; reject(error: Error): void }>()
  readonly #calls = new Map<number, (result: ProgramResult) => void>() // Pending calls from runs to programs that the owner implements.
  #idLast = 0
  #closed = false
  #resumed: Promise<void> | undefined // Set only while the runs are paused.
  #resume = (): void => undefined

  constructor(services: PortServices, owner: string, post: (type: string, body: unknown) => void, volumes: ShellVolumes) {
    this.#services = services
    this.#owner = owner
    this.#network = new Network(services)
    this.volumes = volumes
    this.#post = post
    this.sleeps = new Sleeps(sleeper => this.#post('napping', sleeper))
  }

  // Requests ----------------------------------------------------------------------------------------

  begin(ctx: Context<Notices>, work: Promise<unknown>): undefined {
    const id = ++this.#idLast
    this.#works.set(id, (ctx as unknown as { defer(): Later<unknown> }).defer())
    const settle = (outcome: unknown): void => {
      if (!this.#closed) this.#post('worked', { id, outcome })
    }
    work.then(settle, error => settle(refuse('failed', error instanceof Error ? error.message : String(error))))
    return undefined
  }

  worked(ctx: Context<Notices>, id: number, outcome: unknown): void {
    const later = this.#works.get(id)
    this.#works.delete(id)
    if (later !== undefined) ctx.answer(later, outcome)
  }

  /** Validates a run and reserves its ID. Returns a rejection if the run cannot be started. */
  reserve(run: ShellRun): Refusal | undefined {
    const { id, argv, mounts = [] } = run
    if (argv.length === 0) return refuse('invalid', 'no command')
    if (this.#runs.has(id)) return refuse('exists', `run ${id}`)
    if (this.#runs.size >= runsMax) return refuse('overloaded', `${runsMax} runs`)
    const missing = mounts.find(({ volume }) => this.volumes.get(volume) === undefined)
    if (missing !== undefined) return refuse('not found', `no volume ${missing.volume}`)
    const output = new Output((stream, bytes) => this.#post('wrote', { id, stream, bytes }))
    this.#runs.set(id, { process: undefined, files: undefined, table: undefined, run, output, lookers: new Map() })
    return undefined
  }

  async run(run: ShellRun): Promise<undefined | Refusal> {
    const { id } = run
    const entry = this.#runs.get(id)
    if (entry === undefined) return refuse('not found', `run ${id}`)
    const programs = await loadPrograms()
    if (this.#closed) return refuse('down', 'the port closed')
    const clusterMs = (): number => this.#services.clusterMsOf(machineOf(this.#owner))
    entry.table = new ProcessTable({
      run,
      programs,
      owner: new OwnerAsks((type, body) => this.#asks(this.#owner, type, { id, ...body }, resolveTimeoutMs), run.seesOthers),
      network: this.#network,
      machine: machineOf(this.#owner),
      clusterMs,
      resumed: () => this.#resumed,
      sleep: (delayMs, signal) => this.sleeps.sleep(delayMs, signal),
      call: (program, signal) => this.#call(id, program, signal)
    })
    const commands = [...programs.keys(), ...(run.programs ?? [])]
    const files = newRoot(run, this.volumes, commands, clusterMs)
    const output = (stream: 'stdout' | 'stderr', bytes: Uint8Array): undefined => {
      entry.output.write(stream, bytes)
      for (const looker of entry.lookers.keys()) {
        if (looker.waitingBytes > lookerBytesMax) entry.lookers.delete(looker)
        else void looker.write(stream, bytes)
      }
    }
    const input = run.tty ? new ShellTerminal(text => output('stdout', Buffer.from(text))) : run.stdin ? new PipeInput() : undefined
    const exited = (exit: Omit<ShellExit, 'id'>): void => void this.#exited({ id, ...exit }, run, files.asRoot)
    entry.files = files
    entry.process = new ShellCommand(entry.table, files.fs, run.argv, { input, output, exited })
    const fault = await entry.process.start()
    if (fault === undefined) return undefined
    this.#runs.delete(id)
    return fault === notFound ? refuse('not found', `exec: ${JSON.stringify(run.argv[0])}: ${fault}`) : refuse('invalid', fault)
  }

  has(id: number): boolean {
    return this.#runs.get(id)?.process !== undefined
  }

  async exec(command: ShellExec): Promise<ExecResult | Refusal> {
    const entry = this.#runs.get(command.id)
    const { table, files } = entry ?? {}
    return table && files ? runToEnd(table, files.fs, command) : refuse('not found', `no run ${command.id}`)
  }

  // Exec and attach sessions

  processOf(run: number): ShellCommand | undefined {
    return this.#runs.get(run)?.process
  }

  beside(id: number, argv: readonly string[], talk: ShellTalk, exited: (code: number) => void): ShellCommand {
    const { table, files } = this.#runs.get(id) ?? {}
    if (table?.get(table.firstPid) === undefined || files === undefined) throw new Error('the container ended')
    const output = (stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> => talk.write(stream, bytes)
    return new ShellCommand(table, files.fs, argv, { input: talk.input, output, exited: ({ code }) => exited(code) })
  }

  lookOn(id: number, looker: ShellTalk, exited: (code: number) => void): () => void {
    const { lookers } = this.#runs.get(id) ?? {}
    lookers?.set(looker, exited)
    return () => lookers?.delete(looker)
  }

  askerOf(port: string): AskClient {
    return (type, body) => this.#asks(port, type, body, talkMsMax)
  }

  ended(id: number, outcome: TalkEnd | Refusal): void {
    if (!this.#closed) this.#post('talked', { id, outcome })
  }

  signal(id: number, signal: ShellSignal): boolean {
    const process = this.#runs.get(id)?.process
    process?.signal(signal)
    return process !== undefined
  }

  setPaused(isPaused: boolean): void {
    if (!isPaused) this.#resume()
    this.#resumed = isPaused ? (this.#resumed ?? new Promise(resolve => (this.#resume = resolve))) : undefined
  }

  filesOf(id: number): RunFiles | undefined {
    return this.#runs.get(id)?.files
  }

  async look(id: number, path: string): Promise<ShellEntry | Refusal> {
    const fs = this.#runs.get(id)?.files?.fs
    return fs === undefined ? refuse('not found', `no run ${id}`) : lookAt(fs, path)
  }

  async write(write: ShellWrite): Promise<undefined | Refusal> {
    const fs = this.#runs.get(write.id)?.files?.fs
    return fs === undefined ? refuse('not found', `no run ${write.id}`) : writeTo(fs, write)
  }

  close(): void {
    this.#closed = true
    for (const { process } of this.#runs.values()) process?.kill()
    this.sleeps.end()
    this.setPaused(false)
  }

  // Callbacks from runs

  async #exited(exit: ShellExit, { id, lastWordsPath }: ShellRun, fs: RunFiles['asRoot']): Promise<void> {
    if (this.#closed) return
    const entry = this.#runs.get(id)
    entry?.output.flush()
    for (const told of entry?.lookers.values() ?? []) told(exit.code)
    this.#runs.delete(id)
    const written = lastWordsPath === undefined ? undefined : await fs.readFileBuffer(lastWordsPath).catch(() => undefined)
    const lastWords = written?.slice(-lastWordsBytesMax)
    if (!this.#closed) this.#post('ended', { ...exit, ...(lastWords !== undefined && { lastWords }) })
  }

  #call(id: number, program: CalledProgram, signal: AbortSignal): Promise<ProgramResult> {
    return new Promise(resolve => {
      const call = ++this.#idLast
      const giveUp = (): void => {
        if (!this.#closed) this.#post('gaveUp', { id, call })
        this.programEnded({ id, call, code: 143 })
      }
      this.#calls.set(call, result => {
        signal.removeEventListener('abort', giveUp)
        resolve(result)
      })
      signal.addEventListener('abort', giveUp, { once: true })
      this.#runs.get(id)?.output.flush() // The program writes to the log directly, so flush earlier output to preserve the order.
      this.#post('called', { id, call, ...program })
      if (signal.aborted) giveUp() // The signal was aborted before the listener was added.
    })
  }

  programEnded({ call, code, stdout = '', stderr = '' }: ProgramEnd): void {
    const resolve = this.#calls.get(call)
    this.#calls.delete(call)
    resolve?.({ stdout, stderr, exitCode: code })
  }

  #asks(to: string, type: string, body: object, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = ++this.#idLast
      this.#questions.set(id, { resolve, reject })
      this.#post('asked', { id, to, type, body, timeoutMs })
    })
  }

  answered(id: number, outcome: Outcome<unknown>): void {
    const question = this.#questions.get(id)
    this.#questions.delete(id)
    if (outcome.ok) question?.resolve(outcome.value)
    else question?.reject(new Error(outcome.error.detail))
  }
}

// The Node.js implementation of the shell port. The host runs one such actor for each owner. The protocol is in
// lib/containers/shell/protocol.ts.
//
// The subfolders hold the processes and streams (system/), the interpreter (language/) and the programs (programs/).
// Volumes belong to the thread rather than to an owner, because the containers of one pod can have different owners.

import type { HttpStreamsProtocol } from '../../../io/http/index.js'
import { hasOwnNetwork, Network } from '../../../io/network/index.js'
import type { ExecResult, SessionResult } from '../../../kubernetes/kubelet/index.js'
import {
  type AnyActor,
  ask,
  type Context,
  type DeferredReply,
  type Flow,
  machineOf,
  type Outcome,
  type Ref,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { type PortLoader, type PortServices, scratchDirOf } from '../../../runtime/threads/index.js'
import {
  type ContainerFiles,
  createContainerRoot,
  podsFolderOf,
  prepareSubPath,
  ShellVolumes,
  volumeFolders
} from '../../filesystem/index.js'
import {
  type ProgramCall,
  type ProgramEnd,
  type ProgramInvocation,
  type ShellExec,
  type ShellExit,
  type ShellFileEntry,
  type ShellOwner,
  type ShellProtocol,
  type ShellRun,
  type ShellSignal,
  type ShellWrite,
  terminationMessageBytesMax
} from '../index.js'
import { PipeInput } from './client-stdin.js'
import { OwnerClient } from './dns-and-process-requests.js'
import type { AskClient, ClientSession } from './exec-client-session.js'
import { ExecSessions, type ExecSessionsHost } from './exec-sessions.js'
import { OutputBatcher } from './output-batching.js'
import { readEntry, readFileOrNull, readVolumeFile, writeRunFile } from './read-and-write-container-files.js'
import { executableNotFound, runToCompletion, ShellCommand } from './running-command.js'
import { SleepTimers } from './sleep-timers.js'
import { ProcessTable, type ProgramResult } from './system/process-table.js'
import { ShellTerminal } from './terminal/terminal.js'

const runsMax = 512
const resolveTimeoutMs = 5000
const sessionTimeoutMs = 2 ** 31 - 1 // A terminal session can stay idle for days.
const attachBacklogBytesMax = 4 << 20 // An attached client that falls further behind than this is dropped.
// No message may be lost. The actual depth is bounded by the number of runs and their pending requests.
const mailboxMax = 1 << 18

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
    return shellActor(new Shell(services, owner, post, volumes), owner, scratchDirOf(services.dataDir))
  }
}

/** The messages that the port sends to itself. */
interface InternalMessages {
  worked(work: { readonly id: number; readonly outcome: unknown }): void
  wrote(output: { readonly id: number; readonly stream: 'stdout' | 'stderr'; readonly bytes: Uint8Array }): void
  ended(exit: ShellExit): void
  called(call: Parameters<ShellOwner['shellProgram']>[0]): void
  gaveUp(call: ProgramCall): void
  /** A script has begun to sleep. Traces show this name. */
  napping(sleeper: { readonly id: number; readonly delayMs: number }): void
  asked(request: {
    readonly id: number
    readonly to: string
    readonly type: string
    readonly body: object
    readonly timeoutMs: number
  }): void
  talked(end: { readonly id: number; readonly outcome: SessionResult | Rejection }): void
}

type Handlers = {
  [K in keyof ShellProtocol]: (
    ctx: Context<InternalMessages>,
    state: undefined,
    ...body: Parameters<ShellProtocol[K]>
  ) => unknown
}
type InternalHandlers = {
  [K in keyof InternalMessages]: (
    ctx: Context<InternalMessages>,
    state: undefined,
    ...body: Parameters<InternalMessages[K]>
  ) => unknown
}

const discardResult = (): undefined => undefined
const rejectIfError = (problem: string | undefined): Rejection | undefined =>
  problem === undefined ? undefined : reject('unfit', problem)

function shellActor(shell: Shell, owner: string, scratch: string): AnyActor {
  const ownerRef = owner as Ref<ShellOwner>
  const sessions = new ExecSessions(shell)
  const on: Handlers & InternalHandlers = {
    volume: (ctx, _, volume) => shell.replyWhenDone(ctx, shell.volumes.set(volume).then(discardResult)),
    openVolume: (ctx, _, volume) => shell.replyWhenDone(ctx, shell.volumes.open(volume)),
    directoryOf: (ctx, _, { volume, confinesLinks }) =>
      shell.replyWhenDone(ctx, shell.volumes.directoryOf(volume, confinesLinks, scratch)),
    removeVolume: (ctx, _, { name }) => shell.replyWhenDone(ctx, shell.volumes.remove(name)),
    provide: (ctx, _, request) => shell.replyWhenDone(ctx, shell.volumes.provide(request).then(rejectIfError)),
    provideSubPath: (ctx, _, request) => shell.replyWhenDone(ctx, prepareSubPath(shell.volumes, request)),
    readVolumeFile: (ctx, _, file) => shell.replyWhenDone(ctx, readVolumeFile(shell.volumes, file)),
    measure: (_, __, { names }) =>
      Object.fromEntries(names.map(name => [name, shell.volumes.get(name)?.tree.bytes ?? 0])),
    run: (ctx, _, run) => shell.reserve(run) ?? shell.replyWhenDone(ctx, shell.run(run)),
    exec: (ctx, _, command) =>
      shell.has(command.id)
        ? shell.replyWhenDone(ctx, shell.exec(command))
        : reject('not found', `no run ${command.id}`),
    converse: (ctx, _, session) => sessions.start(ctx, session),
    signal: (_, __, { id, signal }) => shell.signal(id, signal),
    setPaused: (_, __, { isPaused }) => shell.setPaused(isPaused),
    readFile: (ctx, _, { id, path }) => shell.replyWhenDone(ctx, readFileOrNull(shell.filesOf(id)?.asRoot, path)),
    written: (_, __, { id }) => shell.filesOf(id)?.rootTree.writtenBytes ?? 0,
    look: (ctx, _, { id, path }) => shell.replyWhenDone(ctx, shell.readEntry(id, path)),
    write: (ctx, _, file) => shell.replyWhenDone(ctx, shell.write(file)),
    programEnded: (_, __, end) => shell.programEnded(end),
    knows: (ctx, _, { name }) =>
      shell.replyWhenDone(
        ctx,
        loadPrograms().then(programs => programs.has(name.slice(name.lastIndexOf('/') + 1)))
      ),
    worked: (ctx, _, { id, outcome }) => shell.sendReply(ctx, id, outcome),
    wrote: (ctx, _, output) => ctx.tell(ownerRef, 'shellOutput', output),
    ended: (ctx, _, exit) => ctx.tell(ownerRef, 'shellExit', exit),
    called: (ctx, _, call) => ctx.tell(ownerRef, 'shellProgram', call),
    gaveUp: (ctx, _, call) => ctx.tell(ownerRef, 'shellProgramStopped', call),
    napping: (ctx, _, { id, delayMs }) => shell.sleeps.startTimer(ctx, id, delayMs),
    talked: (_, __, { id, outcome }) => sessions.finish(id, outcome),
    *asked(_, __, { id, to: recipient, type, body, timeoutMs }): Flow<void> {
      shell.handleReply(id, yield* ask(recipient as Ref<HttpStreamsProtocol>, timeoutMs, type as 'say', body as never))
    }
  }
  return {
    name: 'shell',
    init: () => undefined,
    on: on as AnyActor['on'],
    sink: (_ctx, _state, sink, event) => (event === 'closed' ? sessions.hangUp(sink) : undefined),
    stopping: () => shell.close(),
    mailboxMax
  }
}

interface RunState {
  process: ShellCommand | undefined
  files: ContainerFiles | undefined
  table: ProcessTable | undefined
  readonly run: ShellRun
  readonly output: OutputBatcher
  readonly attachedClients: Map<ClientSession, (code: number) => void>
}

class Shell implements ExecSessionsHost {
  readonly volumes: ShellVolumes
  readonly #services: PortServices
  readonly #owner: string
  readonly #network: Network
  readonly #post: <K extends keyof InternalMessages & string>(type: K, body: Parameters<InternalMessages[K]>[0]) => void
  readonly #runs = new Map<number, RunState>()
  readonly #deferredReplies = new Map<number, DeferredReply<unknown>>()
  readonly sleeps: SleepTimers
  readonly #pendingRequests = new Map<number, { resolve(reply: unknown): void; reject(error: Error): void }>()
  /** Pending calls from runs to programs that the owner implements. */
  readonly #calls = new Map<number, (result: ProgramResult) => void>()
  #lastId = 0
  #closed = false
  #resumed: Promise<void> | undefined // Set only while the runs are paused.
  #resume = (): void => undefined

  constructor(
    services: PortServices,
    owner: string,
    post: (type: string, body: unknown) => void,
    volumes: ShellVolumes
  ) {
    this.#services = services
    this.#owner = owner
    this.#network = new Network(services)
    this.volumes = volumes
    this.#post = post
    this.sleeps = new SleepTimers(sleeper => this.#post('napping', sleeper))
  }

  // Requests ----------------------------------------------------------------------------------------

  replyWhenDone(ctx: Context<InternalMessages>, work: Promise<unknown>): undefined {
    const id = ++this.#lastId
    this.#deferredReplies.set(id, (ctx as unknown as { defer(): DeferredReply<unknown> }).defer())
    const settle = (outcome: unknown): void => {
      if (!this.#closed) this.#post('worked', { id, outcome })
    }
    work.then(settle, error => settle(reject('failed', error instanceof Error ? error.message : String(error))))
    return undefined
  }

  sendReply(ctx: Context<InternalMessages>, id: number, outcome: unknown): void {
    const deferredReply = this.#deferredReplies.get(id)
    this.#deferredReplies.delete(id)
    if (deferredReply !== undefined) ctx.reply(deferredReply, outcome)
  }

  /** Validates a run and reserves its ID. Returns a rejection if the run cannot be started. */
  reserve(run: ShellRun): Rejection | undefined {
    const { id, argv, mounts = [] } = run
    if (argv.length === 0) return reject('invalid', 'no command')
    if (this.#runs.has(id)) return reject('exists', `run ${id}`)
    if (this.#runs.size >= runsMax) return reject('overloaded', `${runsMax} runs`)
    const missing = mounts.find(({ volume }) => this.volumes.get(volume) === undefined)
    if (missing !== undefined) return reject('not found', `no volume ${missing.volume}`)
    const output = new OutputBatcher((stream, bytes) => this.#post('wrote', { id, stream, bytes }))
    this.#runs.set(id, {
      process: undefined,
      files: undefined,
      table: undefined,
      run,
      output,
      attachedClients: new Map()
    })
    return undefined
  }

  async run(run: ShellRun): Promise<undefined | Rejection> {
    const { id } = run
    const entry = this.#runs.get(id)
    if (entry === undefined) return reject('not found', `run ${id}`)
    const programs = await loadPrograms()
    if (this.#closed) return reject('down', 'the port closed')
    const clusterMs = (): number => this.#services.clusterMsOf(machineOf(this.#owner))
    entry.table = new ProcessTable({
      run,
      programs,
      owner: new OwnerClient(
        (type, body) => this.#ask(this.#owner, type, { id, ...body }, resolveTimeoutMs),
        run.seesOthers
      ),
      network: this.#network,
      machine: machineOf(this.#owner),
      clusterMs,
      resumed: () => this.#resumed,
      sleep: (delayMs, signal) => this.sleeps.sleep(delayMs, signal),
      call: (program, signal) => this.#callProgram(id, program, signal)
    })
    const commands = [...programs.keys(), ...(run.programs ?? [])]
    const files = createContainerRoot(run, this.volumes, commands, clusterMs)
    const output = (stream: 'stdout' | 'stderr', bytes: Uint8Array): undefined => {
      entry.output.write(stream, bytes)
      for (const client of entry.attachedClients.keys()) {
        if (client.waitingBytes > attachBacklogBytesMax) entry.attachedClients.delete(client)
        else void client.write(stream, bytes)
      }
    }
    const input = run.tty
      ? new ShellTerminal(text => output('stdout', Buffer.from(text)))
      : run.stdin
        ? new PipeInput()
        : undefined
    const exited = (exit: Omit<ShellExit, 'id'>): void => void this.#handleExit({ id, ...exit }, run, files.asRoot)
    entry.files = files
    entry.process = new ShellCommand(entry.table, files.fs, run.argv, { input, output, exited })
    const problem = await entry.process.start()
    if (problem === undefined) return undefined
    this.#runs.delete(id)
    return problem === executableNotFound
      ? reject('not found', `exec: ${JSON.stringify(run.argv[0])}: ${problem}`)
      : reject('invalid', problem)
  }

  has(id: number): boolean {
    return this.#runs.get(id)?.process !== undefined
  }

  async exec(command: ShellExec): Promise<ExecResult | Rejection> {
    const entry = this.#runs.get(command.id)
    const { table, files } = entry ?? {}
    return table && files ? runToCompletion(table, files.fs, command) : reject('not found', `no run ${command.id}`)
  }

  // Exec and attach sessions

  processOf(run: number): ShellCommand | undefined {
    return this.#runs.get(run)?.process
  }

  createExecCommand(
    id: number,
    argv: readonly string[],
    session: ClientSession,
    exited: (code: number) => void
  ): ShellCommand {
    const { table, files } = this.#runs.get(id) ?? {}
    if (table?.get(table.firstPid) === undefined || files === undefined) throw new Error('the container ended')
    const output = (stream: 'stdout' | 'stderr', bytes: Uint8Array): Promise<void> => session.write(stream, bytes)
    return new ShellCommand(table, files.fs, argv, { input: session.input, output, exited: ({ code }) => exited(code) })
  }

  attach(id: number, client: ClientSession, exited: (code: number) => void): () => void {
    const { attachedClients } = this.#runs.get(id) ?? {}
    attachedClients?.set(client, exited)
    return () => attachedClients?.delete(client)
  }

  clientFor(port: string): AskClient {
    return (type, body) => this.#ask(port, type, body, sessionTimeoutMs)
  }

  onSessionEnded(id: number, outcome: SessionResult | Rejection): void {
    if (!this.#closed) this.#post('talked', { id, outcome })
  }

  signal(id: number, signal: ShellSignal): boolean {
    return this.#runs.get(id)?.process?.signal(signal) ?? false
  }

  setPaused(isPaused: boolean): void {
    if (!isPaused) this.#resume()
    this.#resumed = isPaused ? (this.#resumed ?? new Promise(resolve => (this.#resume = resolve))) : undefined
  }

  filesOf(id: number): ContainerFiles | undefined {
    return this.#runs.get(id)?.files
  }

  async readEntry(id: number, path: string): Promise<ShellFileEntry | Rejection> {
    const fs = this.#runs.get(id)?.files?.fs
    return fs === undefined ? reject('not found', `no run ${id}`) : readEntry(fs, path)
  }

  async write(write: ShellWrite): Promise<undefined | Rejection> {
    const fs = this.#runs.get(write.id)?.files?.fs
    return fs === undefined ? reject('not found', `no run ${write.id}`) : writeRunFile(fs, write)
  }

  close(): void {
    this.#closed = true
    for (const { process } of this.#runs.values()) process?.kill()
    this.sleeps.close()
    this.setPaused(false)
  }

  // Callbacks from runs

  async #handleExit(
    exit: ShellExit,
    { id, lastWordsPath: terminationMessagePath }: ShellRun,
    fs: ContainerFiles['asRoot']
  ): Promise<void> {
    if (this.#closed) return
    const entry = this.#runs.get(id)
    entry?.output.flush()
    for (const notifyExit of entry?.attachedClients.values() ?? []) notifyExit(exit.code)
    this.#runs.delete(id)
    const written =
      terminationMessagePath === undefined
        ? undefined
        : await fs.readFileBuffer(terminationMessagePath).catch(() => undefined)
    const terminationMessage = written?.slice(-terminationMessageBytesMax)
    if (!this.#closed)
      this.#post('ended', { ...exit, ...(terminationMessage !== undefined && { lastWords: terminationMessage }) })
  }

  #callProgram(id: number, program: ProgramInvocation, signal: AbortSignal): Promise<ProgramResult> {
    return new Promise(resolve => {
      const call = ++this.#lastId
      const cancel = (): void => {
        if (!this.#closed) this.#post('gaveUp', { id, call })
        this.programEnded({ id, call, code: 143 })
      }
      this.#calls.set(call, result => {
        signal.removeEventListener('abort', cancel)
        resolve(result)
      })
      signal.addEventListener('abort', cancel, { once: true })
      // The program writes to the log directly, so flush earlier output to preserve the order.
      this.#runs.get(id)?.output.flush()
      this.#post('called', { id, call, ...program })
      if (signal.aborted) cancel() // The signal was aborted before the listener was added.
    })
  }

  programEnded({ call, code, stdout = '', stderr = '' }: ProgramEnd): void {
    const resolve = this.#calls.get(call)
    this.#calls.delete(call)
    resolve?.({ stdout, stderr, exitCode: code })
  }

  #ask(to: string, type: string, body: object, timeoutMs: number): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId
      this.#pendingRequests.set(id, { resolve, reject })
      this.#post('asked', { id, to, type, body, timeoutMs })
    })
  }

  handleReply(id: number, outcome: Outcome<unknown>): void {
    const request = this.#pendingRequests.get(id)
    this.#pendingRequests.delete(id)
    if (outcome.ok) request?.resolve(outcome.value)
    else request?.reject(new Error(outcome.error.detail))
  }
}

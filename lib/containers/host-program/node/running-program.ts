// Manages one run of a host program, including its files, ports, process group and exec commands.
//
// Once it is closed or its main process has exited, all its process groups are killed and no new ones start.

import { existsSync } from 'node:fs'
import { constants } from 'node:os'
import { hasOwnNetwork, Network } from '../../../io/network/index.js'
import { ProcessGroup } from '../../../io/process/node/index.js'
import type { SignalName, VolumeFiles } from '../../../kubernetes/kubelet/index.js'
import {
  commandLineOf,
  createProcessGuard,
  findExecutable,
  isWindowsSystemVariable,
  type ProcessExit,
  type ProcessGuard
} from '../../../runtime/platform/index.js'
import { type PortServices, scratchDirOf } from '../../../runtime/threads/index.js'
import { argvOfProgram, type ProgramOwner, type ProgramRun, type ProgramStarted } from '../index.js'
import { ProgramNetwork } from './network.js'
import { ProgramFiles } from './program-directory.js'

export type OutputWriter = (stream: 'stdout' | 'stderr', bytes: Uint8Array) => Promise<unknown>

export interface RunningProgramOwner {
  readonly write: OutputWriter
  exited(exit: Parameters<ProgramOwner['programExit']>[0]): void
  resolve(name: string): Promise<readonly string[]>
}

export interface RunningCommand {
  readonly group: ProcessGroup
  /** Resolves after the command has exited and all its output is written. */
  readonly ended: Promise<{ readonly code: number; readonly signal?: number }>
}

/** Python would otherwise buffer its output, because it is not writing to a terminal. */
const defaultEnv = { HOST: '127.0.0.1', PYTHONUNBUFFERED: '1' }
const groupsMax = 64
const signalsAtPause = { paused: 'SIGSTOP', resumed: 'SIGCONT', killed: 'SIGKILL' } as const

export class RunningProgram {
  readonly #run: ProgramRun
  readonly #owner: RunningProgramOwner
  readonly #files: ProgramFiles
  readonly #network: ProgramNetwork
  readonly #guard: ProcessGuard
  readonly #groups = new Set<ProcessGroup>()
  readonly #unsubscribe: () => void
  #env: Readonly<Record<string, string>> = {}
  #mainGroup: ProcessGroup | undefined
  #pendingSignal: SignalName | undefined // A signal that arrived before the program had started.
  #isClosed = false
  #isPaused = false

  constructor(services: PortServices, run: ProgramRun, owner: RunningProgramOwner) {
    this.#run = run
    this.#owner = owner
    this.#files = new ProgramFiles(scratchDirOf(services.dataDir), run.config)
    this.#guard = createProcessGuard(this.#files.folder)
    this.#network = new ProgramNetwork(new Network(services), run.config, owner.resolve)
    this.#unsubscribe = services.onPause(change => {
      if (change === 'killed') this.close()
      if (change === 'resumed' && this.#isPaused) return
      for (const group of this.#groups) group.signal(signalsAtPause[change])
    })
  }

  /** Starts the program. On failure, this releases all resources and rejects. */
  async start(): Promise<ProgramStarted> {
    try {
      const { group, ended } = await this.command(await this.#prepare(), this.#owner.write, false)
      this.#mainGroup = group
      if (this.#pendingSignal !== undefined) this.signal(this.#pendingSignal)
      void ended.then(exit => {
        const terminationMessage = this.#files.readTerminationMessage()
        this.close()
        this.#owner.exited({ ...exit, ...(terminationMessage !== undefined && { lastWords: terminationMessage }) })
      })
      const { moved, notes } = this.#network
      const signalNote = `Container ${this.#run.config.name} will be killed without SIGTERM: on Windows, only a command that starts with node receives it`
      return { moved, notes: group.receivesSignals ? notes : [...notes, signalNote] }
    } catch (error) {
      this.close()
      throw error
    }
  }

  /** Starts a command in a new process group with the program's environment. Rejects if it cannot start. */
  async command(
    [name = '', ...args]: readonly string[],
    write: OutputWriter,
    hasInput: boolean
  ): Promise<RunningCommand> {
    const { cwd } = this.#run.program
    if (this.#isClosed) throw new Error('the container has ended')
    if (this.#groups.size >= groupsMax) throw new Error(`${groupsMax} commands are already running in the container`)
    if (!existsSync(cwd)) throw new Error('the directory in which its image was added is gone')
    const file = findExecutable(name, this.#env.PATH ?? '', cwd)
    if (file === undefined) throw new Error(`exec: ${JSON.stringify(name)}: executable file not found in $PATH`)
    const options = {
      env: this.#env,
      cwd,
      guard: this.#guard,
      hasInput,
      isAwaited: true,
      expectsSignals: this.#mainGroup === undefined
    }
    const group = await ProcessGroup.start(commandLineOf([file, ...args]), options)
    this.#groups.add(group)
    const written = forwardOutput(group, write)
    const ended = group.ended.then(async exit => {
      this.#groups.delete(group)
      await written()
      return exitOf(exit)
    })
    return { group, ended }
  }

  signal(name: SignalName): void {
    if (name === 'SIGKILL') this.close()
    else if (this.#mainGroup === undefined) this.#pendingSignal = name
    else this.#mainGroup.signal(name, 'leader')
  }

  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused
    for (const group of this.#groups) group.signal(isPaused ? 'SIGSTOP' : 'SIGCONT')
  }

  refresh(volumes: readonly VolumeFiles[]): void {
    if (!this.#isClosed) this.#files.refresh(volumes)
  }

  close(): void {
    this.#isClosed = true
    this.#unsubscribe()
    for (const group of this.#groups) group.signal('SIGKILL')
    this.#network.close()
    void this.#guard.close()
  }

  /** Sets up the program's files, ports and environment, and returns its command line. */
  async #prepare(): Promise<readonly string[]> {
    const { program, config, folders } = this.#run
    if (hasOwnNetwork() && !program.trustPods && config.volumes.some(({ lasts }) => lasts === true))
      throw new Error(
        'real containers can put symlinks to host files into a claim: add the image again with --trust-pods to mount one'
      )
    const restricted = Object.keys(config.env).find(
      name => isWindowsSystemVariable(name) && config.env[name] !== program.env[name]
    )
    if (restricted !== undefined && !program.trustPods)
      throw new Error(
        `a pod may not set ${restricted} of a host program: remove it, or add the image again with --env ${restricted}=VALUE`
      )
    this.#files.mount(folders) // Mount before the first await, so that no volume update can arrive earlier.
    const ports = await this.#network.expose()
    const argv = argvOfProgram(program, config)
    const command = argv.slice(0, program.command.length)
    const { env, args } = await this.#network.forward(argv.slice(command.length))
    const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = env
    const kubeconfig = this.#isClosed ? undefined : this.#files.writeKubeconfig(`https://${host}:${port}`)
    const baseEnv = {
      ...defaultEnv,
      ...this.#files.variables,
      ...(kubeconfig !== undefined && { KUBECONFIG: kubeconfig })
    }
    // In a container these values mean the pod's address, so the program must not bind them on the host.
    const isPodAddress = ['0.0.0.0', '::', config.pod.ip].includes(env.HOST ?? '')
    this.#env = { ...baseEnv, ...program.env, ...env, ...ports, ...(isPodAddress && { HOST: defaultEnv.HOST }) }
    return [...command, ...args]
  }
}

/**
 * Forwards a process group's output with backpressure. Returns a function that waits until all output so far is
 * written.
 */
function forwardOutput(group: ProcessGroup, write: OutputWriter): () => Promise<unknown> {
  let written: Promise<unknown> = Promise.resolve()
  for (const name of ['stdout', 'stderr'] as const) {
    const stream = group.output[name]
    const resume = (): unknown => stream.resume()
    stream.on('data', (chunk: Buffer) => {
      if (!group.hasEnded) stream.pause() // Do not pause after the exit, because the pipes stay open only briefly.
      written = written.then(() => write(name, new Uint8Array(chunk))).then(resume, resume)
    })
  }
  return () => written
}

function exitOf({ code, signal }: ProcessExit): Awaited<RunningCommand['ended']> {
  if (signal === null) return { code: code ?? 0 }
  const number = constants.signals[signal as NodeJS.Signals]
  return { code: 128 + number, signal: number }
}

// Runs a local command, such as an operator under test, as a client of a cluster.
//
// The program gets its own user, ports and folder, and inherits only PATH from this process. It never outlives this
// process, and it is never restarted automatically.

import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { ClaimedPort } from '../../hosts/threads/index.js'
import { claimProgramPort } from '../../io/network/index.js'
import { ProcessGroup } from '../../io/process/node/index.js'
import {
  baseVariables,
  commandLineOf,
  createProcessGuard,
  ephemeralPortFirst,
  hasLinuxKernel,
  listeningPortsOf,
  makePrivateTempFolder,
  type ProcessExit,
  type ProcessGuard,
  requireUnix
} from '../../runtime/platform/index.js'
import type { BoundRole } from './apply-installation.js'
import { hostNamePrefix, InClusterLoginUnavailable, podMountPrefix, preserveVariables } from './linux-namespaces.js'
import type { FailedCall } from './network/failed-calls.js'
import { hostNetwork, type ProgramNetwork } from './network/program-network.js'
import { type ClockHost, ProgramClock } from './program-clock.js'
import type { ProgramPod } from './program-pod.js'
import { ProgramVolumes, type VolumeOrigin } from './program-volumes.js'
import { terminate } from './terminate.js'
import { checkOptions, type OptionTypes } from './validate-options.js'
import { type WebhookBackend, type WebhookRelay, webhookPortDefault } from './webhook-relay.js'

export interface ReplicaOptions {
  /** If false, the program is prepared but does not run until you call `start()`. */
  readonly start?: boolean
  /**
   * Called when the program exits on its own, after `log` has its last output. If set, a running program keeps this
   * process alive.
   */
  readonly onExit?: (exit: ProcessExit) => void
}

export const replicaOptionTypes: OptionTypes = { start: 'boolean', onExit: 'function' }

/** A cluster's programs that are not stopped, each with the pids of the processes that relay its requests. */
export type Programs = Map<Program, readonly number[]>

/** The configuration that a program and its replicas share. */
export interface ProgramTemplate {
  /** The program and its arguments. These and the values of `env` may contain placeholders. */
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  /** Validates another command, and returns it with the program's path resolved. */
  wordsOf(command: readonly string[]): readonly string[]
  readonly group: string
  readonly namespace: string
  readonly roles: readonly BoundRole[] | undefined
  readonly webhooks: readonly string[]
  readonly skipped: readonly string[]
  /** The files in the program's folder at each start, apart from its kubeconfig. */
  readonly files: Readonly<Record<string, string>>
  readonly relay: WebhookRelay | undefined
  readonly pod: ProgramPod | undefined
  readonly volumes: VolumeOrigin | undefined
  readonly programs: Programs
  readonly clock: ClockHost
  /**
   * Creates a user. Returns its name, the text of its kubeconfig and, with `inCluster`, the files of its service
   * account.
   */
  identity(): Promise<{
    readonly user: string
    readonly kubeconfig: string
    readonly login: Readonly<Record<string, string>> | undefined
  }>
  network(): Promise<ProgramNetwork>
  freeLeases(user: string): Promise<number>
}

const logLengthMax = 1 << 20
const exitsMax = 1_000
/** Some clients ignore KUBECONFIG and only read this path under HOME. */
const kubeconfigFile = '.kube/config'
const placeholder = /\{(port|dir|kubeconfig|namespace)\}/g

export class Program {
  /** The program's user name in fault rules and in the history. It stays the same after a restart. */
  readonly user: string
  /** The group that only this program and its replicas belong to. */
  readonly group: string
  readonly namespace: string
  /** The value of `{dir}`, which is also the program's HOME and TMPDIR. Each start empties it. */
  readonly dir: string
  readonly kubeconfig: string
  /** The roles that are bound to the program, or undefined if it runs as an administrator. */
  readonly roles: readonly BoundRole[] | undefined
  /** The names of the webhooks that point at the program. */
  readonly webhooks: readonly string[]
  /** The objects in the program's manifests that were not installed. */
  readonly skipped: readonly string[]
  readonly #template: ProgramTemplate
  readonly #files: Readonly<Record<string, string>>
  readonly #onExit: ReplicaOptions['onExit']
  readonly #guard: ProcessGuard
  readonly #clock: ProgramClock
  readonly #claims: ClaimedPort[] = []
  #network = hostNetwork
  /** The command prefix that mounts a pod's files. */
  #podMountPrefix: readonly string[] = []
  #process: ProcessGroup | undefined
  #killed: ProcessGroup | undefined
  #hasRun = false
  #isPaused = false
  #log = ''
  #exits: readonly ProcessExit[] = []
  /** The tail of the promise chain that serializes starts and kills. */
  #queueTail: Promise<unknown> = Promise.resolve()
  #stopped: Promise<void> | undefined

  /** Creates a program. If that fails, it cleans up before it rejects. */
  static async of(template: ProgramTemplate, { start = true, onExit }: ReplicaOptions): Promise<Program> {
    const identity = await template.identity()
    const program = new Program(template, identity, onExit)
    try {
      await program.#enqueue(() => program.#prepare(identity.login))
      if (start) await program.start()
      return program
    } catch (error) {
      await program.stop()
      throw error
    }
  }

  private constructor(
    template: ProgramTemplate,
    identity: Awaited<ReturnType<ProgramTemplate['identity']>>,
    onExit: ReplicaOptions['onExit']
  ) {
    const folder = makePrivateTempFolder('kabuki-program-')
    this.#guard = createProcessGuard(folder)
    this.#clock = new ProgramClock(template.clock, identity.user, folder)
    this.#template = template
    this.#files = { ...template.files, [kubeconfigFile]: identity.kubeconfig }
    this.#onExit = onExit
    this.user = identity.user
    this.group = template.group
    this.namespace = template.namespace
    this.dir = join(folder, 'home')
    this.kubeconfig = join(this.dir, kubeconfigFile)
    this.roles = template.roles
    this.webhooks = template.webhooks
    this.skipped = template.skipped
    template.programs.set(this, [])
    template.relay?.backends.add(this.#backend)
  }

  /** The value of each `{port}`: first the ones in the command, then the ones in `env`. */
  get ports(): readonly number[] {
    return this.#claims.map(({ port }) => port)
  }

  /** Undefined while the program is not running. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** The last MiB of the program's stdout and stderr, across all starts since `clear()`. */
  get log(): string {
    return this.#log.slice(-logLengthMax)
  }

  /** The last 1,000 times that the program exited on its own since `clear()`. */
  get exits(): readonly ProcessExit[] {
    return this.#exits
  }

  /** Frees the Leases that the previous process held, and starts a new process. */
  start(): Promise<void> {
    return this.#enqueue(() => this.#start())
  }

  /** Simulates a crash: sends SIGKILL and leaves the Leases in place. Resolves when the process has exited. */
  kill(): Promise<void> {
    // Kill immediately instead of waiting in the queue, because the caller may be holding one of the program's
    // requests.
    const killed = this.#kill()
    return this.#enqueue(() => killed.then(() => this.#kill()))
  }

  /** Sends SIGTERM, and SIGKILL after the grace period. Resolves to whether the process exited before that. */
  async [terminate](graceMs: number): Promise<boolean> {
    const running = this.#process
    if (running === undefined) return true
    this.#killed = running
    running.signal('SIGTERM')
    if (this.#isPaused) this.resume()
    const timer = setTimeout(() => running.signal('SIGKILL'), graceMs)
    const { signal } = await running.ended
    clearTimeout(timer)
    return signal !== 'SIGKILL'
  }

  restart(): Promise<void> {
    const killed = this.#kill()
    return this.#enqueue(() => killed.then(() => this.#kill()).then(() => this.#start()))
  }

  /** Sends SIGSTOP. The program keeps its connections and memory, but does nothing. Throws on Windows. */
  pause(): void {
    requireUnix('pausing a program')
    if (this.#process === undefined) throw new Error(`${this.user} is not running`)
    this.#process.signal('SIGSTOP')
    this.#isPaused = true
    void this.#clock.sendAction('pause')
    this.#template.relay?.hangUp()
  }

  resume(): void {
    this.#process?.signal('SIGCONT')
    this.#isPaused = false
    void this.#clock.sendAction('resume')
  }

  /** Whether the running process follows the cluster's clock. */
  followsClock(): Promise<boolean> {
    return this.#clock.sendAction('ask')
  }

  /** Deletes the program's Leases, as if they had expired. Resolves to the number deleted. */
  freeLeases(): Promise<number> {
    return this.#template.freeLeases(this.user)
  }

  /**
   * Runs another copy of the command, with the same permissions and webhooks but its own user, ports and folder. With
   * `command`, the copy runs that instead, such as another version of the program.
   */
  async replica(options: ReplicaOptions & { readonly command?: readonly string[] } = {}): Promise<Program> {
    this.#throwIfStopped()
    checkOptions('replica', options, { ...replicaOptionTypes, command: undefined })
    const template = this.#template
    // Another version takes the program's place, so it keeps the Pod and any lock that the Pod owns.
    const changes =
      options.command === undefined ? { pod: template.pod?.replica() } : { words: template.wordsOf(options.command) }
    return Program.of({ ...template, ...changes }, options)
  }

  /** Returns the host ports that the program listens on and that a second copy could not use. */
  fixedPorts(): readonly number[] {
    if (this.pid === undefined || this.#network !== hostNetwork) return []
    return listeningPortsOf(this.pid).filter(port => port < ephemeralPortFirst && !this.ports.includes(port))
  }

  /**
   * Lists the connections and lookups since `clear()` that failed because the program is isolated or their target is
   * simulated.
   */
  async failedCalls(): Promise<readonly FailedCall[]> {
    this.#throwIfStopped()
    return this.#network.failedCalls()
  }

  /** Clears `log`, `exits` and `failedCalls()`. */
  clear(): void {
    if (this.#stopped === undefined) this.#network.clearFailedCalls()
    this.#log = ''
    this.#exits = []
  }

  /**
   * Kills the program permanently, and releases its Leases, ports and folder. It is safe to call this more than once.
   */
  stop(): Promise<void> {
    this.#stopped ??= this.kill().then(async () => {
      const { programs, relay } = this.#template
      // A stopping cluster has already removed the program. If the cluster does not respond, the Leases are left to
      // expire.
      if (programs.delete(this) && this.#hasRun) await this.freeLeases().catch(() => undefined)
      relay?.backends.delete(this.#backend)
      if (relay?.backends.size === 0) relay.close()
      this.#network.close()
      await this.#clock.sendAction('close')
      await Promise.all([this.#guard.close(), ...this.#claims.map(claim => claim.release())])
    })
    return this.#stopped
  }

  /** The program sees this folder as /var/run. */
  get #runFolder(): string {
    return join(dirname(this.dir), 'run')
  }

  async #prepare(login: Readonly<Record<string, string>> | undefined): Promise<void> {
    const { words: args, env, namespace } = this.#template
    for (const _ of [...args, ...Object.values(env)].join(' ').matchAll(/\{port\}/g))
      this.#claims.push(await claimProgramPort())
    this.#network = await this.#template.network()
    if (this.#stopped === undefined) this.#template.programs.set(this, this.#network.pids)
    await this.#clock.offer(this.group, this.#network.pids)
    this.#resetFolder()
    this.#podMountPrefix = await podMountPrefix(
      this.#runFolder,
      { namespace, ...login },
      this.webhooks.length > 0 ? this.dir : undefined,
      this.#network.resolvConf
    )
    this.#podMountPrefix = await hostNamePrefix(this.#podMountPrefix, this.#template.pod?.name, dirname(this.dir))
    if (login !== undefined && this.#podMountPrefix.length === 0) throw new InClusterLoginUnavailable()
  }

  async #start(): Promise<void> {
    this.#throwIfStopped()
    if (this.#process !== undefined) throw new Error(`${this.user} is already running: call restart() to restart it`)
    if (this.#hasRun) {
      await this.freeLeases()
      this.#resetFolder()
    }
    const volumes = this.#template.volumes && new ProgramVolumes(this.#template.volumes, this.dir)
    try {
      await this.#spawn(volumes)
    } catch (error) {
      volumes?.close()
      throw error
    }
  }

  async #spawn(volumes: ProgramVolumes | undefined): Promise<void> {
    const prefix = await volumes?.mount({
      prefix: this.#podMountPrefix,
      runFolder: this.#runFolder,
      mountsWebhookFolder: this.webhooks.length > 0,
      cwd: this.#template.cwd,
      program: this.#template.words[0] as string
    })
    const ports = [...this.ports]
    const fillPlaceholders = (text: string): string =>
      text.replace(placeholder, (_, name: 'port' | 'dir' | 'kubeconfig' | 'namespace') =>
        name === 'port' ? `${ports.shift()}` : this[name]
      )
    const command = this.#template.words.map(fillPlaceholders)
    const templateEnv = Object.fromEntries(
      Object.entries(this.#template.env).map(([name, value]) => [name, fillPlaceholders(value)])
    )
    const podEnv = await this.#template.pod?.prepare(templateEnv, volumes?.completePaths)
    const env = {
      ...podEnv,
      ...baseVariables(this.dir, this.dir),
      KUBECONFIG: this.kubeconfig,
      ...templateEnv,
      ...this.#clock.env(templateEnv)
    }
    const inPod = await preserveVariables(prefix ?? this.#podMountPrefix, env)
    const started = await ProcessGroup.start(commandLineOf([...this.#network.words, ...inPod.prefix, ...command]), {
      env: inPod.env,
      cwd: this.#template.cwd,
      guard: this.#guard,
      isAwaited: this.#onExit !== undefined
    })
    for (const stream of Object.values(started.output)) stream.setEncoding('utf8').on('data', text => this.#write(text))
    this.#process = started
    this.#hasRun = true
    void started.ended.then(exit => {
      this.#process = undefined
      this.#isPaused = false
      volumes?.close()
      if (this.#killed === started) return
      if (exit.code !== 0) for (const problem of volumes?.problems ?? []) this.#backend.note(problem)
      this.#exits = [...this.#exits, exit].slice(-exitsMax)
      this.#onExit?.(exit)
    })
    await this.#clock
      .confirm(() => this.#process === started)
      .catch(error => this.#kill().then(() => Promise.reject(error)))
  }

  async #kill(): Promise<void> {
    this.#killed = this.#process
    this.#process?.signal('SIGKILL')
    await this.#process?.ended
  }

  /** Recreates the program's folder. As in a new container, the files of the previous process are gone. */
  #resetFolder(): void {
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 })
    for (const [name, text] of Object.entries(this.#files)) {
      mkdirSync(dirname(join(this.dir, name)), { recursive: true })
      writeFileSync(join(this.dir, name), text, { mode: 0o600 })
    }
  }

  #write(text: string): void {
    this.#log += text
    if (this.#log.length > 2 * logLengthMax) this.#log = this.log
  }

  #throwIfStopped(): void {
    if (this.#stopped !== undefined) throw new Error(`${this.user} has been stopped: call run() to start a new program`)
  }

  #enqueue(work: () => Promise<void>): Promise<void> {
    const done = this.#queueTail.then(work)
    this.#queueTail = done.catch(() => undefined)
    return done
  }

  readonly #backend: WebhookBackend = {
    state: () =>
      this.#process === undefined || this.#killed === this.#process ? undefined : this.#isPaused ? 'paused' : 'running',
    ports: () => {
      const found = this.pid === undefined ? [] : listeningPortsOf(this.pid)
      // Only Linux is sure to list all of them.
      return hasLinuxKernel ? found : [...new Set([...found, ...this.ports, webhookPortDefault])]
    },
    connect: port => this.#network.connect(port),
    note: line => this.#write(`kabuki: ${line}\n`)
  }
}

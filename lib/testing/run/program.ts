// Program: a command that runs on this machine as a client of a cluster, such as an operator under test.
//
// Guarantee: it has a user, ports and a folder of its own, and of this process's environment only PATH. It never outlives this process. Nobody starts
// it again unasked.

import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import type { ClaimedPort } from '../../cluster/index.js'
import { claimProgramPort } from '../../io/network/index.js'
import { type Exit, Guard, ProcessGroup } from '../../io/process/node/index.js'
import type { BoundRole } from './install.js'
import { asInPod, hostNetwork, type Network, restoring } from './namespaces.js'
import { checkOptions, type OptionTypes } from './options.js'
import { ephemeralPortFirst, portsOf } from './ports.js'
import { type Backend, type WebhookRelay, webhookPortDefault } from './webhook-relay.js'

export interface ReplicaOptions {
  /** False: all is made ready, and `start()` starts it. */
  readonly start?: boolean
  /** Called when it has ended by itself. Its last output is in `log` by then. With this, a program that runs keeps this process alive. */
  readonly onExit?: (exit: Exit) => void
}

export const replicaOptionTypes: OptionTypes = { start: 'boolean', onExit: 'function' }

/** A cluster's programs that are not stopped, each with the pids of the processes that relay its requests. */
export type Programs = Map<Program, readonly number[]>

/** What a program and its replicas share. */
export interface Template {
  /** With placeholders, as the values of `env`. */
  readonly words: readonly string[]
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string
  readonly group: string
  readonly namespace: string
  readonly roles: readonly BoundRole[] | undefined
  readonly webhooks: readonly string[]
  readonly skipped: readonly string[]
  /** What its folder holds at a start, beside its kubeconfig. */
  readonly files: Readonly<Record<string, string>>
  readonly relay: WebhookRelay | undefined
  readonly programs: Programs
  /** A new user, and the text of its kubeconfig. */
  identity(): Promise<{ readonly user: string; readonly kubeconfig: string }>
  network(): Promise<Network>
  freeLeases(user: string): Promise<number>
}

const logLengthMax = 1 << 20
const exitsMax = 1_000
/** Some clients look only there. */
const kubeconfigFile = '.kube/config'
const placeholder = /\{(port|dir|kubeconfig|namespace)\}/g

export class Program {
  /** Its name in rules and in the history. It stays the same after a restart. */
  readonly user: string
  /** The group that it shares with its replicas, and with nobody else. */
  readonly group: string
  readonly namespace: string
  /** `{dir}`, which is also its HOME and TMPDIR. Each start empties it. */
  readonly dir: string
  readonly kubeconfig: string
  /** The roles that are bound to it. Undefined: it is an administrator. */
  readonly roles: readonly BoundRole[] | undefined
  /** The names of the webhooks that are pointed at it. */
  readonly webhooks: readonly string[]
  /** What of its manifests was not installed. */
  readonly skipped: readonly string[]
  readonly #template: Template
  readonly #files: Readonly<Record<string, string>>
  readonly #onExit: ReplicaOptions['onExit']
  readonly #guard: Guard
  readonly #claims: ClaimedPort[] = []
  #network = hostNetwork
  /** The words before its command that mount the files of a pod. */
  #asInPod: readonly string[] = []
  #process: ProcessGroup | undefined
  /** The process whose end was asked for. */
  #killed: ProcessGroup | undefined
  #hasRun = false
  #isPaused = false
  #log = ''
  #exits: readonly Exit[] = []
  /** The end of the queue in which starts and kills wait for each other. */
  #turn: Promise<unknown> = Promise.resolve()
  #stopped: Promise<void> | undefined

  /** Rejects with what is wrong, and then has left nothing behind. */
  static async of(template: Template, { start = true, onExit }: ReplicaOptions): Promise<Program> {
    const program = new Program(template, await template.identity(), onExit)
    try {
      await program.#inTurn(() => program.#prepare())
      if (start) await program.start()
      return program
    } catch (error) {
      await program.stop()
      throw error
    }
  }

  private constructor(template: Template, identity: Awaited<ReturnType<Template['identity']>>, onExit: ReplicaOptions['onExit']) {
    const folder = mkdtempSync(join(tmpdir(), 'kabuki-program-'))
    this.#guard = new Guard(folder)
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

  /** What each `{port}` became: first those of the command, then those of `env`. */
  get ports(): readonly number[] {
    return this.#claims.map(({ port }) => port)
  }

  /** Undefined while it is down. */
  get pid(): number | undefined {
    return this.#process?.pid
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** What it wrote to its output and its errors, over all starts since `clear()`: the last MiB. */
  get log(): string {
    return this.#log.slice(-logLengthMax)
  }

  /** How it has ended by itself since `clear()`: the last thousand times. */
  get exits(): readonly Exit[] {
    return this.#exits
  }

  /** Frees the leases that its last process held, and starts another. */
  start(): Promise<void> {
    return this.#inTurn(() => this.#start())
  }

  /** As a crash: SIGKILL, and its leases stay. Resolves when it is gone. */
  kill(): Promise<void> {
    const killed = this.#kill() // At once: the caller may hold one of its requests.
    return this.#inTurn(() => killed.then(() => this.#kill()))
  }

  restart(): Promise<void> {
    const killed = this.#kill()
    return this.#inTurn(() => killed.then(() => this.#kill()).then(() => this.#start()))
  }

  /** SIGSTOP: it keeps its connections and its memory, and does nothing. */
  pause(): void {
    if (this.#process === undefined) throw new Error(`${this.user} is not running`)
    this.#process.signal('SIGSTOP')
    this.#isPaused = true
    this.#template.relay?.hangUp()
  }

  resume(): void {
    this.#process?.signal('SIGCONT')
    this.#isPaused = false
  }

  /** Deletes the Leases that it holds, as if they had expired. Resolves to how many. */
  freeLeases(): Promise<number> {
    return this.#template.freeLeases(this.user)
  }

  /** Another process of the same command, with the same rights and webhooks, and a user, ports and a folder of its own. */
  async replica(options: ReplicaOptions = {}): Promise<Program> {
    this.#refuseIfStopped()
    checkOptions('replica', options, replicaOptionTypes)
    return Program.of(this.#template, options)
  }

  /** The ports of this machine on which it listens now, and a second process of it could not. Only Linux tells. */
  fixedPorts(): readonly number[] {
    if (this.pid === undefined || this.#network !== hostNetwork) return []
    return portsOf(this.pid).filter(port => port < ephemeralPortFirst && !this.ports.includes(port))
  }

  /** Forgets its log and its exits. */
  clear(): void {
    this.#log = ''
    this.#exits = []
  }

  /** Kills it for good, and gives up its leases, its ports and its folder. May be called again. */
  stop(): Promise<void> {
    this.#stopped ??= this.kill().then(async () => {
      const { programs, relay } = this.#template
      // A cluster that stops has forgotten it. One that does not answer leaves the leases to expire.
      if (programs.delete(this) && this.#hasRun) await this.freeLeases().catch(() => undefined)
      relay?.backends.delete(this.#backend)
      if (relay?.backends.size === 0) relay.close()
      this.#network.close()
      await Promise.all([this.#guard.close(), ...this.#claims.map(claim => claim.release())])
    })
    return this.#stopped
  }

  async #prepare(): Promise<void> {
    const { words, env, namespace } = this.#template
    for (const _ of [...words, ...Object.values(env)].join(' ').matchAll(/\{port\}/g)) this.#claims.push(await claimProgramPort())
    this.#network = await this.#template.network()
    if (this.#stopped === undefined) this.#template.programs.set(this, this.#network.pids)
    this.#renewFolder()
    this.#asInPod = await asInPod(join(dirname(this.dir), 'run'), namespace, this.webhooks.length > 0 ? this.dir : undefined)
  }

  async #start(): Promise<void> {
    this.#refuseIfStopped()
    if (this.#process !== undefined) throw new Error(`${this.user} is already running: call restart() to restart it`)
    if (this.#hasRun) {
      await this.freeLeases()
      this.#renewFolder()
    }
    const ports = [...this.ports]
    const filled = (text: string): string =>
      text.replace(placeholder, (_, name: 'port' | 'dir' | 'kubeconfig' | 'namespace') =>
        name === 'port' ? `${ports.shift()}` : this[name]
      )
    const command = this.#template.words.map(filled)
    const given = Object.fromEntries(Object.entries(this.#template.env).map(([name, value]) => [name, filled(value)]))
    const env = { HOME: this.dir, TMPDIR: this.dir, KUBECONFIG: this.kubeconfig, ...given }
    const inPod = this.#asInPod.length === 0 ? [] : [...this.#asInPod, ...restoring(env)]
    const started = await ProcessGroup.start({
      words: [...this.#network.words, ...inPod, ...command],
      env,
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
      if (this.#killed === started) return
      this.#exits = [...this.#exits, exit].slice(-exitsMax)
      this.#onExit?.(exit)
    })
  }

  async #kill(): Promise<void> {
    this.#killed = this.#process
    this.#process?.signal('SIGKILL')
    await this.#process?.ended
  }

  /** As in a new container, the files of the last process are gone. */
  #renewFolder(): void {
    rmSync(this.dir, { recursive: true, force: true })
    for (const [name, text] of Object.entries(this.#files)) {
      mkdirSync(dirname(join(this.dir, name)), { recursive: true })
      writeFileSync(join(this.dir, name), text, { mode: 0o600 })
    }
  }

  #write(text: string): void {
    this.#log += text
    if (this.#log.length > 2 * logLengthMax) this.#log = this.log
  }

  #refuseIfStopped(): void {
    if (this.#stopped !== undefined) throw new Error(`${this.user} has been stopped: call run() to start a new program`)
  }

  #inTurn(work: () => Promise<void>): Promise<void> {
    const done = this.#turn.then(work)
    this.#turn = done.catch(() => undefined)
    return done
  }

  readonly #backend: Backend = {
    state: () => (this.#process === undefined || this.#killed === this.#process ? undefined : this.#isPaused ? 'paused' : 'running'),
    ports: () => (process.platform !== 'linux' ? [...this.ports, webhookPortDefault] : this.pid === undefined ? [] : portsOf(this.pid)),
    connect: port => this.#network.connect(port),
    note: line => this.#write(`kabuki: ${line}\n`)
  }
}

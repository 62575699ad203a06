// startCluster: a whole cluster for a test or a program, in a process of its own.
//
// Guarantee: when this process ends, however it ends, the cluster ends too and leaves nothing behind. It does not keep this process alive.

import { type ChildProcess, spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { fileURLToPath } from 'node:url'
import type { HistoryOptions, NamedProgram, NodeChanged, NodeOptions, PastReply, ResetOptions, SettleReply } from '../cluster/index.js'
import { advance, outerUrl, processUrl, refuseWindows } from '../cluster/index.js'
import type { Fault } from '../faults/index.js'
import { callControl, controlSocketPath } from '../io/control/node/index.js'
import type { HistoryEntry } from '../kubernetes/apiserver/index.js'
import type { ExecAnswer } from '../kubernetes/exec/index.js'
import type { ClusterShape } from '../plan/index.js'
import { launchEnv, launchOptions } from '../runtime/threads/index.js'
import { type Account, kubeconfigFor } from './accounts.js'
import { type ChaosMethods, chaosMethods } from './chaos.js'
import { type CheckOptions, judge, type Verdict } from './check.js'
import { Client } from './client.js'
import { define } from './define.js'
import { storeAnswers } from './exec-answers.js'
import { history } from './history.js'
import { type ImageMethods, imageMethods } from './images.js'
import { type ManifestFile, manifestFilesIn } from './manifest-files.js'
import type { Program, Programs } from './run/program.js'
import type { RunOptions } from './run/run.js'
import { type SettledOptions, settled } from './settled.js'

/** All as `kabuki up` has it, but for a cluster of one store member and one node. */
export interface StartOptions extends Partial<Omit<ClusterShape, 'images' | 'kubernetesVersion'>> {
  /** Such as `'1.36'` or `'latest'`. Default: KABUKI_KUBERNETES_VERSION, then that of `dataDir`, then 1.34. */
  readonly kubernetesVersion?: string | undefined
  /** JS modules and folders, by `url`; programs of this machine, by `command`. */
  readonly images?: readonly (Omit<ClusterShape['images'][number], 'program'> | NamedProgram)[]
  /** Keeps the cluster's data, for another start. Absent: a temporary directory that goes with it. */
  readonly dataDir?: string
  /** The first port to try for the API. */
  readonly port?: number
  /** The first port to try for the page; absent: there is none. */
  readonly pagePort?: number
  readonly timeScale?: number
  /**
   * CustomResourceDefinitions to begin with: files of YAML or JSON, or folders of them. Of a folder with a `kustomization.yaml`, such as kubebuilder's
   * `config/crd`, the resources that it lists are taken, without its patches.
   */
  readonly crds?: string | readonly string[]
  /** The seed of all choices that components make by chance. */
  readonly seed?: number
  /** Any other flags of `kabuki up`, as on its command line: `['--encryption-provider-config=encryption.yaml']`. */
  readonly flags?: readonly string[]
}

/** The one line that the cluster's process writes. */
export type Told =
  | { readonly api: string; readonly page?: string; readonly kubeconfig: string; readonly dataDir: string; readonly error?: never }
  | { readonly error: string }

const historyDefaultMs = 3_600_000 // `check` reads it.
const stopTimeoutMs = 20_000
const errorBytesMax = 4_096 // Of what its process wrote, if it says nothing else.

export class RunningCluster {
  /** Where the API is. */
  readonly api: string
  /** The path of a kubeconfig of its administrator, for kubectl and every client library. */
  readonly kubeconfig: string
  /** Where a browser finds it, if there is a page. Whoever knows this address may do anything to the cluster. */
  readonly page: string | undefined
  readonly dataDir: string
  readonly client: Client
  readonly #process: ChildProcess
  readonly #ended: Promise<unknown>
  readonly #programs: Programs = new Map()
  readonly #counts = { groups: 0, users: 0 }

  constructor(told: Extract<Told, { api: string }>, process: ChildProcess, ended: Promise<unknown>) {
    this.api = told.api
    this.kubeconfig = told.kubeconfig
    this.page = told.page
    this.dataDir = told.dataDir
    this.client = new Client(told.kubeconfig)
    this.#process = process
    this.#ended = ended
  }

  /** Breaks a part of it, or mends it, as `kabuki chaos` does: `break({ action: 'kill', targets: ['control-0/store'] })`. Says what was done. */
  async break(what: Fault): Promise<string> {
    return (await this.chaos.inject(what)).done
  }

  /** `reset` goes back to how it is now: what all tests need has been made. */
  async remember(): Promise<void> {
    await this.#ask('remember', {})
  }

  /** A certificate for a server on this machine, such as a webhook; and who vouches for it, which is the webhook's `caBundle`. */
  certificate(): Promise<{ readonly cert: string; readonly key: string; readonly ca: string }> {
    return this.#ask('certify', {}) as Promise<{ cert: string; key: string; ca: string }>
  }

  /** Resolves to the path of a kubeconfig for a service account, as `'shop/till'`, or for any user. It has the rights that are bound to it. */
  kubeconfigFor(account: Account): Promise<string> {
    return kubeconfigFor(this, account, client => this.#ask('certify', { client }) as Promise<{ cert: string; key: string }>)
  }

  /**
   * Runs a program of this machine, such as an operator, with a user of its own: `run(['./bin/manager', '--metrics-bind-address=:{port}'])`. Resolves
   * when it is started. It ends with the cluster.
   */
  async run(command: readonly string[], options: RunOptions = {}): Promise<Program> {
    const { run } = await import('./run/run.js')
    const host = {
      api: this.api,
      client: this.client,
      programs: this.#programs,
      count: (what: 'groups' | 'users') => ++this.#counts[what],
      kubeconfigFor: (account: Account) => this.kubeconfigFor(account),
      certificate: () => this.certificate(),
      leaseWriters: () => this.#ask('leaseWriters', {}) as Promise<Record<string, string>>
    }
    return run(host, command, options)
  }

  /**
   * Takes the cluster back to how it was when `startCluster` resolved, or at `remember()`, for the next test: what was made since is gone, and what was changed or
   * deleted is as it was. Resolves to the revision after which the next test begins.
   */
  async reset({ clock, faults }: ResetOptions = {}): Promise<number> {
    const { revision } = (await this.#ask('reset', { clock, faults })) as { revision: number }
    this.client.sightings.clear()
    return revision
  }

  /**
   * Resolves to the store's revision when the cluster, and the programs that it runs, have nothing left to do. What pods wait for, such as their first
   * probe, is cut short.
   */
  settled(options: SettledOptions = {}): Promise<number> {
    const programs = () =>
      [...this.#programs].flatMap(([{ user, pid }, others]) => (pid === undefined ? [] : [pid, ...others].map(pid => ({ user, pid }))))
    return settled(params => this.#ask('settle', params) as Promise<SettleReply>, programs, options)
  }

  /**
   * Whether all promises were kept since the start, or since `reset()`: those of the API, those of every cluster, and those that you name. Heals what
   * `chaos` broke, and waits until the cluster has become what was asked for. `assert.ok(verdict.ok, verdict.text)`
   */
  async check(options: CheckOptions = {}): Promise<Verdict> {
    await this.chaos.heal() // Not `all`: a node that was terminated stays gone.
    await this.chaos.resume()
    await this.#ask('ready', {})
    return judge(params => this.#ask('past', params) as Promise<PastReply>, options, this.client.sightings.all)
  }

  /**
   * Says what commands in pods answer instead of running: `[{ command: 'ctl status', stdout: 'ok' }, {}]`. The first answer that matches counts.
   * It replaces those of an earlier call, and `reset()` undoes it.
   */
  answerExec(answers: readonly ExecAnswer[]): Promise<void> {
    return storeAnswers(this.client, answers)
  }

  /** Who wrote what since the start, or since `reset()`, and whether it changed anything; in the order in which the requests ended. */
  history(options: HistoryOptions = {}): Promise<HistoryEntry[]> {
    return history(this, options)
  }

  /** A method for each fault: `chaos.kill('store:leader', { forMs: 5_000 })`. */
  readonly chaos: ChaosMethods = chaosMethods((method, params) => this.#ask(method, params))

  /** Programs of this machine as images: `images.add('shop:1', ['node', 'server.js'])`. */
  readonly images: ImageMethods = imageMethods((method, params) => this.#ask(method, params))

  /** As `kabuki node`. `reset()` undoes both. */
  readonly nodes = {
    /** Resolves to its name when it is ready. */
    add: async (options: NodeOptions = {}): Promise<string> => ((await this.#ask('addNode', options)) as NodeChanged).name,
    remove: async (name: string): Promise<void> => void (await this.#ask('removeNode', { name }))
  }

  readonly clock = {
    advance: (advanceMs: number) => this.advance(advanceMs),
    /** How fast the cluster's time goes. */
    scale: (scale: number) => this.#ask('clock', { scale })
  }

  /** Moves the cluster's time on; all that falls due runs on the way. */
  async advance(advanceMs: number): Promise<void> {
    await advance(params => this.#ask('clock', params), advanceMs)
  }

  /** Ends it and waits until nothing of it is left. May be called again. */
  async stop(): Promise<void> {
    const programs = [...this.#programs.keys()]
    this.#programs.clear()
    await Promise.all(programs.map(program => program.stop()))
    this.client.close()
    this.#process.stdin?.end()
    const timer = setTimeout(() => this.#process.kill('SIGKILL'), stopTimeoutMs)
    await this.#ended
    clearTimeout(timer)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  #ask(method: string, params: unknown): Promise<unknown> {
    return callControl(controlSocketPath(this.dataDir), { method, params }, answerTimeoutMs)
  }
}

const answerTimeoutMs = 60_000

/** Resolves when the API serves and every node is Ready. Rejects with what is wrong, and then has left nothing behind. */
export async function startCluster({ crds = [], ...options }: StartOptions = {}): Promise<RunningCluster> {
  refuseWindows(process.platform)
  const definitions = manifestFilesIn('crds', crds) // Before a cluster starts in vain.
  // What a test runner loads into its own process is none of the cluster's.
  const { NODE_OPTIONS: _, NODE_V8_COVERAGE: __, ...env } = process.env
  const given = JSON.stringify({ historyMs: historyDefaultMs, ...options })
  const files = [...(asksForRunc(options) ? [outerUrl] : []), processUrl].map(url => fileURLToPath(url))
  const child = spawn(process.execPath, [...launchOptions(), ...files, given], {
    stdio: 'pipe',
    env: launchEnv(env)
  })
  const ended = new Promise(resolve => child.once('close', resolve))
  let errors = ''
  child.stderr.setEncoding('utf8').on('data', text => {
    errors = (errors + text).slice(-errorBytesMax)
  })
  child.stdin.on('error', () => undefined) // It has ended.
  const line = await new Promise<string>(resolve => {
    let text = ''
    child.stdout.setEncoding('utf8').on('data', piece => {
      text += piece
      if (text.endsWith('\n')) resolve(text)
    })
    child.once('error', error => resolve(JSON.stringify({ error: error.message })))
    void ended.then(() => resolve(text))
  })
  const told: Told = line === '' ? { error: errors.trim() || 'its process exited immediately' } : JSON.parse(line)
  if (told.error !== undefined) {
    await ended
    throw new Error(`the cluster did not start: ${told.error}`)
  }
  child.unref()
  for (const stream of [child.stdin, child.stdout, child.stderr]) (stream as unknown as Socket).unref()
  const cluster = new RunningCluster(told, child, ended)
  try {
    for (const image of options.images ?? []) if ('command' in image) await cluster.images.add(image.name, image.command, image)
    for (const file of definitions) await defineAll(cluster.client, file)
    await callControl(controlSocketPath(told.dataDir), { method: 'remember', params: {} }, answerTimeoutMs)
  } catch (error) {
    await cluster.stop()
    throw error
  }
  return cluster
}

/** The last word counts, as on a command line. */
function asksForRunc({ runtime, flags = [] }: StartOptions): boolean {
  const named = flags.flatMap((word, at) => (word === '--runtime' ? [flags[at + 1]] : (/^--runtime=(.*)/.exec(word)?.[1] ?? [])))
  return (named.at(-1) ?? runtime) === 'runc'
}

/** Resolves when their kinds are served. */
async function defineAll(client: Client, { path, objects }: ManifestFile): Promise<void> {
  try {
    for (const object of objects) await define(client, object)
  } catch (error) {
    throw new Error(`crds: ${path}: ${(error as Error).message}`, { cause: error })
  }
}

// Starts a whole cluster for a test or a program, in a separate process.
//
// However this process exits, the cluster stops too and leaves nothing behind. The cluster does not keep this process
// alive.

import type { Fault } from '../faults/index.js'
import type {
  ClusterOptions,
  FollowParams,
  HistoryOptions,
  NamedProgram,
  NodeChanged,
  NodeOptions,
  ResetOptions,
  SettleReply,
  StoreChangesReply,
  WhyAnswer
} from '../hosts/threads/index.js'
import { advanceClockInSteps } from '../hosts/threads/index.js'
import { callControl, controlSocketPath } from '../io/control/node/index.js'
import type { HistoryEntry } from '../kubernetes/apiserver/index.js'
import type { ExecAnswer } from '../kubernetes/exec/index.js'
import type { ClusterConfig } from '../kubernetes/topology/index.js'
import { describeRejection, type Manifest } from '../tools/manifests/index.js'
import { storeExecResponses } from './canned-exec-responses.js'
import { type ChaosMethods, createChaosMethods } from './chaos.js'
import { type CheckOptions, checkCluster, type Verdict } from './check-guarantees.js'
import { Client } from './client.js'
import { ClusterProcess, type StartupReport } from './cluster-process.js'
import { applyPrerequisite, readDefinitions, requestedVersionOf } from './prerequisites.js'
import { createImageMethods, type ImageMethods } from './register-images.js'
import { fetchRequestHistory } from './request-history.js'
import type { Program, Programs } from './run/program-under-test.js'
import type { RunOptions } from './run/run-program.js'
import { type Account, kubeconfigFor } from './user-kubeconfigs.js'
import { type SettledOptions, waitUntilSettled } from './wait-until-settled.js'

/** The defaults match `kabuki up`, except that the cluster has one store member and one node. */
export interface StartOptions extends Partial<Omit<ClusterConfig, 'exportedNodes' | 'images' | 'kubernetesVersion'>> {
  /**
   * For example `'1.36'` or `'latest'`. Default: KABUKI_KUBERNETES_VERSION, then the version stored in `dataDir`, then
   * 1.34.
   */
  readonly kubernetesVersion?: string | undefined
  /** Extra images. Use `url` for a JS module or folder, and `command` for a local program. */
  readonly images?: readonly (Omit<ClusterConfig['images'][number], 'program'> | NamedProgram)[]
  /**
   * Where to keep the cluster's data for a later start. Default: a temporary directory that is deleted when the cluster
   * stops.
   */
  readonly dataDir?: string
  /** The first port to try for the API. */
  readonly port?: number
  /** The first port to try for the dashboard. Without it, no dashboard is served. */
  readonly pagePort?: number
  readonly timeScale?: number
  /**
   * CustomResourceDefinitions to install at startup, from files, folders, kustomizations or Helm charts. A conversion
   * webhook that a kustomization's patch adds is left out.
   */
  readonly crds?: string | readonly string[]
  /** The files or the folder of an export. The cluster starts as that one was, with simulated containers. */
  readonly from?: string | readonly string[]
  /** The seed for all random choices that components make. */
  readonly seed?: number
  /**
   * Any other `kabuki up` flags, written as on the command line: `['--encryption-provider-config=encryption.yaml']`.
   */
  readonly flags?: readonly string[]
}

const historyDefaultMs = 3_600_000 // The store keeps its history this long, because `check` reads it.

export class RunningCluster {
  /** The URL of the API server. */
  readonly api: string
  /** The path of the administrator's kubeconfig, for kubectl and any client library. */
  readonly kubeconfig: string
  /** The URL of the dashboard, if one is served. Anyone who knows this URL has full control of the cluster. */
  readonly page: string | undefined
  readonly dataDir: string
  readonly client: Client
  readonly #process: ClusterProcess
  readonly #kubernetesVersion: string | undefined
  readonly #programs: Programs = new Map()
  readonly #counts = { groups: 0, users: 0 }
  #stopped: Promise<void> | undefined

  constructor(report: Extract<StartupReport, { api: string }>, process: ClusterProcess, kubernetesVersion?: string) {
    this.#kubernetesVersion = kubernetesVersion
    this.api = report.api
    this.kubeconfig = report.kubeconfig
    this.page = report.page
    this.dataDir = report.dataDir
    this.client = new Client(report.kubeconfig)
    this.#process = process
  }

  /**
   * Injects or heals a fault, like `kabuki chaos`: `break({ action: 'kill', targets: ['control-0/store'] })`. Resolves
   * to a summary.
   */
  async break(fault: Fault): Promise<string> {
    return (await this.chaos.inject(fault)).done
  }

  /** Saves the current state as the one that `reset()` restores. Call it after creating what all tests need. */
  async remember(): Promise<void> {
    await this.#call('remember', {})
  }

  /**
   * Issues a certificate for a server on this machine, such as a webhook. `ca` is the issuer, for the webhook's
   * `caBundle`.
   */
  certificate(): Promise<{ readonly cert: string; readonly key: string; readonly ca: string }> {
    return this.#call('certify', {}) as Promise<{ cert: string; key: string; ca: string }>
  }

  /**
   * Resolves to the path of a kubeconfig for a service account, such as `'shop/till'`, or for any user. RBAC applies to
   * it.
   */
  kubeconfigFor(account: Account): Promise<string> {
    return this.#kubeconfigFor(account)
  }

  #kubeconfigFor(account: Account, keyPem?: string): Promise<string> {
    return kubeconfigFor(
      this,
      account,
      client => this.#call('certify', { client: { ...client, keyPem } }) as Promise<{ cert: string; key: string }>
    )
  }

  /**
   * Runs a local program, such as an operator, as its own API user:
   * `run(['./bin/manager', '--metrics-bind-address=:{port}'])`. Resolves once the program has started. The program
   * stops when the cluster does.
   */
  async run(command: readonly string[], options: RunOptions = {}): Promise<Program> {
    const { run } = await import('./run/run-program.js')
    const host = {
      api: this.api,
      dataDir: this.dataDir,
      controlSocket: controlSocketPath(this.dataDir),
      kubernetesVersion: this.#kubernetesVersion,
      client: this.client,
      programs: this.#programs,
      count: (what: 'groups' | 'users') => ++this.#counts[what],
      kubeconfigFor: (account: Account, keyPem: string) => this.#kubeconfigFor(account, keyPem),
      certificate: () => this.certificate(),
      tokenFor: (client: object) => this.#call('programToken', client) as Promise<string>,
      follow: (params: FollowParams) => this.#call('follow', params) as Promise<boolean>,
      history: (options: HistoryOptions) => this.history(options),
      leaseWriters: () => this.#call('leaseWriters', {}) as Promise<Record<string, string>>
    }
    return run(host, command, options)
  }

  /**
   * Restores the state from when `startCluster` resolved, or from the last `remember()`. New objects are removed, and
   * changed or deleted ones are restored. Resolves to the revision after which the next test begins.
   */
  async reset({ clock, faults }: ResetOptions = {}): Promise<number> {
    const { revision } = (await this.#call('reset', { clock, faults })) as { revision: number }
    this.client.sightings.clear()
    return revision
  }

  /**
   * Waits until the cluster and the programs that it runs have nothing left to do, and resolves to the store's
   * revision. Delays in pods, such as the wait for the first probe, are skipped.
   */
  settled(options: SettledOptions = {}): Promise<number> {
    const programs = () =>
      [...this.#programs].flatMap(([{ user, pid }, others]) =>
        pid === undefined ? [] : [pid, ...others].map(pid => ({ user, pid }))
      )
    return waitUntilSettled(params => this.#call('settle', params) as Promise<SettleReply>, programs, options)
  }

  /**
   * Checks the guarantees of the API and the cluster, and your own invariants, since the start or the last `reset()`.
   * It first heals the faults from `chaos` and waits for the cluster to converge. Use it as
   * `assert.ok(verdict.ok, verdict.text)`.
   */
  async check(options: CheckOptions = {}): Promise<Verdict> {
    await this.chaos.heal() // We do not pass `all`, so that a terminated node is not brought back.
    await this.chaos.resume()
    await this.#call('ready', {})
    return checkCluster(
      params => this.#call('past', params) as Promise<StoreChangesReply>,
      settledOptions => this.settled(settledOptions),
      options,
      this.client.sightings.all
    )
  }

  /**
   * Sets canned responses for commands in pods, which then do not run: `[{ command: 'ctl status', stdout: 'ok' }, {}]`.
   * The first match wins. Each call replaces the previous list, and `reset()` undoes it.
   */
  answerExec(answers: readonly ExecAnswer[]): Promise<void> {
    return storeExecResponses(this.client, answers)
  }

  /**
   * Lists the writes since the start or the last `reset()`, in order of completion, with their user and whether they
   * changed anything.
   */
  history(options: HistoryOptions = {}): Promise<HistoryEntry[]> {
    return fetchRequestHistory(this, options)
  }

  /** Explains an object's last important change and what it is waiting for, like `kabuki why`: `why('pod/web-0')`. */
  why(
    target: string,
    { namespace, at, all }: { readonly namespace?: string; readonly at?: string; readonly all?: boolean } = {}
  ): Promise<WhyAnswer> {
    return this.#call('why', { target, namespace, at, all }) as Promise<WhyAnswer>
  }

  /** Has one method for each fault: `chaos.kill('store:leader', { forMs: 5_000 })`. */
  readonly chaos: ChaosMethods = createChaosMethods((method, params) => this.#call(method, params))

  /** Registers local programs as images: `images.add('shop:1', ['node', 'server.js'])`. */
  readonly images: ImageMethods = createImageMethods((method, params) => this.#call(method, params))

  /** Adds and removes nodes, like `kabuki node`. `reset()` undoes both. */
  readonly nodes = {
    /** Resolves to the node's name once it is ready. */
    add: async (options: NodeOptions = {}): Promise<string> =>
      ((await this.#call('addNode', options)) as NodeChanged).name,
    remove: async (name: string): Promise<void> => void (await this.#call('removeNode', { name }))
  }

  readonly clock = {
    advance: (advanceMs: number) => this.advance(advanceMs),
    /** Sets the speed of the cluster's clock. */
    scale: (scale: number) => this.#call('clock', { scale })
  }

  /** Lets time pass quickly, also for the programs that follow the clock. */
  async advance(advanceMs: number): Promise<void> {
    await advanceClockInSteps(params => this.#call('clock', params, advanceTimeoutMs), advanceMs)
  }

  /** Stops the cluster and waits until it is cleaned up. It is safe to call this more than once. */
  async stop(): Promise<void> {
    const programs = [...this.#programs.keys()]
    this.#programs.clear()
    await Promise.all(programs.map(program => program.stop()))
    this.client.close()
    this.#stopped ??= this.#process.stop(this.dataDir)
    await this.#stopped
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop()
  }

  #call(method: string, params: unknown, timeoutMs = responseTimeoutMs): Promise<unknown> {
    return callControl(controlSocketPath(this.dataDir), { method, params }, timeoutMs)
  }
}

const responseTimeoutMs = 60_000
/** Advancing the clock can take long, because it waits for the work of the programs that follow the clock. */
const advanceTimeoutMs = 540_000

/**
 * Starts a cluster. Resolves when the API is serving and every node is Ready. If that fails, it cleans up and rejects.
 */
export function startCluster(options: StartOptions = {}): Promise<RunningCluster> {
  return startClusterIn(new ClusterProcess(), options)
}

/** `internal` has the options that `startCluster` does not offer. */
export async function startClusterIn(
  process: ClusterProcess,
  { crds = [], ...options }: StartOptions,
  internal: Pick<ClusterOptions, 'usesMainThread' | 'runsMocks'> = {}
): Promise<RunningCluster> {
  const kubernetesVersion = requestedVersionOf(options)
  const definitions = readDefinitions(crds, kubernetesVersion) // Report bad files before a cluster starts.
  const report = await process.start(
    { options: { historyMs: historyDefaultMs, ...options }, ...internal },
    usesRunc(options)
  )
  const cluster = new RunningCluster(report, process, kubernetesVersion)
  try {
    for (const image of options.images ?? [])
      if ('command' in image) await cluster.images.add(image.name, image.command, image)
    for (const manifest of definitions) await applyDefinition(cluster.client, manifest)
    await callControl(controlSocketPath(report.dataDir), { method: 'remember', params: {} }, responseTimeoutMs)
  } catch (error) {
    await cluster.stop()
    throw error
  }
  return cluster
}

/** The last flag wins, as on a command line. */
function usesRunc({ runtime, flags = [] }: StartOptions): boolean {
  const runtimes = flags.flatMap((flag, at) =>
    flag === '--runtime' ? [flags[at + 1]] : (/^--runtime=(.*)/.exec(flag)?.[1] ?? [])
  )
  return (runtimes.at(-1) ?? runtime) === 'runc'
}

const applyDefinition = (client: Client, manifest: Manifest): Promise<void> =>
  applyPrerequisite(client, manifest.object).catch((error: Error) => {
    throw new Error(`crds: ${describeRejection(manifest, error.message)}`, { cause: error })
  })

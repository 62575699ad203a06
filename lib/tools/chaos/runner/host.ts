// Runs an experiment against a cluster that runs in worker threads. The host uses HTTPS for the API, and the control
// socket for everything else.

import { randomUUID } from 'node:crypto'
import { constants } from 'node:os'
import { setTimeout as sleep } from 'node:timers/promises'
import { ProcessGroup } from '../../../io/process/node/index.js'
import { readResource } from '../../../io/resources/node/port.js'
import { failed, ok } from '../../../kubernetes/client/index.js'
import { parseVersion, versionedResourceName } from '../../../kubernetes/feature-gates/index.js'
import type { ClusterStatus } from '../../../kubernetes/health/index.js'
import { parseSchemas, type Schemas } from '../../../kubernetes/object/index.js'
import type { ActorInspection, ActorScrape } from '../../../runtime/actor/index.js'
import { createProcessGuard, shellCommandLine } from '../../../runtime/platform/index.js'
import type { TracedObject } from '../../../runtime/trace/index.js'
import {
  type AdvanceResult,
  type ControllerCrash,
  type Experiment,
  type ExperimentCheck,
  type ExperimentHost,
  type ExperimentReport,
  ExperimentRun,
  type FactsFollower,
  type PendingResult,
  type RunningCommand,
  type Task,
  tickMs
} from '../experiment/index.js'
import { ApiConnection } from './api-connection.js'
import { readAdminCredentials } from './credentials.js'
import type { TargetCluster } from './target-cluster.js'

export interface ClusterControls {
  /** The working directory for shell commands. If it is absent, the experiment cannot run commands. */
  readonly directory?: string
  readonly signal: AbortSignal
  /** Whether reports quote the output of containers, and a failure leaves their logs. */
  readonly showsContainerOutput?: boolean | undefined
  /** These are added to every request, but not to watches. */
  readonly headers?: Readonly<Record<string, string>>
  control(method: string, params: object): Promise<unknown>
  advanceClock(byMs: number): Promise<unknown>
  readonly followFacts?: FactsFollower | undefined
  readonly clusterMs?: (() => number) | undefined
}

export const controlsOf = (target: TargetCluster, signal: AbortSignal): ClusterControls => ({
  signal,
  control: (method, params) => target.call({ method, params }),
  advanceClock: byMs => target.advanceClock(byMs, signal),
  followFacts: target.followFacts,
  clusterMs: target.clusterMs
})

export interface LiveExperimentOptions extends ClusterControls {
  readonly seed: number
  onProgress(activity: string, checks: readonly ExperimentCheck[]): void
}

interface InspectReply {
  readonly inspection?: ActorInspection
}

interface ScrapeReply {
  readonly scrapes: readonly ActorScrape[]
}

interface ObjectsReply {
  readonly objects?: readonly TracedObject[]
}

interface CrashesReply {
  readonly controllers?: Readonly<Record<string, ControllerCrash>>
}

/** How many trailing characters of a command's output are kept. */
const outputLengthMax = 4_096

export const runOnThreads = (experiment: Experiment, options: LiveExperimentOptions): Promise<ExperimentReport> =>
  withHost(options, async host => {
    const run = new ExperimentRun(experiment, host, options.seed)
    for (let activity = ''; run.tick(); await sleep(tickMs)) {
      if (options.signal.aborted) run.interrupt()
      if (run.activity !== activity) options.onProgress(run.activity, run.checks)
      activity = run.activity
    }
    return run.report as ExperimentReport
  })

/** Runs a task that needs no cleanup. It resolves to undefined if the signal aborts. */
export async function runTask<R>(task: Task<R>, signal?: AbortSignal): Promise<R | undefined> {
  for (; signal?.aborted !== true; await sleep(tickMs)) {
    const next = task.next()
    if (next.done === true) return next.value
  }
  return undefined
}

export async function withHost<R>(options: ClusterControls, use: (host: ExperimentHost) => Promise<R>): Promise<R> {
  const status = (await options.control('status', {})) as ClusterStatus
  // The load balancer routes each connection to a single apiserver, so we open as many connections as there are
  // apiservers and use them in turn.
  const connections = status.actors
    .filter(({ actor }) => actor === 'apiserver')
    .map(() => new ApiConnection(readAdminCredentials(status), 'HTTP/2'))
  try {
    return await use(createHost(connections, status, options))
  } finally {
    for (const connection of connections) connection.close()
  }
}

function createHost(
  connections: readonly ApiConnection[],
  { kubeconfig, kubernetesVersion, timeScale, timing }: ClusterStatus,
  options: ClusterControls
): ExperimentHost {
  const { control, advanceClock, directory, headers = {} } = options
  const owner = randomUUID()
  let calls = 0
  let schemas: Schemas | undefined
  const nextConnection = (): ApiConnection => connections[calls++ % connections.length] as ApiConnection
  const callControl = <V>(method: string, params: object): PendingResult<V> =>
    toPendingResult(control(method, params) as Promise<V>)
  return {
    name: 'threads',
    showsContainerOutput: options.showsContainerOutput,
    timeScale,
    timing,
    nowMs: () => performance.now(),
    followFacts: options.followFacts,
    clusterMs: options.clusterMs,
    inspect: address =>
      toPendingResult(control('inspect', { address }).then(reply => (reply as InspectReply).inspection)),
    scrape: names => toPendingResult(control('scrape', { names }).then(reply => (reply as ScrapeReply).scrapes)),
    schemas: () => {
      schemas ??= parseSchemas(readResource(versionedResourceName(parseVersion(kubernetesVersion), 'schemas.json')))
      return schemas
    },
    storedObjects: storagePrefix =>
      toPendingResult(control('storedObjects', { storagePrefix }).then(reply => (reply as ObjectsReply).objects)),
    countStored: storagePrefix =>
      toPendingResult(control('countStored', { storagePrefix }).then(reply => (reply as { count?: number }).count)),
    request: (call, timeoutMs) => toPendingResult(nextConnection().request({ ...call, headers }, timeoutMs)),
    watch(path, timeoutMs, onEvent) {
      const ended = nextConnection().watch(path, timeoutMs, line => {
        onEvent(JSON.parse(line))
        return true
      })
      return toPendingResult(ended.then(error => (error === undefined ? ok(undefined) : failed(error))))
    },
    topology: query => callControl('targets', query),
    inject: fault => callControl('injectOwnFault', { fault, owner }),
    faults: () => callControl('ownFaults', { owner }),
    operateStore: operation => callControl('operateStore', operation),
    pools: () => callControl('pools', {}),
    addNode: request => callControl('startNodeMachine', request),
    removeNode: name => callControl('stopNodeMachine', { name }),
    addController: controller => callControl('addController', controller),
    controllerCrashes: () => toPendingResult(control('crashes', {}).then(reply => (reply as CrashesReply).controllers)),
    removeController: name => callControl('removeController', { name }),
    advanceClock: byMs => toPendingResult(advanceClock(byMs) as Promise<AdvanceResult>),
    why: (target, namespace) => callControl('why', { target, namespace }),
    history: () => callControl('causes', {}),
    exec: command => callControl('exec', command),
    perform: batch => callControl('perform', batch),
    imitations: containers => callControl('imitations', { containers }),
    probe: probe => callControl('probe', probe),
    ...(directory !== undefined && { run: (command: string) => startCommand(command, directory, kubeconfig) })
  }
}

function toPendingResult<V>(promise: Promise<V>): PendingResult<V> {
  const result: PendingResult<V> = { done: false, value: undefined }
  promise.then(
    value => Object.assign(result, { done: true, value, doneAtMs: performance.now() }),
    error => Object.assign(result, { done: true, error: error instanceof Error ? error.message : String(error) })
  )
  return result
}

/**
 * Starts a shell command in its own process group. The group is killed when the command ends, so no background process
 * outlives the step.
 */
function startCommand(command: string, cwd: string, kubeconfig: string): RunningCommand {
  const env = { ...process.env, KUBECONFIG: kubeconfig }
  const guard = createProcessGuard()
  let output = ''
  const run = async (): Promise<number> => {
    const group = await ProcessGroup.start(shellCommandLine(command), { cwd, env, guard, isAwaited: true })
    for (const stream of Object.values(group.output))
      stream.setEncoding('utf8').on('data', text => {
        output = (output + text).slice(-outputLengthMax)
      })
    const { code, signal } = await group.ended
    return code ?? 128 + constants.signals[signal as NodeJS.Signals]
  }
  const stop = (): void => void guard.close()
  return { exitCode: toPendingResult(run().finally(stop)), output: () => output, stop }
}

// `kabuki up` starts a cluster, prints how to reach it, and runs until Ctrl-C or `kabuki down`.

import * as path from 'node:path'
import { Cluster } from '../../../lib/hosts/threads/index.js'
import {
  clusterPid,
  connectToOuterProcess,
  isInnerProcess,
  notifyReady
} from '../../../lib/hosts/threads/namespaces/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { printVersionHints } from '../../kubernetes-version-hints.js'
import { wrapHints } from '../../npx-prefix.js'
import { printError, printWarning, write, writeError } from '../../output.js'
import { runUserProgramOrReport } from '../../run-with-kubeconfig.js'
import { printResult } from '../control-client.js'
import { type ConnectionInfo, etcdAccessOf, formatConnectionInfo } from './connection-info.js'
import { detach } from './detach.js'
import type { FaultReporter } from './fault-reporter.js'
import { clusterOptionsOf, type UpOptions } from './flags-to-cluster-options.js'

export async function up(options: UpOptions, program: readonly string[] = []): Promise<void> {
  if (options.detach === true && program.length > 0)
    throw new Error(`--detach cannot run ${program[0]}: remove one of the two`)
  if (options.detach === true) return detach(options)
  if (isInnerProcess()) await connectToOuterProcess()
  const startedMs = performance.now()
  const quiet = options.output === 'json' || program.length > 0
  const progress = (step: string): void => void (quiet || write(`  ${step}\n`))
  const { signal } = new Interruption()
  const cluster = await Cluster.start({ ...(await clusterOptionsOf(options)), onProgress: progress, signal })
  printVersionHints(cluster, text => writeError(`${wrapHints(text, 80)}\n`))
  await cluster.ready(progress).catch(async error => {
    await cluster.stop()
    throw error
  })
  warnOfWebhook(cluster)
  if (program.length > 0) return runProgram(cluster, program)
  const connectionInfo: ConnectionInfo = {
    kubernetesVersion: cluster.config.kubernetesVersion,
    api: cluster.apiUrl,
    advertised: cluster.advertisedUrl,
    ...(cluster.dashboardUrl === undefined ? {} : { page: cluster.dashboardUrl }),
    ...etcdAccessOf(cluster.etcdUrls, cluster.dataDir),
    ...(cluster.keptIn === '' ? {} : { keptIn: cluster.keptIn }),
    ...(cluster.member > 0 && { member: cluster.member }),
    kubeconfig: cluster.kubeconfig,
    logs: path.join(cluster.dataDir, 'logs'),
    pid: clusterPid()
  }
  printResult(
    options,
    connectionInfo,
    formatConnectionInfo(`kabuki is up (${Math.round(performance.now() - startedMs)} ms)`, connectionInfo, options)
  )
  if (!quiet && options.story !== false) reportFaults(cluster, options)
  await cluster.ended
  if (cluster.expulsionReason !== undefined) throw new Error(cluster.expulsionReason)
  process.exit(0)
}

/** A webhook that rejects the components' writes does not fail the start, because deleting it needs the API. */
function warnOfWebhook({ topology, runtime }: Cluster): void {
  const servers = topology.machines.flatMap(({ children }) => children.filter(({ actor }) => actor === 'apiserver'))
  const facts = servers
    .map(({ address }) => runtime.facts.of(address))
    .find(published => published?.webhookBlocksStart === true)
  if (facts !== undefined) printWarning(String(facts.webhookProblem))
}

/** The cluster keeps running if reporting fails. */
function reportFaults(cluster: Cluster, options: UpOptions): void {
  let reporter: Promise<FaultReporter> | undefined
  cluster.actions.onAdded = logged => {
    reporter ??= import('./fault-reporter.js').then(
      module => new module.FaultReporter(cluster, text => printResult(options, {}, text))
    )
    reporter.then(loaded => loaded.handleAction(logged)).catch(error => void (cluster.isStopping || printError(error)))
  }
}

async function runProgram(cluster: Cluster, program: readonly string[]): Promise<void> {
  if (isInnerProcess()) {
    await notifyReady(cluster.kubeconfig) // The outer process runs the program, and then stops the cluster.
    await cluster.ended
    process.exit(0)
  }
  const code = await runUserProgramOrReport(program, cluster.kubeconfig)
  await cluster.stop()
  process.exit(code)
}

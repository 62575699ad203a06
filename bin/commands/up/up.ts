// `kabuki up` starts a cluster, prints how to reach it, and runs until Ctrl-C or `kabuki down`.

import * as path from 'node:path'
import { Cluster } from '../../../lib/cluster/index.js'
import { clusterPid, isInner, joinOuter, tellReady } from '../../../lib/cluster/namespaces/index.js'
import { folded } from '../../../lib/runtime/std/index.js'
import { attend } from '../../guest.js'
import { Interruption } from '../../interruption.js'
import { fail, write, writeError } from '../../output.js'
import { sayVersionHints } from '../../version-hints.js'
import { print } from '../call.js'
import { detach } from './detach.js'
import { clusterOptionsOf, type UpOptions } from './options.js'
import type { Storyteller } from './storyteller.js'
import { etcdAccessOf, summary, type Where } from './where.js'

export async function up(options: UpOptions, program: readonly string[] = []): Promise<void> {
  if (options.detach === true && program.length > 0) throw new Error(`--detach cannot run ${program[0]}: remove one of the two`)
  if (options.detach === true) return detach(options)
  if (isInner()) await joinOuter()
  const startedMs = performance.now()
  const quiet = options.output === 'json' || program.length > 0
  const progress = (step: string): void => void (quiet || write(`  ${step}\n`))
  const { signal } = new Interruption()
  const cluster = await Cluster.start({ ...(await clusterOptionsOf(options)), onProgress: progress, signal })
  sayVersionHints(cluster, text => writeError(`${folded(text, 80)}\n`))
  await cluster.ready(progress).catch(async error => {
    await cluster.stop()
    throw error
  })
  if (program.length > 0) return host(cluster, program)
  const where: Where = {
    kubernetesVersion: cluster.shape.kubernetesVersion,
    api: cluster.apiUrl,
    advertised: cluster.advertisedUrl,
    ...(cluster.pageUrl === undefined ? {} : { page: cluster.pageUrl }),
    ...etcdAccessOf(cluster.etcdUrls, cluster.dataDir),
    ...(cluster.keptIn === '' ? {} : { keptIn: cluster.keptIn }),
    ...(cluster.member > 0 && { member: cluster.member }),
    kubeconfig: cluster.kubeconfig,
    logs: path.join(cluster.dataDir, 'logs'),
    pid: clusterPid()
  }
  print(options, where, summary(`kabuki is up (${Math.round(performance.now() - startedMs)} ms)`, where, options))
  if (!quiet && options.story !== false) tellFaults(cluster, options)
  await cluster.ended
  if (cluster.expelled !== undefined) throw new Error(cluster.expelled)
  process.exit(0)
}

/** The cluster keeps running if reporting fails. */
function tellFaults(cluster: Cluster, options: UpOptions): void {
  let teller: Promise<Storyteller> | undefined
  cluster.actions.onAdded = logged => {
    teller ??= import('./storyteller.js').then(module => new module.Storyteller(cluster, text => print(options, {}, text)))
    teller.then(loaded => loaded.hear(logged)).catch(error => void (cluster.isStopping || fail(error)))
  }
}

async function host(cluster: Cluster, program: readonly string[]): Promise<void> {
  if (isInner()) {
    await tellReady(cluster.kubeconfig) // The outer process runs the program, and then stops the cluster.
    await cluster.ended
    process.exit(0)
  }
  const code = await attend(program, cluster.kubeconfig)
  await cluster.stop()
  process.exit(code)
}

// kabuki up: starts a cluster, says how to reach it, and keeps it until Ctrl-C or `kabuki down`.

import * as path from 'node:path'
import { Cluster } from '../../../lib/cluster/index.js'
import { runGuest } from '../../guest.js'
import { Interruption } from '../../interruption.js'
import { fail, write, writeError } from '../../output.js'
import { print } from '../call.js'
import { detach } from './detach.js'
import { clusterOptionsOf, type UpOptions } from './options.js'
import type { Storyteller } from './storyteller.js'
import { etcdAccessOf, summary, type Where } from './where.js'

export async function up(options: UpOptions, program: readonly string[] = []): Promise<void> {
  if (options.detach === true && program.length > 0) throw new Error(`--detach does not wait for ${program[0]}: leave one of them out`)
  if (options.detach === true) return detach(options)
  const startedMs = performance.now()
  const quiet = options.output === 'json' || program.length > 0
  const progress = (step: string): void => void (quiet || write(`  ${step}\n`))
  const { signal } = new Interruption()
  const cluster = await Cluster.start({ ...(await clusterOptionsOf(options)), onProgress: progress, signal })
  await cluster.ready(progress).catch(async error => {
    await cluster.stop()
    throw error
  })
  if (program.length > 0) return attend(cluster, program)
  const where: Where = {
    api: cluster.apiUrl,
    ...(cluster.pageUrl === undefined ? {} : { page: cluster.pageUrl }),
    ...etcdAccessOf(cluster.etcdUrls, cluster.dataDir),
    ...(cluster.keptIn === '' ? {} : { keptIn: cluster.keptIn }),
    kubeconfig: cluster.kubeconfig,
    logs: path.join(cluster.dataDir, 'logs'),
    pid: process.pid
  }
  print(options, where, summary(`kabuki is up (${Math.round(performance.now() - startedMs)} ms)`, where, options))
  if (!quiet && options.story !== false) tellFaults(cluster, options)
  await cluster.ended
  process.exit(0)
}

/** The story is no part of the cluster, which goes on if it cannot be told. */
function tellFaults(cluster: Cluster, options: UpOptions): void {
  let teller: Promise<Storyteller> | undefined
  cluster.actions.onAdded = () => {
    teller ??= import('./storyteller.js').then(module => new module.Storyteller(cluster, text => print(options, {}, text)))
    teller.then(loaded => loaded.hear()).catch(error => void (cluster.isStopping || fail(error)))
  }
}

/** Until it ends; its exit code is ours. */
async function attend(cluster: Cluster, [program = '', ...args]: readonly string[]): Promise<void> {
  const code = await runGuest(program, args, cluster.kubeconfig).catch((error: NodeJS.ErrnoException) => {
    writeError(`kabuki: ${program} did not start: ${error.code === 'ENOENT' ? 'there is no such program' : error.message}\n`)
    return 127
  })
  await cluster.stop()
  process.exit(code)
}

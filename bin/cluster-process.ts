// Runs a cluster in its own process for startCluster. It exits whenever its parent does, because the operating system then closes
// the pipe that is its standard input.

import { Cluster, ClusterStopped } from '../lib/cluster/index.js'
import { isInner, joinOuter } from '../lib/cluster/namespaces/index.js'
import type { StartOptions, Told } from '../lib/testing/index.js'
import { readStartOptions } from './commands/up/start-options.js'
import { failureText } from './output.js'

const tell = (told: Told): void => void process.stdout.write(`${JSON.stringify(told)}\n`)

const stopping = new AbortController()
const stop = (): void => stopping.abort()
process.stdin.on('end', stop).on('error', stop).resume()
process.stdout.on('error', stop)
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, stop)

let cluster: Cluster | undefined
try {
  if (isInner()) await joinOuter()
  const options = await readStartOptions(JSON.parse(process.argv[2] as string) as StartOptions)
  cluster = await Cluster.start({ ...options, keepsHistory: true, signal: stopping.signal })
  await cluster.ready()
  const { apiUrl: api, pageUrl: page, kubeconfig, dataDir } = cluster
  tell({ api, ...(page === undefined ? {} : { page }), kubeconfig, dataDir })
  await cluster.ended
} catch (error) {
  if (!(error instanceof ClusterStopped)) tell({ error: failureText(error) })
  await cluster?.stop()
}
process.exit()

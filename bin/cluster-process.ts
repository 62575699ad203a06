// Runs a cluster in its own process for startCluster. It exits whenever its parent does, because the operating system then closes
// the pipe that is its standard input.

import { Cluster, ClusterStopped } from '../lib/cluster/index.js'
import { connectToOuterProcess, isInnerProcess } from '../lib/cluster/namespaces/index.js'
import { stopSignals } from '../lib/runtime/platform/index.js'
import type { StartOptions, StartupReport } from '../lib/testing/index.js'
import { readStartOptions } from './commands/up/start-cluster-options.js'
import { describeError } from './output.js'

const sendToParent = (message: StartupReport): void => void process.stdout.write(`${JSON.stringify(message)}\n`)

const stopping = new AbortController()
const stop = (): void => stopping.abort()
process.stdin.on('end', stop).on('error', stop).resume()
process.stdout.on('error', stop)
for (const signal of stopSignals) process.on(signal, stop)

let cluster: Cluster | undefined
try {
  if (isInnerProcess()) await connectToOuterProcess()
  const { usesMainThread = false, ...startOptions } = JSON.parse(process.argv[2] as string) as StartOptions & { usesMainThread?: boolean }
  const options = await readStartOptions(startOptions)
  cluster = await Cluster.start({ ...options, usesMainThread, keepsHistory: true, signal: stopping.signal })
  await cluster.ready()
  const { apiUrl: api, dashboardUrl: page, kubeconfig, dataDir } = cluster
  sendToParent({ api, ...(page === undefined ? {} : { page }), kubeconfig, dataDir })
  await cluster.ended
} catch (error) {
  if (!(error instanceof ClusterStopped)) sendToParent({ error: describeError(error) })
  await cluster?.stop()
}
process.exit()

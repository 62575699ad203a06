// Runs clusters in a separate process for lib/testing/cluster-process.ts. It exits whenever its parent does, because
// the operating system then closes the pipe that is its standard input, unless the parent has released it.

import { createInterface } from 'node:readline'
import { Cluster, ClusterStopped } from '../lib/hosts/threads/index.js'
import { connectToOuterProcess, isInnerProcess } from '../lib/hosts/threads/namespaces/index.js'
import { stopSignals } from '../lib/runtime/platform/index.js'
import { timeoutCodeOf } from '../lib/runtime/std/index.js'
import { restoreCallerEnv } from '../lib/runtime/threads/index.js'
import { pingLine, releaseLine, type StartOptions, type StartupReport } from '../lib/testing/index.js'
import { readStartOptions } from './commands/up/start-cluster-options.js'
import { describeError } from './output.js'

restoreCallerEnv()

const sendToParent = (message: StartupReport): void => void process.stdout.write(`${JSON.stringify(message)}\n`)

const stopping = new AbortController()
const stop = (): void => stopping.abort()
let isReleased = false
const stopWithParent = (): void => void (isReleased || stop())
for (const stream of [process.stdout, process.stderr]) stream.on('error', stopWithParent)
for (const signal of stopSignals) process.on(signal, stop)

let clusters = 0
/** Clusters start one at a time, so that their reports are in order. */
let lastStart: Promise<unknown> = Promise.resolve()

async function start(optionsJson: string): Promise<Cluster | undefined> {
  let cluster: Cluster | undefined
  try {
    if (isInnerProcess()) await connectToOuterProcess()
    const { options: startOptions, ...internal } = JSON.parse(optionsJson) as {
      options: StartOptions
      usesMainThread?: boolean
      runsMocks?: boolean
    }
    const options = await readStartOptions(startOptions)
    cluster = await Cluster.start({
      ...options,
      ...internal,
      keepsHistory: true,
      cleansUpAfterKill: true,
      signal: stopping.signal
    })
    await cluster.ready()
    const { apiUrl: api, dashboardUrl: page, kubeconfig, dataDir } = cluster
    sendToParent({ api, ...(page === undefined ? {} : { page }), kubeconfig, dataDir })
  } catch (error) {
    if (!(error instanceof ClusterStopped)) sendToParent({ error: describeError(error), code: timeoutCodeOf(error) })
    await cluster?.stop()
  }
  return cluster
}

async function run(optionsJson: string): Promise<void> {
  clusters++
  const started = lastStart.then(() => start(optionsJson))
  lastStart = started
  await (await started)?.ended
  if (--clusters === 0) process.exit()
}

void run(process.argv[2] as string)
createInterface({ input: process.stdin })
  .on('line', line => {
    if (line === releaseLine) isReleased = true
    else if (line === pingLine) process.stdout.write(`${pingLine}\n`)
    else void run(line)
  })
  .on('close', stopWithParent)
  .on('error', stopWithParent)

// Warms the V8 code caches of the thread bundles. V8 compiles a function only when it is first called, so the cache of
// code that never ran is nearly empty, and a start with it takes a fifth more CPU.
//
// The build therefore runs a small cluster with one pod, and then has each thread write its cache. Warm caches are
// optional: if no cluster can run on the build machine, the cold ones are kept.

import { mkdtempSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { BroadcastChannel } from 'node:worker_threads'
import { bundleOf, Cluster, type ClusterOptions } from '../../lib/hosts/threads/index.js'
import { Client } from '../../lib/testing/index.js'
import { cacheName, coldCacheName, loaderSource } from './code-cache-loader.js'

const channelName = 'kabuki-warm'
const waitMsMax = 30_000
const pollIntervalMs = 50

const clusterConfigs: readonly Partial<ClusterOptions>[] = [
  { nodes: 1, stores: 3 },
  { nodes: 0, stores: 1, threads: 'one' } // This is the configuration that envtest uses.
]

/** Returns false if no cluster could run on this machine. `outdir` is the folder with the bundles. */
export async function warmCaches(outdir: string): Promise<boolean> {
  try {
    for (const config of clusterConfigs) await warm(outdir, config)
    return true
  } catch (error) {
    console.error(`build: the threads' code is not compiled ahead: ${error instanceof Error ? error.message : error}`)
    return false
  } finally {
    for (const file of readdirSync(outdir)) if (/^warm-|\.cache\.\d+$/.test(file)) rmSync(join(outdir, file))
  }
}

async function warm(outdir: string, config: Partial<ClusterOptions>): Promise<void> {
  const dataDir = mkdtempSync(join(tmpdir(), 'kabuki-build-'))
  const channel = new BroadcastChannel(channelName)
  const running = new Set<string>()
  const workerUrl = (actor: string): string => {
    const name = bundleOf(actor, config)
    running.add(name)
    writeFileSync(join(outdir, `warm-${name}.cjs`), `${loaderSource(outdir, name)}${cacheWriterSource(name)}`)
    return pathToFileURL(join(outdir, `warm-${name}.cjs`)).href
  }
  const catalogUrl = pathToFileURL(join(outdir, 'catalog.js')).href
  try {
    const cluster = await Cluster.start({ ...config, dataDir, catalogUrl, workerUrl })
    try {
      await cluster.ready()
      if (config.nodes !== 0) {
        await runPod(cluster.kubeconfig)
        await until(() => cluster.runtime.facts.of('root/dns')?.ready === true, 'its DNS server did not start')
      }
      channel.postMessage('write')
      for (const name of running)
        await until(() => writtenCaches(outdir, name).length > 0, `the thread of ${name} wrote nothing`)
    } finally {
      await cluster.stop()
    }
    for (const name of running) keepLargest(outdir, name)
  } finally {
    channel.close()
    rmSync(dataDir, { recursive: true, force: true })
  }
}

/** Several threads may run the same bundle, so each writes its own cache file, atomically. */
const cacheWriterSource = (
  name: string
): string => `const { BroadcastChannel, threadId } = require('node:worker_threads')
clearTimeout(saving)
const channel = new BroadcastChannel('${channelName}')
channel.onmessage = () => {
  const made = path.join(__dirname, '${cacheName(name)}.' + threadId)
  fs.writeFileSync(made + '.part', script.createCachedData())
  fs.renameSync(made + '.part', made)
}
channel.unref()
`

const writtenCaches = (outdir: string, name: string): string[] =>
  readdirSync(outdir).filter(file => file.startsWith(`${cacheName(name)}.`) && !file.endsWith('.part'))

/** Keeps the largest cache, which comes from the thread that ran the most code. */
function keepLargest(outdir: string, name: string): void {
  const [largest] = writtenCaches(outdir, name)
    .map(file => ({ file, bytes: statSync(join(outdir, file)).size }))
    .sort((a, b) => b.bytes - a.bytes)
  if (largest === undefined) return
  renameSync(join(outdir, largest.file), join(outdir, cacheName(name)))
  rmSync(join(outdir, coldCacheName(name)), { force: true })
}

async function runPod(kubeconfig: string): Promise<void> {
  const client = new Client(kubeconfig)
  const labels = { app: 'warm' }
  const spec = { containers: [{ name: 'busybox', image: 'busybox', command: ['sleep', '3600'] }] }
  const template = { metadata: { labels }, spec }
  try {
    const metadata = { name: 'warm', namespace: 'default' }
    await client.create({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata,
      spec: { selector: { matchLabels: labels }, template }
    })
    await until(async () => {
      const [deployment] = await client.list<Deployment>('apps/v1', 'Deployment', { namespace: 'default' })
      return (deployment?.status?.availableReplicas ?? 0) > 0
    }, 'its pod did not run')
  } finally {
    client.close()
  }
}

interface Deployment {
  readonly apiVersion: string
  readonly kind: string
  readonly metadata: { readonly name: string }
  readonly status?: { readonly availableReplicas?: number }
}

async function until(condition: () => boolean | Promise<boolean>, failure: string): Promise<void> {
  for (const endMs = performance.now() + waitMsMax; !(await condition()); await sleep(pollIntervalMs)) {
    if (performance.now() > endMs) throw new Error(failure)
  }
}

// Runs probes against kabuki on threads, in real time and over HTTPS.

import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { callControl, controlSocketPath } from '../../../../lib/io/control/node/index.js'
import { type RunningCluster, startCluster } from '../../../../lib/testing/index.js'
import { HttpsClient } from './https-client.js'
import { configOf, faultOf, healingOf, placeLeaders } from './kabuki.js'
import { type LiveRestore, type Plane, type PlaneFault, type PlaneOptions, revisionBump, waitUntil } from './plane.js'

const bundle = fileURLToPath(new URL('../../../../bundle/kabuki.js', import.meta.url))
const kabuki = (...args: string[]) => promisify(execFile)(process.execPath, [bundle, ...args])
const controlTimeoutMs = 60_000

export class ThreadsPlane extends HttpsClient implements Plane {
  readonly webImage = 'nginx'
  readonly shellImage = 'busybox'
  readonly #options: PlaneOptions
  readonly #directory = mkdtempSync(join(tmpdir(), 'kabuki-probes-'))
  #cluster: RunningCluster

  constructor(options: PlaneOptions) {
    super()
    this.#options = options
  }

  async use<T>(work: () => Promise<T>): Promise<T> {
    try {
      await this.#start()
      await placeLeaders(this)
      return await work()
    } finally {
      await this.#cluster?.stop()
      rmSync(this.#directory, { recursive: true, force: true })
    }
  }

  async inject(fault: PlaneFault): Promise<void> {
    await this.#cluster.chaos.inject(faultOf(fault))
  }

  async heal(component?: string): Promise<void> {
    await this.#cluster.chaos.inject(healingOf(component))
  }

  async storeLeader(): Promise<string | undefined> {
    return (await this.#status()).leaders.store?.split('/')[0]
  }

  async runningContainers(): Promise<string[]> {
    const { actors } = await this.#status()
    const running = actors.filter(
      ({ actor, state, exited }) => actor === 'container' && state !== 'down' && exited !== true
    )
    return running.map(({ pod }) => pod.split('/')[0])
  }

  #status(): Promise<any> {
    return callControl(controlSocketPath(this.#cluster.dataDir), { method: 'status', params: {} }, controlTimeoutMs)
  }

  async backUp(): Promise<(live?: LiveRestore) => Promise<void>> {
    const file = join(this.#directory, 'backup')
    const dataDir = join(this.#directory, 'restored')
    await kabuki('store', 'save', file, '--data-dir', this.#cluster.dataDir)
    return async live => {
      if (live !== undefined) {
        const bump = live.isBumped ? [`--bump-revision=${revisionBump}`, '--mark-compacted'] : []
        await kabuki('store', 'restore', file, '--live', ...bump, '--data-dir', this.#cluster.dataDir)
        return
      }
      await this.#cluster.stop()
      await kabuki('store', 'restore', file, '--data-dir', dataDir)
      await this.#start({ dataDir })
    }
  }

  async #start(options = {}): Promise<void> {
    this.#cluster = await startCluster({ ...configOf(this.#options), ...options })
    const { client, api, kubeconfig } = this.#cluster
    let addresses: { ip: string }[] = []
    await waitUntil(this, 'both API servers are listed', async () => {
      const { subsets } = await client.request('GET', '/api/v1/namespaces/default/endpoints/kubernetes')
      addresses = subsets?.[0].addresses ?? []
      return addresses.length === 2
    })
    const { clusters, users } = JSON.parse(readFileSync(kubeconfig, 'utf8'))
    const decode = (data: string): Buffer => Buffer.from(data, 'base64')
    const urls = addresses.map(({ ip }) => `https://${ip}:${new URL(api).port}`)
    this.connect(urls, {
      ca: decode(clusters[0].cluster['certificate-authority-data']),
      cert: decode(users[0].user['client-certificate-data']),
      key: decode(users[0].user['client-key-data'])
    })
  }
}

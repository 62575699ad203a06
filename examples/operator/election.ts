// Leader election. The active operator holds and renews a Lease. Another takes over when it resigns or stops renewing.

import { CoordinationV1Api, KubeConfig, type V1Lease, V1MicroTime } from '@kubernetes/client-node'

const namespace = 'default'
const everyMs = 500
const durationSeconds = 5
/** A leader that cannot renew for this long stops working, before another can take over. */
const giveUpMs = 3_000

export interface Work {
  start(): Promise<void>
  /** Resolves when all work has stopped. */
  stop(): Promise<void>
}

export class Election {
  readonly #api: CoordinationV1Api
  readonly #name: string
  readonly #me: string
  readonly #timer: NodeJS.Timeout
  readonly #begin: () => Work
  /** Set while this instance is the leader. */
  #work: Work | undefined
  #renewedMs = 0
  #seen = { version: '', sinceMs: 0 }
  #asking: Promise<void> | undefined

  constructor(kubeconfig: string, name: string, me: string, begin: () => Work) {
    const config = new KubeConfig()
    config.loadFromFile(kubeconfig)
    this.#api = config.makeApiClient(CoordinationV1Api)
    this.#name = name
    this.#me = me
    this.#begin = begin
    this.#timer = setInterval(() => this.#tick(), everyMs)
  }

  /** Stops working and releases the Lease, so that another instance can take over immediately. */
  async leave(): Promise<void> {
    clearInterval(this.#timer)
    await this.#asking
    await this.#work?.stop()
    await this.#resign().catch(() => undefined) // If this fails, the Lease expires instead.
  }

  async #resign(): Promise<void> {
    const lease = await this.#read()
    if (lease.spec?.holderIdentity === this.#me) await this.#write(lease, '')
  }

  #tick(): void {
    if (this.#work !== undefined && performance.now() - this.#renewedMs > giveUpMs) this.#end()
    // After a conflict or a failed request, the next tick tries again.
    this.#asking ??= this.#campaign()
      .catch(() => undefined)
      .finally(() => {
        this.#asking = undefined
      })
  }

  async #campaign(): Promise<void> {
    const askedMs = performance.now()
    const lease = await this.#read()
    const { resourceVersion: version = '' } = lease.metadata ?? {}
    const holder = lease.spec?.holderIdentity ?? ''
    // Measure the time since the last renewal on the local clock, because the holder's clock may differ.
    if (version !== this.#seen.version) this.#seen = { version, sinceMs: askedMs }
    const isSilent = askedMs - this.#seen.sinceMs > durationSeconds * 1_000
    if (holder !== this.#me && holder !== '' && !isSilent) return this.#end()
    await this.#write(lease, this.#me)
    this.#renewedMs = askedMs
    if (this.#work !== undefined) return
    this.#work = this.#begin()
    void this.#work.start()
  }

  #end(): void {
    void this.#work?.stop()
    this.#work = undefined
  }

  async #read(): Promise<V1Lease> {
    const name = this.#name
    return this.#api.readNamespacedLease({ name, namespace }).catch(error => {
      if (error.code === 404) return { metadata: { name } }
      throw error
    })
  }

  async #write(lease: V1Lease, holderIdentity: string): Promise<void> {
    const name = this.#name
    const spec = { holderIdentity, leaseDurationSeconds: durationSeconds, renewTime: new V1MicroTime() }
    const body = { ...lease, spec }
    if (lease.metadata?.resourceVersion === undefined) await this.#api.createNamespacedLease({ namespace, body })
    else await this.#api.replaceNamespacedLease({ name, namespace, body })
  }
}

// Manages the CSI volumes of one pod, from before its first container starts until the last one has exited.

import { type Flow, type FlowHandle, sleep } from '../../../runtime/actor/index.js'
import type { PersistentVolume, Pod, Volume } from '../../kinds/index.js'
import { claimNameOf } from '../../volumes/index.js'
import type { PodRejection } from '../admission/predicates.js'
import type { PublishedVolume } from '../plugins/csi/csi-drivers.js'
import type { PodHost } from '../pod-worker-dependencies.js'
import { type ClaimedVolume, resolveBoundVolume } from './claimed-volume.js'
import { expandVolume } from './expansion.js'

type CsiVolume = readonly [volume: Volume, persistent: PersistentVolume | undefined]

const pollMs = 10_000
const republishMs = 60_000
const retryMs = 1_000

export class CsiVolumes {
  readonly #host: PodHost
  readonly #owner: { readonly pod: Pod }
  readonly #published = new Map<string, PublishedVolume>() // Keyed by the volume's name in the pod spec.
  #maintenance: FlowHandle | undefined

  constructor(host: PodHost, owner: { readonly pod: Pod }) {
    this.#host = host
    this.#owner = owner
  }

  /** Whether some volume is not attached to the node yet. */
  get isWaiting(): boolean {
    return this.#published.values().some(({ step }) => step === 'attach')
  }

  /** This is set if the pod must fail because the node has reached its volume attachment limit. */
  get rejection(): PodRejection | undefined {
    const names = [...this.#published].flatMap(([name, { step }]) => (step === 'full' ? name : [])).join(' ')
    if (names === '') return undefined
    const volumes = `unmounted volumes=[${names}], unattached volumes=[${names}], failed to process volumes=[]`
    const message = `Node has reached its volume attachment limit, rejecting pod. ${volumes}: context deadline exceeded`
    return { reason: 'VolumeAttachmentLimitExceeded', message }
  }

  /** Returns undefined if the volume is not a CSI volume, or if the first attempt to publish it has not ended. */
  stateOf(volume: string): PublishedVolume | undefined {
    return this.#published.get(volume)
  }

  /** Publishes all volumes that are not published yet. */
  *publish(claims: ReadonlyMap<string, ClaimedVolume>): Flow<void> {
    for (const [volume, persistent] of this.#volumes(claims))
      if (this.#published.get(volume.name)?.step !== 'done')
        this.#published.set(volume.name, yield* this.#publish(volume, persistent))
    const needsMaintenance = this.#published
      .values()
      .some(published => published.step === 'done' && (published.requiresRepublish || published.canExpand))
    if (needsMaintenance) this.#maintenance ??= this.#host.ctx.run(this.#maintain(claims))
  }

  /** Periodically republishes and expands volumes. A failed operation is retried in a later round. */
  *#maintain(claims: ReadonlyMap<string, ClaimedVolume>): Flow<void> {
    for (let elapsedMs = pollMs; ; elapsedMs += pollMs) {
      yield* sleep('monotonic', pollMs)
      for (const [volume, persistent] of this.#volumes(claims)) {
        const published = this.#published.get(volume.name)
        if (published?.step !== 'done') continue
        // Republishing passes fresh tokens to the driver.
        if (published.requiresRepublish && elapsedMs % republishMs === 0) yield* this.#publish(volume, persistent)
        const { csiDrivers } = this.#host
        if (!published.canExpand || persistent === undefined || csiDrivers === undefined) continue
        const { pod } = this.#owner
        yield* expandVolume(this.#host, { pod, volume, persistent }, (expanded, bytes) =>
          csiDrivers.expand({ pod, volume, persistent: expanded }, bytes)
        )
      }
    }
  }

  *#publish(volume: Volume, persistent: PersistentVolume | undefined): Flow<PublishedVolume> {
    const { csiDrivers } = this.#host
    if (csiDrivers !== undefined) return yield* csiDrivers.publish({ pod: this.#owner.pod, volume, persistent })
    const error = 'CSI drivers register with nodes that have a directory on the host (kabuki up --kubelet-root-dir)'
    return { step: 'SetUp', name: persistent?.metadata.name ?? volume.name, error }
  }

  #volumes(claims: ReadonlyMap<string, ClaimedVolume>): CsiVolume[] {
    const { pod } = this.#owner
    return (pod.spec.volumes ?? []).flatMap((volume): CsiVolume[] => {
      if (volume.csi !== undefined) return [[volume, undefined]]
      const name = claimNameOf(pod, volume)
      const found = name === undefined ? undefined : resolveBoundVolume(pod, volume, name, claims.get(name))
      return found === undefined || 'error' in found || found.spec.csi === undefined ? [] : [[volume, found]]
    })
  }

  /** Unpublishes all volumes, and retries until every driver has succeeded. */
  *unpublish(): Flow<void> {
    this.#maintenance?.cancel()
    const { csiDrivers } = this.#host
    while (csiDrivers !== undefined && !(yield* csiDrivers.unpublish(this.#owner.pod.metadata.uid ?? '')))
      yield* sleep('monotonic', retryMs)
  }
}

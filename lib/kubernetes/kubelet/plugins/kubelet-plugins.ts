// Bundles the plugins on the host that one kubelet uses: DRA drivers for claimed devices, CSI drivers for volumes, and
// device plugins for extended resources.

import type { GrpcCall } from '../../../io/grpc/index.js'
import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Pod } from '../../kinds/index.js'
import type { PluginStatus } from '../node/build-node-status-and-lease.js'
import { CsiDrivers, type CsiDriversOptions } from './csi/csi-drivers.js'
import { DevicePlugins, type DevicePluginsOptions } from './device-plugins/device-plugins.js'
import { DraDrivers, type DraDriversOptions } from './dra/dra-drivers.js'
import { PodResourcesServer } from './pod-resources-api.js'
import { PluginRegistry } from './registry.js'

const retryMs = 5_000

export interface KubeletPluginsOptions extends DraDriversOptions, CsiDriversOptions, DevicePluginsOptions {
  /** Returns the pods of this node. */
  readonly pods: () => readonly Pod[]
}

export class KubeletPlugins {
  readonly draDrivers: DraDrivers
  readonly csiDrivers: CsiDrivers
  readonly devicePlugins: DevicePlugins
  readonly #options: KubeletPluginsOptions
  readonly #resources: PodResourcesServer
  /** The UIDs of the pods that had CSI volumes when the kubelet started. */
  #podsWithVolumes: ReadonlySet<string> = new Set()

  constructor(options: KubeletPluginsOptions) {
    this.#options = options
    this.draDrivers = new DraDrivers(options)
    this.csiDrivers = new CsiDrivers(options)
    this.devicePlugins = new DevicePlugins(options)
    this.#resources = new PodResourcesServer({ ...options, devices: this.devicePlugins, claims: this.draDrivers })
  }

  /** Loads the state that the previous kubelet incarnation saved. This must finish before any pod is synced. */
  *start(): Flow<void> {
    const { ctx, local, root } = this.#options
    this.#podsWithVolumes = yield* this.csiDrivers.pods()
    yield* this.devicePlugins.start()
    const error = yield* this.#resources.start()
    if (error !== undefined) ctx.log('nobody can ask for the devices of pods', { why: error })
    const registry = new PluginRegistry(ctx, local, [this.draDrivers, this.csiDrivers, this.devicePlugins])
    ctx.run(registry.watch(`${root}/plugins_registry`))
  }

  handleCall(call: GrpcCall): void {
    if (!this.#resources.handleCall(call)) this.devicePlugins.handleCall(call)
  }

  /** Releases the devices and volumes of pods that were deleted while the kubelet was down. */
  retainPods(pods: ReadonlySet<string>): void {
    this.devicePlugins.retainPods(pods)
    for (const pod of this.#podsWithVolumes) if (!pods.has(pod)) this.#options.ctx.run(this.#unpublishVolumes(pod))
  }

  *#unpublishVolumes(pod: string): Flow<void> {
    while (!(yield* this.csiDrivers.unpublish(pod))) yield* sleep('monotonic', retryMs)
  }

  get status(): PluginStatus {
    return { volumesInUse: this.csiDrivers.inUse, devices: this.devicePlugins.counts }
  }
}

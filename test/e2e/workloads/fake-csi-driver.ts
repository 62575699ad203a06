// A CSI driver for tests that needs no permission to mount. It publishes a volume as a symbolic link to one of its own
// directories.

import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { csiCodec, csiMethods } from '../../../lib/kubernetes/kubelet/plugins/csi/messages.js'
import { driverCodec, driverMethods } from '../../../lib/kubernetes/kubelet/plugins/dra/messages.js'
import { GrpcPluginServer } from './grpc-plugin-server.js'

interface CsiRequest {
  readonly volumeId?: string
  readonly targetPath?: string
  readonly volumeContext?: readonly { readonly key: string; readonly value: string }[]
  readonly secrets?: readonly { readonly key: string; readonly value: string }[]
  readonly publishContext?: readonly { readonly key: string; readonly value: string }[]
}

export class FakeCsiDriver {
  readonly name: string
  /** The volume operations that the driver has received, in order, except for `NodeGetVolumeStats`. */
  readonly calls: { readonly name: string; readonly csiRequest: CsiRequest }[] = []
  /** The CSI node capabilities that the driver reports to the kubelet. 1 is STAGE_UNSTAGE_VOLUME. */
  capabilities: readonly number[] = [1]
  readonly #dataDir: string
  readonly #server = new GrpcPluginServer()

  constructor(name: string, dataDir: string) {
    this.name = name
    this.#dataDir = dataDir
  }

  /** Returns the directory that holds the files of a volume. */
  folder(volume: string): string {
    return join(this.#dataDir, volume)
  }

  write(volume: string, file: string, text: string): void {
    writeFileSync(join(this.folder(volume), file), text)
  }

  /** Starts the driver. `root` is the kubelet's root directory on the host. */
  async start(root: string): Promise<void> {
    this.#server.serveUnary(driverCodec, driverMethods, {
      GetInfo: () => ({ type: 'CSIPlugin', name: this.name, endpoint: '', supportedVersions: ['1.0.0'] })
    })
    const handlers = {
      NodeGetInfo: () => ({
        nodeId: 'node-of-mine',
        maxVolumesPerNode: 5,
        accessibleTopology: { segments: [{ key: 'example.com/rack', value: 'r1' }] }
      }),
      NodeGetCapabilities: () => ({ capabilities: this.capabilities.map(type => ({ rpc: { type } })) }),
      NodePublishVolume: ({ volumeId = '', targetPath = '' }: CsiRequest) => {
        mkdirSync(this.folder(volumeId), { recursive: true })
        rmSync(targetPath, { recursive: true, force: true })
        symlinkSync(this.folder(volumeId), targetPath)
        return {}
      },
      NodeGetVolumeStats: () => ({ usage: [{ available: 70, total: 100, used: 30, unit: 1 }] }),
      NodeUnpublishVolume: ({ targetPath = '' }: CsiRequest) => {
        rmSync(targetPath, { force: true })
        return {}
      }
    }
    this.#server.serveUnary<CsiRequest>(csiCodec, csiMethods, handlers, (name, csiRequest) => {
      if (csiRequest.volumeId !== undefined && name !== 'NodeGetVolumeStats') this.calls.push({ name, csiRequest })
    })
    await this.#server.start(join(root, 'plugins_registry', `${this.name}.sock`))
  }

  stop(): void {
    this.#server.stop()
  }
}

// The kubelet's `ContainerRuntime` for stand-ins, which are actors on a thread such as `worker-1/shim`.
//
// Its images are built in, so a pull never waits. A pod needs no sandbox, because each container binds the pod's
// address itself.

import {
  type ContainerConfig,
  type ContainerReport,
  type ContainerResize,
  type ContainerRuntime,
  type PulledImage,
  type PullResult,
  type RuntimeCapabilities,
  resolvedFlow
} from '../../kubernetes/kubelet/index.js'
import type { Flow, Outcome } from '../../runtime/actor/index.js'
import { type ActorRuntimeOptions, ProgramRuntime, shimAddress } from '../runtime/index.js'
import { cgroupVolume, withCgroup } from './cgroup.js'
import type { ShimProtocol } from './protocol.js'

export interface StandInRuntimeOptions extends ActorRuntimeOptions {
  readonly pull: (image: string) => PullResult
  readonly runsMocks?: boolean
}

export const standInCapabilities: RuntimeCapabilities = {
  programs: true,
  volumes: true,
  registries: false,
  namespaces: false
}

export class StandInRuntime extends ProgramRuntime<StandInRuntimeOptions> implements ContainerRuntime {
  readonly name = 'stand-in'
  readonly capabilities = standInCapabilities
  readonly runsMocks = this.options.runsMocks === true

  protected override onKilledWhilePaused(id: string): void {
    this.ctx.tell(shimAddress<ShimProtocol>(this.options.machine), 'resumeThread', { id })
  }

  standInFor(image: string): PulledImage | undefined {
    const pulled = this.options.pull(image)
    return pulled.ok ? pulled : undefined
  }

  imageStatus(image: string): Flow<PullResult | undefined> {
    const pulled = this.options.pull(image)
    return resolvedFlow(pulled.ok || pulled.reason === 'InvalidImageName' ? pulled : undefined)
  }

  pullImage(image: string): Flow<PullResult> {
    return resolvedFlow(this.options.pull(image))
  }

  override start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    return super.start(withCgroup(config))
  }

  resize({ uid, name, resources }: ContainerResize): Flow<Outcome<void>> {
    this.refreshVolumes([cgroupVolume(uid, name, resources)])
    return resolvedFlow({ ok: true, value: undefined })
  }
}

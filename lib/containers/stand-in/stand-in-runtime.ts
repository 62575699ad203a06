// The kubelet's `ContainerRuntime` for stand-ins, which are actors on a thread such as `worker-1/containers`.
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
  resolvedFlow,
  type SandboxConfig,
  type SandboxReport
} from '../../kubernetes/kubelet/index.js'
import type { Flow, Outcome } from '../../runtime/actor/index.js'
import { ActorRuntime, type ActorRuntimeContext, type ActorRuntimeOptions } from '../runtime/index.js'
import { cgroupVolume, withCgroup } from './cgroup.js'
import { containersThread } from './protocol.js'

export interface StandInRuntimeOptions extends ActorRuntimeOptions {
  readonly pull: (image: string) => PullResult
  readonly runsMocks?: boolean
}

const startTimeoutMs = 120_000 // The default of upstream's --runtime-request-timeout.

export const standInCapabilities: RuntimeCapabilities = {
  programs: true,
  volumes: true,
  registries: false,
  namespaces: false
}

export class StandInRuntime extends ActorRuntime implements ContainerRuntime {
  readonly name = 'stand-in'
  readonly capabilities = standInCapabilities
  readonly runsMocks: boolean
  readonly #thaw: (id: string) => void
  readonly #pull: (image: string) => PullResult

  constructor(ctx: ActorRuntimeContext, options: StandInRuntimeOptions) {
    super(ctx, options, startTimeoutMs)
    this.runsMocks = options.runsMocks === true
    this.#pull = options.pull
    this.#thaw = id => ctx.tell(containersThread(options.machine), 'resumeThread', { id })
  }

  protected override onKilledWhilePaused(id: string): void {
    this.#thaw(id)
  }

  sandboxes(): readonly SandboxReport[] {
    return []
  }

  runSandbox({ pod }: SandboxConfig): Flow<Outcome<SandboxReport>> {
    return resolvedFlow({ ok: true, value: { pod } })
  }

  stopSandbox(): Flow<Outcome<void>> {
    return resolvedFlow({ ok: true, value: undefined })
  }

  removeSandbox(): void {} // A pod's volumes are removed with its last container.

  standInFor(image: string): PulledImage | undefined {
    const pulled = this.#pull(image)
    return pulled.ok ? pulled : undefined
  }

  imageStatus(image: string): Flow<PullResult | undefined> {
    const pulled = this.#pull(image)
    return resolvedFlow(pulled.ok || pulled.reason === 'InvalidImageName' ? pulled : undefined)
  }

  pullImage(image: string): Flow<PullResult> {
    return resolvedFlow(this.#pull(image))
  }

  override start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    return super.start(withCgroup(config))
  }

  resize({ uid, name, resources }: ContainerResize): Flow<Outcome<void>> {
    this.refreshVolumes([cgroupVolume(uid, name, resources)])
    return resolvedFlow({ ok: true, value: undefined })
  }
}

// The kubelet's `ContainerRuntime` for stand-ins, which are actors on a thread such as `worker-1/containers`.
//
// Its images are built in, so a pull never waits. A pod needs no sandbox, because each container binds the pod's
// address itself.

import {
  type ContainerConfig,
  type ContainerReport,
  type ContainerRuntime,
  done,
  type Pull,
  type PulledImage,
  type Resize,
  type RuntimeCapabilities,
  type SandboxConfig,
  type SandboxReport
} from '../../kubernetes/kubelet/index.js'
import type { Flow, Outcome } from '../../runtime/actor/index.js'
import { ActorRuntime, type ActorRuntimeContext, type ActorRuntimeOptions } from '../runtime/index.js'
import { cgroupVolume, withCgroup } from './cgroup.js'
import { containersThread } from './protocol.js'

export interface StandInRuntimeOptions extends ActorRuntimeOptions {
  readonly pull: (image: string) => Pull
}

const startTimeoutMs = 30_000

export const standInCapabilities: RuntimeCapabilities = { programs: true, volumes: true, registries: false, namespaces: false }

export class StandInRuntime extends ActorRuntime implements ContainerRuntime {
  readonly name = 'stand-in'
  readonly capabilities = standInCapabilities
  readonly #thaw: (id: string) => void
  readonly #pull: (image: string) => Pull

  constructor(ctx: ActorRuntimeContext, options: StandInRuntimeOptions) {
    super(ctx, options, startTimeoutMs)
    this.#pull = options.pull
    this.#thaw = id => ctx.tell(containersThread(options.machine), 'resumeThread', { id })
  }

  protected override killedWhilePaused(id: string): void {
    this.#thaw(id)
  }

  sandboxes(): readonly SandboxReport[] {
    return []
  }

  runSandbox({ pod }: SandboxConfig): Flow<Outcome<SandboxReport>> {
    return done({ ok: true, value: { pod } })
  }

  stopSandbox(): Flow<Outcome<void>> {
    return done({ ok: true, value: undefined })
  }

  removeSandbox(): void {} // A pod's volumes are removed with its last container.

  standInFor(image: string): PulledImage | undefined {
    const pulled = this.#pull(image)
    return pulled.ok ? pulled : undefined
  }

  imageStatus(image: string): Flow<Pull | undefined> {
    const pulled = this.#pull(image)
    return done(pulled.ok || pulled.reason === 'InvalidImageName' ? pulled : undefined)
  }

  pullImage(image: string): Flow<Pull> {
    return done(this.#pull(image))
  }

  override start(config: ContainerConfig): Flow<Outcome<ContainerReport>> {
    return super.start(withCgroup(config))
  }

  resize({ uid, name, resources }: Resize): Flow<Outcome<void>> {
    this.refresh([cgroupVolume(uid, name, resources)])
    return done({ ok: true, value: undefined })
  }
}

// Creates the container runtimes that a kubelet's options select. A runc node also has the stand-in runtime, which runs
// the images that the user has added to the cluster.

import {
  type ContainerRuntime,
  type KubeletOptions,
  NodeRuntimes,
  type PullResult,
  type RuntimeListener
} from '../../kubernetes/kubelet/index.js'
import { type Context, machineOf } from '../../runtime/actor/index.js'
import { type CpuService, ShimCpu } from '../cpu/index.js'
import { findModule, hasExplicitlyMissingTag, imageResolver, type ModuleImage } from '../images/index.js'
import { type ActorRuntimeOptions, RuncRuntime, runcAddress, runtimeAddress, shimAddress } from '../runtime/index.js'
import { SimulatedRuntime } from '../simulated/index.js'
import { StandInRuntime } from '../stand-in/index.js'

export interface NodeRuntimesOptions extends Pick<KubeletOptions, 'runtime' | 'tls'> {
  /** The start delay of simulated containers, on the cluster's clock. The default is 0. */
  readonly startDelayMs?: number
  /** If this is set, simulated containers model a server that listens this long after its start. */
  readonly listenAfterMs?: number
  /** The images that the user has added to the cluster. */
  readonly images?: readonly ModuleImage[]
  /** How to treat an image that has no stand-in. The default is 'refuse'. */
  readonly unknownImages?: 'refuse' | 'simulate'
  /** Whether `images` are mocks, in pods that are otherwise simulated. */
  readonly runsMocks?: boolean
  /** Whether the simulated runtime starts only when a pod needs it, as the others always do. */
  readonly hasRuntimeOnDemand?: boolean
  /** The supervisor sets this at each restart of the kubelet. */
  readonly restarts?: number
  /** The supervisor sets this at the kubelet's first start after the whole machine was down. */
  readonly boot?: 'restarted' | 'replaced'
}

interface NodeRuntimesDependencies {
  readonly listener: RuntimeListener
  /** Returns the latest value of the option `images`, which can change while the kubelet runs. */
  readonly currentImages: () => readonly ModuleImage[] | undefined
  /** Starts a runtime's actor unless it is already running. */
  readonly startActor: (address: string) => void
}

export function createNodeRuntimes(
  ctx: Context<unknown>,
  options: NodeRuntimesOptions,
  { listener, currentImages, startActor }: NodeRuntimesDependencies
): NodeRuntimes {
  const { tls, boot, startDelayMs = 0, unknownImages = 'refuse', runsMocks = false } = options
  const isUserImage = (image: string): boolean => findModule(image, currentImages() ?? []) !== undefined
  const resolve = imageResolver(unknownImages)
  const pull = (image: string) => {
    const pulled = resolve(image, currentImages())
    return pulled.ok && tls ? { ...pulled, kubeletCertificate: { certPem: tls.certPem, keyPem: tls.keyPem } } : pulled
  }
  const machine = machineOf(ctx.self)
  const { listenAfterMs } = options
  const actorOptions = (
    actor: ActorRuntimeOptions['actor'],
    shim: ActorRuntimeOptions['shim'],
    runtime: () => ContainerRuntime
  ) => ({
    machine,
    actor,
    shim,
    onRunning: () => listener.actorResponded({ address: actor, shim, runtime: runtime() }),
    onUnresponsive: () => listener.actorFailed({ address: actor, shim, runtime: runtime() })
  })
  const [runtime, shim] = [runtimeAddress(machine), shimAddress(machine)]
  const cpu = new ShimCpu(ctx, shimAddress<CpuService>(machine))
  const ensureStarted = (): void => {
    startActor(shim)
    startActor(runtime)
  }
  if (options.runtime === 'simulated') {
    const simulated: ContainerRuntime = new SimulatedRuntime(ctx, {
      ...actorOptions(runtime, shim, () => simulated),
      ...(options.hasRuntimeOnDemand && { ensureStarted, isUnused: options.restarts === undefined }),
      cpu,
      startDelayMs,
      listenAfterMs,
      boot,
      pull,
      isMissing: hasExplicitlyMissingTag
    })
    return new NodeRuntimes([simulated], isUserImage)
  }

  const pullMock = (image: string): PullResult => {
    const pulled = pull(image)
    if (pulled.ok) return { ...pulled, isMock: isUserImage(image) }
    return pulled.reason === 'InvalidImageName' || hasExplicitlyMissingTag(image)
      ? pulled
      : { ok: true, image, imageId: image, simulated: true }
  }
  const standIn: ContainerRuntime = new StandInRuntime(ctx, {
    ...actorOptions(runtime, shim, () => standIn),
    ensureStarted,
    cpu,
    pull: runsMocks ? pullMock : pull,
    runsMocks
  })
  if (options.runtime !== 'runc') return new NodeRuntimes([standIn], isUserImage)
  const runc: ContainerRuntime = new RuncRuntime(ctx, {
    ...actorOptions(runcAddress(machine), runcAddress(machine), () => runc),
    ensureStarted: () => startActor(runcAddress(machine)),
    onStatusChanged: listener.statusChanged
  })
  return new NodeRuntimes([runc, standIn], isUserImage)
}

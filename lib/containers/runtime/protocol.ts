// The messages between a kubelet and a container runtime that is an actor on another thread. They are modelled on the
// Container Runtime Interface.
//
// A machine's runtime outlives its kubelet. Its containers belong to its shim, which outlives both, and they are lost
// if the shim dies. The actor `runc` is its own shim. The detail of a rejection is shown to the user, in an event and
// in the pod's status.

import type {
  ContainerConfig,
  ContainerLogProtocol,
  ContainerReport,
  ContainerResources,
  ContainerSession,
  ExecCommand,
  ExecResult,
  ImagePull,
  ImageStatus,
  ListedImage,
  MinimalContainerConfig,
  ObservedUsage,
  OpenedVolume,
  PullProgress,
  SandboxConfig,
  SandboxReport,
  SessionResult,
  SignalName,
  VolumeFile,
  VolumeFiles
} from '../../kubernetes/kubelet/index.js'
import type { ActorFacts, Ref, Stream } from '../../runtime/actor/index.js'

export interface RuntimeProtocol extends SandboxService, ImageService, ContainerService, VolumeService {}

export interface SandboxService {
  /** Returns the version of the program that runs containers, such as `1.4.1`. */
  version(): string
  /**
   * Creates the pod's namespaces and network. If the sandbox exists or is being created, the reply describes that
   * sandbox.
   */
  runSandbox(config: SandboxConfig): SandboxReport
  /**
   * Kills the pod's remaining containers and releases its IP address and host ports. Logs are kept. An unknown UID is
   * not an error.
   */
  stopSandbox(pod: { readonly uid: string }): void
  /**
   * Stops the sandbox and removes its containers, their logs and the volumes whose names start with `UID/`. An unknown
   * UID is not an error.
   */
  removeSandbox(pod: { readonly uid: string }): void
  /** Lists all sandboxes that have not been removed, including stopped ones. */
  listSandboxes(): readonly SandboxReport[]
}

export interface ImageService {
  /** Returns null if the image is not on the node. No registry is contacted. */
  imageStatus(request: { readonly image: string }): ImageStatus | null
  /**
   * Pulls any missing content from the registry. The last item is the image's status. Closing the stream cancels the
   * pull.
   */
  pullImage(pull: ImagePull): Stream<PullProgress | ImageStatus>
  /** The names of loaded images that nearly match this one. */
  similarImages(request: { readonly image: string }): readonly string[]
  listImages(): readonly ListedImage[]
}

export interface RuntimeService<Config = ContainerConfig> {
  /**
   * Creates and starts a container in the sandbox of `config.pod.uid`. Rejects with `exists`, `unfit`
   * (CreateContainerConfigError) or `failed`. If the program cannot be started, the reply is a report with exit code
   * 128 and the reason `StartError`.
   */
  start(config: Config): ContainerReport
  list(): readonly ContainerReport[]
  /** Replies at once, which shows that the actor is alive. */
  ping(): void
  /** Kills the container if it is running, and removes it along with its log. */
  remove(container: { readonly id: string }): void
}

/** The messages that every shim accepts. */
export interface ContainerService<Config = ContainerConfig> extends RuntimeService<Config> {
  /**
   * Replies once the container's processes are frozen or thawed. It is not an error if the container is not running.
   */
  setPaused(container: { readonly id: string; readonly isPaused: boolean }): void
}

export interface VolumeService {
  /** Loads a persistent volume from the node's disk, or creates it there. A rejection describes the problem. */
  openVolume(volume: VolumeFiles): OpenedVolume
  /**
   * Checks or creates the path that a pod requires in a volume on the node, according to `type`. A rejection describes
   * the problem.
   */
  provide(request: { readonly volume: VolumeFiles; readonly type: string; readonly mountAt?: string }): void
  /** Returns null if the path is not a regular file or exceeds the size limit. */
  readVolumeFile(file: VolumeFile): Uint8Array | null
  /** Returns the size of each volume in bytes. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Removes a volume and its contents. */
  forget(volume: { readonly name: string }): void
  /** Updates volumes whose source objects have changed. Every container sees the new files atomically. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** The messages that every container's actor accepts, from its start until it is removed. */
export interface RunningContainer extends ContainerLogProtocol {
  /**
   * Sends a signal without waiting for the exit. The default is the `stopSignal` of the container's config, then that
   * of its image, then SIGTERM.
   */
  stop(request: { readonly signal: SignalName | undefined }): void
  /** Makes the container exit immediately with the given code. Used for fault injection. */
  crash(request: { readonly exitCode: number }): void
  exec(command: ExecCommand): ExecResult
  /**
   * Runs an exec or attach session. The stream's only item reports how the command ended. Closing the stream terminates
   * the command.
   */
  converse(session: ContainerSession): Stream<SessionResult>
  /** Returns the container's resource usage. */
  work(): ObservedUsage
}

/** A container whose limits the kernel enforces. */
export interface LimitedContainer extends RunningContainer {
  /** Changes the limits of the running container. */
  resize(resources: ContainerResources): void
}

/** The messages that the runtime sends to the kubelet, whose address is `MACHINE/kubelet`. */
export interface ContainerEvents {
  containerExited(report: ContainerReport): void
  /** The runtime may stop responding. This saves every kubelet from polling, as upstream's does. */
  checkRuntime(): void
  /** The container has no handler for a signal, and runs on. Only stand-ins can tell. */
  signalIgnored(container: ContainerReport['config']): void
}

/** Returns the fields of a container's config that are included in its reports. */
export function reportedConfig({
  id,
  pod,
  name,
  attempt,
  init,
  image,
  imageId,
  imageAsked
}: MinimalContainerConfig): ContainerReport['config'] {
  return { id, pod, name, attempt, init, image, imageId, imageAsked }
}

/** Returns the facts that a container's actor publishes. The actor outlives its process, because it keeps the log. */
export function containerFacts({ pod, name, attempt }: ContainerConfig, hasExited: boolean): ActorFacts {
  return {
    pod: `${pod.namespace}/${pod.name}`,
    podUid: pod.uid,
    container: name,
    attempt,
    ...(hasExited && { exited: true })
  }
}

/**
 * Returns the address of a container's actor. It is based on a prefix of the container ID, so it is short but still
 * unique.
 */
export const containerAddress = <Protocol = RunningContainer>(machine: string, id: string): Ref<Protocol> =>
  `${machine}/container-${id.slice(id.indexOf('//') + 2).slice(0, 20)}` as Ref<Protocol>

export const runtimeAddress = (machine: string) =>
  `${machine}/containers` as Ref<RuntimeService<MinimalContainerConfig> & Pick<ContainerEvents, 'containerExited'>>

export const shimAddress = <Protocol = ContainerService & VolumeService>(machine: string): Ref<Protocol> =>
  `${machine}/shim` as Ref<Protocol>

export const runcAddress = (machine: string): Ref<RuntimeProtocol> => `${machine}/runc` as Ref<RuntimeProtocol>

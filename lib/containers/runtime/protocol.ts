// Protocol: the messages between a kubelet and a runtime that is an actor of another thread, shaped after the Container Runtime Interface.
//
// The runtime is one actor per machine, and one child of it per container. It outlives its kubelet. When it dies, its sandboxes and
// containers are gone. The detail of a refusal is shown to the user, in an event and in the pod's status.

import type {
  ContainerConfig,
  ContainerReport,
  ContainerResources,
  ContainerTalk,
  ExecCommand,
  ExecResult,
  ImagePull,
  ImageStatus,
  ListedImage,
  LogKeeper,
  OpenedVolume,
  PullProgress,
  SandboxConfig,
  SandboxReport,
  SignalName,
  TalkEnd,
  VolumeFile,
  VolumeFiles,
  Work
} from '../../kubernetes/kubelet/index.js'
import type { Ref, Stream } from '../../runtime/actor/index.js'

export interface RuntimeProtocol extends SandboxService, ImageService, ContainerService, VolumeService {}

export interface SandboxService {
  /** The version of the program that runs containers: `1.4.1`. */
  version(): string
  /** Makes the pod's namespaces and network. If they are there or under way, it answers with those. */
  runSandbox(config: SandboxConfig): SandboxReport
  /** Kills what still runs there and gives up the pod's address and host ports. Logs stay. An unknown uid is no error. */
  stopSandbox(pod: { readonly uid: string }): void
  /** Stops it, and removes its containers, their logs and the volumes whose names begin with `UID/`. An unknown uid is no error. */
  removeSandbox(pod: { readonly uid: string }): void
  /** Those that were not removed, the stopped ones too. */
  listSandboxes(): readonly SandboxReport[]
}

export interface ImageService {
  /** Null: the node does not have it. It asks no registry. */
  imageStatus(named: { readonly image: string }): ImageStatus | null
  /** Asks the registry, and fetches what is missing. The last item is the image. Whoever closes the stream gives up the pull. */
  pullImage(pull: ImagePull): Stream<PullProgress | ImageStatus>
  /** The names of loaded images that nearly match this one. */
  similarImages(named: { readonly image: string }): readonly string[]
  listImages(): readonly ListedImage[]
}

export interface ContainerService {
  /**
   * Creates and starts a container in the sandbox of `config.pod.uid`. Refused `exists`, `unfit` (CreateContainerConfigError) or `failed`.
   * A program that cannot be started is a report with exit code 128 and the reason `StartError`.
   */
  start(config: ContainerConfig): ContainerReport
  list(): readonly ContainerReport[]
  /** Responds when its processes are frozen or thawed. A container that is not running is no error. */
  setPaused(container: { readonly id: string; readonly isPaused: boolean }): void
  /** Ends it, if it runs, and forgets it with its log. */
  remove(container: { readonly id: string }): void
}

export interface VolumeService {
  /** Reads a volume that lasts from the node's disk, or makes it there. Refused with what is wrong. */
  openVolume(volume: VolumeFiles): OpenedVolume
  /** Sees to what a pod wants at a path of a volume that the node has. Refused with what is wrong. */
  provide(place: { readonly volume: VolumeFiles; readonly type: string; readonly mountAt?: string }): void
  /** Null: no plain file of at most that size is there. */
  readVolumeFile(file: VolumeFile): Uint8Array | null
  /** How many bytes these volumes hold. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Removes a volume with all that is in it. */
  forget(volume: { readonly name: string }): void
  /** What these volumes come from has changed: every container sees their new files, all at once. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** What the actor of any container accepts, from its start until it is removed. */
export interface RunningContainer extends LogKeeper {
  /** Undefined: the `stopSignal` of its config, else the image's, else SIGTERM. It does not wait for the exit. */
  stop(how: { readonly signal: SignalName | undefined }): void
  /** A fault has it exit at once, with that code. */
  crash(how: { readonly exitCode: number }): void
  exec(command: ExecCommand): ExecResult
  /** Its one item tells how the command ended. Whoever closes it ends the command. */
  converse(talk: ContainerTalk): Stream<TalkEnd>
  /** What it uses. */
  work(): Work
}

/** A container whose limits the kernel enforces. */
export interface LimitedContainer extends RunningContainer {
  /** Changes its limits while it runs. */
  resize(resources: ContainerResources): void
}

/** What a kubelet must accept. It is at `MACHINE/kubelet`. */
export interface ContainerEvents {
  containerExited(report: ContainerReport): void
}

/** What a report repeats of a config. */
export function reportedConfig({ id, pod, name, attempt, init, image, imageId, imageAsked }: ContainerConfig): ContainerReport['config'] {
  return { id, pod, name, attempt, init, image, imageId, imageAsked }
}

/** The address of a container: short, and unique as its id is. */
export const containerAddress = <Protocol = RunningContainer>(machine: string, id: string): Ref<Protocol> =>
  `${machine}/container-${id.slice(id.indexOf('//') + 2).slice(0, 20)}` as Ref<Protocol>

export const runcAddress = (machine: string): Ref<RuntimeProtocol> => `${machine}/runc` as Ref<RuntimeProtocol>

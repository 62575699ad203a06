// Runtime: the contract between a kubelet and whatever runs its containers, shaped after the Container Runtime Interface. The runtimes
// are in lib/containers. The kubelet goes by the capabilities that one declares, never by its name; test/containers/contract holds all to it.
//
// A container outlives its kubelet: it keeps its `ContainerConfig` and reports to whoever asks. The runtime tells the kubelet of each
// exit; a kubelet that was away learns of it after `recover`.

import type { ConversationRef } from '../../io/http/index.js'
import type { SocketAddress, Transport } from '../../io/sockets/index.js'
import type { Flow, Outcome, Source, Stream } from '../../runtime/actor/index.js'
import type { Written } from '../client/index.js'
import type { Pod } from '../kinds/index.js'
import type { BareConfig, ContainerConfig, ContainerResources, KeyPair, PodIdentity, SandboxConfig, VolumeFiles } from './runtime-config.js'

export type * from './runtime-config.js'

export interface SandboxReport {
  readonly pod: PodIdentity
  /** A path at which this process can open the pod's network namespace: `/proc/PID/ns/net`. Absent: it has none of its own. */
  readonly networkNamespace?: string
  readonly events?: readonly RuntimeEvent[]
}

/** What a user should know of a sandbox or a container, such as a limit that is not enforced. The kubelet records it as an Event. */
export interface RuntimeEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export interface ImageStatus {
  readonly image: string // Normalised: `docker.io/library/nginx:latest`.
  /** `docker.io/library/nginx@sha256:…`. The status shows it, and containers and volumes name their image by it. */
  readonly imageId: string
  readonly sizeBytes?: number
  /** As a Dockerfile's USER; empty: root. Undefined: nobody knows. */
  readonly user?: string | undefined
}

export interface ImagePull {
  readonly image: string // Normalised.
  /** From an imagePullSecret. Absent: the runtime uses the user's Docker configuration, or none. */
  readonly auth?: RegistryAuth
}

export interface RegistryAuth {
  readonly username?: string
  readonly password?: string
  readonly identityToken?: string
  readonly registryToken?: string
}

export interface PullProgress {
  readonly doneBytes: number
  readonly totalBytes: number
}

/** An entry of `node.status.images`. */
export interface ListedImage {
  readonly names: readonly string[]
  readonly sizeBytes: number
}

/** What was found of a volume on disk. */
export interface OpenedVolume {
  /** `lost`: it had been there, and is made anew. `new`: nothing tells of an earlier one. */
  readonly was: 'there' | 'lost' | 'new'
  readonly missingCount: number // Files that are gone although no run removed them.
  readonly missing: readonly string[] // The paths of the first of them.
  readonly events?: readonly RuntimeEvent[]
}

/** A file in an emptyDir. Its links are followed as if the volume were the root. */
export interface VolumeFile {
  readonly volume: string
  readonly path: string
  readonly bytesMax: number
}

export interface ContainerReport {
  readonly config: Pick<ContainerConfig, 'id' | 'pod' | 'name' | 'attempt' | 'init' | 'image' | 'imageId'> & {
    readonly imageAsked?: string
  }
  readonly phase: 'running' | 'exited'
  readonly process?: { readonly uid: number; readonly gid?: number; readonly groups?: readonly number[]; readonly command: string }
  readonly startedAtMs: number
  readonly isPaused?: boolean
  readonly exit?: ContainerExit
  /** What a user should know: a port that was moved, an image that is only simulated. */
  readonly notes: readonly string[]
  readonly events?: readonly RuntimeEvent[]
  /** Ports that programs of the host find elsewhere. */
  readonly moved?: readonly MovedPort[]
}

export interface MovedPort {
  readonly transport: Transport
  readonly port: number
  readonly at: SocketAddress // For programs of the host.
}

/** What a container is seen to do. */
export interface Work {
  readonly cpuCores: number
  readonly memoryBytes: number
  /** It is all that the container takes: its program says so. */
  readonly isWhole?: boolean
  /** Measured since its start. `cpuCores` is then worked out from it. */
  readonly cpuSeconds?: number
  readonly written?: Written
}

export interface ContainerExit {
  readonly atMs: number
  readonly exitCode: number
  readonly signal?: number
  readonly reason?: string // OOMKilled, ...; default by the exit code.
  readonly message?: string
}

export interface ExecResult {
  readonly code: number
  readonly stdout: Uint8Array // The runtime cuts both at its limit.
  readonly stderr: Uint8Array
  readonly timedOut: boolean
}

export interface ExecCommand {
  readonly argv: readonly string[]
  readonly stdin?: Uint8Array
  readonly timeoutMs: number // Real.
}

/** A command that somebody talks with while it runs. */
export interface ContainerTalk {
  /** Absent: the container's own program. */
  readonly argv?: readonly string[]
  readonly tty: boolean
  readonly stdin: boolean // Otherwise it is at its end.
  readonly stdout: boolean
  readonly stderr: boolean
  readonly with: ConversationRef
}

export interface TalkEnd {
  readonly code: number
}

/** `logs`: as the query of pods/log. */
export interface LogOptions {
  readonly follow?: boolean
  readonly tailLines?: number
  readonly sinceSeconds?: number
  readonly sinceTime?: string
  readonly timestamps?: boolean
  readonly limitBytes?: number
  /** Each line as container runtimes write it on a node's disk: with its time, its stream, and whether it is whole. */
  readonly asFile?: boolean
}

/** What the keeper of a container's log accepts. */
export interface LogKeeper {
  /** Each item is whole lines as the API sends them. */
  logs(options: LogOptions): Stream<Uint8Array>
}

export type SignalName = 'SIGTERM' | 'SIGKILL' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT' | 'SIGUSR1' | 'SIGUSR2' | 'SIGWINCH'

export interface PulledImage extends ImageStatus {
  readonly ok: true
  /** No program runs in its containers. */
  readonly simulated: boolean
  /** What it shows over TLS if it is simulated. */
  readonly kubeletCertificate?: KeyPair | undefined
  /** The files that a stand-in has in the containers of a pod, by absolute path. */
  readonly filesIn?: (pod: PodIdentity) => VolumeFiles['files']
}

export type Pull =
  | PulledImage
  | { readonly ok: false; readonly reason: 'InvalidImageName' | 'ImageInspectError' | 'ErrImagePull'; readonly message: string }

export interface PullOptions {
  /** The Docker configurations in the pod's imagePullSecrets. */
  readonly secrets: readonly string[]
  /** Called several times a second while the pull waits, with news if there are any. False gives the pull up. */
  watch(progress: PullProgress | undefined): boolean
}

export interface Resize {
  readonly id: string
  readonly uid: string // The pod's UID.
  readonly name: string
  readonly resources: ContainerResources
}

/** What the Node's status says of a runtime. */
export interface RuntimeStatus {
  readonly version: string // runc://1.4.1
  readonly images: readonly ListedImage[]
}

export interface RuntimeCapabilities {
  /** Containers run programs, which have a sandbox and an environment, answer probes, run commands and write logs. */
  readonly programs: boolean
  /** Containers see files. */
  readonly volumes: boolean
  /** Images have bytes and come from registries. Otherwise every image that can be had is there from the start. */
  readonly registries: boolean
  /** Containers are processes in namespaces of the kernel, which their sandbox holds. Their usage is measured. */
  readonly namespaces: boolean
}

/** A flow that need not wait. */
// biome-ignore lint/correctness/useYield: that is its point.
export function* done<const T>(value: T): Flow<T> {
  return value
}

export interface ContainerRuntime {
  /** The handler by which a RuntimeClass chooses it. */
  readonly name: string
  readonly capabilities: RuntimeCapabilities
  /** Absent: it has nothing to say, or has not run yet. */
  readonly status?: RuntimeStatus | undefined
  /** Finds the sandboxes and containers that earlier lives of the kubelet left. False: try again. */
  recover(): Flow<boolean>

  // Sandboxes.
  /** Those that `recover` found. */
  sandboxes(): readonly SandboxReport[]
  /** Makes it, unless it is there. */
  runSandbox(config: SandboxConfig): Flow<Outcome<SandboxReport>>
  /** Once that has succeeded, another pod may have its address. */
  stopSandbox(uid: string): Flow<Outcome<void>>
  removeSandbox(uid: string): void

  // The node's disk.
  /** Whether the disk had a record of that container when the kubelet started. */
  isOnDisk(id: string): boolean
  /** The UIDs of the pods that had files then. Absent without the capability `programs`. */
  podsOnDisk?(): readonly string[]
  /** Removes a pod's logs and emptyDirs. */
  removePodFiles?(uid: string): void

  // Images.
  /** Undefined: the node does not have it. */
  imageStatus(image: string): Flow<Pull | undefined>
  /** Undefined: it was given up. */
  pullImage(image: string, options: PullOptions): Flow<Pull | undefined>
  /** The names of loaded images that nearly match this one. Absent without the capability `registries`. */
  similarImages?(image: string): Flow<readonly string[]>
  /** False: it was pulled only with credentials that are not in these Docker configurations. Absent without the capability `registries`. */
  mayUse?(image: PulledImage, secrets: readonly string[]): boolean
  /** What kabuki runs in place of that image. Undefined: it has nothing, or this runtime runs the image itself. */
  standInFor(image: string): PulledImage | undefined

  // Containers.
  /** Those of a pod that `recover` found. */
  reports(pod: Pod): readonly ContainerReport[]
  /** The ids of containers whose pods are not among these uids. */
  orphans(known: ReadonlySet<string>): readonly string[]
  start(config: ContainerConfig): Flow<Outcome<ContainerReport>>
  /** In place of `start`, without the capability `programs`: nobody would read the rest of the config. */
  startBare?(config: BareConfig): Flow<Outcome<ContainerReport>>
  /** Undefined: its own stop signal. */
  stop(id: string, signal: SignalName | undefined): void
  /** A fault has it exit at once, with that code. */
  crash(id: string, exitCode: number): void
  remove(id: string): void

  // Containers that run.
  /** Freezes or thaws its processes. Commands and signals wait until it is thawed, except SIGKILL. */
  setPaused(id: string, isPaused: boolean): Flow<Outcome<void>>
  resize(resize: Resize): Flow<Outcome<void>>
  exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>>
  /** Returns when the command has ended. */
  converse(id: string, talk: ContainerTalk): Flow<Outcome<TalkEnd>>
  /** Absent without the capability `programs`. */
  openLog?(id: string, options: LogOptions): Flow<Outcome<Source<Uint8Array>>>
  /** What containers are seen to do, by their ids. */
  works(ids: readonly string[]): Flow<ReadonlyMap<string, Work>>

  // Volumes.
  /** Reads a volume that lasts from the node's disk, or makes it there. */
  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>>
  /**
   * Checks or makes what is at `volume.at`, by the type of a hostPath, and answers what is wrong. With `mountAt` a block device is
   * there, and its filesystem, of that type, is mounted at that path.
   */
  provide(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined>
  /** Brings new files to volumes of containers that run. */
  refresh(volumes: readonly VolumeFiles[]): void
  /** Null: no plain file of at most that size is there. */
  readVolumeFile(file: VolumeFile): Flow<Uint8Array | null>
  /** How many bytes these volumes hold. */
  measure(names: readonly string[]): Flow<Readonly<Record<string, number>>>
  /** Removes a volume with all that is in it. */
  forget(name: string): void
}

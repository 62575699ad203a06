// Defines the interface between a kubelet and a container runtime, modelled on the Container Runtime Interface. The
// runtimes are in lib/containers. The kubelet relies only on the capabilities that a runtime declares, never on its
// name. The tests in test/unit/containers/contract check every runtime against this interface.
//
// A container outlives its kubelet. It keeps its `ContainerConfig` and can be queried at any time. The runtime notifies
// the kubelet of each exit, and a kubelet that was down learns of exits after `recover`.

import type { SessionRef } from '../../io/http/index.js'
import type { SocketAddress, Transport } from '../../io/sockets/index.js'
import type { Cause, Flow, Outcome, Source, Stream } from '../../runtime/actor/index.js'
import type { ContainerDiskUsage } from '../client/index.js'
import type { CpuSettings } from '../container-environment/index.js'
import type { LifecycleHandler, Pod } from '../kinds/index.js'
import type {
  ContainerConfig,
  ContainerResources,
  KeyPair,
  MinimalContainerConfig,
  PodIdentity,
  SandboxConfig,
  VolumeFiles
} from './sandbox-and-container-config.js'

export type * from './sandbox-and-container-config.js'

export interface SandboxReport {
  readonly pod: PodIdentity
  /**
   * A path at which this process can open the pod's network namespace, such as `/proc/PID/ns/net`. It is absent if the
   * pod has no namespace of its own.
   */
  readonly networkNamespace?: string
  readonly events?: readonly RuntimeEvent[]
}

/**
 * A notice for the user about a sandbox or container, such as a limit that is not enforced. The kubelet records it as
 * an Event.
 */
export interface RuntimeEvent {
  readonly type: 'Normal' | 'Warning'
  readonly reason: string
  readonly message: string
}

export interface ImageStatus {
  readonly image: string // The normalised name, such as `docker.io/library/nginx:latest`.
  /**
   * An ID such as `docker.io/library/nginx@sha256:…`. It appears in the status, and containers and volumes refer to
   * their image by it.
   */
  readonly imageId: string
  readonly sizeBytes?: number
  /**
   * The image's user, in the syntax of a Dockerfile's USER. An empty string means root, and undefined means unknown.
   */
  readonly user?: string | undefined
}

export interface ImagePull {
  readonly image: string // The normalised image name.
  /**
   * The credentials from an image pull secret. If they are absent, the runtime uses the user's Docker configuration, if
   * any.
   */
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

/** The state in which a volume was found on disk. */
export interface OpenedVolume {
  /**
   * `lost` means that the volume existed earlier but had to be recreated. `new` means that there is no record of an
   * earlier one.
   */
  readonly was: 'there' | 'lost' | 'new'
  readonly missingCount: number // The number of files that are missing although no container removed them.
  readonly missing: readonly string[] // The paths of the first few missing files.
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
  readonly process?: {
    readonly uid: number
    readonly gid?: number
    readonly groups?: readonly number[]
    readonly command: string
  }
  readonly startedAtMs: number
  readonly isPaused?: boolean
  /** Set in a list if the container has had a call, so that its probes may have to wait. */
  readonly isCalled?: true
  /** When a simulated container that models a server begins to listen. */
  readonly listensAtMs?: number
  readonly exit?: ContainerExit
  /** Notices for the user, such as a port that was remapped or an image that is only simulated. */
  readonly notes: readonly string[]
  readonly events?: readonly RuntimeEvent[]
  /** The ports that programs on the host must reach at a different address. */
  readonly moved?: readonly MovedPort[]
}

export type RunOnDisk = Pick<ContainerConfig, 'id' | 'name' | 'attempt'>

export interface MovedPort {
  readonly transport: Transport
  readonly port: number
  readonly at: SocketAddress // The address at which programs on the host reach the port.
}

/** The observed resource usage of a container. */
export interface ObservedUsage {
  readonly cpuCores: number
  readonly memoryBytes: number
  /** True if the container's program reports this as its total usage. */
  readonly isWhole?: boolean
  /** The measured CPU time since the container started. If it is set, `cpuCores` is derived from it. */
  readonly cpuSeconds?: number
  readonly written?: ContainerDiskUsage
}

export interface ContainerExit {
  readonly atMs: number
  readonly exitCode: number
  readonly signal?: number
  readonly reason?: string // A reason such as OOMKilled. The default depends on the exit code.
  readonly message?: string
}

export interface ExecResult {
  readonly code: number
  readonly stdout: Uint8Array // The runtime truncates `stdout` and `stderr` at its size limit.
  readonly stderr: Uint8Array
  readonly timedOut: boolean
}

export interface ExecCommand {
  readonly argv: readonly string[]
  readonly stdin?: Uint8Array
  readonly timeoutMs: number // The timeout on the monotonic clock.
}

/** An interactive exec or attach session, whose streams are connected to a client while it runs. */
export interface ContainerSession {
  /** The command to run. If it is absent, the session attaches to the container's main process. */
  readonly argv?: readonly string[]
  readonly tty: boolean
  readonly stdin: boolean // If this is false, reading stdin returns end of file.
  readonly stdout: boolean
  readonly stderr: boolean
  readonly with: SessionRef
}

export interface SessionResult {
  readonly code: number
}

/** The options of `logs`, which correspond to the query parameters of `pods/log`. */
export interface LogOptions {
  readonly follow?: boolean
  readonly tailLines?: number
  readonly sinceSeconds?: number
  readonly sinceTime?: string
  readonly timestamps?: boolean
  readonly limitBytes?: number
  /** Returns lines in the CRI log file format, with the time, the stream, and whether the line is complete. */
  readonly asFile?: boolean
}

/** The protocol of the actor that holds a container's log. */
export interface ContainerLogProtocol {
  /** Each stream item holds complete lines, formatted as the API sends them. */
  logs(options: LogOptions): Stream<Uint8Array>
}

export type SignalName = 'SIGTERM' | 'SIGKILL' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT' | 'SIGUSR1' | 'SIGUSR2' | 'SIGWINCH'

export interface PulledImage extends ImageStatus {
  readonly ok: true
  /** True if containers of this image run no program. */
  readonly simulated: boolean
  /** With `runsMocks`, this tells a user's image from a built-in stand-in. */
  readonly isMock?: boolean
  /** The certificate that a simulated container of this image presents over TLS. */
  readonly kubeletCertificate?: KeyPair | undefined
  /** Returns the files that a stand-in image has in the containers of a pod, by absolute path. */
  readonly filesIn?: (pod: PodIdentity) => VolumeFiles['files']
}

export type PullResult =
  | PulledImage
  | {
      readonly ok: false
      readonly reason: 'InvalidImageName' | 'ImageInspectError' | 'ErrImagePull'
      readonly message: string
    }

export interface PullOptions {
  /** The Docker configurations in the pod's imagePullSecrets. */
  readonly secrets: readonly string[]
  /**
   * Called several times per second during the pull, with the progress if there is an update. Returning false cancels
   * the pull.
   */
  watch(progress: PullProgress | undefined): boolean
}

export interface ContainerResize {
  readonly id: string
  readonly uid: string // The pod's UID.
  readonly name: string
  readonly resources: ContainerResources
}

/** The information about a runtime that is published in the Node's status. */
export interface RuntimeStatus {
  readonly version: string // For example, runc://1.4.1.
  readonly images: readonly ListedImage[]
}

export interface RuntimeCapabilities {
  /**
   * Whether containers run programs, which have a sandbox and an environment, respond to probes, run commands and write
   * logs.
   */
  readonly programs: boolean
  /** Whether volumes are mounted into containers. */
  readonly volumes: boolean
  /**
   * Whether images have real content and are pulled from registries. Otherwise all available images are present from
   * the start.
   */
  readonly registries: boolean
  /** Whether containers are processes in kernel namespaces that their sandbox holds. Their usage is then measured. */
  readonly namespaces: boolean
}

/** Returns a flow that completes immediately with `value`. */
// biome-ignore lint/correctness/useYield: that is its point.
export function* resolvedFlow<const T>(value: T): Flow<T> {
  return value
}

/**
 * Stands for the programs of a runtime that runs none. With a model, a kubelet also checks their environment and
 * volumes.
 */
export interface ProgramModel {
  isListening(id: string): boolean
  /** Returns how long a lifecycle hook takes. */
  hookMs(hook: LifecycleHandler): number
}

export interface Overload {
  /** A clause such as `it got 140 calls a second and can serve 100`. */
  readonly reason: string
  readonly causes: readonly Cause[]
}

export interface ProbeTurn {
  /** This is present if the probe has timed out in the container's queue. */
  readonly overload?: Overload
}

/** A period on the cluster's clock within the last 90 s. */
export interface UsagePeriod {
  readonly fromMs: number
  readonly untilMs: number
}

export interface UsageQuery {
  readonly period: UsagePeriod
  /** The containers that have a period of their own. */
  readonly periodsById: Readonly<Record<string, UsagePeriod>>
}

export interface QueuedWork {
  /** The average during the period. */
  readonly cores: number
  /** The total until now. */
  readonly seconds: number
  /** The share of its other work for which the container gets cores. */
  readonly steadyShare: number
}

export interface CpuUsage {
  /** The work of starting and stopping containers. */
  readonly runtime: QueuedWork
  /** The calls of each container that has had any, by its ID. */
  readonly containers: Readonly<Record<string, QueuedWork>>
}

/** Stands for the node's cores, in a runtime whose containers use no real ones. */
export interface RuntimeCpu {
  /** The IDs of the containers that have had a call. */
  readonly calledIds: Set<string>
  configure(id: string, settings: CpuSettings): void
  /** Waits as long as a probe would in the container's queue. A dial only needs room there. */
  awaitTurn(id: string, timeoutMs: number, isDial: boolean): Flow<ProbeTurn>
  measure(query: UsageQuery): Flow<CpuUsage | undefined>
}

export interface ContainerRuntime {
  /** The handler name by which a RuntimeClass selects this runtime. */
  readonly name: string
  readonly capabilities: RuntimeCapabilities
  readonly model?: ProgramModel
  readonly cpu?: RuntimeCpu | undefined
  /**
   * Whether the images that are not simulated are mocks. Whatever needs the real image then succeeds, as in a simulated
   * pod.
   */
  readonly runsMocks?: boolean
  /** This is absent if the runtime has no status to report, or has not run yet. */
  readonly status?: RuntimeStatus | undefined
  /**
   * Finds the sandboxes and containers that earlier incarnations of the kubelet left behind. Returns false if the
   * caller must retry.
   */
  recover(): Flow<boolean>
  /** Lists the sandboxes and containers again, and returns whether the runtime has responded. */
  relist(): Flow<'up' | 'dead' | 'hung'>

  // Sandboxes.
  /** Returns the sandboxes that `recover` found. */
  sandboxes(): readonly SandboxReport[]
  /** Creates the sandbox if it does not exist yet. */
  runSandbox(config: SandboxConfig): Flow<Outcome<SandboxReport>>
  /** After this has succeeded, the pod's address may be given to another pod. */
  stopSandbox(uid: string): Flow<Outcome<void>>
  removeSandbox(uid: string): void

  // The node's disk.
  /** Whether the disk had a record of that container when the kubelet started. */
  isOnDisk(id: string): boolean
  /** Returns the pod's containers of which the disk has a record. */
  runsOnDisk(uid: string): readonly RunOnDisk[]
  /** Returns the UIDs of the pods that had files on disk when the kubelet started. */
  podsOnDisk(): readonly string[]
  /** Removes a pod's logs and emptyDirs. */
  removePodFiles(uid: string): void

  // Images.
  /** Returns undefined if the image is not present on the node. */
  imageStatus(image: string): Flow<PullResult | undefined>
  /** Returns undefined if the pull was cancelled. */
  pullImage(image: string, options: PullOptions): Flow<PullResult | undefined>
  /** The names of loaded images that nearly match this one. Absent without the capability `registries`. */
  similarImages?(image: string): Flow<readonly string[]>
  /**
   * Returns false if the image was pulled only with credentials that are not in these Docker configurations. This is
   * absent without the capability `registries`.
   */
  mayUseImage?(image: PulledImage, secrets: readonly string[]): boolean
  /**
   * Returns the stand-in that kabuki runs in place of the image. Returns undefined if there is none, or if this runtime
   * runs the real image.
   */
  standInFor(image: string): PulledImage | undefined

  // Containers.
  /** Returns the pod's containers that `recover` or the last relist found. */
  recoveredContainers(pod: Pod): readonly ContainerReport[]
  /** Returns the containers whose pod UID is not in the given set. */
  orphanedContainers(podUids: ReadonlySet<string>): readonly ContainerReport[]
  start(config: ContainerConfig): Flow<Outcome<ContainerReport>>
  /**
   * Used instead of `start` if the runtime lacks the capability `programs`, because it would not read the rest of the
   * configuration.
   */
  startBare?(config: MinimalContainerConfig, pod: Pod): Flow<Outcome<ContainerReport>>
  /** If `signal` is undefined, the container's own stop signal is sent. */
  stop(id: string, signal: SignalName | undefined): void
  /** Makes the container exit immediately with the given code, for an injected fault. */
  crash(id: string, exitCode: number): void
  remove(id: string): void

  // Running containers.
  /** Freezes or thaws the container's processes. Commands and all signals except SIGKILL wait until it is thawed. */
  setPaused(id: string, isPaused: boolean): Flow<Outcome<void>>
  resize(resize: ContainerResize): Flow<Outcome<void>>
  exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>>
  /** Runs an interactive session, and returns when its command has exited. */
  runSession(id: string, session: ContainerSession): Flow<Outcome<SessionResult>>
  /** Absent without the capability `programs`. */
  openLog?(id: string, options: LogOptions): Flow<Outcome<Source<Uint8Array>>>
  /** Returns the observed resource usage of the containers, by ID. */
  measureUsage(ids: readonly string[]): Flow<ReadonlyMap<string, ObservedUsage>>

  // Volumes.
  /** Opens a persistent volume on the node's disk, and creates it if necessary. */
  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>>
  /**
   * Checks or creates the path `volume.at` according to a hostPath `type`, and returns an error message on failure.
   * With `mountAt`, the path is a block device, `type` is its filesystem type, and the filesystem is mounted at
   * `mountAt`.
   */
  prepareHostPath(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined>
  /** Updates the files in the volumes of running containers. */
  refreshVolumes(volumes: readonly VolumeFiles[]): void
  /** Returns null if the path is not a regular file of at most `bytesMax` bytes. */
  readVolumeFile(file: VolumeFile): Flow<Uint8Array | null>
  /** Returns the number of bytes that each volume holds. */
  measureVolumes(names: readonly string[]): Flow<Readonly<Record<string, number>>>
  /** Removes a volume and its contents. */
  removeVolume(name: string): Flow<Outcome<void>>
}

// Runtime: what a kubelet needs of whatever runs its containers, and the messages of those that are actors.
//
// A container outlives its kubelet: it knows what it is (`ContainerConfig`) and tells who asks. It tells its kubelet of its exit
// by an event; a kubelet that was away learns it from `list`.

import type { PodIdentity } from '../../containers/module/index.js'
import type { OpenedVolume, ShellFiles } from '../../containers/shell/index.js'
import type { MovedPort, Neighbour, Sight } from '../../containers/stand-in/index.js'
import type { ConversationRef } from '../../io/http/index.js'
import type { Flow, Outcome, Stream } from '../../runtime/actor/index.js'
import type { Pod } from '../kinds/index.js'
import type { Privileges } from './containers/privileges.js'
import type { Work } from './node/usage.js'

/** Everything a container is told at its start. Plain data; enough to know it again. */
export interface ContainerConfig {
  readonly id: string
  readonly pod: PodIdentity
  readonly name: string
  readonly attempt: number
  readonly init: boolean
  readonly image: string // Normalised: what status shows.
  readonly imageId: string
  readonly imageAsked: string // As the pod's spec has it: another one there replaces the container.
  readonly command: readonly string[] | undefined // Instead of the image's ENTRYPOINT.
  readonly args: readonly string[] | undefined // Instead of the image's CMD.
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string | undefined
  readonly stdin?: boolean // It is open: who reads it waits, as on a terminal.
  readonly stdinOnce?: boolean // Until the first who was attached has gone.
  readonly tty?: boolean
  readonly resolvConf: string // The content of /etc/resolv.conf.
  readonly hosts: string // The content of /etc/hosts.
  readonly ports: readonly {
    readonly containerPort: number
    readonly hostPort?: number
    readonly hostIP?: string
    readonly protocol: string
    readonly name?: string
  }[]
  readonly mounts: readonly Mount[]
  readonly volumes: readonly VolumeFiles[]
  readonly sysctls: readonly { readonly name: string; readonly value: string }[]
  readonly runAs: { readonly uid?: number; readonly gid?: number; readonly groups?: readonly number[] }
  readonly mayEscalate: boolean // allowPrivilegeEscalation.
  readonly stopSignal?: string // Instead of the image's own.
  /** As they were when it started. */
  readonly limits?: { readonly milliCpu?: number; readonly memoryBytes?: number }
  readonly oomScore?: number
  /** Its users are none of the node's: the pod has a namespace of users (`hostUsers: false`). */
  readonly hasOwnUsers?: boolean
  readonly isPrivileged?: boolean
  readonly privileges?: Privileges
  /** Which processes of other containers it sees. Absent: none. */
  readonly sight?: Sight
  readonly readOnlyRootFilesystem: boolean
  readonly terminationMessagePath: string
  readonly terminationMessagePolicy: string // File, FallbackToLogsOnError
  /** Of a simulated container: when it exits by itself, and how. */
  readonly script: ExitScript | undefined
  /** Of a simulated container: its kubelet's own, by which an API server knows for whom it speaks. */
  readonly kubeletCertificate?: KeyPair | undefined
}

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}

export interface Mount {
  readonly path: string
  readonly volume: string // Unique on the node: pod uid and name, or what pods share.
  readonly subPath?: string
  readonly readOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // With all that is mounted below.
  /** What is mounted there later comes to the container, and also the reverse. Default: neither. */
  readonly propagation?: 'slave' | 'shared'
}

export interface VolumeFiles {
  readonly name: string
  readonly of?: string // What its pod calls it.
  readonly at?: string // The directory of it that the pod has. Default: all of it.
  readonly rootMode?: number // Of its first directory. Default: everybody may write there.
  readonly files: Readonly<Record<string, Uint8Array | string>> // By path relative to its root.
  readonly modes?: Readonly<Record<string, number>> // Permission bits, by path.
  /** It is written by containers (emptyDir and the like): made once, then left alone. Any other changes when the kubelet says so. */
  readonly kept: boolean
  readonly owners?: Readonly<Record<string, number>> // Users by path; default: root.
  readonly group?: number // The pod's fsGroup: everything in it is that group's.
  readonly lasts?: boolean // It outlives its pods, and a restart of the machine.
  readonly bytesMax?: number // What is written over it fails.
  readonly filesystem?: 'tmpfs' | 'cgroup2' // Default: a disk's.
  readonly isNode?: boolean // The root of the node.
  readonly nodePath?: string // Where the node has it.
  readonly folder?: string // Of the host: its files are there. A file: it is a block device.
  readonly devices?: Readonly<Record<string, number>> // Block devices in it from the start, with their bytes.
  /** It is one container's alone, made anew for each of its runs, and does not change while it runs: what a subPath is taken from. */
  readonly isFrozen?: boolean
}

export interface ExitScript {
  readonly afterMs: number // Of the cluster's clock.
  readonly exitCode: number
}

export interface ContainerReport {
  readonly config: Pick<ContainerConfig, 'id' | 'pod' | 'name' | 'attempt' | 'init' | 'image' | 'imageId'> & {
    readonly imageAsked?: string
  }
  readonly phase: 'running' | 'exited'
  readonly process?: { readonly uid: number; readonly gid?: number; readonly groups?: readonly number[]; readonly command: string }
  readonly startedAtMs: number
  readonly exit?: ContainerExit
  /** What a user should know: a port that was moved, an image that is only simulated. */
  readonly notes: readonly string[]
  /** Ports that programs of the host find elsewhere. */
  readonly moved?: readonly MovedPort[]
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
  readonly stdout: Uint8Array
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
  readonly stdin: boolean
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

export type SignalName = 'SIGTERM' | 'SIGKILL' | 'SIGINT' | 'SIGHUP' | 'SIGQUIT' | 'SIGUSR1' | 'SIGUSR2' | 'SIGWINCH'

export const signalNumbers: Readonly<Record<SignalName, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGKILL: 9,
  SIGUSR1: 10,
  SIGUSR2: 12,
  SIGTERM: 15,
  SIGWINCH: 28
}

/** One that nothing here knows ends a program as SIGTERM does. */
export const signalOf = (name: string): SignalName => (Object.hasOwn(signalNumbers, name) ? (name as SignalName) : 'SIGTERM')

/** What one container accepts. */
export interface ContainerProtocol {
  /** Answered once it runs, or has exited at once. */
  started(): ContainerReport
  status(): ContainerReport
  stop(how: { readonly signal: SignalName | undefined }): void // Undefined: the image's own stop signal.
  exec(command: ExecCommand): ExecResult
  /** Its one item tells how the command ended. Whoever closes it ends the command. */
  converse(talk: ContainerTalk): Stream<TalkEnd>
  /** What it is seen to do, beyond being there. */
  work(): Work
  /** Of one in a thread of its own: files of these volumes have changed. */
  refresh(volumes: readonly VolumeFiles[]): void
  /** Each item is whole lines as the API sends them. */
  logs(options: LogOptions): Stream<Uint8Array>
}

/** A signal to a process by its number. */
export interface Told {
  readonly pid: number
  readonly signal: SignalName
}

/** What the runtime of a machine accepts: `worker-1/containers`. */
export interface ContainersProtocol {
  /** Starts a container. Refused `exists`, or `failed` with why. */
  start(config: ContainerConfig): ContainerReport
  list(): readonly ContainerReport[]
  /** Ends it, if it runs, and forgets it with its log. */
  remove(container: { readonly id: string }): void
  /** Processes of other containers that a container sees. `told`: only the one that is sent that signal. */
  neighbours(of: { readonly config: ContainerReport['config']; readonly sight: Sight; readonly told?: Told }): readonly Neighbour[]
  /** From a container that is over. */
  exited(report: ContainerReport): void
  /** Reads a volume that lasts from the node's disk, or makes it there. Refused with what is wrong. */
  openVolume(volume: VolumeFiles): OpenedVolume
  /** Sees to what a pod wants at a path of a volume that the node has. Refused with what is wrong. */
  provide(place: { readonly volume: VolumeFiles; readonly type: string; readonly mountAt?: string }): void
  /** How many bytes these volumes hold. */
  measure(volumes: { readonly names: readonly string[] }): Readonly<Record<string, number>>
  /** Removes a volume with all that is in it. */
  forget(volume: { readonly name: string }): void
  /** What these volumes come from has changed: every container sees their new files, all at once. */
  refresh(volumes: readonly VolumeFiles[]): void
}

/** What a kubelet must accept. */
export interface ContainerEvents {
  containerExited(report: ContainerReport): void
}

export type Pull =
  | {
      readonly ok: true
      readonly image: string
      readonly imageId: string
      readonly simulated: boolean
      /** What it shows over TLS if it is simulated. */
      readonly kubeletCertificate?: KeyPair | undefined
      /** As a Dockerfile's USER; empty: root. Undefined: nobody knows. */
      readonly user?: string | undefined
      /** Those that it has in the containers of a pod, by absolute path. */
      readonly filesIn?: (pod: PodIdentity) => ShellFiles
    }
  | { readonly ok: false; readonly reason: 'InvalidImageName' | 'ErrImagePull'; readonly message: string }

export interface ContainerRuntime {
  readonly kind: 'stand-in' | 'simulated'
  /** Its containers of earlier lives of the kubelet are known once this is through. */
  recover(): Flow<boolean>
  reports(pod: Pod): readonly ContainerReport[]
  orphans(known: ReadonlySet<string>): readonly string[] // Ids of containers of pods, by uid, nobody knows any more.
  pull(image: string): Pull
  start(config: ContainerConfig): Flow<Outcome<ContainerReport>>
  stop(id: string, signal: SignalName | undefined): void
  remove(id: string): void
  /** Brings new files to volumes of containers that run. */
  refresh(volumes: readonly VolumeFiles[]): void
  /** Reads a volume that lasts from the node's disk, or makes it there. */
  openVolume(volume: VolumeFiles): Flow<Outcome<OpenedVolume>>
  /** Sees to what is at `volume.at`, by the type of a hostPath. Why it is not so; undefined: it is. */
  /** `mountAt`: a block device is there, whose filesystem, of that type, is to be there. */
  provide(volume: VolumeFiles, type: string, mountAt?: string): Flow<string | undefined>
  /** How many bytes these volumes hold. */
  measure(names: readonly string[]): Flow<Readonly<Record<string, number>>>
  /** Removes a volume with all that is in it. */
  forget(name: string): void
  exec(id: string, command: ExecCommand): Flow<Outcome<ExecResult>>
  /** What containers are seen to do, by their ids. */
  works(ids: readonly string[]): Flow<ReadonlyMap<string, Work>>
  /** Until the command has ended. */
  converse(id: string, talk: ContainerTalk): Flow<Outcome<TalkEnd>>
}

/** The address of a container: short, and unique as its id is. */
export const containerAddress = (machine: string, id: string): string =>
  `${machine}/container-${id.slice(id.indexOf('//') + 2).slice(0, 20)}`

export const containersThread = (machine: string): string => `${machine}/containers`

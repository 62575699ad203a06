// Defines the configuration of sandboxes, containers and volumes that a kubelet passes to a runtime. All of it is plain
// data.

import type { CpuSettings } from '../container-environment/index.js'

/** The configuration that the containers of one pod share. A sandbox is identified by the pod's UID. */
export interface SandboxConfig {
  readonly pod: PodIdentity // With `hostNetwork`, the pod's IP address is the node's.
  readonly addresses: readonly string[] // One address per IP family. The first is `pod.ip`.
  readonly resolvConf: string // The content of /etc/resolv.conf.
  readonly hosts: string // The content of /etc/hosts.
  readonly sysctls: readonly { readonly name: string; readonly value: string }[]
  /** The ports of the pod's containers that have a `hostPort`. */
  readonly portMappings: readonly PortMapping[]
  readonly hostNetwork: boolean
  readonly hostPid: boolean
  readonly hostIpc: boolean
  readonly sharesProcesses: boolean // The pod's `shareProcessNamespace` setting.
  readonly hasOwnUsers: boolean // True if the pod has `hostUsers: false`.
}

export interface PortMapping {
  readonly protocol: string // TCP, UDP, SCTP
  readonly containerPort: number
  readonly hostPort: number
  readonly hostIP?: string
}

/**
 * The full configuration with which a container is started. It is plain data, and is sufficient to identify the
 * container after a kubelet restart.
 */
export interface ContainerConfig {
  readonly id: string
  readonly pod: PodIdentity
  readonly name: string
  readonly attempt: number
  readonly init: boolean
  readonly image: string // The normalised image name, which the status shows.
  readonly imageId: string
  /** The images of all containers in the pod, as written in the spec. */
  readonly podImages?: readonly string[]
  /** The image name as written in the pod's spec. If that changes, the container is replaced. */
  readonly imageAsked: string
  readonly command: readonly string[] | undefined // Overrides the image's ENTRYPOINT.
  readonly args: readonly string[] | undefined // Overrides the image's CMD.
  readonly env: Readonly<Record<string, string>>
  readonly cwd: string | undefined
  readonly stdin?: boolean // Keeps stdin open, so that a read blocks as it does on a terminal.
  readonly stdinOnce?: boolean // Closes stdin when the first attached client disconnects.
  readonly tty?: boolean
  readonly resolvConf: string // The content of /etc/resolv.conf.
  readonly hosts: string // The content of /etc/hosts.
  readonly ports: readonly {
    readonly containerPort: number
    readonly hostPort?: number
    readonly hostIP?: string // The host address to bind to. The default is all addresses of the node.
    readonly protocol: string
    readonly name?: string
  }[]
  readonly mounts: readonly Mount[]
  readonly volumes: readonly VolumeFiles[]
  readonly sysctls: readonly { readonly name: string; readonly value: string }[]
  /**
   * Absent values come from the image's USER, /etc/passwd and /etc/group. With `isStrict`, no supplementary groups are
   * taken from the image.
   */
  readonly runAs: {
    readonly uid?: number
    readonly gid?: number
    readonly groups?: readonly number[]
    readonly isStrict?: boolean
  }
  readonly mayEscalate: boolean // The container's `allowPrivilegeEscalation` setting.
  readonly stopSignal?: string // Overrides the image's stop signal.
  /** The resource limits at the time the container started. */
  readonly limits?: { readonly milliCpu?: number; readonly memoryBytes?: number }
  readonly resources?: ContainerResources
  /** What a runtime needs to model the container's use of the node's cores. */
  readonly cpu: CpuSettings
  readonly oomScore?: number
  /** True if the pod has its own user namespace (`hostUsers: false`). */
  readonly hasOwnUsers?: boolean
  readonly isPrivileged?: boolean
  readonly privileges?: Privileges
  /** Which processes of other containers are visible in this container. By default none is. */
  readonly sight?: ProcessVisibility
  readonly readOnlyRootFilesystem: boolean
  readonly terminationMessagePath: string
  readonly terminationMessagePolicy: string // File, FallbackToLogsOnError
  /** Set only for a runtime with `runsMocks`. An idle container runs nothing, whatever its image is. */
  readonly role?: 'mock' | 'idle'
  /** For a simulated container: when and how it exits by itself. */
  readonly script: ExitScript | undefined
  /** Set by an injected fault, to make the container exit with this code before its program starts. */
  readonly crashCode?: number | undefined
  /**
   * For a simulated container: the kubelet's certificate, which tells the API server on whose behalf the container
   * acts.
   */
  readonly kubeletCertificate?: KeyPair | undefined
}

/** The subset of the configuration that is enough for a runtime that runs no programs. */
export type MinimalContainerConfig = Pick<
  ContainerConfig,
  'id' | 'pod' | 'name' | 'attempt' | 'init' | 'image' | 'imageId' | 'imageAsked' | 'script' | 'crashCode' | 'cpu'
>

export interface PodIdentity {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly node: string
  readonly ip: string
  readonly hostname: string
}

/**
 * With `container`, only the processes of that container are visible. With `isNode`, those of all pods are. With
 * neither, those of the same pod are.
 */
export interface ProcessVisibility {
  readonly container?: string
  readonly isNode?: true
}

export interface Privileges {
  /** The resulting capabilities after `add` and `drop`, without the CAP_ prefix. */
  readonly capabilities: readonly string[]
  /** Whether a seccomp profile applies. It is the runtime's default profile unless `localProfile` names one. */
  readonly isFiltered: boolean
  readonly localProfile?: string
  readonly isProcUnmasked?: boolean
}

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}

export interface Mount {
  readonly path: string
  /** The volume's node-wide name. It consists of the pod UID and the volume name, unless pods share the volume. */
  readonly volume: string
  /**
   * The volume's name in the pod's spec. All hostPath volumes of a pod share one backing volume.
   * `ContainerConfig.volumes` lists that volume once per hostPath volume, each time with its own subdirectory in `at`.
   */
  readonly of?: string
  readonly subPath?: string
  readonly readOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // Makes all mounts below this one read-only too.
  /**
   * With `slave`, later mounts on the host propagate into the container. With `shared`, they propagate both ways. By
   * default they do not propagate.
   */
  readonly propagation?: 'slave' | 'shared'
}

/**
 * A directory of the host that `--mount` puts on every node. All paths are absolute, and those of the host contain no
 * links.
 */
export interface HostMount {
  readonly host: string
  readonly node: string
  readonly isReadOnly: boolean
  /** kabuki's own directories below `host`, which pods must not see. */
  readonly hidden: readonly string[]
}

/** A claim whose volume fails as a disk does, and the pod through which disk faults reach it. */
export interface FaultyClaim {
  readonly name: string // The claim's `namespace/name`.
  readonly capacityBytes: number
  readonly pod: {
    readonly uid: string
    readonly namespace: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }
}

export interface VolumeFiles {
  readonly name: string
  readonly of?: string // The volume's name in the pod's spec.
  readonly at?: string // The subdirectory of the volume that the pod uses. The default is the whole volume.
  readonly rootMode?: number // The mode of the root directory. Default: writable by everybody.
  /** The file contents, by path relative to the volume's root. */
  readonly files: Readonly<Record<string, Uint8Array | string>>
  readonly modes?: Readonly<Record<string, number>> // Permission bits, by path.
  /**
   * True for volumes that containers write to, such as an emptyDir. They are created once and then left alone, whereas
   * the kubelet can refresh other volumes.
   */
  readonly kept: boolean
  readonly owners?: Readonly<Record<string, number>> // The owner's user ID, by path. The default is root.
  readonly group?: number // The pod's `fsGroup`, which owns all files in the volume.
  readonly groupPolicy?: string // The pod's fsGroupChangePolicy.
  /**
   * True for a persistent volume, which stays on the machine's disk until it is removed and outlives its pods. `files`
   * is only its initial content.
   */
  readonly lasts?: boolean
  readonly faulty?: FaultyClaim
  /** True for an emptyDir without a medium, which stays on the node's disk until its pod is removed. */
  readonly isOnPodDisk?: boolean
  /**
   * Writes beyond this size fail with ENOSPC. A persistent volume holds at least as much as a volume without a limit.
   */
  readonly bytesMax?: number
  /** The filesystem type that /proc/mounts shows. The default is ext4. */
  readonly filesystem?: 'ext4' | 'tmpfs' | 'cgroup2'
  readonly isHugePages?: boolean // True for an emptyDir whose `medium` is huge pages.
  readonly isNode?: boolean // True for the node's root filesystem, into which the node mounts what it needs at startup.
  /** The host directories that are mounted in the node's root filesystem, outermost first. */
  readonly hostMounts?: readonly HostMount[]
  readonly nodePath?: string // The volume's path on the node.
  /** A host directory that backs the volume, for both reads and writes. If the path is a file, it is a block device. */
  readonly folder?: string
  /** For an image volume under a runtime that pulls: the image to mount. `files` is then empty. */
  readonly imageId?: string
  /** The block devices that the volume initially contains, with their sizes in bytes. */
  readonly devices?: Readonly<Record<string, number>>
  /**
   * True for the snapshot from which a `subPath` mount is taken. It belongs to one container, is recreated for each
   * run, and does not change during the run.
   */
  readonly isFrozen?: boolean
}

/** Corresponds to CRI's LinuxContainerResources. A pod-level limit applies to a container that has none. */
export interface ContainerResources {
  readonly cpuShares: number // There are 1024 shares per requested core, within the range 2 to 262144.
  readonly cpuPeriodMicros: number
  readonly cpuQuotaMicros?: number
  readonly memoryLimitBytes?: number
}

export interface ExitScript {
  readonly afterMs: number // The run time before the exit, on the cluster clock.
  readonly exitCode: number
}

// RuntimeConfig: what a kubelet tells a runtime of a sandbox, a container and a volume. Plain data.

/** What the containers of one pod share. It is known by the pod's uid. */
export interface SandboxConfig {
  readonly pod: PodIdentity // With `hostNetwork`, its address is the node's.
  readonly addresses: readonly string[] // One of each family; the first is `pod.ip`.
  readonly resolvConf: string // The content of /etc/resolv.conf.
  readonly hosts: string // The content of /etc/hosts.
  readonly sysctls: readonly { readonly name: string; readonly value: string }[]
  /** The ports of all its containers that have a `hostPort`. */
  readonly portMappings: readonly PortMapping[]
  readonly hostNetwork: boolean
  readonly hostPid: boolean
  readonly hostIpc: boolean
  readonly sharesProcesses: boolean // shareProcessNamespace.
  readonly hasOwnUsers: boolean // `hostUsers: false`.
}

export interface PortMapping {
  readonly protocol: string // TCP, UDP, SCTP
  readonly containerPort: number
  readonly hostPort: number
  readonly hostIP?: string
}

/** Everything a container is told at its start. Plain data; enough to know it again. */
export interface ContainerConfig {
  readonly id: string
  readonly pod: PodIdentity
  readonly name: string
  readonly attempt: number
  readonly init: boolean
  readonly image: string // Normalised: what status shows.
  readonly imageId: string
  /** The images of all containers of its pod, as the spec has them. */
  readonly podImages?: readonly string[]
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
    readonly hostIP?: string // Only there; default: wherever the node is.
    readonly protocol: string
    readonly name?: string
  }[]
  readonly mounts: readonly Mount[]
  readonly volumes: readonly VolumeFiles[]
  readonly sysctls: readonly { readonly name: string; readonly value: string }[]
  /** What is absent comes from the image's USER, /etc/passwd and /etc/group. `isStrict`: no supplementary groups come from there. */
  readonly runAs: { readonly uid?: number; readonly gid?: number; readonly groups?: readonly number[]; readonly isStrict?: boolean }
  readonly mayEscalate: boolean // allowPrivilegeEscalation.
  readonly stopSignal?: string // Instead of the image's own.
  /** As they were when it started. */
  readonly limits?: { readonly milliCpu?: number; readonly memoryBytes?: number }
  readonly resources?: ContainerResources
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
  /** For a simulated container: when and how it exits by itself. */
  readonly script: ExitScript | undefined
  /** A fault has it exit with this code before its program begins. */
  readonly crashCode?: number | undefined
  /** For a simulated container: the kubelet's certificate, which tells the API server on whose behalf the container acts. */
  readonly kubeletCertificate?: KeyPair | undefined
}

/** All that a runtime without programs needs of a config. */
export type BareConfig = Pick<
  ContainerConfig,
  'id' | 'pod' | 'name' | 'attempt' | 'init' | 'image' | 'imageId' | 'imageAsked' | 'script' | 'crashCode'
>

export interface PodIdentity {
  readonly namespace: string
  readonly name: string
  readonly uid: string
  readonly node: string
  readonly ip: string
  readonly hostname: string
}

/** `container`: that one alone. `isNode`: of all pods. Neither: of the pod. */
export interface Sight {
  readonly container?: string
  readonly isNode?: true
}

export interface Privileges {
  readonly capabilities: readonly string[] // After adding and dropping; by their names without CAP_.
  readonly isFiltered: boolean // By a profile of seccomp: the runtime's default, unless `localProfile` names one.
  readonly localProfile?: string
  readonly isProcUnmasked?: boolean
}

export interface KeyPair {
  readonly certPem: string
  readonly keyPem: string
}

export interface Mount {
  readonly path: string
  readonly volume: string // Unique on the node: pod uid and name, or what pods share.
  /** What the pod calls it. Its hostPaths are all in one volume, which `volumes` lists once for each, with its `at`. */
  readonly of?: string
  readonly subPath?: string
  readonly readOnly?: boolean
  readonly isDeeplyReadOnly?: boolean // With all that is mounted below.
  /** What is mounted there later comes to the container, and also the reverse. Default: neither. */
  readonly propagation?: 'slave' | 'shared'
}

/** A directory of the host that `--mount` puts on every node. All paths are absolute, and those of the host contain no links. */
export interface HostMount {
  readonly host: string
  readonly node: string
  readonly isReadOnly: boolean
  /** kabuki's own directories below `host`, which pods must not see. */
  readonly hidden: readonly string[]
}

export interface VolumeFiles {
  readonly name: string
  readonly of?: string // What its pod calls it.
  readonly at?: string // The directory of it that the pod has. Default: all of it.
  readonly rootMode?: number // The mode of the root directory. Default: writable by everybody.
  readonly files: Readonly<Record<string, Uint8Array | string>> // By path relative to its root.
  readonly modes?: Readonly<Record<string, number>> // Permission bits, by path.
  /** It is written by containers (emptyDir and the like): made once, then left alone. Any other changes when the kubelet says so. */
  readonly kept: boolean
  readonly owners?: Readonly<Record<string, number>> // Users by path; default: root.
  readonly group?: number // The pod's fsGroup: everything in it is that group's.
  readonly groupPolicy?: string // The pod's fsGroupChangePolicy.
  readonly lasts?: boolean // It is on the machine's disk until it is removed, and outlives its pods. `files` are only what it begins with.
  readonly isOnPodDisk?: boolean // It is an emptyDir without a medium: it stays on the node's disk until its pod is removed.
  readonly bytesMax?: number // Writes over it fail with ENOSPC. A volume that lasts holds at least as much as one without a limit.
  readonly filesystem?: 'ext4' | 'tmpfs' | 'cgroup2' // What /proc/mounts calls it. Default: ext4, as a disk has it.
  readonly isHugePages?: boolean // The `medium` of an emptyDir.
  readonly isNode?: boolean // The root of the node, in which it mounts what it needs at its start.
  readonly hostMounts?: readonly HostMount[] // What is mounted in the root of the node, outermost first.
  readonly nodePath?: string // Where the node has it.
  readonly folder?: string // A directory of the host whose files it shows and changes. A file there is a block device.
  readonly imageId?: string // For an image volume under a runtime that pulls: the image to mount. `files` is then empty.
  readonly devices?: Readonly<Record<string, number>> // Block devices in it from the start, with their bytes.
  /** It is one container's alone, made anew for each of its runs, and does not change while it runs: what a subPath is taken from. */
  readonly isFrozen?: boolean
}

/** As CRI's LinuxContainerResources. A limit of the whole pod counts for a container that has none. */
export interface ContainerResources {
  readonly cpuShares: number // 1024 for each core requested; from 2 to 262144.
  readonly cpuPeriodMicros: number
  readonly cpuQuotaMicros?: number
  readonly memoryLimitBytes?: number
}

export interface ExitScript {
  readonly afterMs: number // On the cluster's clock.
  readonly exitCode: number
}

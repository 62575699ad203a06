// The messages between a volume's server process, the node that mounts the volume, and the main thread, which injects
// faults.

import type { DiskCondition } from '../../runtime/actor/index.js'

export interface VolumeServerOptions {
  /** The directory that holds the files. Only the server may change it. */
  readonly directory: string
  readonly capacityBytes: number
  /** A process in the mount namespace that gets the volume. */
  readonly namespacePid: number
  readonly mountPoint: string
  /** Whether a sync is passed on to the host's disk. */
  readonly syncsToHost: boolean
}

export interface VolumeServerInfo {
  /** The Unix socket that takes a `VolumeCommand` on each line, and replies to each with `VolumeChanges`. */
  readonly socket: string
  /** False if the server cannot notice sync(2) and syncfs(2). */
  readonly detectsSync: boolean
}

export type VolumeCommand =
  | { readonly type: 'setCondition'; readonly condition: DiskCondition; readonly seed: number }
  | { readonly type: 'cutPower'; readonly seed: number }
  | { readonly type: 'corrupt'; readonly seed: number; readonly corruption: Corruption }

/** The options of `corrupt-disk`, and the mounts of the pods that it hits. */
export interface Corruption {
  readonly path?: string | undefined
  readonly bits?: number | undefined
  readonly truncate?: boolean | undefined
  readonly mounts: readonly VolumeMountPath[]
}

export interface ChangedFile {
  /** The path from the root of the volume. */
  readonly path: string
  readonly change: 'lost' | 'torn' | 'removed' | 'restored' | 'reverted' | 'permissions' | 'flipped' | 'truncated'
  readonly offset?: number
  readonly bits?: number
  readonly bytes?: number
}

export interface VolumeChanges {
  /** The first `listedFilesMax` of the `fileCount` changed files. */
  readonly files: readonly ChangedFile[]
  readonly fileCount: number
  readonly earlySave?: EarlySave
  /** Why the command failed. */
  readonly error?: string
}

const listedFilesMax = 100

export const listChanges = (files: readonly ChangedFile[]): VolumeChanges => ({
  files: files.toSorted((a, b) => (a.path < b.path ? -1 : 1)).slice(0, listedFilesMax),
  fileCount: files.length
})

/** A container sees the volume's `subPath` at `path`. */
export interface VolumeMountPath {
  readonly path: string
  readonly subPath: string
}

/** Data became durable without a sync of its file, and would otherwise still be unsynced. */
export interface EarlySave {
  readonly cause: 'sync' | 'memory'
  readonly agoMs: number
}

/** A node publishes a `MountedFaultyVolume` under this name whenever the pods that use it change. */
export const faultyVolumeName = 'faulty volume'

export interface MountedFaultyVolume extends VolumeServerInfo {
  readonly machine: string
  /** The claim, as `namespace/name`. */
  readonly claim: string
  readonly mounts: readonly (VolumeMountPath & { readonly pod: string })[]
  readonly pods: readonly {
    readonly namespace: string
    readonly name: string
    readonly labels: Readonly<Record<string, string>>
  }[]
}

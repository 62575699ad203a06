// Defines the plain data types that describe cached images. The cache itself is in the `node` folder.

import type { ImageConfig } from '../registry/index.js'

export { similarNames } from './similar-names.js'
export { cacheBytesMaxOf, cacheBytesOf, imagesToEvict } from './size-limit.js'

/** Limits per image: the size of its layers, compressed or not, and the number of entries in them. */
export const imageLimits = { bytesMax: 32 * 2 ** 30, filesMax: 2_000_000 }
export type ImageLimits = typeof imageLimits

export interface StoredImage {
  /** The digest of the image's configuration, in the form `sha256:…`. */
  readonly id: string
  /**
   * The normalized name, such as `docker.io/library/nginx:1.27`. If the image was requested by ID, this is any one of
   * its names.
   */
  readonly name: string
  /**
   * The `imageID` in a pod's status, such as `docker.io/library/nginx@sha256:…`. For an image that was loaded from an
   * archive, this is its ID.
   */
  readonly imageRef: string
  /** The size of the layers as downloaded, plus the configuration. */
  readonly sizeBytes: number
  readonly config: ImageConfig
}

export interface PullProgress {
  readonly phase: 'downloading' | 'unpacking'
  readonly doneBytes: number
  readonly totalBytes: number
}

export interface ListedImage {
  readonly id: string
  /** The image's tagged names. */
  readonly names: readonly string[]
  /** The image's digest references, which are recorded when it is pulled. */
  readonly digests: readonly string[]
  readonly sizeBytes: number
  readonly unpackedBytes: number
  readonly isInUse: boolean
}

export interface RemovedImage {
  readonly id: string
  readonly names: readonly string[]
  /** Set if the image's files were kept, because containers are using it or it has another name. */
  readonly keptFor?: 'containers' | 'names'
}

// image-store: what the cache of images tells of them, as plain data. The cache is in `node`.

import type { ImageConfig } from '../registry/index.js'

export interface StoredImage {
  /** The digest of its configuration: `sha256:…`. */
  readonly id: string
  /** Normalised: `docker.io/library/nginx:1.27`. For an image that was asked for by its id, one of its names. */
  readonly name: string
  /** For `imageID` in a pod's status: `docker.io/library/nginx@sha256:…`, or the id of an image that was loaded. */
  readonly imageRef: string
  /** Of its layers as they came, and its configuration. */
  readonly sizeBytes: number
  readonly config: ImageConfig
}

export interface PullProgress {
  readonly phase: 'downloading' | 'unpacking'
  readonly doneBytes: number
  readonly totalBytes: number
}

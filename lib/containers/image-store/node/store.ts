// ImageStore: one cache of images for all clusters of a user.

import type { Duplex } from 'node:stream'
import type { Credentials } from '../../registry/index.js'
import type { PullProgress, StoredImage } from '../index.js'

export interface ImageStoreOptions {
  /** Default: that of the process. It says where the cache and Docker's configuration are, and names mirrors and proxies. */
  readonly env?: NodeJS.ProcessEnv
  /** A connection from the host's network. Default: `net.connect`. */
  readonly dial?: (host: string, port: number) => Promise<Duplex>
}

export interface PullOptions {
  /** Of the pod's imagePullSecrets that match the image. They are tried in order, and then the user's own. */
  readonly credentials?: readonly Credentials[]
  readonly signal?: AbortSignal
  readonly onProgress?: (progress: PullProgress) => void
}

export interface UsedImage {
  readonly image: StoredImage
  /** The folder with all its layers applied. Nobody may write there. */
  readonly root: string
  /** What of the image could not be kept. */
  readonly notes: readonly string[]
  release(): void
}

export class ImageStore {
  constructor(_options: ImageStoreOptions = {}) {}

  /** By name or id. */
  status(_image: string): StoredImage | undefined {
    return undefined
  }

  async pull(_image: string, _options: PullOptions = {}): Promise<StoredImage> {
    throw new Error('pulling images is not built yet')
  }

  /** Its files stay until `release`, or until this thread ends. */
  async use(image: string): Promise<UsedImage> {
    throw new Error(`image "${image}": not found`)
  }
}

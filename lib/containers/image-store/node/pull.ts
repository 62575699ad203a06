// Pulls an image from its registry into the cache. The registry is always contacted, so a pull also proves that the
// caller may access the image.
//
// Concurrent pulls of the same digest share one download, and cached layers are not downloaded again.

import * as fs from 'node:fs'
import {
  type Descriptor,
  formatImage,
  type ImageReference,
  isDigest,
  type RegistryCredentials
} from '../../registry/index.js'
import { digestOf, type RegistryClient, type Repository, tryEndpoints } from '../../registry/node/index.js'
import { fileNameOf, type ImageCache } from './cache.js'
import { bestEffort } from './locks.js'
import { resolveImageContents } from './resolve-manifest.js'
import { imageTooLargeError, type ProgressOptions } from './unpacking.js'

export interface PullOptions extends ProgressOptions {
  /**
   * The pod's imagePullSecrets that match the image. They are tried in order, then the user's credentials, then
   * anonymous access.
   */
  readonly credentials?: readonly RegistryCredentials[] | undefined
}

/** The image was downloaded correctly but cannot be used, so trying another endpoint would not help. */
class InvalidImageError extends Error {}

const downloadsMax = 3

export async function pullImage(
  cache: ImageCache,
  client: RegistryClient,
  reference: ImageReference,
  options: PullOptions
): Promise<void> {
  const [name, { repository, tag }] = [formatImage(reference), reference]
  if (reference.digest !== '' && !isDigest(reference.digest))
    throw new Error('unsupported digest: expected sha256 or sha512, in lower case')
  const work = async (source: Repository): Promise<void> => {
    const digest = await source.resolve(reference.digest || tag, name).catch(error => {
      throw new Error(`failed to resolve reference "${name}": ${error.message}`, { cause: error })
    })
    const imageRef = `${repository}@${digest}`
    const names = reference.digest === '' ? [imageRef, name] : [imageRef]
    const addNames = (id: string): void => {
      cache.pins.add(id)
      for (const imageName of names) cache.addName({ name: imageName, id, imageRef })
    }
    await cache.withLock(fileNameOf(digestOf(imageRef)), options, async progressOptions => {
      if (await addNamesIfCached(cache, imageRef, addNames)) return
      await cache.collectGarbage()
      await cache.withScratchFolder(scratch =>
        new Download(cache, source, scratch, progressOptions).image(digest, addNames)
      )
    })
  }
  const { credentials = [], signal } = options
  await tryEndpoints(client, {
    repository,
    credentials,
    signal,
    work,
    isFinal: error => error instanceof InvalidImageError
  })
}

/** If the image is already cached, this adds its names and returns true. */
async function addNamesIfCached(cache: ImageCache, imageRef: string, addNames: (id: string) => void): Promise<boolean> {
  const id = cache.findName(imageRef)?.id
  if (id === undefined) return false
  const release = await cache.hold(id)
  try {
    if (cache.image(id) === undefined) return false
    addNames(id)
    return true
  } finally {
    release()
  }
}

class Download {
  readonly #cache: ImageCache
  readonly #source: Repository
  readonly #scratch: string
  readonly #progressOptions: ProgressOptions

  constructor(cache: ImageCache, source: Repository, scratch: string, progressOptions: ProgressOptions) {
    this.#cache = cache
    this.#source = source
    this.#scratch = scratch
    this.#progressOptions = progressOptions
  }

  async image(digest: string, addNames: (id: string) => void): Promise<void> {
    const config = async (descriptor: Descriptor): Promise<Buffer> => {
      await this.#source.download(descriptor, `${this.#scratch}/config`, () => undefined)
      return fs.readFileSync(`${this.#scratch}/config`)
    }
    const contents = await resolveImageContents(
      { manifest: manifestDigest => this.#source.manifest(manifestDigest), config },
      { digest }
    )
    if (contents.sizeBytes > this.#cache.limits.bytesMax)
      throw new InvalidImageError(imageTooLargeError(this.#cache.limits).message)
    const release = await this.#cache.hold(contents.id)
    try {
      if (this.#cache.image(contents.id) === undefined) await this.#downloadLayers(contents.layers)
      const layers = contents.layers.map(({ digest, diffId }) => ({ diffId, file: this.#fileOf(digest) }))
      await this.#cache.addImage({ ...contents, layers }, this.#progressOptions).catch(error => {
        // Discard the cached layers, because one of them may be corrupt on disk.
        if (!this.#progressOptions.signal?.aborted)
          for (const { digest } of contents.layers) fs.rmSync(this.#cache.blobPath(digest), { force: true })
        throw new InvalidImageError(error.message)
      })
      addNames(contents.id)
    } finally {
      release()
    }
  }

  async #downloadLayers(layers: readonly Descriptor[]): Promise<void> {
    const remaining = [...new Map(layers.map(layer => [layer.digest, layer])).values()]
    const totalBytes = remaining.reduce((sum, { size }) => sum + size, 0)
    let doneBytes = 0
    const downloadAll = async (): Promise<void> => {
      for (let layer = remaining.shift(); layer !== undefined; layer = remaining.shift()) {
        let reportedBytes = 0
        await this.#downloadLayer(layer, bytes => {
          doneBytes += bytes - reportedBytes
          reportedBytes = bytes
          this.#progressOptions.onProgress?.({ phase: 'downloading', doneBytes, totalBytes })
        })
      }
    }
    await Promise.all(Array.from({ length: downloadsMax }, downloadAll)).finally(() => remaining.splice(0))
  }

  /** Fetches one layer. A hard link in the scratch folder protects it from a concurrent cleanup of the cache. */
  async #downloadLayer(layer: Descriptor, onProgress: (bytes: number) => void): Promise<void> {
    const [file, blob] = [this.#fileOf(layer.digest), this.#cache.blobPath(layer.digest)]
    bestEffort(() => fs.statSync(blob).size === layer.size && fs.linkSync(blob, file))
    if (fs.existsSync(file)) return onProgress(layer.size)
    await this.#source.download(layer, file, onProgress)
    bestEffort(() => fs.linkSync(file, blob))
  }

  #fileOf(digest: string): string {
    return `${this.#scratch}/${fileNameOf(digest)}`
  }
}

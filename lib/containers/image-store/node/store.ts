// Stores a user's images for all of their clusters. Images are pulled or loaded, unpacked, and retained while
// containers use them.
//
// `pull`, `use`, `load` and `remove` must run in the user namespace, where files can have the owners that the image
// specifies.

import { dialHost, hasOwnNetwork, runOnHost } from '../../../io/network/index.js'
import { formatImage, isDigest, parseImage } from '../../registry/index.js'
import type { RegistryClient } from '../../registry/node/index.js'
import {
  cacheBytesMaxOf,
  type ImageLimits,
  imageLimits,
  type ListedImage,
  type RemovedImage,
  type StoredImage,
  similarNames
} from '../index.js'
import type { ByteChunks } from './byte-reader.js'
import { ImageCache, type ImageNameEntry, isLoaded } from './cache.js'
import { type LoadOptions, loadArchive } from './load-archive.js'
import { type PullOptions, pullImage } from './pull.js'

export interface ImageStoreOptions extends Partial<RegistryClient> {
  readonly limits?: ImageLimits
}

export interface AcquiredImage {
  readonly image: StoredImage
  /** The folder with all layers applied. It must not be modified, and its symlinks come unchanged from the image. */
  readonly root: string
  /** Warnings about file attributes that were lost during unpacking. */
  readonly notes: readonly string[]
  release(): void
}

export class ImageStore {
  readonly #cache: ImageCache
  readonly #client: RegistryClient

  constructor({ env = process.env, dial = dialHost, limits = imageLimits, ...rest }: ImageStoreOptions = {}) {
    this.#cache = new ImageCache(env, limits)
    this.#client = { run: hasOwnNetwork() ? runOnHost : undefined, ...rest, env, dial }
  }

  /** Looks up an image by name or ID. */
  status(image: string): StoredImage | undefined {
    const name = isDigest(image) ? this.#nameOfId(image) : this.#cache.findName(keyOf(image) ?? '')
    const file = name && this.#cache.image(name.id)
    return name && file && { ...name, sizeBytes: file.sizeBytes, config: file.config }
  }

  /** The pins that protect the images of pods from eviction. */
  get pins(): ImageCache['pins'] {
    return this.#cache.pins
  }

  /** Returns the names of loaded images that nearly match this normalized name. */
  similar(image: string): readonly string[] {
    const loaded = this.#cache.names().flatMap(entry => (isLoaded(entry) ? entry.name : []))
    return similarNames(image, loaded)
  }

  /** Pulls an image. Rejects with the same messages as containerd, or with the abort signal's reason. */
  async pull(image: string, options: PullOptions = {}): Promise<StoredImage> {
    const reference = parseImage(image)
    if (reference === undefined) throw new Error(`failed to parse image reference "${image}": invalid reference format`)
    try {
      await pullImage(this.#cache, this.#client, reference, options)
    } catch (error) {
      options.signal?.throwIfAborted()
      const cached = this.status(image)
      const hint =
        cached !== undefined && isLoaded(cached) ? '; it was loaded: set imagePullPolicy to IfNotPresent' : ''
      throw new Error(`failed to pull and unpack image "${formatImage(reference)}": ${(error as Error).message}${hint}`)
    }
    await this.#cache.trim(cacheBytesMaxOf(this.#client.env))
    return this.status(image) ?? notFound(image)
  }

  /** Acquires an image. Its files are kept until `release` is called or this thread exits. */
  async use(nameOrId: string): Promise<AcquiredImage> {
    const image = this.status(nameOrId) ?? notFound(nameOrId)
    const release = await this.#cache.hold(image.id)
    try {
      return {
        image,
        release,
        ...(await this.#cache.rootOf(image.id, this.#cache.image(image.id) ?? notFound(nameOrId)))
      }
    } catch (error) {
      release()
      throw error
    }
  }

  /**
   * Loads an archive. An older image with one of the same names is removed, unless it has another name or is in use.
   */
  async load(archive: ByteChunks, options: LoadOptions = {}): Promise<readonly StoredImage[]> {
    const bytesMax = cacheBytesMaxOf(this.#client.env)
    const names = await loadArchive(this.#cache, archive, options)
    await this.#cache.trim(bytesMax)
    return names.flatMap(name => this.status(name) ?? [])
  }

  /** Lists all images, including those that have no name left but are still in use. */
  list(): readonly ListedImage[] {
    const [all, held] = [this.#cache.names(), this.#cache.heldIds()]
    const images = this.#cache.ids().flatMap(id => {
      const [file, imageNames] = [
        this.#cache.image(id),
        all.flatMap(entry => (entry.id === id ? entry.name : [])).sort()
      ]
      if (file === undefined || (imageNames.length === 0 && !held.has(id))) return []
      const { sizeBytes, unpackedBytes } = file
      return {
        id,
        names: imageNames.filter(isTagged),
        digests: imageNames.filter(name => !isTagged(name)),
        sizeBytes,
        unpackedBytes,
        isInUse: held.has(id)
      }
    })
    const sortKey = ({ names, digests }: ListedImage): string => names[0] ?? digests[0] ?? '~'
    return images.sort((entry, other) => (sortKey(entry) < sortKey(other) ? -1 : 1))
  }

  /**
   * Removes images by name, ID or ID prefix. If any is unknown, nothing is removed.
   *
   * An image's files are deleted with its last tag. If it is in use, a later pull, load or removal deletes them.
   * `resisting` lists the folders with files that this user may not delete.
   */
  async remove(
    images: readonly string[]
  ): Promise<{ readonly removed: readonly RemovedImage[]; readonly resisting: readonly string[] }> {
    const listed = this.list()
    const requested = images.map(image => this.#namesFor(image, listed))
    const changes = listed.flatMap(({ id, names, digests }) => {
      const requests = requested.filter(entry => entry.id === id)
      const isRequested = (name: string): boolean =>
        requests.some(entry => entry.name === undefined || entry.name === name)
      const isLast = names.every(isRequested) && requests.some(({ name }) => name === undefined || isTagged(name))
      return requests.length === 0
        ? []
        : { id, names: [...names, ...digests].filter(name => isLast || isRequested(name)) }
    })
    for (const name of changes.flatMap(({ names }) => names)) this.#cache.removeName(name)
    const undeletable = await this.#cache.collectGarbage(0)
    const remaining = this.list()
    const removed = changes.map((change): RemovedImage => {
      const kept = remaining.find(({ id }) => id === change.id)
      return kept === undefined
        ? change
        : { ...change, keptFor: kept.names.length + kept.digests.length > 0 ? 'names' : 'containers' }
    })
    return { removed, resisting: undeletable }
  }

  #namesFor(image: string, listed: readonly ListedImage[]): { readonly id: string; readonly name?: string } {
    const named = this.#cache.findName(keyOf(image) ?? '')
    if (named !== undefined) return named
    const [, algorithm = 'sha256:', start] = /^(sha\d+:)?([0-9a-f]{4,})$/.exec(image) ?? []
    const [found, another] = listed.filter(({ id }) => start !== undefined && id.startsWith(`${algorithm}${start}`))
    if (another !== undefined) throw new Error(`several image IDs begin with ${image}: give a longer prefix`)
    if (found === undefined)
      throw new Error(`there is no image ${image}: \`kabuki image list\` shows the available images`)
    return { id: found.id }
  }

  #nameOfId(id: string): ImageNameEntry {
    return this.#cache.names().find(entry => entry.id === id) ?? { id, name: id, imageRef: id }
  }
}

const isTagged = (name: string): boolean => !name.includes('@')

/** Returns the normalized name to look up. The tag is ignored if there is a digest. */
function keyOf(image: string): string | undefined {
  const reference = parseImage(image)
  return reference && formatImage(reference.digest === '' ? reference : { ...reference, tag: '' })
}

function notFound(image: string): never {
  throw new Error(`image "${image}": not found`)
}

// Pulls an image from its registry into the cache. The registry is always contacted, so a pull also proves that the
// caller may access the image.
//
// Concurrent pulls of the same digest share one download, and cached layers are not downloaded again.

import * as fs from 'node:fs'
import { type Credentials, type Descriptor, formatImage, type ImageReference, isDigest } from '../../registry/index.js'
import { type Client, digestOf, fromRegistries, type Repository } from '../../registry/node/index.js'
import { type Cache, fileNameOf } from './cache.js'
import { contentsOf } from './contents.js'
import { quietly } from './turns.js'
import { tooLarge, type Watch } from './unpacking.js'

export interface PullOptions extends Watch {
  /** The pod's imagePullSecrets that match the image. They are tried in order, then the user's credentials, then anonymous access. */
  readonly credentials?: readonly Credentials[] | undefined
}

/** The image was downloaded correctly but cannot be used, so trying another endpoint would not help. */
class Refused extends Error {}

const downloadsMax = 3

export async function pull(cache: Cache, client: Client, reference: ImageReference, options: PullOptions): Promise<void> {
  const [name, { repository, tag }] = [formatImage(reference), reference]
  if (reference.digest !== '' && !isDigest(reference.digest))
    throw new Error('unsupported digest: expected sha256 or sha512, in lower case')
  const work = async (from: Repository): Promise<void> => {
    const digest = await from.resolve(reference.digest || tag, name).catch(error => {
      throw new Error(`failed to resolve reference "${name}": ${error.message}`, { cause: error })
    })
    const imageRef = `${repository}@${digest}`
    const names = reference.digest === '' ? [imageRef, name] : [imageRef]
    const addNames = (id: string): void => {
      cache.pins.add(id)
      for (const one of names) cache.addName({ name: one, id, imageRef })
    }
    await cache.inTurn(fileNameOf(digestOf(imageRef)), options, async watch => {
      if (await hasNamed(cache, imageRef, addNames)) return
      await cache.sweep()
      await cache.inScratch(scratch => new Download(cache, from, scratch, watch).image(digest, addNames))
    })
  }
  const { credentials = [], signal } = options
  await fromRegistries(client, { repository, credentials, signal, work, isFinal: error => error instanceof Refused })
}

/** If the image is already cached, this adds its names and returns true. */
async function hasNamed(cache: Cache, imageRef: string, addNames: (id: string) => void): Promise<boolean> {
  const id = cache.named(imageRef)?.id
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
  readonly #cache: Cache
  readonly #from: Repository
  readonly #scratch: string
  readonly #watch: Watch

  constructor(cache: Cache, from: Repository, scratch: string, watch: Watch) {
    this.#cache = cache
    this.#from = from
    this.#scratch = scratch
    this.#watch = watch
  }

  async image(digest: string, addNames: (id: string) => void): Promise<void> {
    const config = async (descriptor: Descriptor): Promise<Buffer> => {
      await this.#from.download(descriptor, `${this.#scratch}/config`, () => undefined)
      return fs.readFileSync(`${this.#scratch}/config`)
    }
    const contents = await contentsOf({ manifest: one => this.#from.manifest(one), config }, { digest })
    if (contents.sizeBytes > this.#cache.limits.bytesMax) throw new Refused(tooLarge(this.#cache.limits).message)
    const release = await this.#cache.hold(contents.id)
    try {
      if (this.#cache.image(contents.id) === undefined) await this.#layers(contents.layers)
      const layers = contents.layers.map(({ digest, diffId }) => ({ diffId, file: this.#fileOf(digest) }))
      await this.#cache.addImage({ ...contents, layers }, this.#watch).catch(error => {
        // Discard the cached layers, because one of them may be corrupt on disk.
        if (!this.#watch.signal?.aborted) for (const { digest } of contents.layers) fs.rmSync(this.#cache.blob(digest), { force: true })
        throw new Refused(error.message)
      })
      addNames(contents.id)
    } finally {
      release()
    }
  }

  async #layers(layers: readonly Descriptor[]): Promise<void> {
    const left = [...new Map(layers.map(layer => [layer.digest, layer])).values()]
    const totalBytes = left.reduce((sum, { size }) => sum + size, 0)
    let doneBytes = 0
    const downloadAll = async (): Promise<void> => {
      for (let layer = left.shift(); layer !== undefined; layer = left.shift()) {
        let told = 0
        await this.#layer(layer, bytes => {
          doneBytes += bytes - told
          told = bytes
          this.#watch.onProgress?.({ phase: 'downloading', doneBytes, totalBytes })
        })
      }
    }
    await Promise.all(Array.from({ length: downloadsMax }, downloadAll)).finally(() => left.splice(0))
  }

  /** Fetches one layer. A hard link in the scratch folder protects it from a concurrent cleanup of the cache. */
  async #layer(layer: Descriptor, tell: (bytes: number) => void): Promise<void> {
    const [file, blob] = [this.#fileOf(layer.digest), this.#cache.blob(layer.digest)]
    quietly(() => fs.statSync(blob).size === layer.size && fs.linkSync(blob, file))
    if (fs.existsSync(file)) return tell(layer.size)
    await this.#from.download(layer, file, tell)
    quietly(() => fs.linkSync(file, blob))
  }

  #fileOf(digest: string): string {
    return `${this.#scratch}/${fileNameOf(digest)}`
  }
}

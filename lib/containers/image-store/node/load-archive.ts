// Loads the images of an archive into the cache. It accepts an OCI layout and the output of `docker save`, both before
// and since Docker 25.
//
// The archive is read once, as a stream. Its files are stored under generated names, so its paths and links cannot
// affect the host.

import * as fs from 'node:fs'
import { posix } from 'node:path'
import {
  checkPlatform,
  configBytesMax,
  type Descriptor,
  formatImage,
  isAttestation,
  parseImage,
  parseImageConfig,
  parseManifest,
  selectManifest
} from '../../registry/index.js'
import { checkDigest, hashFor } from '../../registry/node/index.js'
import type { ByteChunks } from './byte-reader.js'
import type { ImageCache, NewImage } from './cache.js'
import { decompress } from './decompression.js'
import { hostPlatform, resolveImageContents } from './resolve-manifest.js'
import { writeEntry } from './rootfs-builder.js'
import { quoteName, tarEntries } from './tar.js'
import { countBytes, imageTooLargeError, type ProgressOptions } from './unpacking.js'

export interface LoadOptions extends ProgressOptions {
  /** A name for the archive's only image. It replaces the names in the archive. */
  readonly tag?: string | undefined
}

interface ArchiveFile {
  readonly file: string
  readonly digest: string
  readonly size: number
}

interface ArchivedImage extends NewImage {
  readonly names: readonly string[]
}

const membersMax = 100_000
const linksMax = 8
const notAnArchiveMessage = 'it is not an image archive: create one with `docker save`, not `docker export`'

/** Loads the images and returns their names. No name is added until every image has been verified. */
export async function loadArchive(
  cache: ImageCache,
  chunks: ByteChunks,
  options: LoadOptions
): Promise<readonly string[]> {
  const releases: (() => void)[] = []
  try {
    return await cache.withScratchFolder(async scratch => {
      const archive = new Archive()
      await archive.read(chunks, scratch, cache, options)
      const images = assignNames(await archive.images(), options.tag)
      for (const { names: _, ...image } of images) {
        releases.push(await cache.hold(image.id))
        await cache.addImage(image, options)
      }
      // Without the lock, an eviction that has chosen a pulled image with the same name could remove the new name.
      await cache.withLock('names', {}, () => {
        for (const { id, names } of images) for (const name of names) cache.addName({ name, id, imageRef: id })
      })
      return [...new Set(images.flatMap(({ names }) => names))]
    })
  } finally {
    for (const release of releases) release()
    await cache.collectGarbage()
  }
}

function assignNames(images: readonly ArchivedImage[], tag: string | undefined): readonly ArchivedImage[] {
  const ids = new Set(images.map(({ id }) => id))
  if (ids.size === 0) throw new Error('it contains no image')
  if (tag !== undefined && ids.size > 1) throw new Error(`it contains ${ids.size} images, but --tag can name only one`)
  return images.map(image => {
    const names = tag === undefined ? image.names : [tag]
    if (names.length === 0) throw new Error('an image in it has no name: save it by its name, or give one with --tag')
    return { ...image, names: names.map(normalizeName) }
  })
}

/** Normalizes an image name and drops any digest, because a digest that the archive claims cannot be verified. */
function normalizeName(name: unknown): string {
  const reference = typeof name === 'string' ? parseImage(name) : undefined
  if (!reference?.tag)
    throw new Error(`${JSON.stringify(name)} is not a valid image name: give one such as myapp:1 with --tag`)
  return formatImage({ ...reference, digest: '' })
}

class Archive {
  /** The archive's files by path. A string value is the target of a link. */
  readonly #members = new Map<string, ArchiveFile | string>()

  async read(chunks: ByteChunks, scratch: string, { limits }: ImageCache, { signal }: ProgressOptions): Promise<void> {
    let [bytes, count] = [0, 0]
    const onBytes = (length: number): void => {
      signal?.throwIfAborted()
      bytes += length
      if (bytes > limits.bytesMax) throw imageTooLargeError(limits)
    }
    try {
      for await (const entry of tarEntries(countBytes(decompress(chunks), onBytes))) {
        if (++count > membersMax) throw new Error(notAnArchiveMessage)
        const path = posix.resolve('/', entry.name)
        if (entry.type === 'symlink') this.#members.set(path, posix.resolve(path, '..', entry.target))
        if (entry.type === 'link') this.#members.set(path, posix.resolve('/', entry.target))
        if (entry.type !== 'file') continue
        const [file, hash] = [`${scratch}/${count}`, hashFor(digestFromPath(path))]
        await writeEntry(entry, file, hash.add)
        this.#members.set(path, { file, digest: hash.digest(), size: entry.size })
      }
    } catch (error) {
      const { message } = error as Error
      if (count === 0 && /^(invalid tar header|unexpected EOF)$/.test(message)) throw new Error(notAnArchiveMessage)
      throw /^unexpected (EOF|end of file)$/.test(message) ? new Error('it is truncated: save or copy it again') : error
    }
  }

  async images(): Promise<readonly ArchivedImage[]> {
    if (this.#members.has('/manifest.json')) return this.#readDockerImages()
    if (this.#members.has('/index.json')) return this.#readOciImages()
    throw new Error(notAnArchiveMessage)
  }

  #readDockerImages(): readonly ArchivedImage[] {
    let entries: readonly { Config: unknown; RepoTags?: unknown; Layers?: unknown }[] | undefined
    try {
      entries = JSON.parse(this.#bytes('manifest.json').toString())
    } catch {}
    if (!Array.isArray(entries) || entries.some(entry => typeof entry?.Config !== 'string'))
      throw new Error(notAnArchiveMessage)
    return entries.map(({ Config, RepoTags, Layers }) => {
      const members = [Layers ?? []].flat().map(path => this.#member(String(path)))
      const { config, platform, diffIds } = parseImageConfig(this.#bytes(Config).toString(), members.length)
      checkPlatform(platform, hostPlatform)
      const { digest: id, size } = this.#member(Config)
      const layers = members.map(({ file }, index) => ({ file, diffId: diffIds[index] ?? '' }))
      return {
        id,
        config,
        layers,
        sizeBytes: members.reduce((sum, item) => sum + item.size, size),
        names: [RepoTags ?? []].flat()
      }
    })
  }

  /** Reads an OCI layout. Index entries with the same name are the platforms of one image. */
  async #readOciImages(): Promise<readonly ArchivedImage[]> {
    const index = parseManifest(this.#bytes('index.json').toString())
    if (index.kind !== 'index') throw new Error(notAnArchiveMessage)
    const byName = new Map<string, Descriptor[]>()
    for (const entry of index.manifests.filter(item => !isAttestation(item))) {
      const name = String(
        entry.annotations?.['io.containerd.image.name'] ??
          entry.annotations?.['org.opencontainers.image.ref.name'] ??
          ''
      )
      if (entry.annotations?.['io.containerd.manifest.subject'] === undefined) byName.getOrInsert(name, []).push(entry)
    }
    const pathOf = (digest: string): string => `blobs/${digest.replace(':', '/')}`
    const manifest = async (digest: string): Promise<Buffer> => this.#bytes(pathOf(digest))
    const found: ArchivedImage[] = []
    for (const [name, entries] of byName) {
      const contents = await resolveImageContents(
        { manifest, config: ({ digest }) => manifest(digest) },
        selectManifest(entries, hostPlatform)
      )
      const layers = contents.layers.map(({ digest, diffId }) => ({ diffId, file: this.#member(pathOf(digest)).file }))
      // A name without `:` or `/` is only a tag.
      found.push({ ...contents, layers, names: /[:/]/.test(name) ? [name] : [] })
    }
    return found
  }

  #bytes(path: string): Buffer {
    const { file, size } = this.#member(path)
    if (size > configBytesMax) throw new Error(`${quoteName(path)} is larger than ${configBytesMax >> 20} MiB`)
    return fs.readFileSync(file)
  }

  #member(path: string): ArchiveFile {
    const absolute = posix.resolve('/', path)
    let member = this.#members.get(absolute)
    for (let links = 0; typeof member === 'string' && links < linksMax; links++) member = this.#members.get(member)
    if (typeof member !== 'object')
      throw new Error(`it lacks ${quoteName(path)}: was it saved for linux/${hostPlatform.architecture}?`)
    checkDigest(member.digest, digestFromPath(absolute) ?? member.digest)
    return member
  }
}

/** Returns the digest that a file's path claims for it, if any. */
function digestFromPath(path: string): string | undefined {
  const [, algorithm = 'sha256', hex, configHex] =
    /^\/(?:(?:blobs\/)?(sha\d+)[/:](\w+)|([0-9a-f]{64})\.json)$/.exec(path) ?? []
  return (hex ?? configHex) && `${algorithm}:${hex ?? configHex}`
}

// The image cache is a folder that any number of threads and processes share. Only its owner may access it, because
// images contain setuid files.
//
// - `names/HASH` maps an image name to an ID.
// - `images/ID/` has image.json, the layers as downloaded (layer-N), and an unpacked root for each ID mapping
//   (root-MAPPING/).
// - `blobs/DIGEST` is a hard link to a pulled layer, so that other images do not download it again.
// - `holds/OWNER.ID` marks an image as in use.
// - `pins/` is described in `eviction-pins.ts`.
// - `work/OWNER/` has unfinished work.
// - `turns/KEY/` is a lock (see `locks.ts`).
//
// Every entry is added and removed by a single rename, so a killed pull leaves files only in `work/`. An image stays
// while it has a name or a hold. Nothing is synced, which is also containerd's default.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { cacheFolder, ignoreFolder } from '../../../runtime/platform/index.js'
import type { ImageConfig } from '../../registry/index.js'
import { digestOf } from '../../registry/node/index.js'
import { type ImageLimits, imagesToEvict, type StoredImage } from '../index.js'
import { ageMs, isAbandoned, listFolder, newOwnedName } from './detect-abandoned-cache-files.js'
import { ImagePins } from './eviction-pins.js'
import { bestEffort, checkLockOwner, withLock } from './locks.js'
import { type Layer, type ProgressOptions, unpackLayers } from './unpacking.js'

export type ImageNameEntry = Pick<StoredImage, 'name' | 'id' | 'imageRef'>

export interface NewImage extends Pick<StoredImage, 'id' | 'config' | 'sizeBytes'> {
  readonly layers: readonly Layer[]
}

interface ImageFile {
  readonly config: ImageConfig
  readonly sizeBytes: number
  readonly unpackedBytes: number
  readonly diffIds: readonly string[]
}

/** How long the layers of a failed pull are kept for the next attempt. */
const strayBlobMsMax = 3_600_000

export const fileNameOf = (digest: string): string => digest.replace(':', '-')

/** Returns true for an image that was loaded from an archive, and so cannot be pulled again. */
export const isLoaded = ({ id, imageRef }: ImageNameEntry): boolean => imageRef === id

export class ImageCache {
  readonly pins: ImagePins
  readonly folder: string
  readonly limits: ImageLimits

  constructor(env: NodeJS.ProcessEnv, limits: ImageLimits) {
    this.folder = path.join(cacheFolder(env), 'images')
    this.limits = limits
    this.pins = new ImagePins(`${this.folder}/pins`)
  }

  findName(name: string): ImageNameEntry | undefined {
    return readJson(this.#nameFile(name))
  }

  names(): readonly ImageNameEntry[] {
    return listFolder(`${this.folder}/names`).flatMap(
      file => readJson<ImageNameEntry>(`${this.folder}/names/${file}`) ?? []
    )
  }

  ids(): readonly string[] {
    return listFolder(`${this.folder}/images`).map(name => name.replace('-', ':'))
  }

  image(id: string): ImageFile | undefined {
    return readJson(`${this.#imageFolder(id)}/image.json`)
  }

  blobPath(digest: string): string {
    return `${this.folder}/blobs/${fileNameOf(digest)}`
  }

  heldIds(): ReadonlySet<string> {
    const folder = `${this.folder}/holds`
    return new Set(
      listFolder(folder).flatMap(name => (isAbandoned(folder, name) ? [] : name.replace(/.*\./, '').replace('-', ':')))
    )
  }

  /** Protects an image from removal, even if it does not exist yet. Returns a function that releases the hold. */
  hold(id: string): Promise<() => void> {
    const file = `${this.folder}/holds/${newOwnedName()}.${fileNameOf(id)}`
    return this.withLock('names', {}, () => {
      fs.writeFileSync(file, '')
      // The folder's modification time records when the image was last used.
      bestEffort(() => fs.utimesSync(this.#imageFolder(id), new Date(), new Date()))
      return () => fs.rmSync(file, { force: true })
    })
  }

  /** The caller must have a hold on the image. */
  addName(name: ImageNameEntry): void {
    const file = `${this.folder}/work/${newOwnedName()}`
    fs.writeFileSync(file, JSON.stringify(name))
    fs.renameSync(file, this.#nameFile(name.name))
  }

  removeName(name: string): void {
    fs.rmSync(this.#nameFile(name), { force: true })
  }

  /** Adds an image by hard-linking and unpacking its layer files. The caller must have a hold on its ID. */
  async addImage({ id, layers, ...rest }: NewImage, progressOptions: ProgressOptions): Promise<void> {
    if (this.image(id) !== undefined) return
    await this.withScratchFolder(async scratch => {
      const staging = `${scratch}/image`
      fs.mkdirSync(staging)
      for (const [index, { file }] of layers.entries()) fs.linkSync(file, `${staging}/layer-${index}`)
      const unpackedBytes = await this.#unpack(layers, `${staging}/${rootName()}`, progressOptions)
      const file: ImageFile = { ...rest, unpackedBytes, diffIds: layers.map(({ diffId }) => diffId) }
      fs.writeFileSync(`${staging}/image.json`, JSON.stringify(file))
      await this.withLock('names', {}, () => {
        if (this.image(id) !== undefined) return
        bestEffort(() => fs.renameSync(this.#imageFolder(id), `${scratch}/damaged`))
        fs.renameSync(staging, this.#imageFolder(id))
      })
    })
  }

  /**
   * Returns the unpacked root of an image, on which the caller must have a hold. The layers are unpacked again if the
   * UID or GID mapping has changed.
   */
  async rootOf(
    id: string,
    { diffIds }: ImageFile
  ): Promise<{ readonly root: string; readonly notes: readonly string[] }> {
    const folder = `${this.#imageFolder(id)}/${rootName()}`
    const unpackAgain = async (scratch: string): Promise<void> => {
      if (fs.existsSync(folder)) return
      const layers = diffIds.map((diffId, index) => ({ diffId, file: `${this.#imageFolder(id)}/layer-${index}` }))
      await this.#unpack(layers, `${scratch}/root`, {})
      if (!fs.existsSync(folder)) fs.renameSync(`${scratch}/root`, folder)
    }
    if (!fs.existsSync(folder)) await this.withLock(fileNameOf(id), {}, () => this.withScratchFolder(unpackAgain))
    return { root: `${folder}/rootfs`, notes: readJson(`${folder}/notes.json`) ?? [] }
  }

  /** Evicts unused pulled images until the cache fits the limit or no such image remains. */
  async trim(bytesMax: number): Promise<void> {
    const hasEvicted = await this.withLock('names', {}, () => {
      // Read the holds first, because names and pins are written before a hold is released.
      const used = [...this.heldIds(), ...this.pins.prune()]
      const names = this.names()
      const images = this.ids().flatMap(id => {
        const [file, stats] = [this.image(id), fs.statSync(this.#imageFolder(id), { throwIfNoEntry: false })]
        return file === undefined || stats === undefined ? [] : { ...file, id, usedMs: stats.mtimeMs }
      })
      const evicted = imagesToEvict(images, new Set([...used, ...names.filter(isLoaded).map(({ id }) => id)]), bytesMax)
      for (const { id, name } of names) if (evicted.includes(id)) this.removeName(name)
      return evicted.length > 0
    })
    if (hasEvicted) await this.collectGarbage(0)
  }

  /**
   * Removes images that have no name and no hold, and files left by dead threads. Returns the paths that could not be
   * removed.
   */
  async collectGarbage(blobMsMax = strayBlobMsMax): Promise<readonly string[]> {
    const listPaths = (subfolder: string): string[] =>
      listFolder(`${this.folder}/${subfolder}`).map(name => `${this.folder}/${subfolder}/${name}`)
    const abandoned = (subfolder: string): string[] =>
      listPaths(subfolder).filter(file => isAbandoned(path.dirname(file), path.basename(file)))
    await this.withLock('names', {}, () => {
      // Read the holds first, because a name is written before its hold is released.
      const referenced = new Set([...this.heldIds(), ...this.names().map(({ id }) => id)])
      // The new name has no valid owner, so the folder counts as abandoned and is deleted below.
      for (const id of this.ids())
        if (!referenced.has(id)) fs.renameSync(this.#imageFolder(id), `${this.folder}/work/removed-${newOwnedName()}`)
    })
    for (const lock of listPaths('turns')) checkLockOwner(lock)
    const undeletable: string[] = []
    for (const file of [...abandoned('holds'), ...abandoned('work')])
      if (!(await removeAll(file))) undeletable.push(file)
    for (const blob of listPaths('blobs'))
      if (fs.statSync(blob, { throwIfNoEntry: false })?.nlink === 1 && ageMs(blob) >= blobMsMax)
        fs.rmSync(blob, { force: true })
    return undeletable
  }

  withLock<T>(
    key: string,
    progressOptions: ProgressOptions,
    work: (progressOptions: ProgressOptions) => Promise<T> | T
  ): Promise<T> {
    this.#ensureFolders()
    return withLock(this.folder, key, progressOptions, work)
  }

  async withScratchFolder<T>(work: (scratch: string) => Promise<T>): Promise<T> {
    this.#ensureFolders()
    const scratch = `${this.folder}/work/${newOwnedName()}`
    fs.mkdirSync(scratch)
    try {
      return await work(scratch)
    } finally {
      await removeAll(scratch)
    }
  }

  async #unpack(layers: readonly Layer[], folder: string, progressOptions: ProgressOptions): Promise<number> {
    fs.mkdirSync(folder)
    const { notes, bytes } = await unpackLayers(layers, `${folder}/rootfs`, this.limits, progressOptions)
    fs.writeFileSync(`${folder}/notes.json`, JSON.stringify(notes))
    return bytes
  }

  /**
   * Creates the cache's folders. This runs before every use of a lock or scratch folder, because users may delete the
   * cache at any time.
   */
  #ensureFolders(): void {
    fs.mkdirSync(this.folder, { recursive: true, mode: 0o700 })
    const { uid, mode } = fs.statSync(this.folder)
    if (uid !== process.getuid?.())
      throw new Error(`${this.folder} belongs to another user: set XDG_CACHE_HOME to a folder of your own`)
    if ((mode & 0o77) !== 0) fs.chmodSync(this.folder, 0o700)
    ignoreFolder(this.folder)
    for (const subfolder of ['names', 'images', 'blobs', 'holds', 'pins', 'work', 'turns'])
      fs.mkdirSync(`${this.folder}/${subfolder}`, { recursive: true })
  }

  #nameFile(name: string): string {
    return `${this.folder}/names/${fileNameOf(digestOf(name))}`
  }

  #imageFolder(id: string): string {
    return `${this.folder}/images/${fileNameOf(id)}`
  }
}

/**
 * Returns a folder name for the current UID and GID mapping. The disk stores host IDs, which match the image's IDs only
 * under the mapping that wrote them.
 */
function rootName(): string {
  const maps = ['uid', 'gid'].map(kind => fs.readFileSync(`/proc/self/${kind}_map`, 'utf8'))
  return `root-${digestOf(`${maps}${process.getuid?.()}`).slice(-12)}`
}

const removeAll = (file: string): Promise<boolean> =>
  fs.promises.rm(file, { recursive: true, force: true, maxRetries: 2 }).then(
    () => true,
    () => !fs.existsSync(file)
  )

/** Returns undefined if the file is missing or was truncated by a power loss. */
function readJson<T>(file: string): T | undefined {
  try {
    return JSON.parse(fs.readFileSync(file, 'utf8'))
  } catch (error) {
    if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return undefined
    throw error
  }
}

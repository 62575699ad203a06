// Unpacks an image's layer files into one root folder, and verifies each layer against its diff_id.

import * as fs from 'node:fs'
import { idMapping } from '../../../io/namespace/node/index.js'
import { hashed, hashFor } from '../../registry/node/index.js'
import type { ImageLimits, PullProgress } from '../index.js'
import type { Chunks } from './byte-reader.js'
import { chunkBytes, decompressed } from './decompression.js'
import { FlatRoot } from './flat-root.js'
import { tarEntries } from './tar.js'

export interface Layer {
  readonly file: string
  readonly diffId: string
}

export interface Watch {
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: PullProgress) => void) | undefined
}

export interface Unpacked {
  readonly notes: readonly string[]
  readonly bytes: number
}

export const tooLarge = ({ bytesMax }: ImageLimits): Error =>
  new Error(`it is larger than ${bytesMax / 2 ** 30} GiB, the limit for an image`)

/** Passes chunks through and reports the size of each. `seen` may throw to abort the stream. */
export async function* counted(chunks: Chunks, seen: (bytes: number) => void): Chunks {
  for await (const chunk of chunks) {
    seen(chunk.length)
    yield chunk
  }
}

/** Creates `folder` and unpacks the layers into it. On failure, the caller must remove the folder. */
export async function unpack(layers: readonly Layer[], folder: string, limits: ImageLimits, watch: Watch): Promise<Unpacked> {
  const root = new FlatRoot(folder, idMapping(), limits)
  const totalBytes = layers.reduce((sum, { file }) => sum + fs.statSync(file).size, 0)
  let [doneBytes, bytes] = [0, 0]
  const read = (count: number): void => {
    doneBytes += count
    watch.onProgress?.({ phase: 'unpacking', doneBytes, totalBytes })
  }
  const expanded = (count: number): void => {
    watch.signal?.throwIfAborted()
    bytes += count
    if (bytes > limits.bytesMax) throw tooLarge(limits)
  }
  for (const { file, diffId } of layers) {
    const [stream, hash] = [fs.createReadStream(file, { highWaterMark: chunkBytes }), hashFor(diffId)]
    try {
      await root.apply(tarEntries(hashed(counted(decompressed(counted(stream, read)), expanded), hash)))
      const found = hash.digest()
      if (found !== diffId) throw new Error(`wrong diff id calculated on extraction: ${found}`)
    } catch (error) {
      watch.signal?.throwIfAborted()
      const { code, message } = error as NodeJS.ErrnoException
      throw new Error(`failed to extract layer ${diffId}: ${code === 'ENOSPC' ? 'no space left on device' : message}`)
    } finally {
      stream.destroy()
    }
  }
  return { notes: root.finish(), bytes }
}

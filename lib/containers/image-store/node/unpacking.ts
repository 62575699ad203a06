// Unpacks an image's layer files into one root folder, and verifies each layer against its diff_id.

import * as fs from 'node:fs'
import { idMapping } from '../../../io/namespace/node/index.js'
import { hashChunks, hashFor } from '../../registry/node/index.js'
import type { ImageLimits, PullProgress } from '../index.js'
import type { ByteChunks } from './byte-reader.js'
import { chunkBytes, decompress } from './decompression.js'
import { RootfsBuilder } from './rootfs-builder.js'
import { tarEntries } from './tar.js'

export interface Layer {
  readonly file: string
  readonly diffId: string
}

export interface ProgressOptions {
  readonly signal?: AbortSignal | undefined
  readonly onProgress?: ((progress: PullProgress) => void) | undefined
}

export interface UnpackResult {
  readonly notes: readonly string[]
  readonly bytes: number
}

export const imageTooLargeError = ({ bytesMax }: ImageLimits): Error =>
  new Error(`it is larger than ${bytesMax / 2 ** 30} GiB, the limit for an image`)

/** Passes chunks through and reports the size of each. `onBytes` may throw to abort the stream. */
export async function* countBytes(chunks: ByteChunks, onBytes: (bytes: number) => void): ByteChunks {
  for await (const chunk of chunks) {
    onBytes(chunk.length)
    yield chunk
  }
}

/** Creates `folder` and unpacks the layers into it. On failure, the caller must remove the folder. */
export async function unpackLayers(
  layers: readonly Layer[],
  folder: string,
  limits: ImageLimits,
  options: ProgressOptions
): Promise<UnpackResult> {
  const root = new RootfsBuilder(folder, idMapping(), limits)
  const totalBytes = layers.reduce((sum, { file }) => sum + fs.statSync(file).size, 0)
  let [doneBytes, bytes] = [0, 0]
  const onRead = (count: number): void => {
    doneBytes += count
    options.onProgress?.({ phase: 'unpacking', doneBytes, totalBytes })
  }
  const onDecompressed = (count: number): void => {
    options.signal?.throwIfAborted()
    bytes += count
    if (bytes > limits.bytesMax) throw imageTooLargeError(limits)
  }
  for (const { file, diffId } of layers) {
    const [stream, hash] = [fs.createReadStream(file, { highWaterMark: chunkBytes }), hashFor(diffId)]
    try {
      await root.apply(tarEntries(hashChunks(countBytes(decompress(countBytes(stream, onRead)), onDecompressed), hash)))
      const actual = hash.digest()
      if (actual !== diffId) throw new Error(`wrong diff id calculated on extraction: ${actual}`)
    } catch (error) {
      options.signal?.throwIfAborted()
      const { code, message } = error as NodeJS.ErrnoException
      throw new Error(`failed to extract layer ${diffId}: ${code === 'ENOSPC' ? 'no space left on device' : message}`)
    } finally {
      stream.destroy()
    }
  }
  return { notes: root.finish(), bytes }
}

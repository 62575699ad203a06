// Chooses the images to evict when the cache exceeds its size limit. It only chooses images that can be pulled again
// and that no pod uses.

const cacheBytesDefault = 20 * 2 ** 30

/** Reads the size limit from KABUKI_IMAGE_CACHE_SIZE, and throws if the value is invalid. */
export function cacheBytesMaxOf(env: Readonly<Record<string, string | undefined>>): number {
  const text = env.KABUKI_IMAGE_CACHE_SIZE
  if (!text) return cacheBytesDefault
  const [, number, unit = ' ', binary] = /^(\d+(?:\.\d+)?)(?:([KMGT])(I)?)?B?$/.exec(text.toUpperCase()) ?? []
  if (!(Number(number) > 0))
    throw new Error(`KABUKI_IMAGE_CACHE_SIZE=${text}: expected a size above 0, such as 20Gi or 500M`)
  return Math.ceil(Number(number) * (binary === undefined ? 1000 : 1024) ** ' KMGT'.indexOf(unit))
}

interface ImageSize {
  readonly id: string
  readonly sizeBytes: number
  readonly unpackedBytes: number
}

/** Returns the total size of the images. A shared layer is counted once for each image. */
export const cacheBytesOf = (images: readonly ImageSize[]): number =>
  images.reduce((sum, image) => sum + image.sizeBytes + image.unpackedBytes, 0)

/**
 * Returns the IDs of the images to evict, least recently used first. `protectedIds` holds the images that are in use or
 * were loaded from an archive.
 */
export function imagesToEvict(
  images: readonly (ImageSize & { readonly usedMs: number })[],
  protectedIds: ReadonlySet<string>,
  bytesMax: number
): string[] {
  let bytes = cacheBytesOf(images)
  const evicted: string[] = []
  for (const image of images.filter(({ id }) => !protectedIds.has(id)).sort((a, b) => a.usedMs - b.usedMs)) {
    if (bytes <= bytesMax) break
    bytes -= cacheBytesOf([image])
    evicted.push(image.id)
  }
  return evicted
}

// Caches the protobuf encoding of stored objects for later lists and watches.
//
// An encoding is released when the watch cache drops its object. The cache is bounded by keeping two generations. When
// the young one is full, the old one is discarded.

import type { CacheEntry } from '../../storage/watch-cache/entry.js'

const generationBytesMax = 16 << 20

export class ProtobufEncodingCache {
  #young = new WeakMap<CacheEntry, Uint8Array>()
  #old = new WeakMap<CacheEntry, Uint8Array>()
  #youngBytes = 0

  get(entry: CacheEntry): Uint8Array | undefined {
    return this.#young.get(entry) ?? this.#old.get(entry)
  }

  insert(entry: CacheEntry, body: Uint8Array): Uint8Array {
    if (this.#youngBytes > generationBytesMax) {
      this.#old = this.#young
      this.#young = new WeakMap()
      this.#youngBytes = 0
    }
    this.#young.set(entry, body)
    this.#youngBytes += body.length
    return body
  }
}

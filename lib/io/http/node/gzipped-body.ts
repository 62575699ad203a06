// Compresses a response body with gzip. The work runs in Node's thread pool, no faster than the client reads.

import { createGzip } from 'node:zlib'
import { type BodyWriter, type Exchange, onceDrained } from './exchange.js'

const level = 1 // kube-apiserver uses this level too. Higher levels are much slower and save little.
const chunkSize = 64 << 10

export class GzippedBody implements BodyWriter {
  readonly #gzip = createGzip({ level, chunkSize })

  constructor(exchange: Exchange) {
    const gzip = this.#gzip
    gzip.on('data', (bytes: Buffer) => {
      if (exchange.write(bytes)) return
      gzip.pause()
      exchange.onDrained(() => gzip.resume())
    })
    gzip.on('end', () => exchange.end())
    gzip.on('error', () => exchange.abort())
    exchange.onClosed(() => gzip.destroy())
  }

  get bufferedBytes(): number {
    return this.#gzip.writableLength
  }

  write(bytes: Uint8Array): boolean {
    return this.#gzip.destroyed || this.#gzip.write(bytes)
  }

  end(): void {
    if (!this.#gzip.destroyed) this.#gzip.end()
  }

  onDrained(drained: () => void): void {
    onceDrained(this.#gzip, drained)
  }
}

// Computes and verifies `sha256:…` and `sha512:…` digests.

import { createHash } from 'node:crypto'

export interface Hasher {
  add(bytes: Uint8Array): void
  digest(): string
}

/** Creates a hasher with the same algorithm as the digest `like`. */
export function hashFor(like = 'sha256:'): Hasher {
  const algorithm = like.startsWith('sha512:') ? 'sha512' : 'sha256'
  const hash = createHash(algorithm)
  return { add: bytes => hash.update(bytes), digest: () => `${algorithm}:${hash.digest('hex')}` }
}

export function digestOf(bytes: Uint8Array | string, like?: string): string {
  const hash = hashFor(like)
  hash.add(Buffer.from(bytes))
  return hash.digest()
}

export async function* hashChunks(chunks: AsyncIterable<Uint8Array>, hash: Hasher): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.add(chunk)
    yield chunk
  }
}

export function checkDigest(actual: string, expected: string): void {
  if (actual !== expected)
    throw new Error(`unexpected commit digest ${actual}, expected ${expected}: failed precondition`)
}

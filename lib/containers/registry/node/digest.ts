// Computes and verifies `sha256:…` and `sha512:…` digests.

import { createHash } from 'node:crypto'

export interface Hashing {
  add(bytes: Uint8Array): void
  digest(): string
}

/** Creates a hasher with the same algorithm as the digest `like`. */
export function hashFor(like = 'sha256:'): Hashing {
  const algorithm = like.startsWith('sha512:') ? 'sha512' : 'sha256'
  const hash = createHash(algorithm)
  return { add: bytes => hash.update(bytes), digest: () => `${algorithm}:${hash.digest('hex')}` }
}

export function digestOf(bytes: Uint8Array | string, like?: string): string {
  const hash = hashFor(like)
  hash.add(Buffer.from(bytes))
  return hash.digest()
}

export async function* hashed(chunks: AsyncIterable<Uint8Array>, hash: Hashing): AsyncGenerator<Uint8Array> {
  for await (const chunk of chunks) {
    hash.add(chunk)
    yield chunk
  }
}

export function checkDigest(found: string, expected: string): void {
  if (found !== expected) throw new Error(`unexpected commit digest ${found}, expected ${expected}: failed precondition`)
}

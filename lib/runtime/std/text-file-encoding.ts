// Decodes text files saved by an editor. They are UTF-8, or UTF-16 with a byte order mark, as is common on Windows.

import { getBOMEncoding } from '@exodus/bytes/encoding-lite.js'

/** The decoder is shared, because creating one takes longer than decoding a short text. */
const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

/**
 * Decodes text and keeps any byte order mark. Throws an error that names the first line that is invalid in this
 * encoding.
 */
export function decodeTextStrictly(encoding: string, bytes: Uint8Array): string {
  try {
    return (encoding === 'utf-8' ? strictUtf8 : new TextDecoder(encoding, { fatal: true, ignoreBOM: true })).decode(
      bytes
    )
  } catch {
    const validPrefix = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0] as string
    throw new Error(`line ${validPrefix.split('\n').length} is not ${encoding.toUpperCase()}: save it as UTF-8`)
  }
}

/** Returns the encoding that the byte order mark names. Without a mark, a file is UTF-8. */
export const encodingOf = (bytes: Uint8Array): string => getBOMEncoding(bytes) ?? 'utf-8'

/** Removes any byte order mark. Throws an error that names the first line that cannot be decoded. */
export const decodeTextFile = (bytes: Uint8Array): string =>
  decodeTextStrictly(encodingOf(bytes), bytes).replace(/^\ufeff/, '')

// Decodes text files saved by an editor. They are UTF-8, or UTF-16 with a byte order mark, as is common on Windows.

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

/** Detects the encoding from the byte order mark in the first two bytes. The default is UTF-8. */
export const detectEncoding = ([first, second]: Uint8Array): string =>
  first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'

/**
 * Decodes a text file and removes any byte order mark. Throws an error that names the first line that cannot be
 * decoded.
 */
export function decodeTextFile(bytes: Uint8Array): string {
  const text = decodeTextStrictly(detectEncoding(bytes), bytes)
  return text.startsWith('\ufeff') ? text.slice(1) : text
}

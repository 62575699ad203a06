// SavedText: what an editor saved: UTF-8, or UTF-16 if it begins with a byte-order mark, as on Windows.

const strictUtf8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }) // To make one takes longer than to decode a short text.

/** With its byte-order mark. Throws an Error that names the first line that is not in this encoding. */
export function textIn(encoding: string, bytes: Uint8Array): string {
  try {
    return (encoding === 'utf-8' ? strictUtf8 : new TextDecoder(encoding, { fatal: true, ignoreBOM: true })).decode(bytes)
  } catch {
    const before = new TextDecoder(encoding).decode(bytes).split('\ufffd', 1)[0] as string
    throw new Error(`line ${before.split('\n').length} is not ${encoding.toUpperCase()}: save it as UTF-8`)
  }
}

/** By the first two bytes of a text. */
export const encodingOf = ([first, second]: Uint8Array): string =>
  first === 0xff && second === 0xfe ? 'utf-16le' : first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8'

/** Without its byte-order mark. Throws an Error that names the first line that cannot be read. */
export function savedText(bytes: Uint8Array): string {
  const text = textIn(encodingOf(bytes), bytes)
  return text.startsWith('\ufeff') ? text.slice(1) : text
}

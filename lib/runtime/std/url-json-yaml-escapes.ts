// Handles escape sequences in URLs, JSON and YAML.

/** Encodes every UTF-8 byte of the text as `%XX`. */
export const percentEncode = (text: string): string =>
  Array.from(new TextEncoder().encode(text), byte => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('')

/** Works like `decodeURIComponent`, but returns undefined if an escape is malformed. */
export function percentDecode(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

const backslash = 0x5c

/**
 * Returns the index of the closing quote of the JSON string that starts at `start`, or the text's length if the string
 * is unterminated.
 */
export function endOfJsonString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1
    while (text.charCodeAt(before) === backslash) before--
    if ((at - before) % 2 === 1) return at
  }
  return text.length
}

/**
 * Escapes the characters that YAML rejects or changes even within double quotes. JSON needs this before it is sent as a
 * server-side apply patch, which is parsed as YAML.
 */
export const escapeForYaml = (text: string): string =>
  text.replace(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`
  )

// Texts: escapes of URLs and of JSON.

/** Each byte of its UTF-8 as `%XX`. */
export const percentEncoded = (text: string): string =>
  Array.from(new TextEncoder().encode(text), byte => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`).join('')

/** As `decodeURIComponent`, but undefined if the text is not well escaped. */
export function percentDecoded(text: string): string | undefined {
  try {
    return decodeURIComponent(text)
  } catch {
    return undefined
  }
}

const backslash = 0x5c

/** The place of the quotation mark that ends the string which begins at `start`; the length of the text if there is none. */
export function endOfJsonString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1
    while (text.charCodeAt(before) === backslash) before--
    if ((at - before) % 2 === 1) return at
  }
  return text.length
}

/** Escapes the characters that YAML rejects or changes even within double quotes. JSON needs this before it is sent as an apply. */
export const escapeForYaml = (text: string): string =>
  text.replace(/[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)

// Decodes user data as UTF-8 and keeps a leading byte order mark, which a default `TextDecoder` would drop.

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

export const decodeUtf8 = (bytes: Uint8Array): string => decoder.decode(bytes)

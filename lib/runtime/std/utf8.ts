// UTF-8: bytes of users as text, with nothing left out. A plain TextDecoder drops a byte order mark at the start.

const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

export const utf8Text = (bytes: Uint8Array): string => decoder.decode(bytes)

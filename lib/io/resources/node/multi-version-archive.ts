// Packs all versions of a resource into one file. They are nearly identical, so together they compress to little more
// than one version.

import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib'

/** A pack starts with a line of JSON that gives each member's offsets in the bytes that follow. */
export function pack(members: Readonly<Record<string, string | Uint8Array>>): Uint8Array {
  const offsets: Record<string, readonly [start: number, end: number]> = {}
  let end = 0
  const bodies = Object.entries(members).map(([name, content]) => {
    const body = Buffer.from(content)
    offsets[name] = [end, end + body.length]
    end += body.length
    return body
  })
  const params = { [constants.BROTLI_PARAM_QUALITY]: 5, [constants.BROTLI_PARAM_LGWIN]: 23 }
  return brotliCompressSync(Buffer.concat([Buffer.from(`${JSON.stringify(offsets)}\n`), ...bodies]), { params })
}

export function unpack(packed: Uint8Array, name: string): Uint8Array {
  const bytes = brotliDecompressSync(packed, { chunkSize: 1 << 20 })
  const start = bytes.indexOf('\n') + 1
  const range: [number, number] | undefined = JSON.parse(bytes.toString('utf8', 0, start))[name]
  if (range === undefined) throw new Error(`this version has no ${name}`)
  return new Uint8Array(bytes.subarray(start).subarray(...range))
}

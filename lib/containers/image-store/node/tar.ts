// Reads the entries of a tar archive as a stream. It supports ustar, PAX and GNU long names. It writes no files and
// does not validate paths.
//
// Names are binary strings with one character per byte. File names need not be UTF-8, although tar libraries assume
// that they are.

import { type ByteChunks, ByteReader } from './byte-reader.js'

export interface TarEntry {
  readonly type: 'file' | 'link' | 'symlink' | 'device' | 'directory' | 'fifo'
  readonly name: string
  readonly target: string
  readonly mode: number
  readonly uid: number
  readonly gid: number
  readonly size: number
  readonly mtimeSeconds: number
  readonly hasCapabilities: boolean
  /** Reads the next chunk of the file. The result is empty at the end of the file. */
  read(): Promise<Buffer>
}

const blockBytes = 512
const extensionBytesMax = 1 << 20
const types: readonly TarEntry['type'][] = ['file', 'link', 'symlink', 'device', 'device', 'directory', 'fifo', 'file']
const invalidHeaderError = (): Error => new Error('invalid tar header')

export const quoteName = (name: string): string => JSON.stringify(Buffer.from(name.slice(0, 200), 'latin1').toString())

/** Yields each entry. It consumes the whole stream, including any data after the archive. */
export async function* tarEntries(chunks: ByteChunks): AsyncGenerator<TarEntry> {
  const reader = new ByteReader(chunks)
  let extended = new Map<string, string>()
  while ((await reader.peek(blockBytes)).some(byte => byte !== 0)) {
    const header = await reader.readExactly(blockBytes)
    verifyChecksum(header)
    const flag = textAt(header, 156, 1)
    if (/[xgLK]/.test(flag)) {
      const size = numberAt(header, 124, 12)
      if (size < 0 || size > extensionBytesMax) throw invalidHeaderError()
      const body = await reader.readExactly(size)
      if (flag === 'x')
        extended = new Map([...parsePaxRecords(body), ...[...extended].filter(([key]) => /^(link)?path$/.test(key))])
      else if (flag !== 'g') extended.set(flag === 'L' ? 'path' : 'linkpath', textAt(body, 0, size))
      await reader.skip(-size & (blockBytes - 1))
      continue
    }
    const entry = parseHeader(header, flag, extended)
    let remaining = entry.size
    const read = async (): Promise<Buffer> => {
      const bytes = await reader.readUpTo(remaining)
      if (remaining > 0 && bytes.length === 0) throw new Error('unexpected EOF')
      remaining -= bytes.length
      return bytes
    }
    yield { ...entry, read }
    if ((await reader.skip(remaining)) > 0) throw new Error('unexpected EOF')
    await reader.skip(-entry.size & (blockBytes - 1))
    extended = new Map()
  }
  await reader.skip(Infinity)
}

function parseHeader(header: Buffer, flag: string, extended: ReadonlyMap<string, string>): Omit<TarEntry, 'read'> {
  const prefix = textAt(header, 257, 6) === 'ustar' ? textAt(header, 345, 155) : ''
  const name = extended.get('path') || `${prefix && `${prefix}/`}${textAt(header, 0, 100)}`
  const type = flag === '' && name.endsWith('/') ? 'directory' : /^\d?$/.test(flag) ? types[Number(flag)] : undefined
  const isSparse = flag === 'S' || [...extended.keys()].some(key => key.startsWith('GNU.sparse.'))
  if (isSparse) throw new Error(`${quoteName(name)} is a sparse file: make the archive without --sparse`)
  if (type === undefined) throw new Error(`unhandled tar header type ${quoteName(flag)} of ${quoteName(name)}`)
  const number = (key: string, offset: number, length: number): number =>
    Number(extended.get(key) || numberAt(header, offset, length))
  const [uid, gid, size] = [number('uid', 108, 8), number('gid', 116, 8), type === 'file' ? number('size', 124, 12) : 0]
  if (![uid, gid, size].every(value => Number.isSafeInteger(value) && value >= 0)) throw invalidHeaderError()
  return {
    type,
    name,
    target: extended.get('linkpath') || textAt(header, 157, 100),
    mode: numberAt(header, 100, 8) & 0o7777,
    uid,
    gid,
    size,
    mtimeSeconds: number('mtime', 136, 12),
    hasCapabilities: extended.has('SCHILY.xattr.security.capability')
  }
}

/** Each PAX record has the form `LENGTH key=value\n`. */
function* parsePaxRecords(body: Buffer): Generator<[string, string]> {
  const text = body.toString('latin1')
  for (let offset = 0; offset < text.length; ) {
    const length = Number.parseInt(text.slice(offset, offset + 20), 10)
    const [, key, value] = /^\d+ ([^=]+)=(.*)\n$/s.exec(text.slice(offset, offset + length)) ?? []
    if (key === undefined || value === undefined) throw invalidHeaderError()
    yield [key, value]
    offset += length
  }
}

function verifyChecksum(header: Buffer): void {
  let [unsigned, signed] = [0, 0]
  for (let offset = 0; offset < blockBytes; offset++) {
    const byte = offset >= 148 && offset < 156 ? 32 : (header[offset] as number)
    unsigned += byte
    signed += (byte << 24) >> 24
  }
  if (![unsigned, signed].includes(numberAt(header, 148, 8))) throw invalidHeaderError()
}

function textAt(bytes: Buffer, offset: number, length: number): string {
  const end = bytes.indexOf(0, offset)
  return bytes.toString('latin1', offset, end < 0 ? offset + length : Math.min(end, offset + length))
}

/** Parses a numeric field. It is octal text, or a two's complement number if its first bit is set. */
function numberAt(header: Buffer, offset: number, length: number): number {
  if (header.readUInt8(offset) >= 0x80)
    return Number(BigInt.asIntN(length * 8 - 1, BigInt(`0x${header.toString('hex', offset, offset + length)}`)))
  const text = textAt(header, offset, length).trim()
  if (!/^[0-7]*$/.test(text)) throw invalidHeaderError()
  return Number.parseInt(text || '0', 8)
}

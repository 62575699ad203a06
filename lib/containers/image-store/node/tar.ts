// Reads the entries of a tar archive as a stream. It supports ustar, PAX and GNU long names. It writes no files and
// does not validate paths.
//
// Names are binary strings with one character per byte. File names need not be UTF-8, although tar libraries assume
// that they are.

import { ByteReader, type Chunks } from './byte-reader.js'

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
const invalid = (): Error => new Error('invalid tar header')

export const quoted = (name: string): string => JSON.stringify(Buffer.from(name.slice(0, 200), 'latin1').toString())

/** Yields each entry. It consumes the whole stream, including any data after the archive. */
export async function* tarEntries(chunks: Chunks): AsyncGenerator<TarEntry> {
  const reader = new ByteReader(chunks)
  let extended = new Map<string, string>()
  while ((await reader.peek(blockBytes)).some(byte => byte !== 0)) {
    const header = await reader.exactly(blockBytes)
    checkSum(header)
    const flag = textAt(header, 156, 1)
    if (/[xgLK]/.test(flag)) {
      const size = numberAt(header, 124, 12)
      if (size < 0 || size > extensionBytesMax) throw invalid()
      const body = await reader.exactly(size)
      if (flag === 'x') extended = new Map([...recordsOf(body), ...[...extended].filter(([key]) => /^(link)?path$/.test(key))])
      else if (flag !== 'g') extended.set(flag === 'L' ? 'path' : 'linkpath', textAt(body, 0, size))
      await reader.skip(-size & (blockBytes - 1))
      continue
    }
    const entry = entryOf(header, flag, extended)
    let left = entry.size
    const read = async (): Promise<Buffer> => {
      const bytes = await reader.some(left)
      if (left > 0 && bytes.length === 0) throw new Error('unexpected EOF')
      left -= bytes.length
      return bytes
    }
    yield { ...entry, read }
    if ((await reader.skip(left)) > 0) throw new Error('unexpected EOF')
    await reader.skip(-entry.size & (blockBytes - 1))
    extended = new Map()
  }
  await reader.skip(Infinity)
}

function entryOf(header: Buffer, flag: string, extended: ReadonlyMap<string, string>): Omit<TarEntry, 'read'> {
  const prefix = textAt(header, 257, 6) === 'ustar' ? textAt(header, 345, 155) : ''
  const name = extended.get('path') || `${prefix && `${prefix}/`}${textAt(header, 0, 100)}`
  const type = flag === '' && name.endsWith('/') ? 'directory' : /^\d?$/.test(flag) ? types[Number(flag)] : undefined
  const isSparse = flag === 'S' || [...extended.keys()].some(key => key.startsWith('GNU.sparse.'))
  if (isSparse) throw new Error(`${quoted(name)} is a sparse file: make the archive without --sparse`)
  if (type === undefined) throw new Error(`unhandled tar header type ${quoted(flag)} of ${quoted(name)}`)
  const number = (key: string, at: number, length: number): number => Number(extended.get(key) || numberAt(header, at, length))
  const [uid, gid, size] = [number('uid', 108, 8), number('gid', 116, 8), type === 'file' ? number('size', 124, 12) : 0]
  if (![uid, gid, size].every(value => Number.isSafeInteger(value) && value >= 0)) throw invalid()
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
function* recordsOf(body: Buffer): Generator<[string, string]> {
  const text = body.toString('latin1')
  for (let at = 0; at < text.length; ) {
    const length = Number.parseInt(text.slice(at, at + 20), 10)
    const [, key, value] = /^\d+ ([^=]+)=(.*)\n$/s.exec(text.slice(at, at + length)) ?? []
    if (key === undefined || value === undefined) throw invalid()
    yield [key, value]
    at += length
  }
}

function checkSum(header: Buffer): void {
  let [unsigned, signed] = [0, 0]
  for (let at = 0; at < blockBytes; at++) {
    const byte = at >= 148 && at < 156 ? 32 : (header[at] as number)
    unsigned += byte
    signed += (byte << 24) >> 24
  }
  if (![unsigned, signed].includes(numberAt(header, 148, 8))) throw invalid()
}

function textAt(bytes: Buffer, at: number, length: number): string {
  const end = bytes.indexOf(0, at)
  return bytes.toString('latin1', at, end < 0 ? at + length : Math.min(end, at + length))
}

/** Parses a numeric field. It is octal text, or a two's complement number if its first bit is set. */
function numberAt(header: Buffer, at: number, length: number): number {
  if (header.readUInt8(at) >= 0x80) return Number(BigInt.asIntN(length * 8 - 1, BigInt(`0x${header.toString('hex', at, at + length)}`)))
  const text = textAt(header, at, length).trim()
  if (!/^[0-7]*$/.test(text)) throw invalid()
  return Number.parseInt(text || '0', 8)
}

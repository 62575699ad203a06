// Reads the entries of a tar archive as a stream. It writes no files and does not validate paths.
//
// Names are binary strings with one character per byte, because file names need not be UTF-8.

import { pipeline, Readable, type Writable } from 'node:stream'
import { extract, type Header } from 'tar-stream'
import type { ByteChunks } from './byte-reader.js'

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
  readonly content: ByteChunks
}

const blockBytes = 512
const types: Readonly<Record<string, TarEntry['type']>> = {
  file: 'file',
  'contiguous-file': 'file',
  link: 'link',
  symlink: 'symlink',
  directory: 'directory',
  fifo: 'fifo',
  'block-device': 'device',
  'character-device': 'device'
}

export const quoteName = (name: string): string => JSON.stringify(Buffer.from(name.slice(0, 200), 'latin1').toString())

/** Yields each entry, and consumes the whole stream. Like Go, it accepts an archive without its final padding. */
export async function* tarEntries(chunks: ByteChunks): AsyncGenerator<TarEntry> {
  let receivedBytes = 0
  let neededBytes = 0
  async function* padded(): ByteChunks {
    for await (const chunk of chunks) {
      receivedBytes += chunk.length
      yield chunk
    }
    yield Buffer.alloc(-receivedBytes & (blockBytes - 1))
  }
  // The library's types lack these options.
  const archive = extract({ filenameEncoding: 'latin1', allowUnknownFormat: true } as object)
  pipeline(Readable.from(padded(), { highWaterMark: 1 }), archive as unknown as Writable, () => undefined)
  for await (const source of withGoErrors(archive)) {
    const entry = entryOf(source.header)
    neededBytes = source.offset + blockBytes + entry.size
    yield { ...entry, content: withGoErrors(source as ByteChunks) }
    source.resume()
  }
  if (receivedBytes < neededBytes) throw new Error('unexpected EOF')
}

/** Replaces the library's errors with those that containerd reports. */
async function* withGoErrors<T>(values: AsyncIterable<T>): AsyncGenerator<T> {
  try {
    yield* values
  } catch (error) {
    const { message } = error as Error
    if (message === 'Unexpected end of data') throw new Error('unexpected EOF')
    throw /^(Invalid (tar )?header|Header exceeds)/.test(message) ? new Error('invalid tar header') : error
  }
}

function entryOf(header: Header): Omit<TarEntry, 'content'> {
  const pax = (header.pax ?? {}) as Readonly<Record<string, string>>
  // The library decodes PAX records as UTF-8.
  const name = pax.path ? Buffer.from(pax.path).toString('latin1') : header.name
  const target = pax.linkpath ? Buffer.from(pax.linkpath).toString('latin1') : header.linkname
  const type = header.type === 'file' && name.endsWith('/') ? 'directory' : types[header.type]
  if (type === undefined || Object.keys(pax).some(key => key.startsWith('GNU.sparse.')))
    throw new Error(`${quoteName(name)} is a sparse file or has an unknown type: make the archive without --sparse`)
  const uid = Number(pax.uid || header.uid)
  const gid = Number(pax.gid || header.gid)
  const size = type === 'file' ? header.size : 0
  const mtimeSeconds = Number(pax.mtime || header.mtime.getTime() / 1000)
  const isValid = [uid, gid, size, header.mode].every(value => Number.isSafeInteger(value) && value >= 0)
  if (!isValid) throw new Error('invalid tar header')
  const hasCapabilities = 'SCHILY.xattr.security.capability' in pax
  return { type, name, target: target ?? '', mode: header.mode & 0o7777, uid, gid, size, mtimeSeconds, hasCapabilities }
}

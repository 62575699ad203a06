// Copies a trace into a site. Its records are redacted on the way, because earlier releases saved Secrets in them.

import * as fs from 'node:fs'
import { PassThrough } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { createGunzip, createGzip } from 'node:zlib'
import { replaceFile } from '../../../lib/runtime/platform/index.js'
import {
  encodeMessageBatches,
  formatTraceLine,
  type MessageRecord,
  redactRecord,
  TraceReader,
  type TraceRecord,
  traceVersion
} from '../../../lib/runtime/trace/index.js'

const gzipMagic = 0x1f8b

/** The target may be the source. Like the rest of the site, it can be read by a web server. */
export async function copyRedactedTrace(source: string, target: string): Promise<void> {
  const temporary = `${target}.part`
  const decoder = isCompressed(source) ? createGunzip() : new PassThrough()
  try {
    await pipeline(fs.createReadStream(source), decoder, redact, createGzip(), fs.createWriteStream(temporary))
  } catch (error) {
    fs.rmSync(temporary, { force: true })
    throw new Error(`${source}: ${(error as Error).message}`)
  }
  replaceFile(temporary, target)
}

function isCompressed(file: string): boolean {
  const head = Buffer.alloc(2)
  const descriptor = fs.openSync(file, 'r')
  try {
    fs.readSync(descriptor, head)
  } finally {
    fs.closeSync(descriptor)
  }
  return head.readUInt16BE() === gzipMagic
}

async function* redact(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  const decoder = new TextDecoder()
  const reader = new TraceReader()
  let hasHeader = false
  function* linesOf(records: readonly TraceRecord[]): Generator<string> {
    if (!hasHeader && reader.head !== undefined) yield formatTraceLine({ ...reader.head, version: traceVersion })
    hasHeader = reader.head !== undefined
    yield formatRecords(records)
  }
  for await (const chunk of chunks) yield* linesOf(reader.parseChunk(decoder.decode(chunk, { stream: true })))
  yield* linesOf(reader.end())
}

/** Consecutive messages share a line, which takes much less space. */
function formatRecords(records: readonly TraceRecord[]): string {
  const messages: MessageRecord[] = []
  let text = ''
  for (const record of records) {
    if (record.what === 'message') messages.push(redactRecord(record) as MessageRecord)
    else text += encodeMessageBatches(messages.splice(0)) + formatTraceLine(record)
  }
  return text + encodeMessageBatches(messages)
}

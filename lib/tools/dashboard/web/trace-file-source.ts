// A source that reads a saved trace. The whole file is parsed first, so a damaged file shows nothing.

import { withoutRepeatedFaults } from '../../../observability/history/cluster/index.js'
import { isUserActor } from '../../../observability/history/story/index.js'
import { TraceReader, type TraceRecord } from '../../../runtime/trace/index.js'
import { traceStartMsOf } from './format-time.js'
import type { DashboardSource } from './trace-source.js'

const bytesMax = 512 << 20
const gzipMagic = [0x1f, 0x8b]

/** Throws a `TraceError` if the file is invalid, or an error that states the size limit if it is too large. */
export async function openTrace(file: Blob): Promise<DashboardSource> {
  if (file.size > bytesMax)
    throw new Error(`the file is ${file.size >> 20} MiB, and the limit is ${bytesMax >> 20} MiB`)
  const head = new Uint8Array(await file.slice(0, 2).arrayBuffer())
  const isCompressed = gzipMagic.every((byte, at) => head[at] === byte)
  const bytes = isCompressed ? file.stream().pipeThrough(new DecompressionStream('gzip')) : file.stream()
  const reader = new TraceReader()
  const records: TraceRecord[] = []
  let length = 0
  for await (const text of bytes.pipeThrough(new TextDecoderStream()) as unknown as AsyncIterable<string>) {
    length += text.length
    if (length > bytesMax) throw new Error(`the uncompressed file is larger than ${bytesMax >> 20} MiB`)
    for (const record of reader.parseChunk(text)) records.push(record)
  }
  for (const record of reader.end()) records.push(record)
  const { title = '', shown } = reader.head ?? {}
  const isSystem = records.some(record => record.what === 'actor' && isUserActor(record))
  return {
    kind: 'file',
    title,
    isSystem,
    atUs: isSystem ? records.find(({ what }) => what === 'verdict')?.atUs : undefined,
    startedMs: traceStartMsOf(reader.head),
    ...(shown && { atUs: shown.toUs, spanUs: shown.toUs - shown.fromUs }),
    start(listener) {
      listener.records(withoutRepeatedFaults(records))
      listener.ended('')
    }
  }
}

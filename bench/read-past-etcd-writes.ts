// Reads the writes between two etcd revisions through etcd's JSON gateway. They are read afterwards, so that the
// measurement adds no load while a benchmark runs.

import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'

export interface EtcdWrite {
  readonly key: string
  /** The combined size of the key and the value. */
  readonly bytes: number
}

interface Event {
  readonly kv: { readonly key: string; readonly value?: string; readonly mod_revision: string }
}

const timeoutMs = 120_000
const nul = 'AA==' // A NUL byte in base64. Used as both the key and the range end, it selects every key.

const post = (url: string, body: object): Promise<Response> =>
  fetch(url, { method: 'POST', body: JSON.stringify(body), signal: AbortSignal.timeout(timeoutMs) })

export async function readRevision(url: string): Promise<number> {
  const { header } = (await (await post(`${url}/v3/kv/range`, { key: nul })).json()) as { header: { revision: string } }
  return Number(header.revision)
}

/** Returns the writes after revision `from`, up to and including revision `to`. */
export async function readWritesBetween(url: string, from: number, to: number): Promise<EtcdWrite[]> {
  const writes: EtcdWrite[] = []
  if (to <= from) return writes
  const { body } = await post(`${url}/v3/watch`, {
    create_request: { key: nul, range_end: nul, start_revision: from + 1 }
  })
  const input = Readable.from(body as AsyncIterable<Uint8Array>)
  try {
    for await (const line of createInterface(input)) {
      const events: readonly Event[] = JSON.parse(line).result.events ?? []
      for (const { kv } of events.filter(({ kv }) => Number(kv.mod_revision) <= to)) {
        const key = Buffer.from(kv.key, 'base64').toString()
        writes.push({ key, bytes: key.length + Buffer.byteLength(kv.value ?? '', 'base64') })
      }
      if (Number(events.at(-1)?.kv.mod_revision) >= to) return writes
    }
    throw new Error(`etcd ended the watch before revision ${to}`)
  } finally {
    input.destroy()
  }
}

export const totalBytes = (writes: readonly EtcdWrite[]): number => writes.reduce((sum, { bytes }) => sum + bytes, 0)

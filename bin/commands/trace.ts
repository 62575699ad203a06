// `kabuki trace save` writes a running cluster's recent history to a file that the playground opens, or its chains of
// causes as OTLP. The file gets its final name only after it has been written and parsed completely.

import * as fs from 'node:fs'
import type { IncomingMessage } from 'node:http'
import * as path from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { formatOtlp } from '../../lib/observability/history/otlp/index.js'
import { componentsOf } from '../../lib/observability/history/story/index.js'
import { openPrivateOutput, replaceFile } from '../../lib/runtime/platform/index.js'
import { formatCount } from '../../lib/runtime/std/index.js'
import { type ActorRecord, type HistoryRecord, TraceReader, type TraceRecord } from '../../lib/runtime/trace/index.js'
import { httpGet } from '../http-get.js'
import { Interruption } from '../interrupt-signals.js'
import { type CommandOptions, printResult } from './control-client.js'
import { requestDashboardUrls } from './dashboard.js'

export interface TraceOptions extends CommandOptions {
  /** How long to keep recording before the trace is saved, in milliseconds. */
  readonly for?: number
  readonly format?: 'kabuki' | 'otlp'
}

export async function saveTrace(file: string, options: TraceOptions): Promise<void> {
  const { page: dashboardUrl } = await requestDashboardUrls(options)
  if (options.format === 'otlp') return saveOtlp(dashboardUrl, file, options)
  const counts = await downloadTrace(dashboardUrl, file, options.for ?? 0, new Interruption().signal)
  const saved = { file: path.resolve(file), bytes: fs.statSync(file).size, records: counts }
  const { message: messages = 0, object: objects = 0 } = counts
  printResult(options, saved, `saved ${messages} messages and ${objects} object states, ${saved.bytes} bytes, ${file}`)
}

async function saveOtlp(dashboardUrl: string, file: string, options: TraceOptions): Promise<void> {
  const entries: HistoryRecord[] = []
  const actors: ActorRecord[] = []
  const reader = new TraceReader()
  const keep = (records: readonly TraceRecord[]): void => {
    for (const record of records) {
      if (record.what === 'history') entries.push(record)
      else if (record.what === 'actor') actors.push(record)
    }
  }
  for await (const chunk of await requestTrace(dashboardUrl, options.for ?? 0, new Interruption().signal))
    keep(reader.parseChunk(chunk))
  keep(reader.end())
  const { json, traces, spans } = formatOtlp(entries, componentsOf(actors), reader.head?.beganMs ?? 0)
  await writeCompletely(file, [json])
  const saved = { file: path.resolve(file), bytes: fs.statSync(file).size, traces, spans }
  printResult(
    options,
    saved,
    `saved ${formatCount(spans, 'span')} in ${formatCount(traces, 'trace')}, ${saved.bytes} bytes, ${file}`
  )
}

async function requestTrace(
  dashboardUrl: string,
  forMs: number,
  signal: AbortSignal | undefined
): Promise<IncomingMessage> {
  const response = await httpGet(new URL(`trace?for=${forMs}`, dashboardUrl), signal)
  if (response.statusCode !== 200)
    throw new Error((await readText(response)).trim() || `HTTP status ${response.statusCode}`)
  return response.setEncoding('utf8')
}

export async function downloadTrace(
  dashboardUrl: string,
  file: string,
  forMs: number,
  signal?: AbortSignal
): Promise<Record<string, number>> {
  const response = await requestTrace(dashboardUrl, forMs, signal)
  const counts: Record<string, number> = {}
  const reader = new TraceReader()
  const count = (records: readonly TraceRecord[]): void => {
    for (const { what } of records) counts[what] = (counts[what] ?? 0) + 1
  }
  const read = async function* (): AsyncGenerator<string> {
    for await (const chunk of response) {
      count(reader.parseChunk(chunk))
      yield chunk
    }
    count(reader.end())
  }
  await writeCompletely(file, read()).finally(() => response.destroy())
  return counts
}

async function writeCompletely(file: string, text: Iterable<string> | AsyncIterable<string>): Promise<void> {
  const temporary = `${file}.part`
  try {
    const output = fs.createWriteStream(temporary, { fd: openPrivateOutput(temporary) })
    await (file.endsWith('.gz') ? pipeline(text, createGzip(), output) : pipeline(text, output))
  } catch (error) {
    fs.rmSync(temporary, { force: true })
    throw error
  }
  replaceFile(temporary, file)
}

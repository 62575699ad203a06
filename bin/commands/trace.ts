// `kabuki trace save` writes a running cluster's recent history to a file that the playground opens.
// The file gets its final name only after it has been written and parsed completely.

import * as fs from 'node:fs'
import * as path from 'node:path'
import { text as readText } from 'node:stream/consumers'
import { pipeline } from 'node:stream/promises'
import { createGzip } from 'node:zlib'
import { replaceFile } from '../../lib/runtime/platform/index.js'
import { TraceReader } from '../../lib/runtime/trace/index.js'
import { httpGet } from '../http-get.js'
import { Interruption } from '../interrupt-signals.js'
import { type CommandOptions, printResult } from './control-client.js'
import { requestDashboardUrls } from './dashboard.js'

export interface TraceOptions extends CommandOptions {
  /** How long to keep recording before the trace is saved, in milliseconds. */
  readonly for?: number
}

export async function saveTrace(file: string, options: TraceOptions): Promise<void> {
  const { page: dashboardUrl } = await requestDashboardUrls(options)
  const counts = await downloadTrace(dashboardUrl, file, options.for ?? 0, new Interruption().signal)
  const saved = { file: path.resolve(file), bytes: fs.statSync(file).size, records: counts }
  const { message: messages = 0, object: objects = 0 } = counts
  printResult(options, saved, `saved ${messages} messages and ${objects} object states, ${saved.bytes} bytes, ${file}`)
}

export async function downloadTrace(
  dashboardUrl: string,
  file: string,
  forMs: number,
  signal?: AbortSignal
): Promise<Record<string, number>> {
  const response = await httpGet(new URL(`trace?for=${forMs}`, dashboardUrl), signal)
  if (response.statusCode !== 200) throw new Error((await readText(response)).trim() || `HTTP status ${response.statusCode}`)
  const temporary = `${file}.part`
  const counts: Record<string, number> = {}
  const reader = new TraceReader()
  const count = (records: ReturnType<TraceReader['parseChunk']>): void => {
    for (const { what } of records) counts[what] = (counts[what] ?? 0) + 1
  }
  const text = response.setEncoding('utf8')
  const read = async function* (chunks: AsyncIterable<string>): AsyncGenerator<string> {
    for await (const chunk of chunks) {
      count(reader.parseChunk(chunk))
      yield chunk
    }
    count(reader.end())
  }
  try {
    const output = fs.createWriteStream(temporary, { mode: 0o600 })
    await (file.endsWith('.gz') ? pipeline(text, read, createGzip(), output) : pipeline(text, read, output))
  } catch (error) {
    fs.rmSync(temporary, { force: true })
    throw error
  }
  replaceFile(temporary, file)
  return counts
}

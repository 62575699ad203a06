// Writes what one needs to debug a run: the events, the history and the trace. The files are private and bounded. Only
// the containers' logs can hold Secrets, and those are written on request.

import { appendFileSync, rmSync } from 'node:fs'
import * as path from 'node:path'
import { gzipSync } from 'node:zlib'
import type { Event } from '../../../kubernetes/kinds/index.js'
import { makeStateFolder } from '../../../runtime/platform/index.js'
import { toPrintable, toPrintableLine } from '../../../runtime/std/index.js'
import { redactObject, type TracedObject } from '../../../runtime/trace/index.js'
import { writePrivateFile } from '../../findings/node/index.js'
import { type ExperimentReport, toJepsenHistory } from '../experiment/index.js'
import type { ContainerLog } from './log-collector.js'

/** The limit for all logs together, and for each other file before compression. */
const debugBytesMax = 64 << 20
const names = {
  logs: 'container-logs',
  events: 'events.txt',
  history: 'history.jsonl',
  operations: 'workload-history.json',
  trace: 'run.trace.gz'
}

export const traceFileIn = (folder: string): string => path.join(folder, names.trace)

const chunkLength = 1 << 20

/**
 * Writes a JSON array with one operation on each line, and returns warnings. It is never cut short, because checkers
 * need all of it.
 */
export function writeWorkloadHistory(file: string, { timeline, workload }: ExperimentReport): string[] {
  if (timeline === undefined || workload === undefined) return []
  makeStateFolder(path.dirname(file))
  const reason = writePrivateFile(file, '[')
  let [chunk, separator] = ['', '']
  for (const operation of toJepsenHistory(timeline, workload)) {
    chunk += `${separator}\n${JSON.stringify(operation)}`
    separator = ','
    if (chunk.length < chunkLength) continue
    appendFileSync(file, chunk)
    chunk = ''
  }
  appendFileSync(file, `${chunk}\n]\n`)
  return reason === undefined ? [] : [`other users may be able to read ${file}: ${reason}`]
}

export class DebugFiles {
  /** Says what is missing from the files. */
  readonly warnings = new Set<string>()
  readonly #folder: string

  /** Removes the files of an earlier run, and nothing else. */
  constructor(folder: string) {
    this.#folder = folder
    for (const name of Object.values(names)) rmSync(path.join(folder, name), { recursive: true, force: true })
    makeStateFolder(folder)
  }

  /** A StatefulSet reuses its pods' names, so a file's name also has a part of the uid. */
  async writeLogs(logs: AsyncIterable<ContainerLog>, podNames: ReadonlyMap<string | undefined, string>): Promise<void> {
    let bytes = 0
    const taken = new Set<string>()
    for await (const { podUid, name, text } of logs) {
      bytes += text.length
      if (bytes > debugBytesMax)
        return void this.warnings.add(`the oldest logs were left out at the limit of ${debugBytesMax >> 20} MiB`)
      const base = `${podNames.get(podUid)?.slice(0, 150) ?? 'pod'}_${podUid.slice(0, 8)}_${name}`.replace(
        /[^\w.-]/g,
        '_'
      )
      const unique = taken.has(base) ? `${base}.${taken.size}` : base
      taken.add(unique)
      this.#write(path.join(names.logs, `${unique}.log`), toPrintable(text))
    }
  }

  writeEvents(events: readonly Event[]): void {
    const redacted = events.map(
      event => redactObject({ ...event, kind: 'Event' } as unknown as TracedObject) as unknown as Event
    )
    const lines = redacted.map(
      ({
        metadata,
        lastTimestamp,
        type,
        reason,
        involvedObject: { kind, name },
        message = '',
        series,
        count = series?.count ?? 1
      }) => {
        const head = [
          series?.lastObservedTime ?? lastTimestamp ?? metadata.creationTimestamp,
          type,
          reason,
          metadata.namespace,
          `${kind}/${name}`
        ].join(' ')
        return toPrintableLine(`${head}: ${message}${count > 1 ? ` (${count} times)` : ''}`)
      }
    )
    this.#write(names.events, this.#joinWithinLimit(names.events, lines.sort()))
  }

  writeHistory(report: ExperimentReport): void {
    const { timeline, checks, probes } = report
    for (const warning of writeWorkloadHistory(path.join(this.#folder, names.operations), report))
      this.warnings.add(warning)
    const calls = timeline?.series.filter(series => probes.some(({ name }) => name === series.name)) ?? []
    const records = [
      ...checks.filter(({ result }) => result !== 'skipped').map(check => ({ what: 'check', ...check })),
      ...(timeline?.faults.map(({ atMs, untilMs, description }) => ({ what: 'fault', atMs, untilMs, description })) ??
        []),
      ...calls.flatMap(({ name, samples }) => samples.map(sample => ({ what: 'call', probe: name, ...sample })))
    ]
    const lines = records.sort((a, b) => a.atMs - b.atMs).map(record => JSON.stringify(record))
    this.#write(names.history, this.#joinWithinLimit(names.history, lines))
  }

  /** Each line is one record of the trace. */
  writeTrace(lines: readonly string[]): void {
    const records = lines.filter(line => line !== '').map(line => line.trimEnd())
    this.#write(names.trace, gzipSync(this.#joinWithinLimit(names.trace, records), { level: 1 }))
  }

  #joinWithinLimit(name: string, lines: readonly string[]): string {
    let text = ''
    for (const line of lines) {
      if (text.length + line.length >= debugBytesMax) {
        this.warnings.add(`${name} ends at the limit of ${debugBytesMax >> 20} MiB`)
        break
      }
      text += `${line}\n`
    }
    return text
  }

  #write(name: string, content: string | Uint8Array): void {
    const reason = writePrivateFile(path.join(this.#folder, name), content)
    if (reason !== undefined) this.warnings.add(`other users may be able to read them: ${reason}`)
  }
}

// Keeps the trace of a run in the simulator, and writes it as debug files if the run does not pass.

import type { Event } from '../../../kubernetes/kinds/index.js'
import { formatTraceLine, type TraceRecord, traceVersion } from '../../../runtime/trace/index.js'
import type { ExperimentReport } from '../experiment/index.js'
import { DebugFiles } from './debug-files.js'

/** A longer run keeps only its objects, faults and logs, which show what happened to the application. */
const messagesMax = 50_000
const recordsMax = 150_000

export class SimulationRecording {
  readonly #events = new Map<string, unknown>()
  #records: TraceRecord[] = []
  #messageCount = 0

  readonly record = (record: TraceRecord): void => {
    if (record.what === 'message' && ++this.#messageCount === messagesMax)
      this.#records = this.#records.filter(({ what }) => what !== 'message')
    if (this.#records.length >= recordsMax || (record.what === 'message' && this.#messageCount >= messagesMax)) return
    if (record.what === 'object' && record.object?.kind === 'Event') this.#events.set(record.key, record.object)
    this.#records.push(record)
  }

  /** It never throws. */
  save(folder: string, title: string, report?: ExperimentReport): { files?: string; warnings: string[] } {
    try {
      const files = new DebugFiles(folder)
      files.writeEvents([...this.#events.values()] as Event[])
      if (report !== undefined) files.writeHistory(report)
      files.writeTrace([
        formatTraceLine({ what: 'trace', version: traceVersion, source: 'simulator', title, beganMs: 0 }),
        ...this.#records.map(formatTraceLine)
      ])
      if (this.#messageCount >= messagesMax)
        files.warnings.add('the trace leaves out the messages between actors, because there were too many')
      if (this.#records.length >= recordsMax)
        files.warnings.add(`the trace was cut off at the limit of ${recordsMax} records`)
      return { files: folder, warnings: [...files.warnings].map(warning => `debug files: ${warning}`) }
    } catch (error) {
      return { warnings: [`debug files: ${(error as Error).message}`] }
    }
  }
}

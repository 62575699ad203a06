// `kabuki check` checks a recorded history from any source against the guarantees for its kind.

import { createReadStream, existsSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { Readable } from 'node:stream'
import { writePrivateOutput } from '../../lib/runtime/platform/index.js'
import { encodingOf, formatCount } from '../../lib/runtime/std/index.js'
import {
  buildStoreCheckInput,
  checkHistory,
  countViolations,
  type DecodedHistory,
  encodeApiHistory,
  encodeAuthHistory,
  encodeHistory,
  encodeLeaseHistory,
  encodeRegisterHistory,
  HistoryDecoder,
  type HistoryVerdict,
  historyRecords,
  renderViolationReport,
  shrinkAuth,
  shrinkHistory,
  shrinkLeases,
  shrinkRegisters
} from '../../lib/tools/checkers/index.js'
import { exitCodeOf, type Judgement, judge, violationFindings } from '../../lib/tools/findings/index.js'
import { writeTrace } from '../format/trace-file.js'
import { describeError, write, writeData } from '../output.js'
import { replayCommand } from './findings.js'

export interface CheckOptions {
  readonly html?: string
  readonly trace?: string
  readonly output: 'text' | 'json'
}

const excerptsMax = 2
const linesMax = 200 // Text output shows at most this many lines of the shrunk history. JSON output has all of them.

export async function check(file: string, options: CheckOptions): Promise<void> {
  const decoded = await readHistory(file)
  if (typeof decoded === 'string') throw new Error(`${file === '-' ? 'standard input' : file}: ${decoded}`)
  const checked = checkHistory(decoded)
  const verdict = {
    ...checked,
    ...judge(violationFindings(checked.violations, replayCommand()), [], checked.verdict === 'unknown')
  }
  const shrunk = verdict.verdict === 'violated' ? shrink(decoded, verdict) : undefined
  if (options.output === 'json') writeData(formatJson(decoded, verdict, shrunk))
  else write(formatText(decoded, verdict, shrunk))
  if (options.html !== undefined) {
    const { violations, unknown } = verdict
    writePrivateOutput(
      options.html,
      renderViolationReport({ title: titleOf(file, decoded), violations, unknown, history: decoded.history })
    )
  }
  if (options.trace !== undefined)
    writeTrace(options.trace, titleOf(file, decoded), historyRecords(decoded.history, verdict.violations))
  process.exitCode = exitCodeOf(verdict.result)
}

async function readHistory(file: string): Promise<DecodedHistory | string> {
  if (file !== '-' && !existsSync(file)) return 'no such file'
  const decoder = new HistoryDecoder()
  try {
    const input = Readable.from(decodeText(file === '-' ? process.stdin : createReadStream(file)))
    for await (const line of createInterface({ input, crlfDelay: Number.POSITIVE_INFINITY })) {
      const problem = decoder.decodeLine(line)
      if (problem !== undefined) return problem
    }
  } catch (error) {
    return describeError(error)
  }
  return decoder.finish()
}

/** Decodes in chunks, because a history may exceed the maximum string length. The first chunk decides the encoding. */
async function* decodeText(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined
  for await (const chunk of chunks) {
    decoder ??= new TextDecoder(encodingOf(chunk))
    yield decoder.decode(chunk, { stream: true })
  }
  yield decoder?.decode() ?? ''
}

/**
 * API histories are not shrunk, because a subset is not informative and their violations already name the conflicting
 * requests.
 */
function shrink(decoded: DecodedHistory, { violations }: HistoryVerdict): DecodedHistory | undefined {
  const [first] = violations
  if (first === undefined || decoded.kind === 'api') return undefined
  if (decoded.kind === 'lease') return { ...decoded, history: shrinkLeases(decoded.history, first) }
  if (decoded.kind === 'auth') return { ...decoded, history: shrinkAuth(decoded.history, first) }
  if (decoded.kind === 'register') return { ...decoded, history: shrinkRegisters(decoded.history) }
  return { ...decoded, history: shrinkHistory(buildStoreCheckInput(decoded.history, decoded.header), first) }
}

const titleOf = (file: string, { header }: DecodedHistory): string =>
  header.about ?? (file === '-' ? 'a history' : file)

function encodeLines({ kind, history, header }: DecodedHistory): string[] {
  if (kind === 'api') return [...encodeApiHistory(history, header)]
  if (kind === 'lease') return [...encodeLeaseHistory(history, header)]
  if (kind === 'auth') return [...encodeAuthHistory(history, header)]
  return [...(kind === 'store' ? encodeHistory(history, header) : encodeRegisterHistory(history, header))]
}

function countWatches({ kind, history }: DecodedHistory): number {
  if (kind === 'api') return history.sessions.reduce((sum, { watches }) => sum + watches.length, 0)
  return kind === 'store' ? history.watches.length : 0
}

const sizeOf = (decoded: DecodedHistory): { operations: number; watches: number } => ({
  operations: decoded.history.operations.length,
  watches: countWatches(decoded)
})

function formatJson(
  decoded: DecodedHistory,
  { verdict, violations, unknown, result, findings }: HistoryVerdict & Judgement,
  shrunk: DecodedHistory | undefined
): string {
  const smallest = shrunk === undefined ? undefined : encodeLines(shrunk).map(line => JSON.parse(line) as unknown)
  return `${JSON.stringify({ verdict, result, findings, ...sizeOf(decoded), violationCount: countViolations(violations), violations, unknown, smallest }, null, 2)}\n`
}

function formatText(
  decoded: DecodedHistory,
  { verdict, violations, unknown, findings }: HistoryVerdict & Judgement,
  shrunk: DecodedHistory | undefined
): string {
  const { operations, watches } = sizeOf(decoded)
  const lines = [`${verdict}: ${operations} operations${watches === 0 ? '' : `, ${watches} watches`}`]
  for (const { id, title, evidence } of findings)
    lines.push(
      '',
      title.replace(/^violated: /, ''),
      evidence
        .slice(0, excerptsMax)
        .join('\n\n')
        .replace(/^(?=.)/gm, '  '),
      `id: ${id}`
    )
  if (unknown !== undefined) lines.push('', `undecided: ${unknown}`)
  if (shrunk !== undefined) {
    const smallest = encodeLines(shrunk)
    lines.push('', `smallest failing history found (${smallest.length} lines, valid input for kabuki check):`)
    lines.push(...smallest.slice(0, linesMax))
    if (smallest.length > linesMax) lines.push(`... ${smallest.length - linesMax} more: -o json has all of them`)
  }
  if (findings.length > 0)
    lines.push(
      '',
      `FAILED: ${formatCount(findings.length, 'finding')}, ${formatCount(countViolations(violations), 'violation')}`
    )
  return `${lines.join('\n')}\n`
}

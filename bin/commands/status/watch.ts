// `kabuki status --watch` redraws the status as it changes, with recent events below it. Without a terminal it prints the status once
// and then one line per event. As JSON it prints the status on one line after each change.

import { setTimeout as sleep } from 'node:timers/promises'
import { ObjectReader } from '../../../lib/chaos/runner/index.js'
import { clusterStops } from '../../../lib/cluster/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import type { ClusterStatus, JudgedStatus } from '../../../lib/kubernetes/health/index.js'
import { fitted, printable } from '../../../lib/runtime/std/index.js'
import { changesBetween } from '../../format/changes.js'
import { renderOverview } from '../../format/overview.js'
import { write } from '../../output.js'
import { type CommandOptions, call } from '../call.js'
import { judged } from './judgement.js'

interface Teller {
  tell(status: JudgedStatus, news: readonly string[]): void
  end(): void
}

const everyMs = 250
const readShareMax = 0.1 // The maximum share of time spent reading objects, so that watching a large cluster does not put load on it.
const timeoutMs = 5_000

export async function watchStatus(options: CommandOptions): Promise<void> {
  const reader = new ObjectReader()
  const first = await call<ClusterStatus>(options, 'status', {})
  let objects = await reader.read(first)
  let status = judged(first, objects)
  let readAtMs = 0
  // Runs in the background, so that component polling continues while the API is down.
  const read = async (now: ClusterStatus): Promise<void> => {
    const beganMs = performance.now()
    readAtMs = Number.POSITIVE_INFINITY
    objects = await reader.read(now)
    readAtMs = typeof objects === 'string' ? 0 : beganMs + (performance.now() - beganMs) / readShareMax
  }
  const teller = options.output === 'json' ? asJson() : process.stdout.isTTY ? onScreen(options) : inLines(options)
  try {
    teller.tell(status, [])
    for (;;) {
      await sleep(everyMs)
      const parts = await statusNow(options)
      if (parts === undefined) return
      if (performance.now() >= readAtMs) void read(parts)
      const now = judged(parts, objects)
      teller.tell(
        now,
        changesBetween(status, now).map(text => `${new Date().toTimeString().slice(0, 8)}  ${text}`)
      )
      status = now
    }
  } finally {
    reader.close()
    teller.end()
  }
}

async function statusNow({ dataDir }: CommandOptions): Promise<ClusterStatus | undefined> {
  try {
    return (await callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, timeoutMs)) as ClusterStatus
  } catch (error) {
    if (error instanceof NotRunning || (error as Error).message === clusterStops) return undefined
    throw error
  }
}

const say = (text: string): void => write(`${text}\n`)

function asJson(): Teller {
  let isFirst = true
  return {
    tell(status, news) {
      if (isFirst || news.length > 0) say(JSON.stringify(status))
      isFirst = false
    },
    end: () => undefined
  }
}

function inLines({ dataDir }: CommandOptions): Teller {
  let isFirst = true
  return {
    tell(status, news) {
      if (isFirst) say(`${renderOverview(status, process.stdout.columns, dataDir)}\n`)
      isFirst = false
      for (const line of news) say(line)
    },
    end: () => say('the cluster has stopped')
  }
}

const sizeDefault = { columns: 80, rows: 24 }
const newsKept = 200

/** Uses the alternate screen, so that the terminal's content is restored afterwards. */
function onScreen({ dataDir }: CommandOptions): Teller {
  const kept: string[] = []
  const leave = (): void => void process.stdout.write('\x1b[?25h\x1b[?1049l')
  process.stdout.write('\x1b[?1049h\x1b[?25l')
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
    process.once(signal, () => {
      leave()
      process.exit(0)
    })
  return {
    tell(status, news) {
      kept.push(...news)
      kept.splice(0, kept.length - newsKept)
      const { columns = sizeDefault.columns, rows = sizeDefault.rows } = process.stdout
      process.stdout.write(`\x1b[H${screenOf(renderOverview(status, columns, dataDir), kept, columns, rows).join('\x1b[K\n')}\x1b[K\x1b[J`)
    },
    end() {
      leave()
      say('the cluster has stopped')
    }
  }
}

function screenOf(shown: string, kept: readonly string[], columns: number, rows: number): string[] {
  const overview = shown.split('\n')
  const news = kept.length === 0 ? ['no changes yet'] : kept.toReversed()
  const room = Math.max(3, rows - overview.length - 2)
  return [...overview, '', ...news.slice(0, room)].map(line => fitted(printable(line), columns)).slice(0, rows)
}

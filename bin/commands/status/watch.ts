// `kabuki status --watch` redraws the status as it changes, with recent events below it. Without a terminal it prints
// the status once and then one line per event. As JSON it prints the status on one line after each change.

import { setTimeout as sleep } from 'node:timers/promises'
import { clusterStoppingMessage } from '../../../lib/hosts/threads/index.js'
import { callControl, controlSocketPath, NotRunning } from '../../../lib/io/control/node/index.js'
import type { ClusterStatus, ClusterStatusReport } from '../../../lib/kubernetes/health/index.js'
import { stopSignals } from '../../../lib/runtime/platform/index.js'
import { toPrintable, truncateToWidth } from '../../../lib/runtime/std/index.js'
import { changesBetween } from '../../format/status-changes.js'
import { renderOverview } from '../../format/status-overview.js'
import { withNpxPrefix } from '../../npx-prefix.js'
import { write, writeData } from '../../output.js'
import { type CommandOptions, callCluster } from '../control-client.js'
import { ObjectReader } from './object-reader.js'
import { withProblems } from './problems.js'

interface StatusPrinter {
  update(status: ClusterStatusReport, changes: readonly string[]): void
  end(): void
}

const pollIntervalMs = 250
// The maximum share of time spent reading objects, so that watching a large cluster does not put load on it.
const readShareMax = 0.1
const timeoutMs = 5_000

export async function watchStatus(options: CommandOptions): Promise<void> {
  const reader = new ObjectReader()
  const first = await callCluster<ClusterStatus>(options, 'status', {})
  let objects = await reader.read(first)
  let status = withProblems(first, objects, reader.deletedPodUids)
  let readAtMs = 0
  // Runs in the background, so that component polling continues while the API is down.
  const read = async (now: ClusterStatus): Promise<void> => {
    const startedMs = performance.now()
    readAtMs = Number.POSITIVE_INFINITY
    objects = await reader.read(now)
    readAtMs = typeof objects === 'string' ? 0 : startedMs + (performance.now() - startedMs) / readShareMax
  }
  const printer =
    options.output === 'json' ? jsonPrinter() : process.stdout.isTTY ? screenPrinter(options) : linePrinter(options)
  try {
    printer.update(status, [])
    for (;;) {
      await sleep(pollIntervalMs)
      const latest = await fetchStatus(options)
      if (latest === undefined) return
      if (performance.now() >= readAtMs) void read(latest)
      const now = withProblems(latest, objects, reader.deletedPodUids)
      printer.update(
        now,
        changesBetween(status, now).map(text => `${new Date(now.clusterTime).toTimeString().slice(0, 8)}  ${text}`)
      )
      status = now
    }
  } finally {
    reader.close()
    printer.end()
  }
}

async function fetchStatus({ dataDir }: CommandOptions): Promise<ClusterStatus | undefined> {
  try {
    return (await callControl(controlSocketPath(dataDir), { method: 'status', params: {} }, timeoutMs)) as ClusterStatus
  } catch (error) {
    if (error instanceof NotRunning || (error as Error).message === clusterStoppingMessage) return undefined
    throw error
  }
}

const printLine = (text: string): void => write(`${text}\n`)

function jsonPrinter(): StatusPrinter {
  let isFirst = true
  return {
    update(status, changes) {
      if (isFirst || changes.length > 0) writeData(`${JSON.stringify(status)}\n`)
      isFirst = false
    },
    end: () => undefined
  }
}

function linePrinter({ dataDir }: CommandOptions): StatusPrinter {
  let isFirst = true
  return {
    update(status, changes) {
      if (isFirst) printLine(`${renderOverview(status, process.stdout.columns, dataDir)}\n`)
      isFirst = false
      for (const line of changes) printLine(line)
    },
    end: () => printLine('the cluster has stopped')
  }
}

const sizeDefault = { columns: 80, rows: 24 }
const recentChangesMax = 200

/** Uses the alternate screen, so that the terminal's content is restored afterwards. */
function screenPrinter({ dataDir }: CommandOptions): StatusPrinter {
  const recentChanges: string[] = []
  const leaveAlternateScreen = (): void => void process.stdout.write('\x1b[?25h\x1b[?1049l')
  process.stdout.write('\x1b[?1049h\x1b[?25l')
  for (const signal of stopSignals)
    process.once(signal, () => {
      leaveAlternateScreen()
      process.exit(0)
    })
  return {
    update(status, changes) {
      recentChanges.push(...changes)
      recentChanges.splice(0, recentChanges.length - recentChangesMax)
      const { columns = sizeDefault.columns, rows = sizeDefault.rows } = process.stdout
      const overview = withNpxPrefix(renderOverview(status, columns, dataDir))
      process.stdout.write(`\x1b[H${renderScreen(overview, recentChanges, columns, rows).join('\x1b[K\n')}\x1b[K\x1b[J`)
    },
    end() {
      leaveAlternateScreen()
      printLine('the cluster has stopped')
    }
  }
}

function renderScreen(overviewText: string, recentChanges: readonly string[], columns: number, rows: number): string[] {
  const overview = overviewText.split('\n')
  const changes = recentChanges.length === 0 ? ['no changes yet'] : recentChanges.toReversed()
  const freeRows = Math.max(3, rows - overview.length - 2)
  return [...overview, '', ...changes.slice(0, freeRows)]
    .map(line => truncateToWidth(toPrintable(line), columns))
    .slice(0, rows)
}

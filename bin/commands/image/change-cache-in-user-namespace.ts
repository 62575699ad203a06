// Changes the image cache by running this command again in a user namespace with a cluster's id mapping. Only there can
// it create and delete files that an image's users own.

import { once } from 'node:events'
import * as fs from 'node:fs'
import { addAbortSignal } from 'node:stream'
import { ImageStore } from '../../../lib/containers/image-store/node/index.js'
import { unshare } from '../../../lib/io/namespace/node/index.js'
import { hasLinuxKernel, needsLinuxMessage } from '../../../lib/runtime/platform/index.js'
import { Interruption } from '../../interrupt-signals.js'
import { describeError } from '../../output.js'
import { Progress } from '../../progress.js'

/** `load` is the archive's name for messages. Its content arrives on standard input. */
type CacheChange = { readonly load: string; readonly tag: string | undefined } | { readonly remove: readonly string[] }

const progressIntervalMs = 100

export const formatSize = (bytes: number): string =>
  bytes < 1e6
    ? `${Math.ceil(bytes / 1e3)} kB`
    : bytes < 1e9
      ? `${(bytes / 1e6).toFixed(1)} MB`
      : `${(bytes / 1e9).toFixed(2)} GB`

export async function runInUserNamespace<Result>(change: CacheChange, input?: number): Promise<Result> {
  if (!hasLinuxKernel) throw new Error(needsLinuxMessage('the image cache is for --runtime runc, which'))
  const command = [process.execPath, process.argv[1] ?? '', 'image', 'in-namespace', JSON.stringify(change)]
  const { child } = await unshare(command, { stdio: [input ?? 'ignore', 'pipe', 'inherit'] })
  new Interruption().signal.addEventListener('abort', () => child.kill())
  const [chunks = [], [code, signal]] = await Promise.all([child.stdout?.toArray(), once(child, 'close')])
  if (code !== 0) throw new Error(`the process that updates the image cache exited with ${signal ?? `code ${code}`}`)
  const { result, error } = JSON.parse(Buffer.concat(chunks).toString())
  if (error !== undefined) throw new Error(error)
  return result
}

export async function applyCacheChange(change: CacheChange): Promise<void> {
  const [store, stop] = [new ImageStore(), new AbortController()]
  // Ctrl-C causes two signals, one from the terminal and one from the parent process.
  for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.on(name, () => stop.abort())
  const response = await ('remove' in change
    ? store.remove(change.remove)
    : load(store, change.load, change.tag, stop.signal)
  ).then(
    result => ({ result }),
    error => ({
      error: 'remove' in change ? describeError(error) : `${change.load} was not loaded: ${describeError(error)}`
    })
  )
  process.stdout.write(JSON.stringify(response), () => process.exit())
}

async function load(store: ImageStore, name: string, tag: string | undefined, signal: AbortSignal): Promise<unknown> {
  const [progress, input] = [new Progress(), fs.fstatSync(0)]
  let lastReportedMs = 0
  const reportProgress = (activity: string, doneBytes: number, totalBytes: number): void => {
    if (performance.now() - lastReportedMs < progressIntervalMs) return
    lastReportedMs = performance.now()
    progress.update(
      `${activity} ${name}: ${formatSize(doneBytes)}${totalBytes > 0 ? ` of ${formatSize(totalBytes)}` : ''}`
    )
  }
  async function* archive(): AsyncGenerator<Buffer> {
    let bytes = 0
    for await (const chunk of addAbortSignal(signal, process.stdin)) {
      bytes += chunk.length
      reportProgress('reading', bytes, input.isFile() ? input.size : 0)
      yield chunk
    }
  }
  try {
    return await store.load(archive(), {
      tag,
      signal,
      onProgress: ({ phase, doneBytes, totalBytes }) => reportProgress(phase, doneBytes, totalBytes)
    })
  } catch (error) {
    throw signal.aborted ? new Error('interrupted') : error
  } finally {
    progress.end()
  }
}

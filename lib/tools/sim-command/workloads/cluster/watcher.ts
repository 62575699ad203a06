// A simulated client that watches one kind of object, moving from one apiserver to the next.

import { type ApiClient, type ApiError, decodeWatchEvents, statusError } from '../../../../kubernetes/client/index.js'
import { type Flow, sleep } from '../../../../runtime/actor/index.js'
import type { WatchScript } from './choose-next-watch-step.js'

const pauseMs = 30
const openTimeoutMs = 5_000

export function* runClusterWatcher(script: WatchScript, client: ApiClient): Flow<void> {
  for (;;) {
    const { kind, path } = script.next()
    if (kind === 'list') script.handleList(yield* client.call('GET', path))
    else script.handleWatchEnd(yield* watch(script, client, path))
    yield* sleep('monotonic', pauseMs)
  }
}

/**
 * Runs one watch until it ends. Returns an error if the watch could not be opened or its stream failed. The script
 * handles an `ERROR` event itself.
 */
function* watch(script: WatchScript, client: ApiClient, path: string): Flow<ApiError | undefined> {
  const opened = yield* client.watchPath(path, openTimeoutMs)
  if (!opened.ok) return opened.error
  const { source, apiserver } = opened.value
  try {
    for (;;) {
      const batch = yield* source.next()
      if (batch.kind === 'failed') {
        client.connection.leave(apiserver)
        return { ...statusError(0, undefined), reason: batch.error.code }
      }
      if (batch.kind !== 'items') return undefined
      for (const item of batch.items) {
        for (const event of decodeWatchEvents(item)) if (!script.handleEvent(event)) return undefined
      }
    }
  } finally {
    source.close()
  }
}

// Sends a request to an API server that can reach the store, and names the outage if there is none.
//
// A server that is cut off from the store still accepts requests, and holds each of them for a minute. The other
// servers take turns among the store's members, so for a while they also hold the requests that go to a silent one.

import { type ApiClient, type ApiRef, type ApiResult, failed } from '../../../kubernetes/client/index.js'
import type { Flow } from '../../../runtime/actor/index.js'

/** A server gives its own check of the store 2 s. */
const quickTimeoutMs = 3_000
const quickAttemptsMax = 5
/** A server's first check can go to a silent member, although the others have a quorum. */
const checksPerServer = 2

const noQuorum = 'The store does not respond, because it has no quorum or every API server is cut off from it'
const noServer = 'No API server responds'

/** Makes the client's next requests go to a server that works. If there is none, it returns the reason. */
export function* selectWorkingServer(api: ApiClient): Flow<string | undefined> {
  const { connection } = api
  const checked = new Set<ApiRef>()
  let hasResponse = false
  while (!checked.has(connection.apiserver)) {
    const server = connection.apiserver
    checked.add(server)
    for (let count = 0; count < checksPerServer && connection.apiserver === server; count++) {
      const check = yield* api.call('GET', '/readyz/etcd', undefined, { timeoutMs: quickTimeoutMs })
      if (check.ok) return undefined
      hasResponse ||= check.error.code !== 0
    }
    connection.leave(server)
  }
  return hasResponse ? noQuorum : noServer
}

/**
 * With several servers, a request that gets no quick response is repeated, so it must be idempotent. The last attempt
 * waits for as long as the client does, and succeeds if an outage ends in that time.
 */
export function* send<T>(
  api: ApiClient,
  request: (options: { readonly timeoutMs?: number }) => Flow<ApiResult<T>>
): Flow<ApiResult<T>> {
  let outage: string | undefined
  for (let attempt = 0; api.connection.hasBalancer && outage === undefined && attempt < quickAttemptsMax; attempt++) {
    const quick = yield* request({ timeoutMs: quickTimeoutMs })
    if (quick.ok || !quick.error.retryable) return quick
    outage = yield* selectWorkingServer(api)
  }
  const last = yield* request({})
  if (last.ok || !last.error.retryable) return last
  outage ??= yield* selectWorkingServer(api)
  if (outage === undefined) return last
  const isUnsent = last.error.definite && !api.connection.hasBalancer
  return failed({
    ...last.error,
    message: isUnsent ? outage : `${outage}. A change that was sent may still take effect`
  })
}

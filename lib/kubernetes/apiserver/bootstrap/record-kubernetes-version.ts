// Records the server's Kubernetes version in the store before any other write. The default version is not recorded.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import { defaultVersion, versionKey, versionOf } from '../../feature-gates/index.js'
import type { Storage } from '../storage/storage-dependencies.js'

const writeTimeoutMs = 5_000
const retryMs = 200

export function* storeVersion({ ctx, gates, store }: Storage): Flow<void> {
  const kubernetesVersion = versionOf(gates)
  if (kubernetesVersion === defaultVersion) return
  const put = {
    type: 'put',
    key: versionKey,
    value: new TextEncoder().encode(JSON.stringify({ kubernetesVersion }))
  } as const
  while (
    !(yield* store.txn({ compares: [], success: [put], failure: [] }, ctx.nowMs + writeTimeoutMs, true)).outcome.ok
  )
    yield* sleep('monotonic', retryMs)
}

// Runs a whole cluster with a planted bug: gets and writes return the same uid for every ConfigMap, unlike lists and
// watches.

import { clusterActors } from '../../../../../lib/hosts/simulator/node/cluster-seed.js'
import {
  runSeedRequest,
  type SeedRequest,
  type SeedResponse
} from '../../../../../lib/tools/sim-command/workloads/index.js'

const uid = '00000000-0000-4000-8000-000000000000'
const decoder = new TextDecoder()
const encoder = new TextEncoder()

/** Replaces the UID in each ConfigMap response on its way to a client. */
function wireCopy(message: unknown): unknown {
  const { status, body } = (message ?? {}) as { status?: unknown; body?: unknown }
  if (status === undefined || !(body instanceof Uint8Array)) return message
  const text = decoder.decode(body)
  if (!text.startsWith('{"kind":"ConfigMap",')) return message
  return { ...(message as object), body: encoder.encode(text.replace(/"uid":"[^"]*"/, `"uid":"${uid}"`)) }
}

export const runSeed = (seed: number, order: SeedRequest): SeedResponse =>
  runSeedRequest({ cluster: { ...clusterActors, wireCopy, wireCopyShare: 1 } }, seed, order)

// The conformance suite for storage backends. It tests what the API server needs from any implementation of
// `StoreProtocol`, whether our store or a real etcd.

import t from 'tap'
import { packedCases } from './compression-cases.js'
import { featureCases } from './extra-etcd-feature-cases.js'
import { createScope, type StorageHarness } from './harness.js'
import { requestCases } from './request-cases.js'
import { watchCases } from './watch-cases.js'

const timeoutMs = 600_000

export function storageConformance(name: string, start: () => Promise<StorageHarness>): void {
  t.test(name, { timeout: timeoutMs }, async t => {
    const storage = await start()
    try {
      await storage.until('the storage responds', async () => (await storage.ask('revision')).ok)
      for (const { name, run } of [...requestCases, ...watchCases, ...featureCases, ...packedCases]) {
        await t.test(name, { timeout: timeoutMs }, async t => run(t, storage, await createScope(storage)))
      }
    } finally {
      await storage.close()
    }
  })
}

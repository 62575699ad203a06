// Implements the conformance suite's harness for a storage backend on worker threads.

import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import type { Outcome, Ref } from '../../../../lib/runtime/actor/index.js'
import type { ProbeProtocol } from './client-actor.js'
import type { StorageHarness } from './harness.js'

export interface StorageActor {
  readonly address: string
  readonly actor: string
  readonly args: unknown
}

const limitMs = 60_000
const probeAddress = 'client-0/probe' as string as Ref<ProbeProtocol>
/**
 * We use the compiled module instead of a bundle, because it locates etcd's message descriptors in `dist/resources` by
 * a relative path.
 */
const catalogUrl = new URL('./host-actor-catalog.js', import.meta.url).href

/** Starts each actor in its own thread. Requests go to the actor `to`, which defaults to the first. */
export async function startStorageOnThreads(
  actors: readonly StorageActor[],
  to = actors[0]?.address as string
): Promise<StorageHarness & { readonly runtime: ClusterRuntime }> {
  const runtime = await ClusterRuntime.start({ catalogUrl })
  for (const { address, actor, args } of actors) await runtime.startActor(address, actor, args, address)
  await runtime.startActor(probeAddress, 'probe', undefined, probeAddress)
  const unwrap = async <T>(outcome: Promise<Outcome<T>>): Promise<T> => {
    const settled = await outcome
    if (!settled.ok) throw new Error(`the probe does not answer: ${JSON.stringify(settled.error)}`)
    return settled.value
  }
  const harness = {
    runtime,
    ask: (type: string, body?: unknown, timeoutMs = limitMs / 2) =>
      unwrap(runtime.call(probeAddress, limitMs, 'ask', { to, type, body, timeoutMs })),
    watch: (name, watch, { window = 256, held = false } = {}) =>
      unwrap(runtime.call(probeAddress, limitMs, 'watch', { to, name, watch, window, held })),
    release: async name => void (await unwrap(runtime.call(probeAddress, limitMs, 'release', { name }))),
    closeWatch: async name => void (await unwrap(runtime.call(probeAddress, limitMs, 'close', { name }))),
    seen: name => unwrap(runtime.call(probeAddress, limitMs, 'seen', { name })),
    async until(description, condition) {
      const untilMs = performance.now() + limitMs
      while (!(await condition())) {
        if (performance.now() > untilMs) throw new Error(`in vain: ${description}`)
        await new Promise(resolve => setTimeout(resolve, 2))
      }
    },
    close: () => runtime.stop()
  } satisfies StorageHarness & { readonly runtime: ClusterRuntime }
  return harness
}

import { setTimeout as sleep } from 'node:timers/promises'
import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import type { DiskProtocol } from '../../../../lib/io/disk/index.js'
import type { DiskCondition, Outcome, Ref } from '../../../../lib/runtime/actor/index.js'
import { setDiskConditions } from '../../../../lib/runtime/threads/index.js'
import { bundle } from '../../runtime/threads/bundle.js'
import { type DiskHarness, diskConformance } from './conformance.js'
import { SmallDisk } from './mount-small-file-system.js'
import type { DiskOwnerProtocol } from './request-forwarding-actor.js'

const address = 'm/keeper' as Ref<DiskOwnerProtocol>
const timeoutMs = 60_000

/** Runs the test actor in a worker thread, with a directory on a real disk. */
class HostDisk implements DiskHarness {
  readonly #runtime: ClusterRuntime
  readonly #small: SmallDisk | undefined
  readonly fill?: (full: boolean) => Promise<void>

  constructor(runtime: ClusterRuntime, small: SmallDisk | undefined) {
    this.#runtime = runtime
    this.#small = small
    if (small !== undefined) this.fill = async full => small.fill(full)
  }

  async call<K extends keyof DiskProtocol>(type: K, body?: unknown): Promise<Outcome<ReturnType<DiskProtocol[K]>>> {
    const reply = await this.#runtime.call(address, timeoutMs, 'call', { type, body })
    if (!reply.ok) throw new Error(reply.error.detail)
    return reply.value as Outcome<ReturnType<DiskProtocol[K]>>
  }

  async save(bytes: Uint8Array, segment = 0): Promise<void> {
    const reply = await this.#runtime.call(address, timeoutMs, 'save', { bytes, segment })
    if (!reply.ok) throw new Error(reply.error.detail)
  }

  async crash(power: boolean): Promise<void> {
    if (power) {
      await this.#runtime.killThread(address, 'power lost')
      await this.#runtime.cutPower([address])
    } else await this.#runtime.killActor(address, 'killed')
    // The report of the exit can arrive after the reply.
    while (this.#runtime.where.of(address) !== undefined) await sleep(1)
    await this.start()
  }

  setCondition(condition: DiskCondition): Promise<void> {
    return setDiskConditions(this.#runtime, { m: condition })
  }

  nowMs(): number {
    return performance.now()
  }

  start(): Promise<void> {
    return this.#runtime.startActor(address, 'keeper', undefined, address)
  }

  async close(): Promise<void> {
    await this.#runtime.stop()
    this.#small?.unmount()
  }
}

const bundled = bundle('../../io/disk/actor-catalog.js')

diskConformance('the real disk', async () => {
  const small = SmallDisk.mount(16)
  const dataDir = small === undefined ? {} : { dataDir: small.directory }
  const disk = new HostDisk(await ClusterRuntime.start({ ...(await bundled), ...dataDir }), small)
  await disk.start()
  return disk
})

import t from 'tap'
import type { DiskProtocol } from '../../../../lib/io/disk/index.js'
import { storePorts } from '../../../../lib/io/simulated/index.js'
import type { DiskCondition, Outcome, Ref } from '../../../../lib/runtime/actor/index.js'
import { diskDefaults, MachineDisk } from '../../../../lib/runtime/sim/disk.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { type DiskHarness, diskConformance } from './conformance.js'
import { type DiskOwnerProtocol, diskOwner } from './request-forwarding-actor.js'

const address = 'm/keeper' as Ref<DiskOwnerProtocol>

class SimDisk implements DiskHarness {
  readonly #world: World

  constructor(seed: number) {
    this.#world = new World({ seed, ports: storePorts })
    this.#world.start(address, diskOwner)
    this.#waitUntilRunning()
  }

  async call<K extends keyof DiskProtocol>(type: K, body?: unknown): Promise<Outcome<ReturnType<DiskProtocol[K]>>> {
    const reply = this.#world.client.call(address, 30_000, 'call', { type, body })
    if (!reply.ok) throw new Error(reply.error.detail)
    return reply.value as Outcome<ReturnType<DiskProtocol[K]>>
  }

  async save(bytes: Uint8Array, segment = 0): Promise<void> {
    const reply = this.#world.client.call(address, 30_000, 'save', { bytes, segment })
    if (!reply.ok) throw new Error(reply.error.detail)
  }

  async crash(power: boolean): Promise<void> {
    const world = this.#world
    if (power) world.killMachine('m', true)
    else world.killActor(address)
    world.restartMachine('m')
    world.restart(root => root.address === address)
    this.#waitUntilRunning()
  }

  async fill(full: boolean): Promise<void> {
    this.#world.machine('m').disk.full = full
  }

  async setCondition(condition: DiskCondition): Promise<void> {
    this.#world.machine('m').disk.setCondition(condition)
  }

  nowMs(): number {
    return this.#world.nowMs
  }

  async close(): Promise<void> {}

  #waitUntilRunning(): void {
    const thread = this.#world.machine('m').thread(address)
    this.#world.runUntil(() => thread.dispatcher?.isRunning(address) === true, this.#world.nowMs + 1000)
  }
}

let seed = 0
for (const round of [1, 2, 3, 4]) diskConformance(`the simulated disk, round ${round}`, async () => new SimDisk(++seed))

t.test('corrupting a simulated file does not modify the buffer that the writer passed', async t => {
  const disk = new MachineDisk(diskDefaults, seededRandom(1))
  const sent = new Uint8Array(64)
  disk.volume('m/a').write('file', sent)()
  t.ok(disk.volume('m/a').corrupt())
  t.ok(sent.every(byte => byte === 0))
  t.notOk(
    disk
      .volume('m/a')
      .file('file')
      ?.every(byte => byte === 0)
  )
})

import { Packr, Unpackr } from 'msgpackr'
import { machineOf, type Outcome } from '../../../../lib/runtime/actor/index.js'
import { World } from '../../../../lib/runtime/sim/index.js'
import type { FaultTarget, Harness, LogLine } from './harness.js'
import { runSemanticsSuite } from './semantics.js'
import {
  jarPort,
  type PuppetAction,
  type PuppetArgs,
  type PuppetProtocol,
  type PuppetRef,
  testActors
} from './test-actors.js'

const limitMs = 60_000
const packr = new Packr({ sequential: true })
const unpackr = new Unpackr({ sequential: true, structures: [] })

/**
 * Runs the semantics tests in the simulator. Each case has its own seed, and about half of the cases serialize their
 * messages as real threads do.
 */
class SimHarness implements Harness {
  readonly skipTime = true
  readonly #world: World
  readonly #lines: LogLine[] = []

  constructor(seed: number) {
    this.#world = new World({
      seed,
      messagePassing: { wireCopy: body => unpackr.unpack(packr.pack(body)), wireCopyShare: 0.5 },
      ports: { jar: jarPort }
    })
    this.#world.onLog(line => this.#lines.push(line))
  }

  async start(address: string, actor = 'puppet', args?: PuppetArgs, thread?: string): Promise<void> {
    const before = this.#started(address)
    this.#world.start(address, testActors[actor] as NonNullable<(typeof testActors)[string]>, args, thread)
    await this.until(`${address} started`, () => this.#started(address) > before)
  }

  async ask<K extends keyof PuppetProtocol>(
    to: string,
    type: K,
    body?: Parameters<PuppetProtocol[K]>[0],
    timeoutMs = limitMs
  ): Promise<Outcome<ReturnType<PuppetProtocol[K]>>> {
    const outcome = this.#world.client.call(to as PuppetRef, timeoutMs, type as 'play', body as PuppetAction[])
    return outcome as unknown as Outcome<ReturnType<PuppetProtocol[K]>>
  }

  async kill(target: FaultTarget): Promise<void> {
    if ('actor' in target) this.#world.killActor(target.actor)
    else if ('thread' in target) this.#world.killThread(target.thread)
    else this.#world.killMachine(target.machine, false)
  }

  async cutPower(machine: string): Promise<void> {
    this.#world.killMachine(machine, true)
  }

  async restorePower(machine: string): Promise<void> {
    this.#world.restartMachine(machine)
  }

  async pause(target: FaultTarget): Promise<void> {
    this.#setPaused(target, true)
  }

  async resume(target: FaultTarget): Promise<void> {
    this.#setPaused(target, false)
  }

  #setPaused(target: FaultTarget, isPaused: boolean): void {
    const world = this.#world
    if ('actor' in target) return world.setActorPaused(target.actor, isPaused)
    const threads = 'thread' in target ? [target.thread] : world.machine(target.machine).threads.keys()
    for (const thread of threads) world.setThreadPaused(thread, isPaused)
  }

  lines(): readonly LogLine[] {
    return this.#lines
  }

  async until(description: string, predicate: () => boolean | Promise<boolean>): Promise<void> {
    if (!this.#world.runUntil(() => predicate() === true, this.#world.nowMs + limitMs))
      throw new Error(`in vain: ${description}`)
  }

  async pass(ms: number): Promise<void> {
    this.#world.run(this.#world.nowMs + ms)
  }

  async advanceCluster(ms: number): Promise<void> {
    this.#world.jumpTimeOfDay(ms)
  }

  async counters(thread: string): Promise<{ deadLetters: number; refused: number; expired: number }> {
    const counters = this.#world.machine(machineOf(thread)).thread(thread).dispatcher?.counters
    if (counters === undefined) throw new Error(`${thread} does not run`)
    return counters
  }

  readonly setLinks: Harness['setLinks'] = async (links, transport = 'datagrams') =>
    this.#world.network.setConditions(links, transport)
  readonly setClocks: Harness['setClocks'] = async clocks => this.#world.setClocks(clocks)

  async fillDisk(machine: string, full: boolean): Promise<void> {
    this.#world.machine(machine).disk.full = full
  }

  async slowDisk(machine: string, ms: number): Promise<void> {
    this.#world.machine(machine).disk.delayMs = ms
  }

  async close(): Promise<void> {}

  #started(address: string): number {
    return this.#lines.filter(line => line.address === address && line.event === 'started').length
  }
}

let seed = 0
const rounds = 3
for (let round = 1; round <= rounds; round++)
  runSemanticsSuite(`simulator, round ${round}`, async () => new SimHarness(++seed))

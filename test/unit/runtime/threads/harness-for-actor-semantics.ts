// Implements the harness of the actor semantics suite on real worker threads. Each test case gets its own runtime and
// threads.

import { ClusterRuntime } from '../../../../lib/hosts/threads/index.js'
import type { Outcome, Ref } from '../../../../lib/runtime/actor/index.js'
import { planAdvance } from '../../../../lib/runtime/actor/index.js'
import { networkFaultsOf, type RuntimeOptions } from '../../../../lib/runtime/threads/index.js'
import type { FaultTarget, Harness, LogLine } from '../actor/harness.js'
import type { PuppetArgs, PuppetProtocol } from '../actor/test-actors.js'
import { type Bundle, bundle } from './bundle.js'
import { LogReader } from './log-reader.js'

const limitMs = 60_000
let bundled: Promise<Bundle> | undefined

export class HostHarness implements Harness {
  readonly runtime: ClusterRuntime
  readonly #lines: LogReader

  private constructor(runtime: ClusterRuntime) {
    this.runtime = runtime
    this.#lines = new LogReader(runtime.dataDir)
  }

  static async start(options: Partial<RuntimeOptions> = {}): Promise<HostHarness> {
    bundled ??= bundle()
    return new HostHarness(await ClusterRuntime.start({ ...(await bundled), ...options }))
  }

  start(address: string, actor = 'puppet', args?: PuppetArgs, thread = address): Promise<void> {
    return this.runtime.startActor(address, actor, args, thread)
  }

  async ask<K extends keyof PuppetProtocol>(
    to: string,
    type: K,
    body?: Parameters<PuppetProtocol[K]>[0],
    timeoutMs = limitMs
  ): Promise<Outcome<ReturnType<PuppetProtocol[K]>>> {
    const outcome = await this.runtime.call(to as Ref<PuppetProtocol>, timeoutMs, type as 'echo', body as string)
    return outcome as unknown as Outcome<ReturnType<PuppetProtocol[K]>>
  }

  async kill(target: FaultTarget): Promise<void> {
    const { runtime } = this
    if ('actor' in target) return this.#killActor(target.actor)
    await Promise.all(this.#threadsOf(target).map(thread => runtime.killThread(thread, 'killed')))
  }

  cutPower(machine: string): Promise<void> {
    return this.runtime.outages.begin(this.#threadsOf({ machine }), [])
  }

  async restorePower(machine: string): Promise<void> {
    await Promise.all(this.#threadsOf({ machine }).map(thread => this.runtime.killThread(thread, 'power lost')))
  }

  async pause(target: FaultTarget): Promise<void> {
    if ('actor' in target) return void (await this.runtime.pauseActor(target.actor))
    for (const thread of this.#threadsOf(target))
      if (!(await this.runtime.pauseThread(thread))) throw new Error(`${thread} does not pause`)
  }

  async resume(target: FaultTarget): Promise<void> {
    if ('actor' in target) return void (await this.runtime.resumeActor(target.actor))
    for (const thread of this.#threadsOf(target)) this.runtime.resumeThread(thread)
  }

  lines(): readonly LogLine[] {
    return this.#lines.read()
  }

  async until(description: string, predicate: () => boolean | Promise<boolean>): Promise<void> {
    const untilMs = performance.now() + limitMs
    while (!(await predicate())) {
      if (performance.now() > untilMs) throw new Error(`in vain: ${description}`)
      await this.pass(1)
    }
  }

  pass(ms: number): Promise<void> {
    return new Promise(resolve => setTimeout(resolve, ms))
  }

  advanceCluster(ms: number): Promise<void> {
    return this.runtime.jumpTimeOfDay(ms)
  }

  async advance(ms: number): Promise<void> {
    await this.runtime.continueAdvance(planAdvance(this.runtime.clock.nowMs(), ms))
  }

  readonly setLinks: Harness['setLinks'] = (links, transport = 'datagrams') =>
    this.runtime.setFaults(networkFaultsOf(links, transport))
  readonly setClocks: Harness['setClocks'] = clocks => this.runtime.setClocks(clocks)

  async counters(thread: string): Promise<{ deadLetters: number; refused: number; expired: number }> {
    const status = (await this.runtime.status()).find(status => status.name === thread)
    if (status === undefined) throw new Error(`${thread} does not run`)
    return status.counters
  }

  async close(): Promise<void> {
    this.#lines.close()
    await this.runtime.stop()
  }

  /**
   * Waits for the actor's exit as well. Its thread may confirm the kill before the main thread learns of the exit, and
   * until then the address cannot be started again.
   */
  async #killActor(address: string): Promise<void> {
    const { where, facts } = this.runtime
    let hasEnded = false
    const stopListening = facts.listenToEnds(ended => {
      hasEnded ||= ended === address
    })
    if (await this.runtime.killActor(address, 'killed'))
      await this.until(`${address} exits`, () => hasEnded || where.of(address)?.paused !== false)
    stopListening()
  }

  #threadsOf(target: { readonly thread: string } | { readonly machine: string }): string[] {
    return 'thread' in target ? [target.thread] : this.runtime.where.threadsOf(target.machine)
  }
}

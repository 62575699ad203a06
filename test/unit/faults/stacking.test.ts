// Tests that faults stack: after each random fault, heal or restart, the effects on both hosts match a simple model.
// Probes measure the effects, independently of what the injector lists. `SEED=7` runs one seed, and KABUKI_LONG runs
// many more.

import t from 'tap'
import { isLong, skipUnlessLong } from '../../support/long.js'
import { bundle } from '../runtime/threads/bundle.js'
import { FaultModel, hourMs, stepMs } from './stacking/model.js'
import { type StackingHost, simulatedHost, threadsHost } from './stacking/simulator-and-thread-harnesses.js'

const seedsOf = (count: number): number[] =>
  process.env.SEED === undefined ? Array.from({ length: count }, (_, index) => index + 1) : [Number(process.env.SEED)]

/**
 * An actor that must not reply is given `silenceMs`. An actor that must reply is retried for up to `retryTimeoutMs`.
 */
const silenceMs = 100
const attemptMs = 2_000
const retryTimeoutMs = 60_000
/** A kill without a duration keeps a machine down for at most a second. */
const restartMs = 2_000
const simulatedTrips = 7

/** Returns how the effects differ from the model's. */
async function differences(host: StackingHost, model: FaultModel): Promise<string[]> {
  const askUntilReply = async (address: string, type: string, body?: unknown, isFinal = (_: unknown) => true) => {
    for (const untilMs = host.nowMs() + retryTimeoutMs; host.nowMs() < untilMs; await host.sleep(10)) {
      const startMs = host.nowMs()
      const reply = await host.ask(address, attemptMs, type, body)
      if (reply.ok && isFinal(reply.value)) return { value: reply.value, tookMs: host.nowMs() - startMs }
    }
    return undefined
  }
  const checkActor = async (address: string): Promise<string | undefined> => {
    if (!model.isRunning(address))
      return (await host.ask(address, silenceMs, 'time')).ok ? `${address} works` : undefined
    const time = await askUntilReply(address, 'time')
    if (time === undefined) return `${address} does not work`
    const hours = Math.round((Number(time.value) - host.nowMs()) / hourMs)
    if (hours * hourMs !== model.offsetMs(address)) return `the clock of ${address} is off by ${hours} h`
    const wrote = (await askUntilReply(address, 'write'))?.value
    return wrote === model.canWrite(address) ? undefined : `a write of ${address} came to ${wrote}`
  }
  const checkLink = async (one: string, other: string): Promise<string | undefined> => {
    const expectedMs = model.roundTripMs(one, other)
    if (expectedMs === undefined) {
      const reply = await host.ask(one, silenceMs, 'reach', other)
      return reply.ok && reply.value === true ? `${one} reaches ${other}` : undefined
    }
    const timesMs: number[] = []
    while (timesMs.length < (host.isSimulated ? simulatedTrips : 1)) {
      const reply = await askUntilReply(one, 'reach', other, value => value === true)
      if (reply === undefined) return `${one} does not reach ${other}`
      timesMs.push(reply.tookMs)
    }
    const tookMs = Math.min(...timesMs)
    // A busy machine can make a real trip slower, but never faster. A simulated delay varies around its mean.
    const isRight = host.isSimulated
      ? tookMs >= 0.4 * expectedMs && tookMs <= 1.2 * expectedMs + 5
      : tookMs >= 0.9 * expectedMs
    return isRight ? undefined : `${one} reaches ${other} in ${tookMs} ms, and not in ${expectedMs}`
  }
  const addresses = host.actors.map(({ address }) => address)
  const checks = [
    ...addresses.map(address => () => checkActor(address)),
    ...[
      ['a/one', 'b/one'],
      ['b/two', 'c/one'],
      ['c/one', 'a/two']
    ].map(
      ([one = '', other = '']) =>
        () =>
          checkLink(one, other)
    )
  ]
  const found: (string | undefined)[] = []
  // The simulator only advances during a request, so its checks must run one at a time.
  if (host.isSimulated) for (const check of checks) found.push(await check())
  else found.push(...(await Promise.all(checks.map(check => check()))))
  return found.filter(one => one !== undefined)
}

/** On the first mismatch, returns the commands so far and the wrong effects. Returns an empty list on success. */
async function runScenario(host: StackingHost, seed: number, steps: number): Promise<string[]> {
  const model = new FaultModel(host.actors, seed)
  const commands: string[] = []
  try {
    for (let step = 0; step <= steps; step++) {
      await host.advanceTo(step * stepMs)
      if (step > 0) {
        const command = model.next()
        commands.push(JSON.stringify(command))
        await host.sleep(host.isSimulated ? 100 : 0)
        await host.inject(command)
      }
      await host.advanceTo(step * stepMs + restartMs)
      const mismatches = await differences(host, model)
      if (mismatches.length > 0) return [...commands, ...mismatches]
    }
    return []
  } catch (error) {
    return [...commands, String(error)]
  } finally {
    await host.stop()
  }
}

t.test('overlapping faults have the effects that the model predicts, in the simulator', async t => {
  for (const seed of seedsOf(isLong ? 300 : 8))
    t.strictSame(await runScenario(simulatedHost(seed), seed, 40), [], `seed ${seed} matches the model`)
})

t.test('overlapping faults have the effects that the model predicts, on threads', { skip: skipUnlessLong }, async t => {
  const bundled = await bundle('../../faults/stacking/actor-catalog.js')
  for (const seed of seedsOf(6))
    t.strictSame(await runScenario(await threadsHost(bundled), seed, 40), [], `seed ${seed} matches the model`)
})

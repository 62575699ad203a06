// The interface through which the semantics tests control a host. It is asynchronous, so that real threads can
// implement it.

import type { Test } from 'tap'
import type { ClockCondition, LinkCondition, LinkTransport, Outcome } from '../../../../lib/runtime/actor/index.js'
import type { PuppetAction, PuppetArgs, PuppetProtocol } from './test-actors.js'

export interface LogLine {
  readonly address: string
  readonly event: string
  readonly fields: Readonly<Record<string, unknown>>
}

export type FaultTarget = { readonly actor: string } | { readonly thread: string } | { readonly machine: string }

export interface Harness {
  /** Starts the named test actor in `thread`, or by default in its own thread. Resolves once its `init` has run. */
  start(address: string, actor?: string, args?: PuppetArgs, thread?: string): Promise<void>
  ask<K extends keyof PuppetProtocol>(
    to: string,
    type: K,
    body?: Parameters<PuppetProtocol[K]>[0],
    timeoutMs?: number
  ): Promise<Outcome<ReturnType<PuppetProtocol[K]>>>
  /** Kills the target immediately. */
  kill(target: FaultTarget): Promise<void>
  cutPower(machine: string): Promise<void>
  restorePower(machine: string): Promise<void>
  pause(target: FaultTarget): Promise<void>
  resume(target: FaultTarget): Promise<void>
  /** Returns all log lines so far. Lines from the same thread are in order. */
  lines(): readonly LogLine[]
  /** Waits until the predicate holds; rejects, naming `description`, if it does not within a generous limit. */
  until(description: string, predicate: () => boolean | Promise<boolean>): Promise<void>
  /** Lets real time pass. Use it only to show that something does not happen. */
  pass(ms: number): Promise<void>
  advanceCluster(ms: number): Promise<void>
  /** Returns the counts of messages to the thread's actors that were never handled. */
  counters(
    thread: string
  ): Promise<{ readonly deadLetters: number; readonly refused: number; readonly expired: number }>
  /** Sets the link conditions, keyed by `from>to`. All other links are healed. */
  setLinks(links: Readonly<Record<string, LinkCondition>>, transport?: LinkTransport): Promise<void>
  /** Sets the clock conditions, keyed by machine. All other clocks are reset. */
  setClocks(clocks: Readonly<Record<string, ClockCondition>>): Promise<void>
  /** Set if the host uses virtual time, so that waiting costs nothing. */
  readonly skipTime?: true
  /** Makes saves of a machine fail, or succeed again. */
  readonly fillDisk?: (machine: string, full: boolean) => Promise<void>
  /** Slows down a machine's saves, so that a test can see which messages are sent before they finish. */
  readonly slowDisk?: (machine: string, ms: number) => Promise<void>
  close(): Promise<void>
}

export interface SemanticsCase {
  readonly name: string
  /** The harness capability that the case requires. The case is skipped on hosts that lack it. */
  readonly needs?: 'skipTime' | 'fillDisk' | 'slowDisk'
  readonly run: (t: Test, h: Harness) => Promise<void>
}

/** Makes a puppet perform the actions, and throws if the request fails. */
export async function play(h: Harness, puppet: string, ...actions: PuppetAction[]): Promise<void> {
  const result = await h.ask(puppet, 'play', actions)
  if (!result.ok) throw new Error(`${puppet} did not play: ${JSON.stringify(result.error)}`)
}

export const linesOf = (h: Harness, address: string, event: string): LogLine[] =>
  h.lines().filter(line => line.address === address && line.event === event)

export const loggedTexts = (h: Harness, address: string): unknown[] =>
  linesOf(h, address, 'note').map(line => line.fields.text)

export const outcomeOf = (h: Harness, tag: string): LogLine['fields'] | undefined =>
  h.lines().find(line => line.event === 'outcome' && line.fields.tag === tag)?.fields

export async function awaitOutcome(h: Harness, tag: string): Promise<LogLine['fields']> {
  await h.until(`an outcome of ${tag}`, () => outcomeOf(h, tag) !== undefined)
  return outcomeOf(h, tag) as LogLine['fields']
}

let probes = 0

/**
 * Makes a puppet perform the actions, and waits until `to` has handled the messages sent to it. An echo request on the
 * same route confirms this.
 */
export async function playAndFlush(h: Harness, puppet: string, to: string, ...actions: PuppetAction[]): Promise<void> {
  const tag = `probe ${++probes}`
  await play(h, puppet, ...actions, { do: 'ask', to, type: 'echo', body: tag, timeoutMs: 60_000, tag })
  await awaitOutcome(h, tag)
}

// Defines the interface through which the conformance suite uses a storage backend, and the builders that its cases are
// written with.
//
// Cases can share one backend. Each has its own keys and starting revision, and no other client writes while it runs.

import type { Test } from 'tap'
import type { Failure, Outcome } from '../../../../lib/runtime/actor/index.js'
import type { StoreCompare, StoreOp, StoreWatch, StoreWatchBatch } from '../../../../lib/store/storage/index.js'
import type { WatchRecord } from './client-actor.js'

export interface StorageHarness {
  ask(type: string, body?: unknown, timeoutMs?: number): Promise<Outcome<any>>
  watch(
    name: string,
    watch: StoreWatch,
    options?: { readonly window?: number; readonly held?: boolean }
  ): Promise<Outcome<null>>
  release(name: string): Promise<void>
  closeWatch(name: string): Promise<void>
  seen(name: string): Promise<WatchRecord>
  /**
   * Waits until the condition holds. After a generous timeout, it rejects with an error that includes `description`.
   */
  until(description: string, condition: () => Promise<boolean>): Promise<void>
  close(): Promise<void>
}

/** The key prefix and the starting revision of one case. */
export interface CaseScope {
  key(name: string): string
  /** The range that covers all keys of the case. */
  readonly all: { readonly key: string; readonly end: string }
  /** The storage's revision when the case began. */
  readonly revision: number
}

export interface StorageCase {
  readonly name: string
  readonly run: (t: Test, storage: StorageHarness, scope: CaseScope) => Promise<void>
}

let scopes = 0

export async function createScope(storage: StorageHarness): Promise<CaseScope> {
  const prefix = `/registry/conformance/${++scopes}/`
  return {
    key: name => prefix + name,
    all: { key: prefix, end: `${prefix.slice(0, -1)}0` },
    revision: (await mustSucceed(storage, 'revision')).revision
  }
}

export async function mustSucceed(storage: StorageHarness, type: string, body?: unknown): Promise<any> {
  const outcome = await storage.ask(type, body)
  if (!outcome.ok) throw new Error(`${type} failed: ${JSON.stringify(outcome.error)}`)
  return outcome.value
}

// Requests and responses.

export type ScriptStep = readonly [request: readonly [type: string, body?: unknown], gives: unknown]

/** Builds a case from a list of requests and their expected outcomes. */
export const scriptedCase = (name: string, steps: (scope: CaseScope) => readonly ScriptStep[]): StorageCase => ({
  name,
  async run(t, storage, scope) {
    for (const [[type, body], expected] of steps(scope)) {
      const outcome = bytesToText(await storage.ask(type, body))
      t.strictSame(
        projectOnto(outcome, expected),
        expected,
        `${type} ${JSON.stringify(bytesToText(body))} has the expected outcome`
      )
    }
  }
})

export const succeedsWith = (value: unknown) => ({ ok: true, value })
/** The expected outcome of a request that is rejected without any effect. */
export const rejectedWith = (code: string, detail?: string) => ({
  ok: false,
  error: { code, definite: true, ...(detail === undefined ? {} : { detail }) }
})

const encoder = new TextEncoder()
export const bytes = (text: string): Uint8Array => encoder.encode(text)

export const put = (key: string, value = 'v'): StoreOp => ({ type: 'put', key, value: bytes(value) })
export const del = (key: string, more: object = {}): StoreOp => ({ type: 'delete', key, ...more })
export const get = (key: string, more: object = {}): StoreOp => ({ type: 'range', key, ...more })
export const range = (key: string, more: object = {}) => ['range', { key, ...more }] as const
export const txn = (compares: readonly StoreCompare[], success: readonly StoreOp[], failure: readonly StoreOp[] = []) =>
  ['txn', { compares, success, failure }] as const
export const write = (...ops: StoreOp[]) => txn([], ops)

type Target = 'version' | 'create' | 'mod' | 'lease' | 'value'
type Result = StoreCompare['result']
export const compare = (key: string, target: Target, result: Result, operand: number | string): StoreCompare =>
  (typeof operand === 'string'
    ? { key, target, result, operand: bytes(operand) }
    : { key, target, result, operand }) as StoreCompare

/** An expected key-value pair in a response, with its value as text. */
export const kv = (
  key: string,
  value: string,
  createRevision: number,
  modRevision: number,
  version: number,
  lease = 0
) => ({
  key,
  value,
  createRevision,
  modRevision,
  version,
  lease
})

/** Converts all byte arrays in a value to strings, so that expectations are readable. */
export function bytesToText(value: unknown): unknown {
  if (value instanceof Uint8Array) return String.fromCharCode(...value)
  if (Array.isArray(value)) return value.map(bytesToText)
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, bytesToText(member)]))
}

/** Reduces a value to the fields that `pattern` has. Arrays keep all their items. */
export function projectOnto(value: unknown, pattern: unknown): unknown {
  if (Array.isArray(value) && Array.isArray(pattern)) return value.map((item, at) => projectOnto(item, pattern[at]))
  if (
    typeof value !== 'object' ||
    value === null ||
    typeof pattern !== 'object' ||
    pattern === null ||
    Array.isArray(value)
  )
    return value
  const record = value as Readonly<Record<string, unknown>>
  return Object.fromEntries(
    Object.entries(pattern).flatMap(([name, subpattern]) =>
      name in record ? [[name, projectOnto(record[name], subpattern)]] : []
    )
  )
}

// Watches --------------------------------------------------------------------------------------------

/** Formats an event, such as `put /key v1 @5` or `delete /key @6`. */
export const formatEvent = ({ type, kv: { key, value, modRevision } }: StoreWatchBatch['events'][number]): string =>
  type === 'put' ? `put ${key} ${bytesToText(value)} @${modRevision}` : `delete ${key} @${modRevision}`

export const eventLinesOf = ({ batches }: WatchRecord): string[] =>
  batches.flatMap(batch => batch.events.map(formatEvent))

export const endOf = async (storage: StorageHarness, name: string): Promise<Failure | 'end' | null> =>
  (await storage.seen(name)).end

/** Waits for at least `count` events, and returns all events so far as text. */
export async function waitForEvents(storage: StorageHarness, name: string, count: number): Promise<string[]> {
  await storage.until(
    `the watch ${name} receives ${count} events`,
    async () => eventLinesOf(await storage.seen(name)).length >= count
  )
  return eventLinesOf(await storage.seen(name))
}

/** Returns a description of each event or batch that a watch delivered twice or out of order. */
export function findOrderViolations({ batches }: WatchRecord): string[] {
  const violations: string[] = []
  let lastBatchRevision = 0
  let last = 0
  for (const { revision, events } of batches) {
    if (revision < lastBatchRevision) violations.push(`batch of ${revision} after one of ${lastBatchRevision}`)
    for (const { kv } of events) {
      if (kv.modRevision <= lastBatchRevision)
        violations.push(`event of ${kv.modRevision} after ${lastBatchRevision} was told`)
      if (kv.modRevision < last) violations.push(`event of ${kv.modRevision} after one of ${last}`)
      if (kv.modRevision > revision) violations.push(`event of ${kv.modRevision} in a batch of ${revision}`)
      last = kv.modRevision
    }
    lastBatchRevision = revision
  }
  return violations
}

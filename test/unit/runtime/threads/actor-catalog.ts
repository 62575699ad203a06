// The actor catalog for tests of the threaded runtime. It has the actors of the semantics suite, a supervisor, a trace
// reader and an actor that misbehaves on request.

import { existsSync } from 'node:fs'
import { supervisorOf } from '../../../../actors/supervisor.js'
import type { ClusterCatalog } from '../../../../lib/hosts/threads/index.js'
import { tracePort } from '../../../../lib/io/trace/index.js'
import {
  type Actor,
  type AnyActor,
  ask,
  type Flow,
  type PortKind,
  propagateFailure,
  type Ref,
  sleep
} from '../../../../lib/runtime/actor/index.js'
import type { TraceRecord } from '../../../../lib/runtime/trace/index.js'
import * as hostCatalog from '../actor/host-actor-catalog.js'
import type { PuppetRef } from '../actor/test-actors.js'

export interface MisbehavingProtocol {
  /** Never ends its turn. */
  hang(): void
  /**
   * Asks a puppet to log `served` within `timeoutMs`, and then to log `reached`. As soon as both asks are sent, the
   * thread blocks until the file `gate` exists. The outcome of the first ask is logged.
   */
  fallBehind(job: { readonly to: string; readonly timeoutMs: number; readonly gate: string }): void
  /** Leaks memory for this many turns. */
  hoard(turns: number): void
  /** Throws outside of any turn. */
  crash(): void
  /** Sends another actor a message that cannot be serialized, between two that can. */
  tangle(to: string): void
  /** Replies with a value that cannot be serialized. */
  knot(): unknown
  count(): number
  /** Sends this many asks and tells in one turn. */
  flood(flood: { readonly to: string; readonly asks: number; readonly tells: number; readonly timeoutMs: number }): void
  tally(): Readonly<Record<string, number>>
  note(text: string): void
  /** Sends asks to another actor forever, each a millisecond after the previous reply or failure. */
  pester(to: string): void
  /** Logs the cluster time every `everyMs` of cluster time. */
  tick(everyMs: number): void
  /**
   * Every ten seconds of cluster time, asks `to` several times in sequence, and logs how far the clock was advanced
   * meanwhile.
   */
  heartbeat(to: string): void
}

export interface TraceReaderProtocol {
  /** Returns the trace records since the previous call. */
  read(): readonly TraceRecord[]
}

interface State {
  readonly kept: unknown[]
  readonly outcomes: Record<string, number>
  notes: number
}

const pesterTimeoutMs = 60_000
const readTimeoutMs = 60_000
const bomb: PortKind<{ light(): void }> = { name: 'bomb' }

function* askAndCount(to: Ref<MisbehavingProtocol>, timeoutMs: number, outcomes: Record<string, number>): Flow<void> {
  const reply = yield* ask(to, timeoutMs, 'count')
  const code = reply.ok ? 'answered' : `${reply.error.code} ${reply.error.definite ? 'definite' : 'indefinite'}`
  outcomes[code] = (outcomes[code] ?? 0) + 1
}

function blockUntilExists(file: string): void {
  const neverNotified = new Int32Array(new SharedArrayBuffer(4))
  const untilMs = performance.now() + 60_000
  while (!existsSync(file) && performance.now() < untilMs) Atomics.wait(neverNotified, 0, 0, 5)
}

const cyclic = (): unknown => {
  const knot: { self?: unknown } = {}
  knot.self = knot
  return knot
}

const trouble: Actor<MisbehavingProtocol, void, State> = {
  name: 'trouble',
  ports: [bomb],
  init: () => ({ kept: [], outcomes: {}, notes: 0 }),
  mailboxMax: 1 << 20,
  on: {
    hang() {
      for (;;);
    },
    fallBehind(ctx, _state, { to, timeoutMs, gate }) {
      function* askToLog(text: string, timeoutMs: number): Flow<void> {
        const reply = yield* ask(to as PuppetRef, timeoutMs, 'play', [{ do: 'log', text }])
        ctx.log(text, { code: reply.ok ? 'answered' : reply.error.code })
      }
      function* askAndBlock(): Flow<void> {
        // A batch that a timer started always sends its messages when it ends, and microtasks run directly after that.
        yield* sleep('monotonic', 1)
        ctx.run(askToLog('served', timeoutMs))
        ctx.run(askToLog('reached', 60_000))
        queueMicrotask(() => blockUntilExists(gate))
      }
      ctx.run(askAndBlock())
    },
    hoard(ctx, state, turns) {
      state.kept.push(Array.from({ length: 2000 }, (_, i) => ({ i, text: `${turns} ${i}` })))
      if (turns > 0) ctx.tell(ctx.self, 'hoard', turns - 1)
    },
    crash: ctx => ctx.tell(ctx.port(bomb), 'light'),
    tangle(ctx, _state, to) {
      ctx.tell(to as Ref<MisbehavingProtocol>, 'note', 'before')
      ctx.tell(to as Ref<MisbehavingProtocol>, 'note', cyclic() as string)
      ctx.tell(to as Ref<MisbehavingProtocol>, 'note', 'after')
    },
    knot: cyclic,
    count: (_ctx, state) => state.notes,
    flood(ctx, state, { to, asks, tells, timeoutMs }) {
      const ref = to as Ref<MisbehavingProtocol>
      for (let i = 0; i < tells; i++) ctx.tell(ref, 'note', 'flood')
      for (let i = 0; i < asks; i++) ctx.run(askAndCount(ref, timeoutMs, state.outcomes))
    },
    tally: (_ctx, { outcomes }) => ({ ...outcomes }),
    note: (_ctx, state) => {
      state.notes++
    },
    pester(ctx, _state, to) {
      function* askForever(): Flow<void> {
        for (;;) {
          yield* ask(to as Ref<MisbehavingProtocol>, pesterTimeoutMs, 'count')
          yield* sleep('monotonic', 1)
        }
      }
      ctx.run(askForever())
    },
    heartbeat(ctx, _state, to) {
      function* beating(): Flow<void> {
        for (;;) {
          yield* sleep('cluster', 10_000)
          const offsetMs = ctx.clusterMs - ctx.realMs
          for (let count = 0; count < 3; count++) yield* ask(to as Ref<MisbehavingProtocol>, 60_000, 'count')
          ctx.log('heartbeat', { advancedMs: ctx.clusterMs - ctx.realMs - offsetMs })
        }
      }
      ctx.run(beating())
    },
    tick(ctx, _state, everyMs) {
      function* ticking(): Flow<void> {
        for (;;) {
          yield* sleep('cluster', everyMs)
          ctx.log('tick', { clusterMs: ctx.clusterMs })
        }
      }
      ctx.run(ticking())
    }
  }
}

const historian: Actor<TraceReaderProtocol, void, null> = {
  name: 'historian',
  ports: [tracePort],
  init: () => null,
  on: {
    *read(ctx) {
      const records: TraceRecord[] = []
      for (;;) {
        const next = yield* ask(ctx.port(tracePort), readTimeoutMs, 'next', { recordsMax: 100 })
        if (!next.ok) return propagateFailure(next.error)
        records.push(...next.value.records)
        if (!next.value.isMore) return records
      }
    }
  }
}

const bombPort = (): AnyActor => ({
  name: 'bomb',
  init: () => null,
  on: {
    light: () =>
      void setTimeout(() => {
        throw new Error('bang')
      }, 1)
  }
})

const extraActors: Readonly<Record<string, unknown>> = {
  trouble,
  historian,
  'guarded-trouble': { ...trouble, name: 'guarded-trouble', guarded: true },
  supervisor: supervisorOf(name => ({ name, init: () => undefined, on: {} }))
}

export const load: ClusterCatalog['load'] = async name =>
  (extraActors[name] as AnyActor | undefined) ?? hostCatalog.load(name)

export const ports: ClusterCatalog['ports'] = { ...hostCatalog.ports, bomb: async () => () => bombPort }

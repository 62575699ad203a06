// The actors for the runtime's semantics tests. A puppet is an actor that performs a script of actions and logs what it observes.

import {
  type Actor,
  type AnyActor,
  ask,
  type Clock,
  type Context,
  credit,
  type Flow,
  type Later,
  open,
  type PortKind,
  type Ref,
  type Refusal,
  refuse,
  type Sink,
  type Source,
  type Stream,
  sleep,
  type Turn
} from '../../../lib/runtime/actor/index.js'

/** One action in a puppet's script. The actions of a script run in order within one turn. */
export type Act =
  | { readonly do: 'tell'; readonly to: string; readonly text: string; readonly times?: number }
  | {
      readonly do: 'ask'
      readonly to: string
      readonly type: string
      readonly body?: unknown
      readonly timeoutMs: number
      readonly tag: string
      readonly times?: number
    }
  | {
      readonly do: 'open'
      readonly to: string
      readonly body: Feed
      readonly window: number
      readonly tag: string
      /** The number of batches to read, or all if absent. `after` says whether the stream is then closed or left open. */
      readonly batches?: number
      readonly after?: 'close' | 'hold'
      readonly idleMs?: number
    }
  | { readonly do: 'giveUp' } // Cancels every flow that `ask` and `open` started.
  | { readonly do: 'monitor' | 'demonitor'; readonly actor: string }
  | { readonly do: 'spawn'; readonly name: string; readonly actor: string; readonly args?: PuppetArgs; readonly thread?: string }
  | { readonly do: 'stopActor'; readonly actor: string; readonly reason: string }
  | { readonly do: 'timer'; readonly name: 'a' | 'b'; readonly clock: Clock; readonly delayMs: number }
  | { readonly do: 'cancel'; readonly name: 'a' | 'b' }
  | { readonly do: 'save'; readonly text: string }
  | { readonly do: 'port'; readonly text: string }
  | { readonly do: 'log'; readonly text: string }
  | { readonly do: 'random' }
  | { readonly do: 'throw'; readonly text: string }
  | { readonly do: 'release'; readonly text: string } // Replies to the held requests without removing them from the list.
  | { readonly do: 'push'; readonly items: number } // Pushes items into every stream that the puppet serves.
  | { readonly do: 'end' } // Ends every stream that the puppet serves.
  | { readonly do: 'stop'; readonly reason: string }

export interface Feed {
  readonly items: number // -1 means unlimited.
  /** 'push' sends as many items as the credit allows in one turn. 'flow' waits for more credit and continues. */
  readonly how: 'push' | 'flow' | 'late' | 'refuse'
  readonly finish?: 'end' | 'fail' | 'open'
}

export interface PuppetProtocol {
  play(acts: readonly Act[]): string
  note(note: { readonly text: string }): void
  echo(text: string): string
  decline(): string
  /** Replies in a later turn, after `delayMs` of real time. */
  later(wait: { readonly delayMs: number; readonly text: string }): string
  /** Defers its reply until `release` is called. */
  hold(): string
  release(text: string): number
  /** Sleeps in a flow, and logs whether the flow finished or was cancelled. */
  linger(wait: { readonly delayMs: number; readonly tag: string }): string
  blow(acts: readonly Act[]): string
  left(): number
  life(): { readonly life: number; readonly handled: number }
  feed(feed: Feed): Stream<number>
}

export type PuppetRef = Ref<PuppetProtocol>

export interface PuppetArgs {
  readonly init?: readonly Act[]
  readonly settles?: boolean
}

interface State {
  handled: number
  readonly settles: boolean
  readonly held: Later<string>[]
  readonly flows: { cancel(): void }[]
  readonly sinks: Sink<number>[]
}

type Ctx = Context<PuppetProtocol, 'a' | 'b'>
type PuppetActor = Actor<PuppetProtocol, PuppetArgs | undefined, State, 'a' | 'b'>

export const jar: PortKind<{ keep(text: string): void }> = { name: 'jar' }

function* outcome(ctx: Ctx, act: Extract<Act, { do: 'ask' }>): Flow<void> {
  const answer = yield* ask(act.to as PuppetRef, act.timeoutMs, act.type as 'echo', act.body as string)
  ctx.log('outcome', { tag: act.tag, ...(answer.ok ? { value: answer.value } : answer.error) })
}

function* reader(ctx: Ctx, act: Extract<Act, { do: 'open' }>): Flow<void> {
  const opened = yield* open(act.to as PuppetRef, 5000, 'feed', act.body, act.window)
  if (!opened.ok) return ctx.log('stream failed', { tag: act.tag, ...opened.error })
  ctx.log('opened', { tag: act.tag })
  try {
    yield* reads(ctx, act, opened.value)
  } finally {
    if (act.after !== 'hold') opened.value.close()
  }
}

function* reads(ctx: Ctx, act: Extract<Act, { do: 'open' }>, source: Source<number>): Flow<void> {
  const { tag } = act
  for (let batches = 0; act.batches === undefined || batches < act.batches; batches++) {
    const batch = yield* source.next(act.idleMs)
    if (batch.kind === 'items') ctx.log('items', { tag, items: batch.items })
    else if (batch.kind === 'idle') ctx.log('idle', { tag })
    else return ctx.log(batch.kind, { tag, code: batch.kind === 'failed' ? batch.error.code : '' })
  }
}

function perform(ctx: Ctx, state: State, act: Act): void {
  switch (act.do) {
    case 'tell':
      for (let i = 0; i < (act.times ?? 1); i++) ctx.tell(act.to as PuppetRef, 'note', { text: act.text.replace('#', String(i)) })
      return
    case 'ask':
      for (let i = 0; i < (act.times ?? 1); i++) state.flows.push(ctx.run(outcome(ctx, act)))
      return
    case 'open':
      return void state.flows.push(ctx.run(reader(ctx, act)))
    case 'giveUp':
      for (const flow of state.flows.splice(0)) flow.cancel()
      return
    case 'monitor':
      return ctx.monitor(act.actor)
    case 'demonitor':
      return ctx.demonitor(act.actor)
    case 'spawn':
      return void ctx.spawn(act.name, cast[act.actor] as PuppetActor, act.args, act.thread === undefined ? {} : { thread: act.thread })
    case 'stopActor':
      return ctx.stopActor(act.actor, act.reason)
    case 'timer':
      return ctx.timer(act.name, act.clock, act.delayMs)
    case 'cancel':
      return ctx.cancel(act.name)
    case 'save':
      return ctx.save(new TextEncoder().encode(act.text))
    case 'port':
      return ctx.tell(ctx.port(jar), 'keep', act.text)
    case 'log':
      return ctx.log('note', { text: act.text })
    case 'random':
      return ctx.log('random', { number: ctx.random() })
    case 'throw':
      throw new Error(act.text)
    case 'release':
      for (const later of state.held) ctx.answer(later, act.text)
      return
    case 'push':
      for (const sink of state.sinks) pushAll(sink, act.items)
      return
    case 'end':
      for (const sink of state.sinks) sink.end()
      return
    case 'stop':
      return ctx.stop(act.reason)
  }
}

const play = (ctx: Ctx, state: State, acts: readonly Act[]): void => {
  for (const act of acts) perform(ctx, state, act)
}

function* lingering(ctx: Ctx, delayMs: number, tag: string): Flow<string> {
  let ended = 'returned'
  try {
    yield* sleep('real', delayMs)
    ended = 'finished'
    return tag
  } finally {
    ctx.log('linger', { tag, ended })
  }
}

function pushAll(sink: Sink<number>, items: number): number {
  let pushed = 0
  while ((items < 0 || pushed < items) && sink.push(pushed)) pushed++
  return pushed
}

function* pushFlow(ctx: Turn<PuppetProtocol, 'a' | 'b', Stream<number>>, { items, finish }: Feed): Flow<void | Refusal> {
  const sink = ctx.stream()
  let ended = 'returned'
  try {
    for (let n = 0; items < 0 || n < items; n++) {
      if (!(yield* credit(sink))) {
        ended = 'closed'
        return
      }
      sink.push(n)
    }
    ended = 'finished'
    return finish === 'fail' ? refuse('spoilt', 'the feed went bad') : undefined
  } finally {
    ctx.log('feed over', { ended })
  }
}

/** Opens its stream after a delay, and then blocks on a timer instead of on its consumer. */
function* lateFlow(ctx: Turn<PuppetProtocol, 'a' | 'b', Stream<number>>): Flow<void> {
  yield* sleep('real', 1)
  ctx.stream().push(0)
  try {
    yield* sleep('real', 1_000_000)
  } finally {
    ctx.log('feed over', { ended: 'given up' })
  }
}

export const puppet: PuppetActor = {
  name: 'puppet',
  ports: [jar],
  init(ctx, args) {
    const state: State = { handled: 0, settles: args?.settles ?? false, held: [], flows: [], sinks: [] }
    ctx.log('started', { life: ctx.life })
    play(ctx, state, args?.init ?? [])
    return state
  },
  on: {
    play(ctx, state, acts) {
      play(ctx, state, acts)
      return 'played'
    },
    note(ctx, state, { text }) {
      state.handled++
      ctx.log('note', { text, from: ctx.from })
    },
    echo(_ctx, state, text) {
      state.handled++
      return text
    },
    decline: () => refuse('not today', 'declined'),
    later(ctx, _state, { delayMs, text }) {
      const later = ctx.defer()
      ctx.run(
        (function* (): Flow<void> {
          yield* sleep('real', delayMs)
          ctx.answer(later, text)
        })()
      )
      return later
    },
    hold(ctx, state) {
      ctx.log('held')
      const later = ctx.defer()
      state.held.push(later)
      return later
    },
    release(ctx, state, text) {
      const held = state.held.splice(0)
      for (const later of held) {
        ctx.answer(later, text)
        ctx.answer(later, 'twice')
      }
      return held.length
    },
    linger: (ctx, _state, { delayMs, tag }) => lingering(ctx, delayMs, tag),
    blow(ctx, state, acts) {
      play(ctx, state, acts)
      throw new Error('blown')
    },
    left: ctx => ctx.leftMs,
    life: (ctx, state) => ({ life: ctx.life, handled: state.handled }),
    feed(ctx, state, feed) {
      if (feed.how === 'refuse') return refuse('not today', 'no feed')
      if (feed.how === 'flow') return pushFlow(ctx, feed)
      if (feed.how === 'late') return lateFlow(ctx)
      const sink = ctx.stream()
      state.sinks.push(sink)
      ctx.log('pushed', { count: pushAll(sink, feed.items), credit: sink.credit })
      if (feed.finish !== 'open') sink.end(feed.finish === 'fail' ? refuse('spoilt', 'the feed went bad') : undefined)
      return sink
    }
  },
  timers: {
    a: ctx => ctx.log('fired', { timer: 'a', nowMs: ctx.nowMs, clusterMs: ctx.clusterMs }),
    b: ctx => ctx.log('fired', { timer: 'b', nowMs: ctx.nowMs, clusterMs: ctx.clusterMs })
  },
  down: (ctx, _state, actor, reason) => ctx.log('down', { actor, reason }),
  sink: (ctx, _state, sink, event) => ctx.log('sink', { event, open: sink.open, credit: sink.credit }),
  settled(ctx, state) {
    if (state.settles) ctx.log('settled', { handled: state.handled })
  },
  stopping: (ctx, _state, reason) => ctx.log('stopping', { reason })
}

/** A puppet that survives exceptions in its handlers. */
export const guardedPuppet: PuppetActor = { ...puppet, name: 'guarded-puppet', guarded: true }

/** A puppet with a small mailbox. */
export const smallPuppet: PuppetActor = { ...puppet, name: 'small-puppet', mailboxMax: 4 }

/** A test port that logs when it is opened and closed. Each host must provide it under the name "jar". */
export const jarPort = (owner: string): AnyActor => ({
  name: 'jar',
  init: (ctx: Context<unknown>) => ctx.log('jar opened', { owner }),
  on: { keep: (ctx: Context<unknown>, _state: unknown, text: string) => ctx.log('jar', { owner, text }) },
  stopping: (ctx: Context<unknown>) => ctx.log('jar closed', { owner })
})

export const cast: Readonly<Record<string, PuppetActor>> = {
  puppet,
  'guarded-puppet': guardedPuppet,
  'small-puppet': smallPuppet
}

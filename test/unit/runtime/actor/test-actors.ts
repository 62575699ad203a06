// The actors for the runtime's semantics tests. A puppet is an actor that performs a script of actions and logs what it
// observes.

import {
  type Actor,
  type AnyActor,
  ask,
  type Clock,
  type Context,
  type DeferredReply,
  type Flow,
  type HandlerContext,
  open,
  type PortKind,
  type Ref,
  type Rejection,
  reject,
  type Sink,
  type Source,
  type Stream,
  sleep,
  waitForCredit
} from '../../../../lib/runtime/actor/index.js'

/** One action in a puppet's script. The actions of a script run in order within one turn. */
export type PuppetAction =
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
      readonly body: FeedOptions
      readonly window: number
      readonly tag: string
      /**
       * The number of batches to read, or all if absent. `after` says whether the stream is then closed or left open.
       */
      readonly batches?: number
      readonly after?: 'close' | 'hold'
      readonly idleMs?: number
    }
  | { readonly do: 'giveUp' } // Cancels every flow that `ask` and `open` started.
  | { readonly do: 'monitor' | 'demonitor'; readonly actor: string }
  | {
      readonly do: 'spawn'
      readonly name: string
      readonly actor: string
      readonly args?: PuppetArgs
      readonly thread?: string
    }
  | { readonly do: 'stopActor'; readonly actor: string; readonly reason: string }
  | { readonly do: 'timer'; readonly name: 'a' | 'b'; readonly clock: Clock; readonly delayMs: number }
  | { readonly do: 'cancel'; readonly name: 'a' | 'b' }
  | { readonly do: 'save'; readonly text: string }
  | { readonly do: 'port'; readonly text: string }
  | { readonly do: 'log'; readonly text: string }
  | { readonly do: 'random' }
  | { readonly do: 'throw'; readonly text: string }
  // Replies to the held requests without removing them from the list.
  | { readonly do: 'release'; readonly text: string }
  // Pushes items into every stream that the puppet serves with `how: 'push'`.
  | { readonly do: 'push'; readonly items: number }
  | { readonly do: 'end' } // Ends every stream that the puppet serves with `how: 'push'`.
  | { readonly do: 'stop'; readonly reason: string }

export interface FeedOptions {
  readonly items: number // -1 means unlimited.
  /** 'push' sends as many items as the credit allows in one turn. 'flow' waits for more credit and continues. */
  readonly how: 'push' | 'flow' | 'late' | 'refuse'
  readonly finish?: 'end' | 'fail' | 'open'
}

export interface PuppetProtocol {
  play(actions: readonly PuppetAction[]): string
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
  blow(actions: readonly PuppetAction[]): string
  left(): number
  life(): { readonly incarnation: number; readonly handled: number }
  feed(feed: FeedOptions): Stream<number>
}

export type PuppetRef = Ref<PuppetProtocol>

export interface PuppetArgs {
  readonly init?: readonly PuppetAction[]
  readonly settles?: boolean
}

interface State {
  handled: number
  readonly settles: boolean
  readonly held: DeferredReply<string>[]
  readonly flows: { cancel(): void }[]
  readonly sinks: Sink<number>[]
}

type Ctx = Context<PuppetProtocol, 'a' | 'b'>
type PuppetActor = Actor<PuppetProtocol, PuppetArgs | undefined, State, 'a' | 'b'>

export const jar: PortKind<{ keep(text: string): void }> = { name: 'jar' }

function* askAndLog(ctx: Ctx, action: Extract<PuppetAction, { do: 'ask' }>): Flow<void> {
  const result = yield* ask(action.to as PuppetRef, action.timeoutMs, action.type as 'echo', action.body as string)
  ctx.log('outcome', { tag: action.tag, ...(result.ok ? { value: result.value } : result.error) })
}

function* openAndRead(ctx: Ctx, action: Extract<PuppetAction, { do: 'open' }>): Flow<void> {
  const opened = yield* open(action.to as PuppetRef, 5000, 'feed', action.body, action.window)
  if (!opened.ok) return ctx.log('stream failed', { tag: action.tag, ...opened.error })
  ctx.log('opened', { tag: action.tag })
  try {
    yield* readBatches(ctx, action, opened.value)
  } finally {
    if (action.after !== 'hold') opened.value.close()
  }
}

function* readBatches(ctx: Ctx, action: Extract<PuppetAction, { do: 'open' }>, source: Source<number>): Flow<void> {
  const { tag } = action
  for (let batches = 0; action.batches === undefined || batches < action.batches; batches++) {
    const batch = yield* source.next(action.idleMs)
    if (batch.kind === 'items') ctx.log('items', { tag, items: batch.items })
    else if (batch.kind === 'idle') ctx.log('idle', { tag })
    else return ctx.log(batch.kind, { tag, code: batch.kind === 'failed' ? batch.error.code : '' })
  }
}

function perform(ctx: Ctx, state: State, action: PuppetAction): void {
  switch (action.do) {
    case 'tell':
      for (let i = 0; i < (action.times ?? 1); i++)
        ctx.tell(action.to as PuppetRef, 'note', { text: action.text.replace('#', String(i)) })
      return
    case 'ask':
      for (let i = 0; i < (action.times ?? 1); i++) state.flows.push(ctx.run(askAndLog(ctx, action)))
      return
    case 'open':
      return void state.flows.push(ctx.run(openAndRead(ctx, action)))
    case 'giveUp':
      for (const flow of state.flows.splice(0)) flow.cancel()
      return
    case 'monitor':
      return ctx.monitor(action.actor)
    case 'demonitor':
      return ctx.demonitor(action.actor)
    case 'spawn':
      return void ctx.spawn(
        action.name,
        testActors[action.actor] as PuppetActor,
        action.args,
        action.thread === undefined ? {} : { thread: action.thread }
      )
    case 'stopActor':
      return ctx.stopActor(action.actor, action.reason)
    case 'timer':
      return ctx.timer(action.name, action.clock, action.delayMs)
    case 'cancel':
      return ctx.cancel(action.name)
    case 'save':
      return ctx.save(new TextEncoder().encode(action.text))
    case 'port':
      return ctx.tell(ctx.port(jar), 'keep', action.text)
    case 'log':
      return ctx.log('note', { text: action.text })
    case 'random':
      return ctx.log('random', { number: ctx.random() })
    case 'throw':
      throw new Error(action.text)
    case 'release':
      for (const deferred of state.held) ctx.reply(deferred, action.text)
      return
    case 'push':
      for (const sink of state.sinks) pushAll(sink, action.items)
      return
    case 'end':
      for (const sink of state.sinks) sink.end()
      return
    case 'stop':
      return ctx.stop(action.reason)
  }
}

const play = (ctx: Ctx, state: State, actions: readonly PuppetAction[]): void => {
  for (const action of actions) perform(ctx, state, action)
}

function* sleepAndLog(ctx: Ctx, delayMs: number, tag: string): Flow<string> {
  let ended = 'returned'
  try {
    yield* sleep('monotonic', delayMs)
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

function* pushFlow(
  ctx: HandlerContext<PuppetProtocol, 'a' | 'b', Stream<number>>,
  { items, finish }: FeedOptions
): Flow<void | Rejection> {
  const sink = ctx.stream()
  let ended = 'returned'
  try {
    for (let n = 0; items < 0 || n < items; n++) {
      if (!(yield* waitForCredit(sink))) {
        ended = 'closed'
        return
      }
      sink.push(n)
    }
    ended = 'finished'
    return finish === 'fail' ? reject('spoilt', 'the feed went bad') : undefined
  } finally {
    ctx.log('feed over', { ended })
  }
}

/** Opens its stream after a delay, and then blocks on a timer instead of on its consumer. */
function* lateFlow(ctx: HandlerContext<PuppetProtocol, 'a' | 'b', Stream<number>>): Flow<void> {
  yield* sleep('monotonic', 1)
  ctx.stream().push(0)
  try {
    yield* sleep('monotonic', 1_000_000)
  } finally {
    ctx.log('feed over', { ended: 'given up' })
  }
}

export const puppet: PuppetActor = {
  name: 'puppet',
  ports: [jar],
  init(ctx, args) {
    const state: State = { handled: 0, settles: args?.settles ?? false, held: [], flows: [], sinks: [] }
    ctx.log('started', { life: ctx.incarnation })
    play(ctx, state, args?.init ?? [])
    return state
  },
  on: {
    play(ctx, state, actions) {
      play(ctx, state, actions)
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
    decline: () => reject('not today', 'declined'),
    later(ctx, _state, { delayMs, text }) {
      const deferred = ctx.defer()
      ctx.run(
        (function* (): Flow<void> {
          yield* sleep('monotonic', delayMs)
          ctx.reply(deferred, text)
        })()
      )
      return deferred
    },
    hold(ctx, state) {
      ctx.log('held')
      const deferred = ctx.defer()
      state.held.push(deferred)
      return deferred
    },
    release(ctx, state, text) {
      const held = state.held.splice(0)
      for (const deferred of held) {
        ctx.reply(deferred, text)
        ctx.reply(deferred, 'twice')
      }
      return held.length
    },
    linger: (ctx, _state, { delayMs, tag }) => sleepAndLog(ctx, delayMs, tag),
    blow(ctx, state, actions) {
      play(ctx, state, actions)
      throw new Error('blown')
    },
    left: ctx => ctx.leftMs,
    life: (ctx, state) => ({ incarnation: ctx.incarnation, handled: state.handled }),
    feed(ctx, state, feed) {
      if (feed.how === 'refuse') return reject('not today', 'no feed')
      if (feed.how === 'flow') return pushFlow(ctx, feed)
      if (feed.how === 'late') return lateFlow(ctx)
      const sink = ctx.stream()
      state.sinks.push(sink)
      ctx.log('pushed', { count: pushAll(sink, feed.items), credit: sink.credit })
      if (feed.finish !== 'open') sink.end(feed.finish === 'fail' ? reject('spoilt', 'the feed went bad') : undefined)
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

export const testActors: Readonly<Record<string, PuppetActor>> = {
  puppet,
  'guarded-puppet': guardedPuppet,
  'small-puppet': smallPuppet
}

// Implements the program port. Its handlers start asynchronous work, and each result comes back as a message to the
// port itself.

import type { SessionResult } from '../../../kubernetes/kubelet/index.js'
import {
  ask,
  type DeferredReply,
  definePort,
  type Flow,
  type Outcome,
  type PortFactory,
  type Ref,
  Rejection,
  reject,
  type Sink
} from '../../../runtime/actor/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import type { ProgramOwner, ProgramProtocol } from '../index.js'
import { execInteractive, execute } from './exec.js'
import { RunningProgram } from './running-program.js'

interface InternalMessages {
  worked(work: { readonly deferredReply: DeferredReply<unknown>; readonly outcome: unknown }): void
  talked(session: { readonly sink: Sink<SessionResult>; readonly outcome: SessionResult | Rejection }): void
  asked(request: {
    readonly to: string
    readonly type: string
    readonly body: object
    onReply(outcome: Outcome<unknown>): void
  }): void
  exited(exit: Parameters<ProgramOwner['programExit']>[0]): void
}

// The timeout is long because a client may be idle, or a machine paused, for a long time.
const replyTimeoutMs = 24 * 3_600_000
/** The mailbox is large so that no message is lost. The number of commands and connections is limited elsewhere. */
const mailboxMax = 1 << 18

const failed = (error: Error): Rejection => reject('failed', error.message)
const notRunning = (): Rejection => reject('not running', 'the program is not running')

export const program =
  (services: PortServices): PortFactory =>
  (owner, post) => {
    let running: RunningProgram | undefined
    // The abort controller of each interactive session, keyed by its sink.
    const sessionAborts = new Map<unknown, AbortController>()
    const requesterFor = (to: string) => (type: string, body: object) => askViaPort(post, to, type, body)
    const replyWhenDone = <V>(deferredReply: DeferredReply<V>, work: Promise<V>): DeferredReply<V> => {
      void work.catch(failed).then(outcome => post('worked', { deferredReply, outcome }))
      return deferredReply
    }
    return definePort<ProgramProtocol & InternalMessages>({
      name: 'program',
      mailboxMax,
      on: {
        run(ctx, _, run) {
          if (running !== undefined) return reject('exists', 'the program runs')
          running = new RunningProgram(services, run, {
            write: (stream, bytes) => requesterFor(owner)('programOutput', { stream, bytes }),
            exited: exit => post('exited', exit),
            resolve: name =>
              requesterFor(owner)('programResolve', { name }).catch(() => []) as Promise<readonly string[]>
          })
          return replyWhenDone(ctx.defer(), running.start())
        },
        signal: (_ctx, _, { name }) => running?.signal(name),
        setPaused: (_ctx, _, { isPaused }) => running?.setPaused(isPaused),
        refresh: (_ctx, _, volumes) => running?.refresh(volumes),
        exec: (ctx, _, command) =>
          running === undefined ? notRunning() : replyWhenDone(ctx.defer(), execute(running, command)),
        converse(ctx, _, session) {
          if (running === undefined) return notRunning()
          const [sink, abortController] = [ctx.stream(), new AbortController()]
          sessionAborts.set(sink, abortController)
          const result = execInteractive(running, session, requesterFor(session.with.port), abortController.signal)
          void result.catch(failed).then(outcome => post('talked', { sink, outcome }))
          return sink
        },
        worked: (ctx, _, { deferredReply, outcome }) => ctx.reply(deferredReply, outcome),
        talked(_ctx, _, { sink, outcome }) {
          sessionAborts.delete(sink)
          if (!(outcome instanceof Rejection)) sink.push(outcome)
          sink.end(outcome instanceof Rejection ? outcome : undefined)
        },
        *asked(_ctx, _, { to, type, body, onReply }): Flow<void> {
          onReply(yield* ask(to as Ref<ProgramOwner>, replyTimeoutMs, type as 'programOutput', body as never))
        },
        exited: (ctx, _, exit) => ctx.tell(owner as Ref<ProgramOwner>, 'programExit', exit)
      },
      sink: (_ctx, _, sink, event) => (event === 'closed' ? sessionAborts.get(sink)?.abort() : undefined),
      stopping: () => running?.close()
    })
  }

/** Sends a request to another actor through the port. Rejects with the failure's detail. */
const askViaPort = (
  post: (type: keyof InternalMessages, body: unknown) => void,
  to: string,
  type: string,
  body: object
): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const onReply = (outcome: Outcome<unknown>): void =>
      outcome.ok ? resolve(outcome.value) : reject(new Error(outcome.error.detail))
    post('asked', { to, type, body, onReply })
  })

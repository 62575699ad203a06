// Implements the program port. Its handlers start asynchronous work, and each result comes back as a message to the port itself.

import type { TalkEnd } from '../../../kubernetes/kubelet/index.js'
import {
  ask,
  type Flow,
  type Later,
  type Outcome,
  type PortFactory,
  portOf,
  type Ref,
  Refusal,
  refuse,
  type Sink
} from '../../../runtime/actor/index.js'
import type { PortServices } from '../../../runtime/threads/index.js'
import type { ProgramOwner, ProgramProtocol } from '../index.js'
import { converse, execute } from './commands.js'
import { Replica } from './replica.js'

interface Notices {
  worked(work: { readonly later: Later<unknown>; readonly outcome: unknown }): void
  talked(talk: { readonly sink: Sink<TalkEnd>; readonly outcome: TalkEnd | Refusal }): void
  asked(question: { readonly to: string; readonly type: string; readonly body: object; answered(outcome: Outcome<unknown>): void }): void
  exited(exit: Parameters<ProgramOwner['programExit']>[0]): void
}

const answerTimeoutMs = 24 * 3_600_000 // The timeout is long because a client may be idle, or a machine paused, for a long time.
/** The mailbox is large so that no message is lost. The number of commands and connections is limited elsewhere. */
const mailboxMax = 1 << 18

const failed = (error: Error): Refusal => refuse('failed', error.message)
const notRunning = (): Refusal => refuse('not running', 'the program is not running')

export const program =
  (services: PortServices): PortFactory =>
  (owner, post) => {
    let replica: Replica | undefined
    const hangUps = new Map<unknown, AbortController>() // The abort controller of each interactive session, keyed by its sink.
    const asker = (to: string) => (type: string, body: object) => askFor(post, to, type, body)
    const answer = <V>(later: Later<V>, work: Promise<V>): Later<V> => {
      void work.catch(failed).then(outcome => post('worked', { later, outcome }))
      return later
    }
    return portOf<ProgramProtocol & Notices>({
      name: 'program',
      mailboxMax,
      on: {
        run(ctx, _, run) {
          if (replica !== undefined) return refuse('exists', 'the program runs')
          replica = new Replica(services, run, {
            write: (stream, bytes) => asker(owner)('programOutput', { stream, bytes }),
            exited: exit => post('exited', exit),
            resolve: name => asker(owner)('programResolve', { name }).catch(() => []) as Promise<readonly string[]>
          })
          return answer(ctx.defer(), replica.start())
        },
        signal: (_ctx, _, { name }) => replica?.signal(name),
        setPaused: (_ctx, _, { isPaused }) => replica?.setPaused(isPaused),
        refresh: (_ctx, _, volumes) => replica?.refresh(volumes),
        exec: (ctx, _, command) => (replica === undefined ? notRunning() : answer(ctx.defer(), execute(replica, command))),
        converse(ctx, _, talk) {
          if (replica === undefined) return notRunning()
          const [sink, hangUp] = [ctx.stream(), new AbortController()]
          hangUps.set(sink, hangUp)
          const talked = converse(replica, talk, asker(talk.with.port), hangUp.signal)
          void talked.catch(failed).then(outcome => post('talked', { sink, outcome }))
          return sink
        },
        worked: (ctx, _, { later, outcome }) => ctx.answer(later, outcome),
        talked(_ctx, _, { sink, outcome }) {
          hangUps.delete(sink)
          if (!(outcome instanceof Refusal)) sink.push(outcome)
          sink.end(outcome instanceof Refusal ? outcome : undefined)
        },
        *asked(_ctx, _, { to, type, body, answered }): Flow<void> {
          answered(yield* ask(to as Ref<ProgramOwner>, answerTimeoutMs, type as 'programOutput', body as never))
        },
        exited: (ctx, _, exit) => ctx.tell(owner as Ref<ProgramOwner>, 'programExit', exit)
      },
      sink: (_ctx, _, sink, event) => (event === 'closed' ? hangUps.get(sink)?.abort() : undefined),
      stopping: () => replica?.close()
    })
  }

/** Sends a request to another actor through the port. Rejects with the failure's detail. */
const askFor = (post: (type: keyof Notices, body: unknown) => void, to: string, type: string, body: object): Promise<unknown> =>
  new Promise((resolve, reject) => {
    const answered = (outcome: Outcome<unknown>): void => (outcome.ok ? resolve(outcome.value) : reject(new Error(outcome.error.detail)))
    post('asked', { to, type, body, answered })
  })

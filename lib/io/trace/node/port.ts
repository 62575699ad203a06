// Implements the trace port. It reads the threads' trace buffers directly, and asks the main thread only for the list
// of threads and the current state.

import { type Actor, type AnyActor, type Later, type PortFactory, type Refusal, refuse } from '../../../runtime/actor/index.js'
import { type PortServices, Recall, type Recollection } from '../../../runtime/threads/index.js'
import type { TraceProtocol } from '../index.js'

type Answer = ReturnType<TraceProtocol['next']>

interface TraceEvents {
  recalled(event: { readonly found: Recollection | Refusal }): void
}

interface State {
  readonly recall: Recall
  isWatched: boolean
  /** The requests that wait for the main thread's reply. */
  asking: { readonly later: Later<Answer>; readonly recordsMax: number }[]
}

export const trace =
  (services: PortServices): PortFactory =>
  (_owner, post) => {
    const port: Actor<TraceProtocol & TraceEvents, undefined, State> = {
      name: 'trace',
      guarded: true,
      init: () => ({ recall: new Recall(), isWatched: false, asking: [] }),
      on: {
        next(ctx, state, { recordsMax }) {
          if (!(recordsMax > 0)) return refuse('invalid', `recordsMax is to be above 0, not ${recordsMax}`)
          if (state.asking.length === 0 && !state.recall.isOver) return told(state.recall, recordsMax)
          const later = ctx.defer()
          state.asking.push({ later, recordsMax })
          if (state.asking.length > 1) return later
          const done = (found: Recollection | Refusal): void => post('recalled', { found })
          services.directory.recollect(state.recall.progress).then(done, (error: Error) => done(refuse('not traced', error.message)))
          return later
        },
        watch(_ctx, state, { isWatched }) {
          state.isWatched = isWatched
        },
        recalled(ctx, state, { found }) {
          const { asking, recall, isWatched } = state
          state.asking = []
          if ('nowUs' in found) recall.look(found, isWatched)
          for (const { later, recordsMax } of asking) ctx.answer(later, 'nowUs' in found ? told(recall, recordsMax) : found)
        }
      }
    }
    return port as AnyActor
  }

function told(recall: Recall, recordsMax: number): Answer {
  const records = recall.tell(recordsMax)
  return { records, isMore: !recall.isOver }
}

// Implements the trace port. It reads the threads' trace buffers directly, and asks the main thread only for the list
// of threads and the current state.

import {
  type Actor,
  type AnyActor,
  type DeferredReply,
  type PortFactory,
  type Rejection,
  reject
} from '../../../runtime/actor/index.js'
import { HistoryReader, type PortServices, TraceMerger, type TraceUpdate } from '../../../runtime/threads/index.js'
import type { TraceProtocol } from '../index.js'

type TraceBatch = ReturnType<TraceProtocol['next']>

interface TraceEvents {
  recalled(event: { readonly found: TraceUpdate | Rejection }): void
}

interface State {
  readonly recall: TraceMerger
  readonly history: HistoryReader | undefined
  isWatched: boolean
  /** The requests that wait for the main thread's reply. */
  pendingRequests: { readonly deferredReply: DeferredReply<TraceBatch>; readonly recordsMax: number }[]
}

export const createTracePort =
  (services: PortServices): PortFactory =>
  (_owner, post) => {
    const newHistoryReader = (): HistoryReader | undefined =>
      services.historyMemory && new HistoryReader(services.historyMemory)
    const port: Actor<TraceProtocol & TraceEvents, undefined, State> = {
      name: 'trace',
      guarded: true,
      init: () => ({ recall: new TraceMerger(), history: newHistoryReader(), isWatched: false, pendingRequests: [] }),
      on: {
        next(ctx, state, { recordsMax }) {
          if (!(recordsMax > 0)) return reject('invalid', `recordsMax is to be above 0, not ${recordsMax}`)
          if (state.pendingRequests.length === 0 && !state.recall.isDrained) return readBatch(state.recall, recordsMax)
          const deferredReply = ctx.defer()
          state.pendingRequests.push({ deferredReply, recordsMax })
          if (state.pendingRequests.length > 1) return deferredReply
          const done = (result: TraceUpdate | Rejection): void => post('recalled', { found: result })
          services.directory
            .recollect(state.recall.progress)
            .then(done, (error: Error) => done(reject('not traced', error.message)))
          return deferredReply
        },
        nextHistory(_ctx, { history }) {
          const records = history?.read() ?? []
          return { records, count: history?.count ?? 0, nowUs: services.tracer?.nowUs() ?? 0 }
        },
        pastHistory(_ctx, _state, { count, sinceUs }) {
          const tier = Number.isFinite(sinceUs) ? undefined : 'faults'
          const records = newHistoryReader()?.read(count, tier) ?? []
          return records.filter(
            ({ atUs, entry }) => atUs >= sinceUs || entry.type === 'fault' || entry.type === 'action'
          )
        },
        watch(_ctx, state, { isWatched }) {
          state.isWatched = isWatched
        },
        recalled(ctx, state, { found: result }) {
          const { pendingRequests, recall, isWatched } = state
          state.pendingRequests = []
          if ('nowUs' in result) recall.poll(result, isWatched)
          for (const { deferredReply, recordsMax } of pendingRequests)
            ctx.reply(deferredReply, 'nowUs' in result ? readBatch(recall, recordsMax) : result)
        }
      }
    }
    return port as AnyActor
  }

function readBatch(recall: TraceMerger, recordsMax: number): TraceBatch {
  const records = recall.takeRecords(recordsMax)
  return { records, isMore: !recall.isDrained }
}

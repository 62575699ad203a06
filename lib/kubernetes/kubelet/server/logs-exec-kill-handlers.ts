// Serves the requests for a container that reach the kubelet as actor messages instead of HTTPS: logs, exec and kill.

import { type Flow, type Rejection, reject, type Sink, type Source } from '../../../runtime/actor/index.js'
import type { ContainerRuntime, ExecResult, LogOptions } from '../container-runtime-interface.js'
import { findLogSource } from '../containers/select-container-run-for-logs.js'
import type { PodWorkers } from '../pods/workers.js'
import type { ExecQuery, LogQuery, PodQuery } from './pod-log-and-exec-queries.js'

interface ContainerInstance {
  readonly id: string
  readonly runtime: ContainerRuntime
}

export class ContainerRequests {
  readonly #workers: PodWorkers

  constructor(workers: PodWorkers) {
    this.#workers = workers
  }

  /** Calls `openSink` only after the runtime has opened the log, so that an earlier failure rejects the request. */
  *streamLogs(query: LogQuery, openSink: () => Sink<Uint8Array>): Flow<undefined | Rejection> {
    const instance = this.#findInstance(query, query.previous === true)
    if (!('id' in instance)) return instance
    const { id, runtime } = instance
    const opened = runtime.openLog && (yield* runtime.openLog(id, logOptionsOf(query)))
    if (!opened?.ok) return reject('bad request', `unable to retrieve container logs for ${id}: ${opened?.error.code}`)
    return yield* pipe(opened.value, openSink())
  }

  *exec(query: ExecQuery): Flow<ExecResult | Rejection> {
    const instance = this.#findInstance(query, false)
    if (!('id' in instance)) return instance
    const { argv, stdin, timeoutMs } = query
    const outcome = yield* instance.runtime.exec(instance.id, {
      argv,
      timeoutMs,
      ...(stdin === undefined ? {} : { stdin })
    })
    return outcome.ok ? outcome.value : reject(outcome.error.code, outcome.error.detail)
  }

  findId(query: LogQuery): string | Rejection {
    const instance = this.#findInstance(query, false)
    return 'id' in instance ? instance.id : instance
  }

  /** Returns the names of the containers that were killed. */
  kill({ namespace, name, container }: PodQuery): readonly string[] | Rejection {
    return this.#workers.find(namespace, name)?.containers.kill(container) ?? rejectUnknownPod(name)
  }

  #findInstance(
    { namespace, pod, container }: LogQuery | ExecQuery,
    isPrevious: boolean
  ): ContainerInstance | Rejection {
    const worker = this.#workers.find(namespace, pod)
    if (worker === undefined) return rejectUnknownPod(pod)
    if (worker.runtime.openLog === undefined)
      return reject('not supported', 'simulated containers write no log and run no command')
    const run = findLogSource(worker.pod, container, worker.view(container), isPrevious)
    return 'id' in run ? { id: run.id, runtime: worker.runtime } : reject('bad request', run.error)
  }
}

/** Copies the source to the sink, with backpressure, until either of them ends. */
function* pipe(source: Source<Uint8Array>, sink: Sink<Uint8Array>): Flow<undefined | Rejection> {
  try {
    for (;;) {
      const batch = yield* source.next()
      if (batch.kind === 'end') return
      if (batch.kind === 'failed') return reject(batch.error.code, batch.error.detail)
      if (batch.kind !== 'items') continue
      for (const item of batch.items) {
        while (!sink.push(item)) if (!(yield { step: 'credit', sink })) return
      }
    }
  } finally {
    source.close()
  }
}

const rejectUnknownPod = (pod: string): Rejection => reject('not found', `pod ${JSON.stringify(pod)} does not run here`)

const logOptionsOf = ({
  namespace: _namespace,
  pod: _pod,
  container: _container,
  previous: _previous,
  ...options
}: LogQuery): LogOptions => options

// The routes that serve the kubelet's list of pods and the logs of their containers.

import { ask, type Flow, type Outcome, type Source } from '../../../runtime/actor/index.js'
import type { LogOptions } from '../container-runtime-interface.js'
import { findLogSource } from '../containers/select-container-run-for-logs.js'
import { findPod } from './exec-attach.js'
import { errorResponse, type KubeletResponse, type KubeletRoute, type KubeletRouteDeps } from './route-interface.js'

const writeTimeoutMs = 60_000

const podList = (name: string, isIncluded: (phase: string | undefined) => boolean): KubeletRoute => ({
  name,
  methods: ['GET'],
  serve({ workers }: KubeletRouteDeps) {
    const items = [...workers.values()].map(({ pod }) => pod).filter(({ status }) => isIncluded(status?.phase))
    return {
      status: 200,
      type: 'application/json',
      body: JSON.stringify({ kind: 'PodList', apiVersion: 'v1', metadata: {}, items })
    }
  }
})

export const pods = podList('pods', () => true)
export const runningPods = podList('runningpods', phase => phase === 'Running')

export const containerLogs: KubeletRoute = {
  name: 'containerLogs',
  methods: ['GET'],
  serve(deps, { request: { id }, rest, query }) {
    const container = rest.at(-1) ?? ''
    const worker = findPod(deps, rest.slice(0, -1))
    if ('status' in worker) return worker
    const { runtime } = worker
    if (runtime.openLog === undefined) return errorResponse(400, 'simulated containers write no log')
    const run = findLogSource(worker.pod, container, worker.view(container), query.get('previous')?.[0] === 'true')
    if ('error' in run) return errorResponse(400, run.error)
    return sendLog(deps, id, runtime.openLog(run.id, optionsOf(query)))
  }
}

/** Responds to a request by streaming the log of one container run. */
export function* sendLog(
  { ctx, http }: KubeletRouteDeps,
  id: number,
  opening: Flow<Outcome<Source<Uint8Array>>>
): Flow<KubeletResponse | undefined> {
  const opened = yield* opening
  if (!opened.ok) return errorResponse(500, opened.error.detail)
  ctx.tell(http, 'begin', { id, status: 200, headers: { 'content-type': 'text/plain' } })
  try {
    for (;;) {
      const batch = yield* opened.value.next()
      if (batch.kind === 'end' || batch.kind === 'failed') break
      if (batch.kind !== 'items') continue
      for (const bytes of batch.items)
        if (!(yield* ask(http, writeTimeoutMs, 'write', { ids: [id], bytes })).ok) return undefined
    }
    ctx.tell(http, 'end', { ids: [id] })
    return undefined
  } finally {
    opened.value.close()
  }
}

function optionsOf(query: ReadonlyMap<string, readonly string[]>): LogOptions {
  const text = (name: string): string | undefined => query.get(name)?.[0]
  const numbers = (['tailLines', 'sinceSeconds', 'limitBytes'] as const).flatMap(name =>
    text(name) === undefined ? [] : [[name, Number(text(name))]]
  )
  const sinceTime = text('sinceTime')
  return {
    ...(Object.fromEntries(numbers) as LogOptions),
    follow: text('follow') === 'true',
    timestamps: text('timestamps') === 'true',
    ...(sinceTime !== undefined && { sinceTime })
  }
}

// Logs: pods/log, proxied from the kubelet of the pod's node.

import { type Failure, type Flow, open } from '../../../runtime/actor/index.js'
import type { KubeletRef, KubeletRefusal, LogRequest } from '../../client/index.js'
import type { Pod } from '../../kinds/index.js'
import { errors, type StatusError } from '../../object/index.js'
import type { Call } from '../request/call.js'
import { keyOf } from '../resources/catalogue.js'
import type { Storage } from '../storage/storage.js'
import { failureText } from '../storage/store-client.js'
import { awaitRevision } from '../verbs/revision.js'
import { containerOf, logOptionsOf } from './log-options.js'

const openTimeoutMs = 10_000
const windowItems = 16

export interface LogChannel {
  begin(status?: 204): void
  /** False: the client is gone. */
  send(bytes: Uint8Array): Flow<boolean>
}

/** Throws a StatusError only before `begin`. */
export function* logs(storage: Storage, call: Call, channel: LogChannel): Flow<void> {
  const { resource, target } = call
  const options = logOptionsOf(call)
  yield* awaitRevision(storage, '', call.deadlineMs)
  const entry = call.cacher.get(keyOf(resource, target.namespace, target.name))
  if (entry === undefined) throw errors.notFound(resource.groupResource, target.name)
  const pod = entry.object() as Pod
  const request: LogRequest = { ...options, namespace: target.namespace, pod: target.name, container: containerOf(pod, options.container) }
  const node = pod.spec.nodeName
  if (!node) return channel.begin(204) // As upstream: nobody has written anything yet.
  const opened = yield* open(`${node}/kubelet` as KubeletRef, openTimeoutMs, 'logs', request, windowItems)
  if (!opened.ok) throw logRefusal(opened.error, target.name, node)
  const source = opened.value
  channel.begin()
  try {
    for (;;) {
      const batch = yield* source.next()
      if (batch.kind === 'idle') continue
      if (batch.kind !== 'items') return
      for (const bytes of batch.items) if (!(yield* channel.send(bytes))) return
    }
  } finally {
    source.close()
  }
}

/** What a kubelet refuses is answered as upstream answers what its kubelet does (GenericHttpResponseChecker); all else is no answer. */
export function logRefusal({ code, detail }: Failure, pod: string, node: string): StatusError {
  switch (code as KubeletRefusal) {
    case 'bad request':
      return errors.badRequest(detail)
    case 'not found': {
      const error = errors.notFound({ group: '', resource: 'pods/log' }, pod)
      error.status.message = `the server could not find the requested resource ( pods/log ${pod})`
      return error
    }
    case 'not supported':
      return errors.serviceUnavailable(detail)
    default:
      return errors.internalError(`the kubelet of node ${node} does not answer: ${failureText({ code, detail, definite: false })}`)
  }
}

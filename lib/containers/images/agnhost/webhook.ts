// Implements the admission webhooks that upstream's tests register. Each path rejects or mutates the objects that a
// test has marked for it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { Process, Running } from '../program.js'
import { type Named, type ReviewRequest, serveReviews } from './tls-server.js'

const mark = 'webhook-e2e-test'
const delayMs = 5_000
const foreverMs = 3_600_000
const allowed = { allowed: true }

const refused = (message: string): object => ({ allowed: false, status: { message } })
const patched = (path: string, value: unknown, op = 'add'): object => ({
  allowed: true,
  patchType: 'JSONPatch',
  patch: btoa(JSON.stringify([{ op, path, value }]))
})

/** Rejects writing data that is marked as disallowed, and deleting data that is marked as non-deletable. */
const keeping = (what: string, request: ReviewRequest): object => {
  const isDeletion = request.operation === 'DELETE'
  const given = (isDeletion ? request.oldObject : request.object)?.data?.[mark]
  const reason = isDeletion
    ? `the ${what} cannot be deleted because it contains unwanted key and value`
    : what === 'configmap'
      ? 'the configmap contains unwanted key and value'
      : 'the custom resource contains unwanted data'
  return given === (isDeletion ? 'webhook-nondeletable' : 'webhook-disallow') ? { allowed: false, status: { reason } } : allowed
}

/** Mutates an object in two stages. The second stage applies only after the first. */
function staged({ object }: ReviewRequest): object {
  if (object?.data?.['mutation-stage-1'] === 'yes') return patched('/data/mutation-stage-2', 'yes')
  return object?.data?.['mutation-start'] === 'yes' ? patched('/data/mutation-stage-1', 'yes') : allowed
}

function labelled({ object }: ReviewRequest): object {
  const { labels } = object?.metadata ?? {}
  if (labels === undefined || Object.keys(labels).length === 0) return patched('/metadata/labels', { 'added-label': 'yes' })
  if (labels['added-label'] === undefined) return patched('/metadata/labels/added-label', 'yes')
  return labels['added-label'] === 'yes' ? allowed : patched('/metadata/labels/added-label', 'yes', 'replace')
}

function* judgedPod({ object }: ReviewRequest): Flow<object> {
  const label = object?.metadata?.labels?.[mark]
  if (label === 'wait-forever') yield* sleep('real', foreverMs)
  const faults = label === 'webhook-disallow' ? ['the pod contains unwanted label;'] : []
  for (const { name } of object?.spec?.containers ?? []) {
    if (name.includes('webhook-disallow')) faults.push('the pod contains unwanted container name;')
  }
  return faults.length === 0 ? allowed : refused(faults.join(' '))
}

function* late(): Flow<object> {
  yield* sleep('real', delayMs)
  return allowed
}

const has = (containers: readonly Named[] | undefined, name: string): boolean => containers?.some(one => one.name === name) === true

function withInitContainer({ object }: ReviewRequest): object {
  const name = 'webhook-added-init-container'
  if (object?.metadata?.name !== 'webhook-to-be-mutated' || has(object.spec?.initContainers, name)) return allowed
  return patched('/spec/initContainers', [{ image: 'webhook-added-image', name, resources: {} }])
}

function withSidecar({ object }: ReviewRequest, image: string): object {
  const name = 'webhook-added-sidecar'
  if (image === '') return { allowed: false, status: { code: 500, message: 'No image specified by the sidecar-image parameter' } }
  return has(object?.spec?.containers, name) ? allowed : patched('/spec/containers/-', { image, name, resources: {} })
}

const attached = ({ name, object }: ReviewRequest): object =>
  name === 'to-be-attached-pod' && object?.stdin === true && object.container === 'container1'
    ? refused("attaching to pod 'to-be-attached-pod' is not allowed")
    : allowed

export const webhook = (process: Process, args: readonly string[]): Flow<Running> =>
  serveReviews(process, args, (path, request, flags) => {
    switch (path) {
      case '/always-allow-delay-5s':
        return late()
      case '/always-deny':
        return refused('this webhook denies all requests')
      case '/add-label':
        return labelled(request)
      case '/pods':
        return judgedPod(request)
      case '/pods/attach':
        return attached(request)
      case '/mutating-pods':
        return withInitContainer(request)
      case '/mutating-pods-sidecar':
        return withSidecar(request, flags.text('sidecar-image'))
      case '/configmaps':
        return keeping('configmap', request)
      case '/custom-resource':
        return keeping('custom resource', request)
      case '/mutating-configmaps':
      case '/mutating-custom-resource':
        return staged(request)
      case '/crd':
        return request.object?.metadata?.labels?.[mark] === 'webhook-disallow' ? refused('the crd contains unwanted label') : allowed
      default:
        return undefined
    }
  })

// Implements the admission webhooks that upstream's tests register. Each path rejects or mutates the objects that a
// test has marked for it.

import { type Flow, sleep } from '../../../runtime/actor/index.js'
import type { ProgramContext, ProgramHandlers } from '../stand-in-program-interface.js'
import { type NamedContainer, type ReviewRequest, serveReviews } from './webhook-https-server.js'

const testKey = 'webhook-e2e-test'
const delayMs = 5_000
const foreverMs = 3_600_000
const allowed = { allowed: true }

const deny = (message: string): object => ({ allowed: false, status: { message } })
const allowWithPatch = (path: string, value: unknown, op = 'add'): object => ({
  allowed: true,
  patchType: 'JSONPatch',
  patch: btoa(JSON.stringify([{ op, path, value }]))
})

/** Rejects writing data that is marked as disallowed, and deleting data that is marked as non-deletable. */
const validateData = (resource: string, request: ReviewRequest): object => {
  const isDeletion = request.operation === 'DELETE'
  const value = (isDeletion ? request.oldObject : request.object)?.data?.[testKey]
  const reason = isDeletion
    ? `the ${resource} cannot be deleted because it contains unwanted key and value`
    : resource === 'configmap'
      ? 'the configmap contains unwanted key and value'
      : 'the custom resource contains unwanted data'
  return value === (isDeletion ? 'webhook-nondeletable' : 'webhook-disallow')
    ? { allowed: false, status: { reason } }
    : allowed
}

/** Mutates an object in two stages. The second stage applies only after the first. */
function mutateInStages({ object }: ReviewRequest): object {
  if (object?.data?.['mutation-stage-1'] === 'yes') return allowWithPatch('/data/mutation-stage-2', 'yes')
  return object?.data?.['mutation-start'] === 'yes' ? allowWithPatch('/data/mutation-stage-1', 'yes') : allowed
}

function addLabel({ object }: ReviewRequest): object {
  const { labels } = object?.metadata ?? {}
  if (labels === undefined || Object.keys(labels).length === 0)
    return allowWithPatch('/metadata/labels', { 'added-label': 'yes' })
  if (labels['added-label'] === undefined) return allowWithPatch('/metadata/labels/added-label', 'yes')
  return labels['added-label'] === 'yes' ? allowed : allowWithPatch('/metadata/labels/added-label', 'yes', 'replace')
}

function* validatePod({ object }: ReviewRequest): Flow<object> {
  const label = object?.metadata?.labels?.[testKey]
  if (label === 'wait-forever') yield* sleep('monotonic', foreverMs)
  const errors = label === 'webhook-disallow' ? ['the pod contains unwanted label;'] : []
  for (const { name } of object?.spec?.containers ?? []) {
    if (name.includes('webhook-disallow')) errors.push('the pod contains unwanted container name;')
  }
  return errors.length === 0 ? allowed : deny(errors.join(' '))
}

function* allowAfterDelay(): Flow<object> {
  yield* sleep('monotonic', delayMs)
  return allowed
}

const hasContainer = (containers: readonly NamedContainer[] | undefined, name: string): boolean =>
  containers?.some(container => container.name === name) === true

function withInitContainer({ object }: ReviewRequest): object {
  const name = 'webhook-added-init-container'
  if (object?.metadata?.name !== 'webhook-to-be-mutated' || hasContainer(object.spec?.initContainers, name))
    return allowed
  return allowWithPatch('/spec/initContainers', [{ image: 'webhook-added-image', name, resources: {} }])
}

function withSidecar({ object }: ReviewRequest, image: string): object {
  const name = 'webhook-added-sidecar'
  if (image === '')
    return { allowed: false, status: { code: 500, message: 'No image specified by the sidecar-image parameter' } }
  return hasContainer(object?.spec?.containers, name)
    ? allowed
    : allowWithPatch('/spec/containers/-', { image, name, resources: {} })
}

const validateAttach = ({ name, object }: ReviewRequest): object =>
  name === 'to-be-attached-pod' && object?.stdin === true && object.container === 'container1'
    ? deny("attaching to pod 'to-be-attached-pod' is not allowed")
    : allowed

export const webhook = (process: ProgramContext, args: readonly string[]): Flow<ProgramHandlers> =>
  serveReviews(process, args, (path, request, flags) => {
    switch (path) {
      case '/always-allow-delay-5s':
        return allowAfterDelay()
      case '/always-deny':
        return deny('this webhook denies all requests')
      case '/add-label':
        return addLabel(request)
      case '/pods':
        return validatePod(request)
      case '/pods/attach':
        return validateAttach(request)
      case '/mutating-pods':
        return withInitContainer(request)
      case '/mutating-pods-sidecar':
        return withSidecar(request, flags.text('sidecar-image'))
      case '/configmaps':
        return validateData('configmap', request)
      case '/custom-resource':
        return validateData('custom resource', request)
      case '/mutating-configmaps':
      case '/mutating-custom-resource':
        return mutateInStages(request)
      case '/crd':
        return request.object?.metadata?.labels?.[testKey] === 'webhook-disallow'
          ? deny('the crd contains unwanted label')
          : allowed
      default:
        return undefined
    }
  })

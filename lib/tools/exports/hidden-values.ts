// Removes what an object may hold of its owner's secrets, before anything else sees it. No simulated container reads
// these values, so no answer changes.

import { hookMs, isHookTimeKnown } from '../../kubernetes/container-environment/index.js'
import type { ConfigMap, Container, LifecycleHandler, Pod, Secret } from '../../kubernetes/kinds/index.js'
import type { ApiObject, ObjectMeta } from '../../kubernetes/object/index.js'
import { containersIn, templateOf } from './pod-specs.js'

export const hiddenValue = 'hidden'
export const hiddenBase64 = 'aGlkZGVu'

/** Tools such as kubectl keep a copy of the whole object in an annotation, as JSON or YAML. */
const documentPattern = /^\s*[{[]|\n/

export function hideValues(object: ApiObject): void {
  dropDocuments(object.metadata)
  if (object.kind === 'Secret') hideSecret(object)
  if (object.kind === 'ConfigMap') hideConfigMap(object)
  if (object.kind === 'Pod') dropMessages(object as Pod)
  const template = templateOf(object)
  dropDocuments(template?.metadata)
  for (const container of template?.spec === undefined ? [] : containersIn(template.spec)) hideContainer(container)
}

function dropDocuments(metadata: ObjectMeta | undefined): void {
  if (metadata?.annotations === undefined) return
  const kept = Object.entries(metadata.annotations).filter(([, value]) => !documentPattern.test(value))
  metadata.annotations = Object.fromEntries(kept)
}

const withEachValue = (data: Readonly<Record<string, string>>, value: string): Record<string, string> =>
  Object.fromEntries(Object.keys(data).map(key => [key, value]))

/** Other types have rules for their values, or would make the cluster act on them. */
function hideSecret(secret: Secret): void {
  secret.data = withEachValue({ ...secret.data, ...secret.stringData }, hiddenBase64)
  secret.type = 'Opaque'
  delete secret.stringData
}

/** Pods get variables from ConfigMaps too. */
function hideConfigMap(configMap: ConfigMap): void {
  configMap.data &&= withEachValue(configMap.data, hiddenValue)
  configMap.binaryData &&= withEachValue(configMap.binaryData, hiddenBase64)
}

function hideContainer(container: Container): void {
  for (const variable of container.env ?? []) variable.value &&= hiddenValue
  container.command &&= [hiddenValue]
  container.args &&= [hiddenValue]
  const { livenessProbe, readinessProbe, startupProbe, lifecycle } = container
  for (const handler of [livenessProbe, readinessProbe, startupProbe, lifecycle?.postStart, lifecycle?.preStop])
    if (handler !== undefined) hideHandler(handler)
}

/** A hook keeps the time for which it sleeps. Without a host, a probe goes to its own pod. */
function hideHandler(handler: LifecycleHandler): void {
  handler.exec &&= { command: isHookTimeKnown(handler) ? ['sleep', String(hookMs(handler) / 1000)] : [hiddenValue] }
  delete handler.httpGet?.host
  delete handler.tcpSocket?.host
  for (const header of handler.httpGet?.httpHeaders ?? []) header.value = hiddenValue
  if (handler.httpGet?.path !== undefined) handler.httpGet.path = handler.httpGet.path.replace(/\?.*/s, '')
}

/** A container's last message can be the end of its log, and the runtime's errors quote its command. */
function dropMessages({ status }: Pod): void {
  const { initContainerStatuses = [], containerStatuses = [], ephemeralContainerStatuses = [] } = status ?? {}
  for (const { state, lastState } of [...initContainerStatuses, ...containerStatuses, ...ephemeralContainerStatuses]) {
    delete state?.waiting?.message
    delete state?.terminated?.message
    delete lastState?.terminated?.message
  }
}

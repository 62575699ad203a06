// Builds the ResourceClaim for a pod whose containers request devices as extended resources. The functions are pure.
//
// Init containers reuse the devices of the containers that start after them. If they need more devices, they share one
// additional request.

import { getOwn } from '../../../runtime/std/index.js'
import type { DeviceRequest, Pod, ResourceClaim } from '../../kinds/index.js'
import { quantity, unitValue } from '../../object/index.js'
import { extendedClaimAnnotation } from '../../usage/index.js'

export interface ExtendedClaim {
  /** Until the claim is stored, it has its pod's UID and a name that no stored claim can have. */
  readonly claim: ResourceClaim
  readonly requestMappings: readonly {
    readonly containerName: string
    readonly resourceName: string
    readonly requestName: string
  }[]
}

/** `classes` pairs each extended resource with the name of the DeviceClass that provides it. */
export function buildExtendedClaim(
  pod: Pod,
  classes: readonly (readonly [resource: string, name: string])[]
): ExtendedClaim {
  const requests: DeviceRequest[] = []
  const requestMappings = classes.flatMap(([resourceName, deviceClassName]) => {
    const uses = requestUsesOf(pod, resourceName)
    for (const { name, count } of new Set(uses.map(([, need]) => need)))
      requests.push({ name, exactly: { deviceClassName, allocationMode: 'ExactCount', count } })
    return uses.map(([containerName, { name }]) => ({ containerName, resourceName, requestName: name }))
  })
  requests.sort((a, b) => ((a.name ?? '') < (b.name ?? '') ? -1 : 1))
  const { name = '', namespace = '', uid = '' } = pod.metadata
  const metadata = {
    namespace,
    uid,
    name: '<extended-resources>',
    generateName: `${name}-extended-resources-`,
    annotations: { [extendedClaimAnnotation]: 'true' },
    ownerReferences: [{ apiVersion: 'v1', kind: 'Pod', name, uid, controller: true }]
  }
  return {
    claim: { apiVersion: 'resource.k8s.io/v1', kind: 'ResourceClaim', metadata, spec: { devices: { requests } } },
    requestMappings
  }
}

type RequestUse = readonly [container: string, request: { readonly name: string; readonly count: number }]

function requestUsesOf({ spec: { initContainers = [], containers } }: Pod, resource: string): RequestUse[] {
  const needs = [...initContainers, ...containers].flatMap(
    ({ name: container, restartPolicy, resources: { requests = {} } = {} }, index) => {
      const count = unitValue(quantity(getOwn(requests, resource) ?? '0'))
      const name = `container-${index}-request-${Object.keys(requests).sort().indexOf(resource)}`
      return count > 0
        ? [{ container, name, count, lasts: index >= initContainers.length || restartPolicy === 'Always' }]
        : []
    }
  )
  const uses = needs.filter(({ lasts }) => lasts).map((need): RequestUse => [need.container, need])
  const extraInitRequest = { name: '', count: 0 }
  for (const [index, { container, name, count, lasts }] of needs.entries()) {
    let missing = lasts ? 0 : count
    for (const later of needs.slice(index)) {
      if (!later.lasts || missing <= 0) continue
      uses.push([container, later])
      missing -= later.count
    }
    if (missing > 0) uses.push([container, extraInitRequest])
    if (missing > extraInitRequest.count) Object.assign(extraInitRequest, { name, count: missing })
  }
  return uses
}

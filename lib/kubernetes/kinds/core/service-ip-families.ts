// Determines the IP families and the IP family policy of a Service (`initIPFamilyFields` in
// registry/core/service/storage).

import type { FieldError } from '../../object/index.js'
import { FieldValidator } from '../field-validator.js'
import { isIPv6 } from '../validation.js'
import type { Service, ServiceSpec } from './service.js'

const singleStack = ['IPv4']

/**
 * Fills in the IP family fields that the client omitted, modifying the Service in place. Returns errors for settings
 * that the cluster's families cannot satisfy.
 */
export function initIpFamilies(
  { spec }: Service,
  old: ServiceSpec | undefined,
  clusterFamilies: readonly string[] = singleStack
): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  if (spec.type === 'ExternalName' || isUnchangedPreferDualStack(spec, old)) return validator.errors
  const isHeadlessWithoutSelector = spec.clusterIP === 'None' && Object.keys(spec.selector ?? {}).length === 0
  // The endpoints of a headless Service without a selector are managed manually, and may have addresses of both
  // families.
  spec.ipFamilyPolicy ??= old?.ipFamilyPolicy ?? (isHeadlessWithoutSelector ? 'RequireDualStack' : 'SingleStack')
  const isSingle = spec.ipFamilyPolicy === 'SingleStack'
  if (isSingle) checkSingleStack(validator, spec, old)
  else if (old !== undefined) checkSecondaryKept(validator, spec, old)
  inferFamilies(validator, spec, clusterFamilies)
  if (validator.errors.length > 0) return validator.errors
  const families = spec.ipFamilies ?? []
  if (isHeadlessWithoutSelector) {
    const [first = clusterFamilies[0] as string] = families
    if (families.length < 2) spec.ipFamilies = isSingle ? [first] : [first, otherFamily(first)]
    return validator.errors
  }
  if (spec.ipFamilyPolicy === 'RequireDualStack' && clusterFamilies.length < 2) {
    validator.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, 'this cluster is not configured for dual-stack services')
  }
  families.forEach((family, index) => {
    if (!clusterFamilies.includes(family))
      validator.invalid(`ipFamilies[${index}]`, family, 'not configured on this cluster')
  })
  if (validator.errors.length > 0) return validator.errors
  const [first = clusterFamilies[0] as string] = families
  if (families.length < 2)
    spec.ipFamilies = isSingle || clusterFamilies.length < 2 ? [first] : [first, otherFamily(first)]
  return validator.errors
}

const otherFamily = (family: string): string => (family === 'IPv4' ? 'IPv6' : 'IPv4')

/** A PreferDualStack Service keeps its families if the update changes none of the related fields. */
function isUnchangedPreferDualStack(spec: ServiceSpec, old: ServiceSpec | undefined): boolean {
  if (old === undefined || old.type !== spec.type) return false
  return (
    spec.ipFamilyPolicy === 'PreferDualStack' &&
    old.ipFamilyPolicy === 'PreferDualStack' &&
    (spec.clusterIPs ?? []).join() === (old.clusterIPs ?? []).join() &&
    (spec.ipFamilies ?? []).join() === (old.ipFamilies ?? []).join()
  )
}

/** An update that switches to SingleStack without changing the lists releases the secondary family. */
function checkSingleStack(validator: FieldValidator, spec: ServiceSpec, old: ServiceSpec | undefined): void {
  for (const name of ['clusterIPs', 'ipFamilies'] as const) {
    const values = spec[name] ?? []
    if (values.length < 2) continue
    if (old !== undefined && values.join() === (old[name] ?? []).join()) spec[name] = values.slice(0, 1)
    else {
      const label = name === 'clusterIPs' ? 'cluster IPs' : 'IP families'
      const detail = `must be 'RequireDualStack' or 'PreferDualStack' when multiple ${label} are specified`
      validator.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, detail)
    }
  }
}

/** Releasing the secondary address or family requires an explicit switch to SingleStack. */
function checkSecondaryKept(validator: FieldValidator, spec: ServiceSpec, old: ServiceSpec): void {
  for (const name of ['clusterIPs', 'ipFamilies'] as const) {
    const [values, before] = [spec[name] ?? [], old[name] ?? []]
    if (values.length === 0 || values.length >= before.length) continue
    const label = name === 'clusterIPs' ? 'cluster IP' : 'IP family'
    validator.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, `must be 'SingleStack' to release the secondary ${label}`)
  }
}

/** Infers missing IP families from the cluster IPs. */
function inferFamilies(validator: FieldValidator, spec: ServiceSpec, clusterFamilies: readonly string[]): void {
  spec.clusterIPs?.forEach((address, index) => {
    if (address === 'None' || spec.ipFamilies?.[index] !== undefined) return
    const family = isIPv6(address) ? 'IPv6' : 'IPv4'
    if (clusterFamilies.includes(family)) spec.ipFamilies = [...(spec.ipFamilies ?? []), family]
    else validator.invalid(`clusterIPs[${index}]`, spec.clusterIPs, `${family} is not configured on this cluster`)
  })
}

// Determines the IP families and the IP family policy of a Service (`initIPFamilyFields` in registry/core/service/storage).

import type { FieldError } from '../../object/index.js'
import { Faults } from '../faults.js'
import { isIPv6 } from '../validation.js'
import type { Service, ServiceSpec } from './service.js'

const singleStack = ['IPv4']

/**
 * Fills in the IP family fields that the client omitted, modifying the Service in place. Returns errors for settings
 * that the cluster's families cannot satisfy.
 */
export function settleFamilies(
  { spec }: Service,
  old: ServiceSpec | undefined,
  ofCluster: readonly string[] = singleStack
): readonly FieldError[] {
  const faults = new Faults('spec')
  if (spec.type === 'ExternalName' || isSettled(spec, old)) return faults.errors
  const isOutside = spec.clusterIP === 'None' && Object.keys(spec.selector ?? {}).length === 0
  // The endpoints of a headless Service without a selector are managed manually, and may have addresses of both families.
  spec.ipFamilyPolicy ??= old?.ipFamilyPolicy ?? (isOutside ? 'RequireDualStack' : 'SingleStack')
  const isSingle = spec.ipFamilyPolicy === 'SingleStack'
  if (isSingle) checkSingle(faults, spec, old)
  else if (old !== undefined) checkReduced(faults, spec, old)
  inferFamilies(faults, spec, ofCluster)
  if (faults.errors.length > 0) return faults.errors
  const families = spec.ipFamilies ?? []
  if (isOutside) {
    const [first = ofCluster[0] as string] = families
    if (families.length < 2) spec.ipFamilies = isSingle ? [first] : [first, otherThan(first)]
    return faults.errors
  }
  if (spec.ipFamilyPolicy === 'RequireDualStack' && ofCluster.length < 2) {
    faults.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, 'this cluster is not configured for dual-stack services')
  }
  families.forEach((family, index) => {
    if (!ofCluster.includes(family)) faults.invalid(`ipFamilies[${index}]`, family, 'not configured on this cluster')
  })
  if (faults.errors.length > 0) return faults.errors
  const [first = ofCluster[0] as string] = families
  if (families.length < 2) spec.ipFamilies = isSingle || ofCluster.length < 2 ? [first] : [first, otherThan(first)]
  return faults.errors
}

const otherThan = (family: string): string => (family === 'IPv4' ? 'IPv6' : 'IPv4')

/** A PreferDualStack Service keeps its families if the update changes none of the related fields. */
function isSettled(spec: ServiceSpec, old: ServiceSpec | undefined): boolean {
  if (old === undefined || old.type !== spec.type) return false
  return (
    spec.ipFamilyPolicy === 'PreferDualStack' &&
    old.ipFamilyPolicy === 'PreferDualStack' &&
    (spec.clusterIPs ?? []).join() === (old.clusterIPs ?? []).join() &&
    (spec.ipFamilies ?? []).join() === (old.ipFamilies ?? []).join()
  )
}

/** An update that switches to SingleStack without changing the lists releases the secondary family. */
function checkSingle(faults: Faults, spec: ServiceSpec, old: ServiceSpec | undefined): void {
  for (const name of ['clusterIPs', 'ipFamilies'] as const) {
    const values = spec[name] ?? []
    if (values.length < 2) continue
    if (old !== undefined && values.join() === (old[name] ?? []).join()) spec[name] = values.slice(0, 1)
    else {
      const what = name === 'clusterIPs' ? 'cluster IPs' : 'IP families'
      const detail = `must be 'RequireDualStack' or 'PreferDualStack' when multiple ${what} are specified`
      faults.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, detail)
    }
  }
}

/** Releasing the secondary address or family requires an explicit switch to SingleStack. */
function checkReduced(faults: Faults, spec: ServiceSpec, old: ServiceSpec): void {
  for (const name of ['clusterIPs', 'ipFamilies'] as const) {
    const [values, before] = [spec[name] ?? [], old[name] ?? []]
    if (values.length === 0 || values.length >= before.length) continue
    const what = name === 'clusterIPs' ? 'cluster IP' : 'IP family'
    faults.invalid('ipFamilyPolicy', spec.ipFamilyPolicy, `must be 'SingleStack' to release the secondary ${what}`)
  }
}

/** Infers missing IP families from the cluster IPs. */
function inferFamilies(faults: Faults, spec: ServiceSpec, ofCluster: readonly string[]): void {
  spec.clusterIPs?.forEach((address, index) => {
    if (address === 'None' || spec.ipFamilies?.[index] !== undefined) return
    const family = isIPv6(address) ? 'IPv6' : 'IPv4'
    if (ofCluster.includes(family)) spec.ipFamilies = [...(spec.ipFamilies ?? []), family]
    else faults.invalid(`clusterIPs[${index}]`, spec.clusterIPs, `${family} is not configured on this cluster`)
  })
}

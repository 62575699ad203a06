// Validates the references from which environment variables and volume files get their values. They can refer to pod
// fields, container resources, and keys of ConfigMaps and Secrets.

import { configKeyFaults, dns1123SubdomainFaults, formatQuantity, parseQuantity, qualifiedNameFaults } from '../../../object/index.js'
import type { Faults } from '../../faults.js'

interface FieldReference {
  readonly apiVersion?: string
  readonly fieldPath?: string
}

interface ResourceReference {
  readonly containerName?: string
  readonly divisor?: string
  readonly resource?: string
}

interface KeyReference {
  readonly key?: string
  readonly name?: string
}

// All field paths that the API recognizes. Environment variables and volumes each support a subset.
const knownFields: ReadonlySet<string> = new Set([
  'metadata.annotations',
  'metadata.labels',
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.restartPolicy',
  'spec.serviceAccountName',
  'spec.schedulerName',
  'status.phase',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs'
])

export const environmentFields = [
  'metadata.name',
  'metadata.namespace',
  'metadata.uid',
  'spec.nodeName',
  'spec.serviceAccountName',
  'status.hostIP',
  'status.hostIPs',
  'status.podIP',
  'status.podIPs'
]

export const volumeFields = ['metadata.annotations', 'metadata.labels', 'metadata.name', 'metadata.namespace', 'metadata.uid']

/** Matches a path such as `metadata.labels['app']`. */
const subscripted = /^(.+?)\['(.*)'\]$/s

export function checkFieldReference(faults: Faults, { apiVersion, fieldPath }: FieldReference, supported: readonly string[]): void {
  if (!apiVersion) return faults.required('apiVersion')
  if (!fieldPath) return faults.required('fieldPath')
  const refuse = (why: string): void => faults.invalid('fieldPath', fieldPath, `error converting fieldPath: ${why}`)
  if (apiVersion !== 'v1') return refuse(`unsupported pod version: ${apiVersion}`)
  if (supported.includes(fieldPath)) return
  const [, path, key] = subscripted.exec(fieldPath) ?? []
  if (path !== undefined && key !== undefined) {
    if (path === 'metadata.annotations') faults.match('', key.toLowerCase(), qualifiedNameFaults)
    else if (path === 'metadata.labels') faults.match('', key, qualifiedNameFaults)
    else refuse(`field label does not support subscript: ${fieldPath}`)
    return
  }
  // `spec.host` is a legacy alias of `spec.nodeName`.
  const known = fieldPath === 'spec.host' ? 'spec.nodeName' : fieldPath
  if (!knownFields.has(known)) refuse(`field label not supported: ${fieldPath}`)
  else if (!supported.includes(known)) faults.notSupported('fieldPath', known, supported)
}

const resources = [
  'limits.cpu',
  'limits.ephemeral-storage',
  'limits.memory',
  'requests.cpu',
  'requests.ephemeral-storage',
  'requests.memory'
]
const hugePages = /^(?:limits|requests)\.hugepages-/

/** If `inVolume` is true, `containerName` is required, because a volume does not belong to one container. */
export function checkResourceReference(faults: Faults, reference: ResourceReference, inVolume: boolean): void {
  const { containerName, resource = '', divisor } = reference
  if (inVolume && !containerName) faults.required('containerName')
  else if (resource === '') faults.required('resource')
  else if (!resources.includes(resource) && !hugePages.test(resource)) faults.notSupported('resource', resource, resources)
  if (divisor !== undefined && divisor !== '0') checkDivisor(faults, resource, divisor)
}

const sizeDivisors = ['1', '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi', '1Gi', '1Ti', '1Pi', '1Ei']
const cpuDivisors = ['1m', '1']

function checkDivisor(faults: Faults, resource: string, divisor: string): void {
  const kind = resource.slice(resource.indexOf('.') + 1)
  const [supported, what] =
    kind === 'cpu'
      ? [cpuDivisors, 'cpu']
      : kind === 'memory'
        ? [sizeDivisors, 'memory']
        : kind === 'ephemeral-storage'
          ? [sizeDivisors, 'local ephemeral storage']
          : [sizeDivisors, 'hugepages']
  if (what === 'hugepages' && !hugePages.test(resource)) return
  const parsed = parseQuantity(divisor)
  if (parsed.ok && supported.includes(formatQuantity(parsed.quantity))) return
  const listed = what === 'cpu' ? '1m and 1' : supported.join(', ')
  faults.invalid('divisor', resource, `only divisor's values ${listed} are supported with the ${what} resource`)
}

export function checkKeyReference(faults: Faults, { key, name = '' }: KeyReference): void {
  faults.match('name', name, dns1123SubdomainFaults)
  faults.matchNeeded('key', key, configKeyFaults)
}

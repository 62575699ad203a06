// Validates the references from which environment variables and volume files get their values. They can refer to pod
// fields, container resources, and keys of ConfigMaps and Secrets.

import {
  configKeyErrors,
  dns1123SubdomainErrors,
  formatQuantity,
  parseQuantity,
  qualifiedNameErrors
} from '../../../object/index.js'
import type { FieldValidator } from '../../field-validator.js'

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

export const volumeFields = [
  'metadata.annotations',
  'metadata.labels',
  'metadata.name',
  'metadata.namespace',
  'metadata.uid'
]

/** Matches a path such as `metadata.labels['app']`. */
const subscriptPattern = /^(.+?)\['(.*)'\]$/s

export function checkFieldReference(
  validator: FieldValidator,
  { apiVersion, fieldPath }: FieldReference,
  supported: readonly string[]
): void {
  if (!apiVersion) return validator.required('apiVersion')
  if (!fieldPath) return validator.required('fieldPath')
  const reject = (reason: string): void =>
    validator.invalid('fieldPath', fieldPath, `error converting fieldPath: ${reason}`)
  if (apiVersion !== 'v1') return reject(`unsupported pod version: ${apiVersion}`)
  if (supported.includes(fieldPath)) return
  const [, path, key] = subscriptPattern.exec(fieldPath) ?? []
  if (path !== undefined && key !== undefined) {
    if (path === 'metadata.annotations') validator.match('', key.toLowerCase(), qualifiedNameErrors)
    else if (path === 'metadata.labels') validator.match('', key, qualifiedNameErrors)
    else reject(`field label does not support subscript: ${fieldPath}`)
    return
  }
  // `spec.host` is a legacy alias of `spec.nodeName`.
  const normalized = fieldPath === 'spec.host' ? 'spec.nodeName' : fieldPath
  if (!knownFields.has(normalized)) reject(`field label not supported: ${fieldPath}`)
  else if (!supported.includes(normalized)) validator.notSupported('fieldPath', normalized, supported)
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
export function checkResourceReference(
  validator: FieldValidator,
  reference: ResourceReference,
  inVolume: boolean
): void {
  const { containerName, resource = '', divisor } = reference
  if (inVolume && !containerName) validator.required('containerName')
  else if (resource === '') validator.required('resource')
  else if (!resources.includes(resource) && !hugePages.test(resource))
    validator.notSupported('resource', resource, resources)
  if (divisor !== undefined && divisor !== '0') checkDivisor(validator, resource, divisor)
}

const sizeDivisors = ['1', '1k', '1M', '1G', '1T', '1P', '1E', '1Ki', '1Mi', '1Gi', '1Ti', '1Pi', '1Ei']
const cpuDivisors = ['1m', '1']

function checkDivisor(validator: FieldValidator, resource: string, divisor: string): void {
  const kind = resource.slice(resource.indexOf('.') + 1)
  const [supported, label] =
    kind === 'cpu'
      ? [cpuDivisors, 'cpu']
      : kind === 'memory'
        ? [sizeDivisors, 'memory']
        : kind === 'ephemeral-storage'
          ? [sizeDivisors, 'local ephemeral storage']
          : [sizeDivisors, 'hugepages']
  if (label === 'hugepages' && !hugePages.test(resource)) return
  const parsed = parseQuantity(divisor)
  if (parsed.ok && supported.includes(formatQuantity(parsed.quantity))) return
  const listed = label === 'cpu' ? '1m and 1' : supported.join(', ')
  validator.invalid('divisor', resource, `only divisor's values ${listed} are supported with the ${label} resource`)
}

export function checkKeyReference(validator: FieldValidator, { key, name = '' }: KeyReference): void {
  validator.match('name', name, dns1123SubdomainErrors)
  validator.matchRequired('key', key, configKeyErrors)
}

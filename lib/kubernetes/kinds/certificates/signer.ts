// Validates signer names, and the lifetime and annotations that a pod requests from a signer.

import {
  annotationBytesMax,
  byteLength,
  dns1123LabelFaults,
  dns1123SubdomainFaults,
  qualifiedNameFaults,
  subdomainName
} from '../../object/index.js'
import type { Faults } from '../faults.js'

const domainBytesMax = 253
const signerBytesMax = 571

/** Checks for a name of the form `example.com/name`. */
export function checkSigner(faults: Faults, name: string, signer: string): void {
  if (signer === '') return faults.required(name)
  const [domain = '', path, ...more] = signer.split('/')
  if (path === undefined || more.length > 0) {
    return faults.invalid(name, signer, "must be a fully qualified domain and path of the form 'example.com/signer-name'")
  }
  if (byteLength(domain) > domainBytesMax) faults.tooLong(name, domainBytesMax)
  const labels = domain.split('.')
  const wrong = labels.find(label => dns1123LabelFaults(label).length > 0)
  if (wrong !== undefined) {
    for (const fault of dns1123LabelFaults(wrong)) faults.invalid(name, domain, `validating label ${JSON.stringify(wrong)}: ${fault}`)
  }
  if (labels.length < 2) faults.invalid(name, domain, 'should be a domain with at least two segments separated by dots')
  const part = path.split('.').find(label => dns1123SubdomainFaults(label).length > 0)
  if (part !== undefined) {
    for (const fault of dns1123SubdomainFaults(part)) faults.invalid(name, path, `validating label ${JSON.stringify(part)}: ${fault}`)
  }
  if (byteLength(signer) > signerBytesMax) faults.tooLong(name, signerBytesMax)
}

export const lifeSecondsMin = 3_600

/** Signers in the kubernetes.io domain issue certificates for at most one day, and others for at most 91 days. */
export const lifeSecondsMaxOf = (signer: string): number => (/^([^/]*\.)?kubernetes\.io(\/|$)/.test(signer) ? 1 : 91) * 86_400

export function checkUserAnnotations(faults: Faults, name: string, annotations: Readonly<Record<string, string>> = {}): void {
  let bytes = 0
  for (const [key, value] of Object.entries(annotations)) {
    faults.matchNeeded(name, key.toLowerCase(), prefixedKeyFaults)
    bytes += byteLength(key) + byteLength(value)
  }
  if (bytes > annotationBytesMax) faults.tooLong(name, annotationBytesMax)
}

function prefixedKeyFaults(key: string): readonly string[] {
  const faults = qualifiedNameFaults(key)
  return faults.length > 0 || key.includes('/') ? faults : ['must be a domain-prefixed key (such as "acme.io/foo")']
}

/** The name of a signer's trust bundle must start with the signer name. */
export function bundleNameFaults(name: string, isPrefix: boolean, signerName = ''): readonly string[] {
  if (signerName === '' && name.includes(':')) return ['ClusterTrustBundle without signer name must not have ":" in its name']
  const prefix = signerName && `${signerName.replaceAll('/', ':')}:`
  if (!name.startsWith(prefix)) return [`ClusterTrustBundle for signerName ${signerName} must be named with prefix ${prefix}`]
  return subdomainName(name.slice(prefix.length), isPrefix)
}

// Validates signer names, and the lifetime and annotations that a pod requests from a signer.

import {
  annotationBytesMax,
  byteLength,
  dns1123LabelErrors,
  dns1123SubdomainErrors,
  qualifiedNameErrors,
  subdomainName
} from '../../object/index.js'
import type { FieldValidator } from '../field-validator.js'

const domainBytesMax = 253
const signerBytesMax = 571

/** Checks for a name of the form `example.com/name`. */
export function checkSignerName(validator: FieldValidator, name: string, signer: string): void {
  if (signer === '') return validator.required(name)
  const [domain = '', path, ...more] = signer.split('/')
  if (path === undefined || more.length > 0) {
    return validator.invalid(
      name,
      signer,
      "must be a fully qualified domain and path of the form 'example.com/signer-name'"
    )
  }
  if (byteLength(domain) > domainBytesMax) validator.tooLong(name, domainBytesMax)
  const labels = domain.split('.')
  const invalidLabel = labels.find(label => dns1123LabelErrors(label).length > 0)
  if (invalidLabel !== undefined) {
    for (const message of dns1123LabelErrors(invalidLabel))
      validator.invalid(name, domain, `validating label ${JSON.stringify(invalidLabel)}: ${message}`)
  }
  if (labels.length < 2)
    validator.invalid(name, domain, 'should be a domain with at least two segments separated by dots')
  const invalidPathLabel = path.split('.').find(label => dns1123SubdomainErrors(label).length > 0)
  if (invalidPathLabel !== undefined) {
    for (const message of dns1123SubdomainErrors(invalidPathLabel))
      validator.invalid(name, path, `validating label ${JSON.stringify(invalidPathLabel)}: ${message}`)
  }
  if (byteLength(signer) > signerBytesMax) validator.tooLong(name, signerBytesMax)
}

export const lifetimeSecondsMin = 3_600

/** Signers in the kubernetes.io domain issue certificates for at most one day, and others for at most 91 days. */
export const lifetimeSecondsMaxOf = (signer: string): number =>
  (/^([^/]*\.)?kubernetes\.io(\/|$)/.test(signer) ? 1 : 91) * 86_400

export function checkUserAnnotations(
  validator: FieldValidator,
  name: string,
  annotations: Readonly<Record<string, string>> = {}
): void {
  let bytes = 0
  for (const [key, value] of Object.entries(annotations)) {
    validator.matchRequired(name, key.toLowerCase(), validatePrefixedKey)
    bytes += byteLength(key) + byteLength(value)
  }
  if (bytes > annotationBytesMax) validator.tooLong(name, annotationBytesMax)
}

function validatePrefixedKey(key: string): readonly string[] {
  const errors = qualifiedNameErrors(key)
  return errors.length > 0 || key.includes('/') ? errors : ['must be a domain-prefixed key (such as "acme.io/foo")']
}

/**
 * The name of a signer's trust bundle must start with the signer name, written with colons. For `example.com/signer`,
 * the prefix is `example.com:signer:`.
 */
export function validateBundleName(name: string, isPrefix: boolean, signerName = ''): readonly string[] {
  if (signerName === '' && name.includes(':'))
    return ['ClusterTrustBundle without signer name must not have ":" in its name']
  const prefix = signerName && `${signerName.replaceAll('/', ':')}:`
  if (!name.startsWith(prefix))
    return [`ClusterTrustBundle for signerName ${signerName} must be named with prefix ${prefix}`]
  return subdomainName(name.slice(prefix.length), isPrefix)
}

// Validates the `clusterTrustBundle` and `podCertificate` sources of a projected volume.

import type { LabelSelector } from '../../../object/index.js'
import {
  checkSignerName,
  checkUserAnnotations,
  lifetimeSecondsMaxOf,
  lifetimeSecondsMin,
  validateBundleName
} from '../../certificates/signer-validation.js'
import { type FieldValidator, sortedByKey } from '../../field-validator.js'
import type { ProjectedSource } from '../pod-spec-interfaces.js'
import { checkLocalFile } from './volume-paths.js'

type Sources = Required<ProjectedSource>

export function checkTrustBundle(validator: FieldValidator, bundle: Sources['clusterTrustBundle']): void {
  const { name, signerName, labelSelector, optional = null, path = '' } = bundle
  const displayedSelector = labelSelector === undefined ? null : inGoOrder(labelSelector)
  if (name !== undefined && signerName !== undefined) {
    // Upstream's error message prints its internal type, with Go field names.
    const internal = {
      Name: name,
      SignerName: signerName,
      LabelSelector: displayedSelector,
      Optional: optional,
      Path: path,
      User: null
    }
    validator.invalid('', internal, 'only one of name and signerName may be used')
  } else if (name !== undefined) {
    if (name === '') validator.required('name', 'must be a valid object name')
    const signer = name.split(':').slice(0, -1).join('/')
    for (const message of validateBundleName(name, false, signer))
      validator.invalid('name', name, `not a valid clustertrustbundlename: ${message}`)
    if (displayedSelector !== null)
      validator.invalid('labelSelector', displayedSelector, 'labelSelector must be unset if name is specified')
  } else if (signerName !== undefined) {
    if (signerName === '') validator.required('signerName', 'must be a valid signer name')
    checkSignerName(validator, 'signerName', signerName)
    validator.labelSelector('labelSelector', labelSelector)
  } else validator.required('', 'either name or signerName must be specified')
  validator.requireNonEmpty('path', path)
  checkLocalFile(validator, 'path', path)
}

const inGoOrder = ({ matchLabels, ...others }: LabelSelector): object => ({
  ...(matchLabels && { matchLabels: sortedByKey(matchLabels) }),
  ...others
})

const keyTypes = ['RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519']
const pathFields = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const

export const certificatePaths = (source: Sources['podCertificate']): (readonly [field: string, path: string])[] =>
  pathFields.flatMap(name => (source[name] ? [[name, source[name]] as const] : []))

export function checkPodCertificate(validator: FieldValidator, source: Sources['podCertificate']): void {
  const { signerName = '', keyType = '', maxExpirationSeconds: seconds = lifetimeSecondsMin } = source
  checkSignerName(validator, 'signerName', signerName)
  checkUserAnnotations(validator, 'userAnnotations', source.userAnnotations)
  validator.oneOfIfSet('keyType', keyType, keyTypes)
  const max = lifetimeSecondsMaxOf(signerName)
  const violatedBound =
    seconds < lifetimeSecondsMin ? `>= ${lifetimeSecondsMin}` : seconds > max ? `<= ${max}` : undefined
  if (violatedBound !== undefined)
    validator.invalid('maxExpirationSeconds', seconds, `if provided, maxExpirationSeconds must be ${violatedBound}`)
  const paths = certificatePaths(source)
  for (const [name, path] of paths) checkLocalFile(validator, name, path)
  if (paths.length === 0)
    validator.required('', 'specify at least one of credentialBundlePath, keyPath, and certificateChainPath')
}

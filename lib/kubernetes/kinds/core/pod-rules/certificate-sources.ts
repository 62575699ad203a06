// Validates the `clusterTrustBundle` and `podCertificate` sources of a projected volume.

import type { LabelSelector } from '../../../object/index.js'
import { bundleNameFaults, checkSigner, checkUserAnnotations, lifeSecondsMaxOf, lifeSecondsMin } from '../../certificates/signer.js'
import { type Faults, inOrder } from '../../faults.js'
import type { ProjectedSource } from '../pod-spec.js'
import { checkLocalFile } from './paths.js'

type Sources = Required<ProjectedSource>

export function checkTrustBundle(faults: Faults, bundle: Sources['clusterTrustBundle']): void {
  const { name, signerName, labelSelector, optional = null, path = '' } = bundle
  const shown = labelSelector === undefined ? null : inGoOrder(labelSelector)
  if (name !== undefined && signerName !== undefined) {
    // Upstream's error message prints its internal type, with Go field names.
    const internal = { Name: name, SignerName: signerName, LabelSelector: shown, Optional: optional, Path: path, User: null }
    faults.invalid('', internal, 'only one of name and signerName may be used')
  } else if (name !== undefined) {
    if (name === '') faults.required('name', 'must be a valid object name')
    const signer = name.split(':').slice(0, -1).join('/')
    for (const fault of bundleNameFaults(name, false, signer)) faults.invalid('name', name, `not a valid clustertrustbundlename: ${fault}`)
    if (shown !== null) faults.invalid('labelSelector', shown, 'labelSelector must be unset if name is specified')
  } else if (signerName !== undefined) {
    if (signerName === '') faults.required('signerName', 'must be a valid signer name')
    checkSigner(faults, 'signerName', signerName)
    faults.labelSelector('labelSelector', labelSelector)
  } else faults.required('', 'either name or signerName must be specified')
  faults.needs('path', path)
  checkLocalFile(faults, 'path', path)
}

const inGoOrder = ({ matchLabels, ...others }: LabelSelector): object => ({
  ...(matchLabels && { matchLabels: inOrder(matchLabels) }),
  ...others
})

const keyTypes = ['RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519']
const pathFields = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const

export const certificatePaths = (source: Sources['podCertificate']): (readonly [field: string, path: string])[] =>
  pathFields.flatMap(name => (source[name] ? [[name, source[name]] as const] : []))

export function checkPodCertificate(faults: Faults, source: Sources['podCertificate']): void {
  const { signerName = '', keyType = '', maxExpirationSeconds: seconds = lifeSecondsMin } = source
  checkSigner(faults, 'signerName', signerName)
  checkUserAnnotations(faults, 'userAnnotations', source.userAnnotations)
  faults.oneOfGiven('keyType', keyType, keyTypes)
  const max = lifeSecondsMaxOf(signerName)
  const broken = seconds < lifeSecondsMin ? `>= ${lifeSecondsMin}` : seconds > max ? `<= ${max}` : undefined
  if (broken !== undefined) faults.invalid('maxExpirationSeconds', seconds, `if provided, maxExpirationSeconds must be ${broken}`)
  const paths = certificatePaths(source)
  for (const [name, path] of paths) checkLocalFile(faults, name, path)
  if (paths.length === 0) faults.required('', 'specify at least one of credentialBundlePath, keyPath, and certificateChainPath')
}

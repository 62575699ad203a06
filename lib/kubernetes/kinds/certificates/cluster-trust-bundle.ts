// Defines the ClusterTrustBundle kind, which holds CA certificates that any pod may mount.

import { type PemBlock, readPem } from '../../../runtime/std/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, byteLength, column, type FieldError, nameColumn, validateNames } from '../../object/index.js'
import { defineKind } from '../define-kind.js'
import { FieldValidator } from '../field-validator.js'
import type { Kind } from '../kind.js'
import { validateImmutable } from '../validation.js'
import { checkSignerName, validateBundleName } from './signer-validation.js'
import { parseCertificate } from './x509.js'

export interface ClusterTrustBundle extends ApiObject {
  spec: { signerName?: string; trustBundle?: string }
}

const bundleBytesMax = 1024 * 1024

export const clusterTrustBundleKind: Kind<ClusterTrustBundle> = defineKind<ClusterTrustBundle>({
  ...names.clusterTrustBundles,
  gate: 'ClusterTrustBundle',
  allowUnconditionalUpdate: false,
  validateName: (name, isPrefix, { spec }) => validateBundleName(name, isPrefix, spec?.signerName),
  defaults: bundle => {
    bundle.spec ??= {}
  },
  validateNew: validateBundle,
  validateUpdate: (bundle, old) => [
    ...validateNames(bundle.metadata, (name, isPrefix) => validateBundleName(name, isPrefix, bundle.spec.signerName)),
    ...validateBundle(bundle),
    ...validateImmutable('spec.signerName', bundle.spec.signerName ?? '', old.spec.signerName ?? '')
  ],
  selectableFields: ['spec.signerName'],
  fields: ({ spec }) => ({ 'spec.signerName': spec?.signerName ?? '' }),
  columns: [nameColumn, column('SignerName', 'The signer whose certificates it verifies.')],
  cells: ({ metadata, spec }) => [metadata.name ?? '', spec.signerName || '<none>']
})

function validateBundle({ spec: { signerName, trustBundle = '' } }: ClusterTrustBundle): readonly FieldError[] {
  const validator = new FieldValidator('spec')
  if (signerName) checkSignerName(validator, 'signerName', signerName)
  if (byteLength(trustBundle) > bundleBytesMax) validator.tooLong('trustBundle', bundleBytesMax)
  else
    for (const message of validateTrustAnchors(readPem(trustBundle)))
      validator.invalid('trustBundle', '<value omitted>', message)
  return validator.errors
}

function validateTrustAnchors(blocks: readonly PemBlock[]): readonly string[] {
  if (blocks.length === 0) return ['at least one trust anchor must be provided']
  const errors = blocks
    .map(validateTrustAnchor)
    .flatMap((message, index) => (message === undefined ? [] : `entry ${index} ${message}`))
  if (errors.length > 0) return errors
  const indexesByContent = new Map<string, number[]>()
  for (const [index, { bytes }] of blocks.entries()) indexesByContent.getOrInsert(bytes.toBase64(), []).push(index)
  return [...indexesByContent.values()]
    .filter(indexes => indexes.length > 1)
    .map(indexes => `duplicate trust anchor (indices [${indexes.join(' ')}])`)
}

function validateTrustAnchor(block: PemBlock): string | undefined {
  if (block.type !== 'CERTIFICATE') return `has bad block type: ${block.type}`
  if (block.hasHeaders) return 'has PEM block headers'
  const certificate = parseCertificate(block)
  if (certificate === undefined) return 'does not parse as X.509'
  return certificate.isAuthority ? undefined : 'does not have the CA bit set'
}

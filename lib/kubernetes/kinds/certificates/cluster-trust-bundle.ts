// Defines the ClusterTrustBundle kind, which holds CA certificates that any pod may mount.

import { addTo, type Pem, readPem } from '../../../runtime/std/index.js'
import { names } from '../../names/index.js'
import { type ApiObject, byteLength, column, type FieldError, nameColumn, validateNames } from '../../object/index.js'
import { defineKind } from '../definition.js'
import { Faults } from '../faults.js'
import type { Kind } from '../kind.js'
import { immutable } from '../validation.js'
import { parseCertificate } from './certificate.js'
import { bundleNameFaults, checkSigner } from './signer.js'

export interface ClusterTrustBundle extends ApiObject {
  spec: { signerName?: string; trustBundle?: string }
}

const bundleBytesMax = 1024 * 1024

export const clusterTrustBundleKind: Kind<ClusterTrustBundle> = defineKind<ClusterTrustBundle>({
  ...names.clusterTrustBundles,
  gate: 'ClusterTrustBundle',
  allowUnconditionalUpdate: false,
  nameFaults: (name, isPrefix, { spec }) => bundleNameFaults(name, isPrefix, spec?.signerName),
  defaults: bundle => {
    bundle.spec ??= {}
  },
  validateNew: validateBundle,
  validateUpdate: (bundle, old) => [
    ...validateNames(bundle.metadata, (name, isPrefix) => bundleNameFaults(name, isPrefix, bundle.spec.signerName)),
    ...validateBundle(bundle),
    ...immutable('spec.signerName', bundle.spec.signerName ?? '', old.spec.signerName ?? '')
  ],
  selectableFields: ['spec.signerName'],
  fields: ({ spec }) => ({ 'spec.signerName': spec?.signerName ?? '' }),
  columns: [nameColumn, column('SignerName', 'The signer whose certificates it verifies.')],
  cells: ({ metadata, spec }) => [metadata.name ?? '', spec.signerName || '<none>']
})

function validateBundle({ spec: { signerName, trustBundle = '' } }: ClusterTrustBundle): readonly FieldError[] {
  const faults = new Faults('spec')
  if (signerName) checkSigner(faults, 'signerName', signerName)
  if (byteLength(trustBundle) > bundleBytesMax) faults.tooLong('trustBundle', bundleBytesMax)
  else for (const fault of anchorFaults(readPem(trustBundle))) faults.invalid('trustBundle', '<value omitted>', fault)
  return faults.errors
}

function anchorFaults(blocks: readonly Pem[]): readonly string[] {
  if (blocks.length === 0) return ['at least one trust anchor must be provided']
  const faults = blocks.map(anchorFault).flatMap((fault, index) => (fault === undefined ? [] : `entry ${index} ${fault}`))
  if (faults.length > 0) return faults
  const places = new Map<string, number[]>()
  for (const [index, { base64 }] of blocks.entries()) addTo(places, base64, index)
  return [...places.values()].filter(all => all.length > 1).map(all => `duplicate trust anchor (indices [${all.join(' ')}])`)
}

function anchorFault(block: Pem): string | undefined {
  if (block.type !== 'CERTIFICATE') return `has bad block type: ${block.type}`
  if (block.hasHeaders) return 'has PEM block headers'
  const certificate = parseCertificate(block)
  if (certificate === undefined) return 'does not parse as X.509'
  return certificate.isAuthority ? undefined : 'does not have the CA bit set'
}

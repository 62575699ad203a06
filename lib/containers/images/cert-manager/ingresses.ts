// Computes the Certificates that an Ingress requests through its annotations, one for each Secret in its `tls` section.
// This follows cert-manager's pkg/controller/certificate-shim.

import { getOwn } from '../../../runtime/std/index.js'
import type { InformerMetadata } from '../in-cluster-informer.js'
import type { Certificate } from './certificates.js'

export interface Ingress {
  readonly metadata: InformerMetadata
  readonly spec?: { readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[] }
}

const prefix = 'cert-manager.io/'
const specAnnotations = { 'common-name': 'commonName', duration: 'duration', 'renew-before': 'renewBefore' } as const
const privateKeyAnnotations = {
  'private-key-algorithm': 'algorithm',
  'private-key-encoding': 'encoding',
  'private-key-rotation-policy': 'rotationPolicy',
  'private-key-size': 'size'
} as const
const isAddress = (host: string): boolean => /^\d+(\.\d+){3}$/.test(host) || host.includes(':')

/** Returns undefined if the Ingress does not request certificates. */
export function certificatesFor({ metadata, spec }: Ingress): readonly Certificate[] | undefined {
  const annotation = (name: string): string | undefined => getOwn(metadata.annotations, prefix + name)
  const [issuer, clusterIssuer] = [annotation('issuer'), annotation('cluster-issuer')]
  // cert-manager treats it as an error if both annotations are set.
  if ((issuer === undefined) === (clusterIssuer === undefined)) return undefined
  const kind = annotation('issuer-kind') ?? (issuer === undefined ? 'ClusterIssuer' : 'Issuer')
  const issuerRef = {
    name: issuer ?? clusterIssuer ?? '',
    kind,
    group: annotation('issuer-group') ?? 'cert-manager.io'
  }
  const fieldsFrom = (names: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(
      Object.entries(names).flatMap(([name, field]) =>
        annotation(name) === undefined ? [] : [[field, annotation(name) ?? '']]
      )
    )
  const { size, ...key } = fieldsFrom(privateKeyAnnotations)
  const privateKey = { ...key, ...(size !== undefined && { size: Number(size) }) }
  const { name, namespace, uid = '', labels } = metadata
  const owner = {
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    name,
    uid,
    controller: true,
    blockOwnerDeletion: true
  }
  return (spec?.tls ?? []).flatMap(({ hosts = [], secretName = '' }) => {
    if (secretName === '' || hosts.length === 0) return []
    const [dnsNames, ipAddresses] = [hosts.filter(host => !isAddress(host)), hosts.filter(isAddress)]
    return {
      apiVersion: 'cert-manager.io/v1',
      kind: 'Certificate',
      metadata: {
        name: secretName,
        ...(namespace !== undefined && { namespace }),
        ...(labels && { labels }),
        ownerReferences: [owner]
      },
      spec: {
        secretName,
        issuerRef,
        ...(dnsNames.length > 0 && { dnsNames }),
        ...(ipAddresses.length > 0 && { ipAddresses }),
        usages: annotation('usages')?.split(',') ?? ['digital signature', 'key encipherment'],
        ...fieldsFrom(specAnnotations),
        ...(Object.keys(privateKey).length > 0 && { privateKey })
      }
    }
  })
}

export const isOwnedBy = ({ ownerReferences = [] }: InformerMetadata, { uid }: InformerMetadata): boolean =>
  ownerReferences.some(owner => owner.controller === true && owner.uid === uid)

// Computes the Certificates that an Ingress requests through its annotations, one for each Secret in its `tls` section.
// This follows cert-manager's pkg/controller/certificate-shim.

import { getOwn } from '../../../runtime/std/index.js'
import type { OwnMeta } from '../own-objects.js'
import type { Certificate } from './certificates.js'

export interface Ingress {
  readonly metadata: OwnMeta
  readonly spec?: { readonly tls?: readonly { readonly hosts?: readonly string[]; readonly secretName?: string }[] }
}

const prefix = 'cert-manager.io/'
const texts = { 'common-name': 'commonName', duration: 'duration', 'renew-before': 'renewBefore' } as const
const ofKeys = {
  'private-key-algorithm': 'algorithm',
  'private-key-encoding': 'encoding',
  'private-key-rotation-policy': 'rotationPolicy',
  'private-key-size': 'size'
} as const
const isAddress = (host: string): boolean => /^\d+(\.\d+){3}$/.test(host) || host.includes(':')

/** Returns undefined if the Ingress does not request certificates. */
export function certificatesFor({ metadata, spec }: Ingress): readonly Certificate[] | undefined {
  const said = (name: string): string | undefined => getOwn(metadata.annotations, prefix + name)
  const [own, shared] = [said('issuer'), said('cluster-issuer')]
  // cert-manager treats it as an error if both annotations are set.
  if ((own === undefined) === (shared === undefined)) return undefined
  const kind = said('issuer-kind') ?? (own === undefined ? 'ClusterIssuer' : 'Issuer')
  const issuerRef = { name: own ?? shared ?? '', kind, group: said('issuer-group') ?? 'cert-manager.io' }
  const more = (names: Readonly<Record<string, string>>): Record<string, string> =>
    Object.fromEntries(Object.entries(names).flatMap(([name, field]) => (said(name) === undefined ? [] : [[field, said(name) ?? '']])))
  const { size, ...key } = more(ofKeys)
  const privateKey = { ...key, ...(size !== undefined && { size: Number(size) }) }
  const { name, namespace, uid = '', labels } = metadata
  const owner = { apiVersion: 'networking.k8s.io/v1', kind: 'Ingress', name, uid, controller: true, blockOwnerDeletion: true }
  return (spec?.tls ?? []).flatMap(({ hosts = [], secretName = '' }) => {
    if (secretName === '' || hosts.length === 0) return []
    const [dnsNames, ipAddresses] = [hosts.filter(host => !isAddress(host)), hosts.filter(isAddress)]
    return {
      apiVersion: 'cert-manager.io/v1',
      kind: 'Certificate',
      metadata: { name: secretName, ...(namespace !== undefined && { namespace }), ...(labels && { labels }), ownerReferences: [owner] },
      spec: {
        secretName,
        issuerRef,
        ...(dnsNames.length > 0 && { dnsNames }),
        ...(ipAddresses.length > 0 && { ipAddresses }),
        usages: said('usages')?.split(',') ?? ['digital signature', 'key encipherment'],
        ...more(texts),
        ...(Object.keys(privateKey).length > 0 && { privateKey })
      }
    }
  })
}

export const isOwnedBy = ({ ownerReferences = [] }: OwnMeta, { uid }: OwnMeta): boolean =>
  ownerReferences.some(owner => owner.controller === true && owner.uid === uid)

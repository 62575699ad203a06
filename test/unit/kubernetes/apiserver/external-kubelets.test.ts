// Tests which serving certificates an external kubelet gets, and which kubelet versions are accepted.

import t from 'tap'
import {
  isPendingServingCsr,
  recordCsrSourceAddress,
  reviewServingCsr
} from '../../../../lib/kubernetes/apiserver/real-nodes/serving-csr-approval.js'
import { checkKubeletVersionSkew } from '../../../../lib/kubernetes/apiserver/real-nodes/version-skew.js'
import { gatesOf } from '../../../../lib/kubernetes/feature-gates/index.js'
import * as asn1 from '../../../../lib/runtime/asn1/index.js'
import { formatPem } from '../../../../lib/runtime/std/index.js'

const nameWithTag = (tag: number, bytes: Buffer): Buffer => Buffer.of(tag, bytes.length, ...bytes)
const dns = (name: string): Buffer => nameWithTag(0x82, Buffer.from(name))
const ip = (address: string): Buffer => nameWithTag(0x87, Buffer.from(address.split('.').map(Number)))
const ipv6 = (hex: string): Buffer => nameWithTag(0x87, Buffer.from(hex, 'hex'))
const uri = (text: string): Buffer => nameWithTag(0x86, Buffer.from(text))

interface CsrOptions {
  readonly by?: string
  readonly commonNames?: readonly string[]
  readonly usages?: readonly string[]
  /** The names for a second subjectAltName extension. */
  readonly extraHosts?: readonly Buffer[]
}

/** Builds a CSR without a key or a signature, because admission has already checked those. */
function request(
  hosts: readonly Buffer[],
  { by = 'far', commonNames = [`system:node:${by}`], usages = ['server auth'], extraHosts }: CsrOptions
): any {
  const name = (type: string, utf8String: string) => {
    const value = new asn1.AttributeValue({ utf8String })
    return new asn1.RelativeDistinguishedName([new asn1.AttributeTypeAndValue({ type, value })])
  }
  const subject = new asn1.Name([name('2.5.4.10', 'system:nodes'), ...commonNames.map(text => name('2.5.4.3', text))])
  const extensions = [hosts, ...(extraHosts ? [extraHosts] : [])].map(all => {
    const extnValue = new asn1.OctetString(nameWithTag(0x30, Buffer.concat(all)))
    return new asn1.Extension({ extnID: asn1.id_ce_subjectAltName, extnValue })
  })
  const values = [asn1.encodeDer(new asn1.Extensions(extensions)).buffer]
  const attributes = new asn1.Attributes([new asn1.Attribute({ type: '1.2.840.113549.1.9.14', values })])
  const algorithm = new asn1.AlgorithmIdentifier({ algorithm: '1.3.101.112' })
  const subjectPKInfo = new asn1.SubjectPublicKeyInfo({ algorithm })
  const certificationRequestInfo = new asn1.CertificationRequestInfo({ subject, subjectPKInfo, attributes })
  const bytes = asn1.encodeDer(
    new asn1.CertificationRequest({ certificationRequestInfo, signatureAlgorithm: algorithm })
  )
  return {
    metadata: {},
    spec: {
      signerName: 'kubernetes.io/kubelet-serving',
      username: `system:node:${by}`,
      usages,
      request: btoa(formatPem({ type: 'CERTIFICATE REQUEST', bytes }))
    }
  }
}

const node = (name: string, ...addresses: string[]): any => ({
  metadata: { name },
  status: { addresses: addresses.map(address => ({ address })) }
})
const service = (name: string, spec = {}): any => ({ metadata: { name, namespace: 'shop' }, spec })
// The node "far" lists every address that it requests below, except 192.0.2.9.
const claimedAddresses = [
  '192.0.2.2',
  '2001:db8:0::2',
  '192.0.2.1',
  '192.0.2.3',
  '192.0.2.4',
  '10.96.0.1',
  '10.244.3.3',
  '127.0.0.1'
]
const reservedNames = ['kubernetes', 'kubelet', 'web.shop', 'web.shop.svc', 'new.shop.svc.cluster.local']
const cluster = {
  nodes: [
    node('far', ...claimedAddresses),
    node('other', '192.0.2.3'),
    node('web'),
    ...reservedNames.map(name => node(name))
  ],
  services: [service('web'), service('edge', { externalIPs: ['192.0.2.4'] })],
  apiAddresses: ['192.0.2.1'],
  ranges: ['10.96.0.0/16', '10.192.0.0/10']
}

const requests: readonly (readonly [what: string, hosts: readonly Buffer[], verdict: RegExp, asked?: CsrOptions])[] = [
  [
    "a node's own name and addresses are approved",
    [dns('far'), ip('192.0.2.2'), ipv6('20010db8000000000000000000000002')],
    /^approve/
  ],
  [
    'the subject of another node is denied',
    [dns('far')],
    /^deny .*CN=system:node:far/,
    { commonNames: ['system:node:other'] }
  ],
  [
    'a second common name is denied',
    [ip('192.0.2.2')],
    /^deny .*subject/,
    { commonNames: ['kubernetes', 'system:node:far'] }
  ],
  ['the client auth usage is denied', [dns('far')], /^deny .*client auth/, { usages: ['server auth', 'client auth'] }],
  ['a request without names is denied', [], /^deny .*nothing else/],
  ['a name in constructed form is denied', [nameWithTag(0xa2, nameWithTag(22, Buffer.from('far')))], /^deny/],
  ['a URI is denied', [dns('far'), uri('spiffe://far')], /^deny .*nothing else/],
  [
    'a reserved name in a second extension is denied',
    [dns('far')],
    /^deny kubernetes is/,
    { extraHosts: [dns('kubernetes')] }
  ],
  ['the name of another node is denied', [dns('OTHER')], /^deny .*another node/],
  ["a name reserved for kabuki's nodes is denied", [dns('worker-9')], /^deny .*kabuki's own/, { by: 'worker-9' }],
  ...reservedNames.map(
    by => [`a node called ${by} is denied`, [dns(by)], /^deny .*of the API, of a Service/, { by }] as const
  ),
  ["the API's address is denied", [dns('far'), ip('192.0.2.1')], /^deny .*of the API/],
  ["the API's address in IPv4-mapped form is denied", [ipv6('00000000000000000000ffffc0000201')], /^deny .*of the API/],
  ["another node's address is denied", [ip('192.0.2.3')], /^deny .*the node other/],
  ["a Service's address is denied", [ip('10.96.0.1')], /^deny .*10\.96\.0\.0\/16/],
  ["a pod's address is denied", [ip('10.244.3.3')], /^deny .*10\.192\.0\.0\/10/],
  ['a loopback address is denied', [ip('127.0.0.1')], /^deny/],
  ['a forbidden name is denied even beside an unverified one', [dns('far.example'), dns('localhost')], /^deny/],
  ['a wildcard stays pending', [dns('*.example')], /^wait .*not the node's name/],
  ['an address that the Node does not list stays pending', [ip('192.0.2.9')], /^wait .*not among/],
  ["a Service's external IP stays pending", [ip('192.0.2.4')], /^wait .*shop\/edge/],
  ['a node with the name of a Service stays pending', [dns('web')], /^wait a Service/, { by: 'web' }],
  ['a request without a Node object stays pending', [dns('late')], /^wait there is no Node/, { by: 'late' }]
]

t.test("a kubelet's serving certificate is approved only for its own name and addresses", async t => {
  for (const [title, hosts, verdict, options = {}] of requests)
    t.match(Object.values(reviewServingCsr(request(hosts, options), cluster)).join(' '), verdict, title)
})

t.test('only a node’s undecided request for a serving certificate is reviewed', async t => {
  const spec = { signerName: 'kubernetes.io/kubelet-serving', username: 'system:node:far', groups: ['system:nodes'] }
  const isPending = (changes, status?): boolean => isPendingServingCsr({ spec: { ...spec, ...changes }, status } as any)
  t.ok(isPending({}))
  t.notOk(isPending({ signerName: 'kubernetes.io/kube-apiserver-client' }))
  t.notOk(isPending({ username: 'jane' }))
  t.notOk(isPending({ groups: ['system:authenticated'] }))
  t.notOk(isPending({}, { conditions: [{ type: 'Denied' }] }))
})

t.test("a kubelet's CSR for the API server's address is approved only if it was sent from that address", async t => {
  const verdictOf = (address: string, source?: string): string => {
    const csr = { ...request([ip(address)], {}), metadata: { annotations: { 'kabuki.dev/requested-from': address } } }
    recordCsrSourceAddress(csr, source)
    return reviewServingCsr(csr, cluster).is
  }
  t.equal(verdictOf('192.0.2.1', '192.0.2.1'), 'approve')
  for (const source of ['192.0.2.2', '127.0.0.1', undefined])
    t.equal(verdictOf('192.0.2.1', source), 'deny', `a request from ${source} is denied`)
  for (const address of ['127.0.0.1', '192.0.2.3', '10.96.0.1']) t.equal(verdictOf(address, address), 'deny', address)
})

t.test('a kubelet may be up to three minor versions older than the server, but not newer', async t => {
  t.match(checkKubeletVersionSkew('v1.33.0', gatesOf({ kubernetesVersion: '1.37' })), /1\.34 to 1\.37$/)
  for (const version of ['v1.34.3', 'v1.31.0-eks-1', ''])
    t.equal(checkKubeletVersionSkew(version, gatesOf()), undefined, version)
  for (const version of ['v1.35.0-alpha.1', 'v1.30.14', 'v2.34.0', 'v1.3.4'])
    t.match(checkKubeletVersionSkew(version, gatesOf()), /1\.31 to 1\.34$/, version)
})

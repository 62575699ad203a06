// Tests several small controllers: ServiceCIDR deletion, bootstrap token signing, cleanup of certificate requests, the
// pod CIDRs and TTLs of nodes, and topology hints.

import { createHmac } from 'node:crypto'
import t from 'tap'
import { withSignatures } from '../../../../../lib/kubernetes/controllers/bootstrap/bootstrap-signer.js'
import {
  detachedSignature,
  parseSigningToken,
  tokenExpiresAtMs
} from '../../../../../lib/kubernetes/controllers/bootstrap/bootstrap-token.js'
import { cleanupTimeMs } from '../../../../../lib/kubernetes/controllers/certificates/cleaner.js'
import {
  assignZones,
  cpuSharesByZone,
  wantsZoneHints
} from '../../../../../lib/kubernetes/controllers/endpoints/zone-hints.js'
import { findFreePodCidr } from '../../../../../lib/kubernetes/controllers/nodes/node-ipam.js'
import { nextTtl } from '../../../../../lib/kubernetes/controllers/nodes/node-ttl.js'
import { canDeleteServiceCidr } from '../../../../../lib/kubernetes/controllers/services/can-delete-service-cidr.js'
import type {
  CertificateSigningRequest,
  Endpoint,
  IPAddress,
  Node,
  Secret,
  ServiceCIDR
} from '../../../../../lib/kubernetes/kinds/index.js'

t.test('a ServiceCIDR can be deleted only when no allocated address depends on it', async t => {
  const range = (name: string, ...cidrs: string[]): ServiceCIDR => ({
    apiVersion: '',
    kind: '',
    metadata: { name },
    spec: { cidrs }
  })
  const address = (name: string, manager = 'ipallocator.k8s.io'): IPAddress => {
    const labels = { 'ipaddress.kubernetes.io/managed-by': manager }
    return { apiVersion: '', kind: '', metadata: { name, labels }, spec: {} }
  }
  const defaultRange = range('own', '10.1.0.0/16')
  const table: [string, others: ServiceCIDR[], addresses: IPAddress[], may: boolean, of?: ServiceCIDR][] = [
    ['no address is in the range', [], [address('10.2.0.1'), address('fd00::1')], true],
    ['an allocated address is in the range', [], [address('10.1.0.1')], false],
    ['the address has another manager', [], [address('10.1.0.1', 'me')], true],
    ['a larger range also contains the address', [range('all', '10.0.0.0/8')], [address('10.1.0.1')], true],
    ['an identical range exists', [range('twin', '10.1.0.0/16')], [address('10.1.0.1')], true],
    ['a smaller range contains all addresses', [range('part', '10.1.1.0/24')], [address('10.1.1.1')], true],
    [
      'a smaller range contains only some addresses',
      [range('part', '10.1.1.0/24')],
      [address('10.1.1.1'), address('10.1.2.1')],
      false
    ],
    [
      'a dual-stack range is still needed for an IPv6 address',
      [range('all', '10.0.0.0/8')],
      [address('fd00::1')],
      false,
      range('own', '10.1.0.0/16', 'fd00::/112')
    ]
  ]
  for (const [name, others, addresses, isDeletable, deletedRange = defaultRange] of table)
    t.equal(canDeleteServiceCidr(deletedRange, [deletedRange, ...others], addresses), isDeletable, name)
})

t.test('only valid bootstrap tokens sign the cluster-info kubeconfig', async t => {
  const nowMs = Date.parse('2026-01-01T00:00:00Z')
  const secret = (data: Record<string, string>, name = 'bootstrap-token-abcdef'): Secret => {
    const all = { 'token-id': 'abcdef', 'token-secret': '0123456789abcdef', 'usage-bootstrap-signing': 'true', ...data }
    const encoded = Object.fromEntries(Object.entries(all).map(([key, value]) => [key, btoa(value)]))
    return { apiVersion: 'v1', kind: 'Secret', metadata: { name }, data: encoded }
  }
  const table: [string, Secret, signs: boolean][] = [
    ['a valid token signs', secret({}), true],
    ['a token that has not expired signs', secret({ expiration: '2026-01-01T00:00:01Z' }), true],
    ['an expired token does not sign', secret({ expiration: '2026-01-01T00:00:00Z' }), false],
    ['a token with a malformed expiration does not sign', secret({ expiration: 'soon' }), false],
    ['a token that is not enabled for signing does not sign', secret({ 'usage-bootstrap-signing': 'false' }), false],
    ['a token whose Secret has the wrong name does not sign', secret({}, 'bootstrap-token-others'), false],
    ['a token with an empty token-secret does not sign', secret({ 'token-secret': '' }), false]
  ]
  for (const [name, item, signs] of table) t.equal(parseSigningToken(item, nowMs) !== undefined, signs, name)
  t.equal(tokenExpiresAtMs(secret({})), Number.POSITIVE_INFINITY)
  const [header = '', content, signature] = detachedSignature('hällo', {
    id: 'abcdef',
    secret: '0123456789abcdef'
  }).split('.')
  t.equal(Buffer.from(header, 'base64url').toString(), '{"alg":"HS256","kid":"abcdef"}')
  t.equal(content, '')
  const text = `${header}.${Buffer.from('hällo').toString('base64url')}`
  t.equal(
    signature,
    createHmac('sha256', '0123456789abcdef').update(text).digest('base64url'),
    'the signature is a standard HMAC-SHA256'
  )
  t.strictSame(
    withSignatures({ 'jws-kubeconfig-old': 'x', kubeconfig: 'k' }, [], nowMs),
    { kubeconfig: 'k' },
    'the signature of a deleted token is removed'
  )
  t.strictSame(Object.keys(withSignatures({ kubeconfig: 'k' }, [secret({})], nowMs)), [
    'kubeconfig',
    'jws-kubeconfig-abcdef'
  ])
  t.strictSame(withSignatures({}, [secret({})], nowMs), {}, 'no signature is added without a kubeconfig')
})

t.test('old CertificateSigningRequests are cleaned up according to their state', async t => {
  const timestampAt = (seconds: number): string => new Date(seconds * 1000).toISOString()
  const table: [string, conditions: string[], certificate: string | undefined, cleanedAtSeconds: number][] = [
    ['a pending request', [], undefined, 86_400],
    ['an issued request', ['Approved'], 'c', 3_700],
    ['an approved request without a certificate', ['Approved'], undefined, Number.POSITIVE_INFINITY],
    ['a denied request', ['Denied'], undefined, 3_700],
    ['a failed request', ['Approved', 'Failed'], undefined, 3_700]
  ]
  for (const [name, types, certificate, seconds] of table) {
    const conditions = types.map(type => ({ type, status: 'True', lastUpdateTime: timestampAt(100) }))
    const status = { conditions, ...(certificate === undefined ? {} : { certificate }) }
    const request = { metadata: { creationTimestamp: timestampAt(0) }, status } as unknown as CertificateSigningRequest
    t.equal(cleanupTimeMs(request), seconds * 1000, name)
    t.equal(cleanupTimeMs(request, true), Math.min(seconds, 86_500) * 1000, `${name}, since 1.35`)
  }
})

t.test('nodes get a free pod CIDR, and a TTL that depends on the cluster size', async t => {
  const node = (podCIDR?: string): Node => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {},
    spec: podCIDR === undefined ? {} : { podCIDR }
  })
  t.equal(findFreePodCidr([node(), node('127.5.1.0/24')], 'IPv4'), '10.244.0.0/24')
  t.equal(
    findFreePodCidr([node('10.244.0.0/24'), node('10.244.2.0/24')], 'IPv4'),
    '10.244.1.0/24',
    'the lowest free range is allocated'
  )
  t.equal(
    findFreePodCidr(
      Array.from({ length: 256 }, (_, index) => node(`10.244.${index}.0/24`)),
      'IPv4'
    ),
    undefined,
    'no range is left after 256 allocations'
  )
  t.equal(findFreePodCidr([node('10.244.0.0/24'), node('fd00:10:245::/64')], 'IPv6'), 'fd00:10:245:1::/64')
  const ttl: [seconds: number, nodes: number, next: number][] = [
    [0, 100, 0],
    [0, 101, 15],
    [15, 95, 15],
    [15, 89, 0],
    [0, 5000, 300],
    [300, 3, 0]
  ]
  for (const [seconds, nodes, next] of ttl)
    t.equal(nextTtl(seconds, nodes), next, `the next TTL for ${nodes} nodes and a current TTL of ${seconds} s`)
})

t.test('topology hints distribute endpoints across zones in proportion to CPU', async t => {
  const node = (zone: string, cpu: string, extraLabels: object = {}): Node => ({
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { labels: { ...(zone !== '' && { 'topology.kubernetes.io/zone': zone }), ...extraLabels } },
    status: { allocatable: { cpu }, conditions: [{ type: 'Ready', status: 'True' }] }
  })
  const endpoints = (zones: string): Endpoint[] =>
    [...zones].map((zone, index) => ({
      addresses: [`a${index}`],
      conditions: { ready: true },
      ...(zone !== '-' && { zone })
    }))
  const twoEqualZones = [node('a', '2'), node('b', '2')]
  const threeEqualZones = [node('a', '2'), node('b', '2'), node('c', '2')]
  const table: [string, Node[], endpoints: string, hints: string | RegExp][] = [
    ['balanced endpoints stay in their own zones', twoEqualZones, 'ab', 'ab'],
    ['surplus endpoints are assigned to another zone', twoEqualZones, 'aaaa', 'bbaa'],
    [
      'three endpoints cannot be balanced across two zones',
      twoEqualZones,
      'aab',
      /without exceeding overload threshold/
    ],
    ['a surplus of half an endpoint is not moved', twoEqualZones, 'aaaabbb', 'aaaabbb'],
    ['a zone with more CPU gets more endpoints', [node('a', '6'), node('b', '2')], 'aabb', 'aaab'],
    ['a zone without endpoints gets some from other zones', threeEqualZones, 'aaabbb', 'caacbb'],
    [
      'there are no hints with fewer endpoints than zones',
      threeEqualZones,
      'ab',
      /Insufficient number of endpoints \(2 endpoints, 3 zones\)/
    ],
    [
      'two endpoints cannot be split nine to one',
      [node('a', '9'), node('b', '1')],
      'aa',
      /without exceeding overload threshold/
    ],
    ['there are no hints with a single zone', [node('a', '2')], 'aa', /Insufficient Node information/],
    ['a node without a zone', [...twoEqualZones, node('', '2')], 'ab', /Insufficient Node information/],
    [
      'control plane nodes are ignored',
      [...twoEqualZones, node('', '2', { 'node-role.kubernetes.io/control-plane': '' })],
      'ab',
      'ab'
    ],
    ['an endpoint without a zone', twoEqualZones, 'aa-b', /do not have a zone/]
  ]
  for (const [name, nodes, zones, expected] of table) {
    const all = endpoints(zones)
    const result = assignZones(all, cpuSharesByZone(nodes))
    if ('fault' in result) t.match(result.fault, expected, name)
    else t.equal(all.map(item => result.zones.get(item)).join(''), expected, name)
  }
  t.equal(wantsZoneHints({ 'service.kubernetes.io/topology-mode': 'Auto' }), true)
  t.equal(wantsZoneHints({ 'service.kubernetes.io/topology-mode': 'Disabled' }), false)
  const both = {
    'service.kubernetes.io/topology-aware-hints': 'Disabled',
    'service.kubernetes.io/topology-mode': 'Auto'
  }
  t.equal(wantsZoneHints(both), false, 'the older annotation takes precedence')
})

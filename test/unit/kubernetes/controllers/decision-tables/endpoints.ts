// Tests which endpoints a Service gets, how they are distributed over EndpointSlices, and which topology hints they
// carry.

import t from 'tap'
import {
  desiredEndpoints,
  planSlices,
  portsOf
} from '../../../../../lib/kubernetes/controllers/endpoints/endpoint-plan.js'
import { endpointSubsets } from '../../../../../lib/kubernetes/controllers/endpoints/endpoint-subsets.js'
import type { EndpointSlice, Node, Pod, Service } from '../../../../../lib/kubernetes/kinds/index.js'
import { pod } from './fixture-objects.js'

const service = (extra: Partial<Service['spec']> = {}): Service => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'web', namespace: 'default', uid: 'uid-svc' },
  spec: {
    selector: { app: 'web' },
    ports: [{ name: 'http', port: 80, targetPort: 8080 }],
    clusterIP: '127.1.2.3',
    ...extra
  }
})
const inZone = (zone?: string) => (): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name: 'n1', labels: zone === undefined ? {} : { 'topology.kubernetes.io/zone': zone } }
})

t.test('endpoints take their addresses, ports and conditions from the pods', async t => {
  const pods = [
    pod('ready', { ready: 1, ip: '127.0.0.1' }),
    pod('unready', { ip: '127.0.0.2' }),
    pod('leaving', { ready: 1, ip: '127.0.0.3', deleted: true }),
    pod('over', { phase: 'Succeeded', ip: '127.0.0.4' }),
    pod('addressless', { ready: 1 }),
    pod('six', { ready: 1, ip: 'fd00::1' })
  ]
  const [group] = desiredEndpoints(service(), pods, inZone(), 'IPv4')
  const table = Object.fromEntries(
    (group?.endpoints ?? []).map(({ targetRef, conditions }) => [targetRef?.name, conditions])
  )
  t.strictSame(table, {
    ready: { ready: true, serving: true, terminating: false },
    unready: { ready: false, serving: false, terminating: false },
    leaving: { ready: false, serving: true, terminating: true }
  })
  t.strictSame(group?.ports, [{ name: 'http', port: 8080, protocol: 'TCP' }])
  const all = desiredEndpoints(service({ publishNotReadyAddresses: true }), pods, inZone(), 'IPv4')[0]?.endpoints
  t.ok(all?.every(({ conditions }) => conditions?.ready === true))
  t.hasStrict(desiredEndpoints(service(), pods, inZone(), 'IPv6')[0]?.endpoints, [{ addresses: ['fd00::1'] }])
  const namedPortService = service({ ports: [{ port: 80, targetPort: 'web' }] })
  const podWithPort = (port: number) => ({
    ...pod('p', { ready: 1, ip: '127.0.0.9' }),
    spec: { containers: [{ name: 'c', image: 'i', ports: [{ name: 'web', containerPort: port }] }] }
  })
  t.strictSame(portsOf(namedPortService, podWithPort(81)), [{ name: '', port: 81, protocol: 'TCP' }])
  t.strictSame(portsOf(namedPortService, pod('p')), [])
  t.equal(
    desiredEndpoints(
      namedPortService,
      [podWithPort(81), podWithPort(82), pod('p', { ip: '127.0.0.8' })],
      inZone(),
      'IPv4'
    ).length,
    3,
    'there is a group for each set of ports, and one for pods without the named port'
  )
  const findNoNode = (): undefined => undefined
  t.strictSame(desiredEndpoints(service(), pods, findNoNode, 'IPv4'), [], 'pods on a missing node are excluded')
  t.equal(
    desiredEndpoints(service({ publishNotReadyAddresses: true }), pods, findNoNode, 'IPv4')[0]?.endpoints.length,
    3
  )
  const { subsets } = endpointSubsets(service(), pods)
  t.hasStrict(subsets, [
    {
      addresses: [{ ip: '127.0.0.1' }],
      notReadyAddresses: [{ ip: '127.0.0.2' }],
      ports: [{ name: 'http', port: 8080, protocol: 'TCP' }]
    }
  ])
  t.equal(subsets[0]?.addresses?.length, 1, 'a terminating pod is not listed as an address')
  const twoPortService = service({
    ports: [
      { name: 'http', port: 80, targetPort: 'web' },
      { name: 'metrics', port: 90 }
    ]
  })
  const mixed = [podWithPort(81), { ...pod('q', { ready: 1, ip: '127.0.0.8' }), spec: podWithPort(82).spec }]
  t.strictSame(
    endpointSubsets(twoPortService, mixed).subsets.map(({ ports = [], addresses = [], notReadyAddresses = [] }) => [
      ports.map(({ port }) => port),
      [...addresses, ...notReadyAddresses].map(({ ip }) => ip)
    ]),
    [
      [[81], ['127.0.0.9']],
      [[82], ['127.0.0.8']],
      [[90], ['127.0.0.8', '127.0.0.9']]
    ],
    'ports share a subset only if they have the same addresses'
  )
  t.strictSame(
    endpointSubsets(service({ ports: [], clusterIP: 'None' }), pods).subsets.length,
    1,
    'a headless service needs no ports'
  )
  const many = Array.from({ length: 1200 }, (_, at) =>
    pod(`p${at}`, { ip: `127.1.${at >> 8}.${at & 255}`, ...(at % 2 ? { ready: 1 } : {}) })
  )
  const limited = endpointSubsets(service(), many)
  t.strictSame(
    [limited.truncated, limited.subsets[0]?.addresses?.length, limited.subsets[0]?.notReadyAddresses?.length],
    [true, 600, 400],
    'truncation keeps the ready addresses first'
  )
})

t.test('trafficDistribution sets zone and node hints on ready endpoints', async t => {
  const zone = { forZones: [{ name: 'a' }] }
  const forNodes = [{ name: 'n1' }]
  const table: [distribution: string | undefined, zone: string | undefined, hints: object | undefined][] = [
    [undefined, 'a', undefined],
    ['Somewhere', 'a', undefined],
    ['PreferClose', 'a', zone],
    ['PreferClose', undefined, undefined],
    ['PreferClose', '', undefined],
    ['PreferSameZone', 'a', zone],
    ['PreferSameNode', 'a', { ...zone, forNodes }],
    ['PreferSameNode', undefined, { forNodes }]
  ]
  const pods = [pod('ready', { ready: 1, ip: '127.0.0.1' }), pod('unready', { ip: '127.0.0.2' })]
  for (const [distribution, at, hints] of table) {
    const distributedService = service(distribution === undefined ? {} : { trafficDistribution: distribution })
    const [group] = desiredEndpoints(distributedService, pods, inZone(at), 'IPv4')
    t.strictSame(
      group?.endpoints.map(endpoint => endpoint.hints),
      [hints, undefined],
      `the hints for ${distribution} in zone ${at}`
    )
  }
  const annotated = service({ trafficDistribution: 'PreferClose' })
  annotated.metadata.annotations = { 'service.kubernetes.io/topology-mode': 'Auto' }
  t.equal(
    desiredEndpoints(annotated, pods, inZone('a'), 'IPv4')[0]?.endpoints[0]?.hints,
    undefined,
    'the topology-mode annotation takes precedence over trafficDistribution'
  )
})

const slice = (name: string, endpoints: EndpointSlice['endpoints']): EndpointSlice => ({
  apiVersion: 'discovery.k8s.io/v1',
  kind: 'EndpointSlice',
  metadata: { name, namespace: 'default' },
  addressType: 'IPv4',
  ports: [{ name: 'http', port: 8080, protocol: 'TCP' }],
  endpoints
})

t.test('EndpointSlices are created, updated and deleted with few writes', async t => {
  const podRange = (from: number, to: number): Pod[] =>
    Array.from({ length: to - from }, (_, i) =>
      pod(`p${String(from + i).padStart(3, '0')}`, { ready: 1, ip: `127.0.1.${from + i}` })
    )
  const desired = (pods: Pod[]) => desiredEndpoints(service(), pods, inZone(), 'IPv4')
  const endpoints = (pods: Pod[]) => [...(desired(pods)[0]?.endpoints ?? [])]
  const sizes = (plan: ReturnType<typeof planSlices>) => [
    plan.create.map(item => item.endpoints.length),
    plan.update.map(item => [item.metadata.name, item.endpoints.length]),
    plan.remove.map(item => item.metadata.name)
  ]
  t.strictSame(sizes(planSlices(desired(podRange(0, 250)), [], 100)), [[100, 100, 50], [], []])
  const full = slice('full', endpoints(podRange(0, 100)))
  const half = slice('half', endpoints(podRange(100, 150)))
  t.strictSame(
    sizes(planSlices(desired(podRange(0, 150)), [full, half], 100)),
    [[], [], []],
    'up-to-date slices are not written'
  )
  t.strictSame(sizes(planSlices(desired(podRange(0, 160)), [full, half], 100)), [[], [['half', 60]], []])
  t.strictSame(
    sizes(planSlices(desired(podRange(5, 155)), [full, half], 100)),
    [[], [['full', 100]], []],
    'new endpoints go into a slice that needs an update anyway'
  )
  t.strictSame(sizes(planSlices(desired(podRange(0, 100)), [full, half], 100)), [[], [], ['half']])
  t.strictSame(
    sizes(planSlices([], [full], 100)),
    [[], [['full', 0]], []],
    'a Service without endpoints keeps one empty slice'
  )
  const placeholder = { ...slice('none', []), ports: [] }
  t.strictSame(sizes(planSlices([], [placeholder], 100)), [[], [], []])
})

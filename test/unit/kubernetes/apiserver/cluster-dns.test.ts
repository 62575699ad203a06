// Tests when the built-in DNS server is an endpoint of `kube-dns`, and when a user's server replaces it.

import t from 'tap'
import { planClusterDns, planDnsReadiness } from '../../../../lib/kubernetes/apiserver/bootstrap/cluster-dns-plan.js'

const server = { address: '10.208.0.5', member: 0, advertised: '192.0.2.1' }
const setBy = (manager: string, field: string) => ({ managedFields: [{ manager, fieldsV1: { [`f:${field}`]: {} } }] })
const service = (spec = {}, metadata = {}): any => ({ metadata: { name: 'kube-dns', ...metadata }, spec })
const slice = (name: string, metadata = {}) => ({
  metadata: { name, ...metadata },
  endpoints: [{ addresses: ['10.208.1.1'] }]
})
const plan = (service: any, ...slices: any[]) => planClusterDns({ service, endpoints: undefined, slices }, server)
const builtInSlice: any = plan(service())[0]?.[2]
const marked = { annotations: { 'kabuki.dev/dns-replaced': 'true' } }

t.test('planClusterDns plans the expected writes for each state of the Service and its slices', async t => {
  const selected = slice('kube-dns-x', {
    labels: { 'endpointslice.kubernetes.io/managed-by': 'endpointslice-controller.k8s.io' }
  })
  const local = (manager: string) =>
    service({ internalTrafficPolicy: 'Local' }, setBy(manager, 'internalTrafficPolicy'))
  const selector = { app: 'dns' }
  for (const [title, writes, expected] of [
    ['a new cluster gets the built-in slice', plan(service()), 'POST 10.208.0.5'],
    ['an up-to-date cluster needs no writes', plan(service(), builtInSlice, slice('kube-dns-m1')), ''],
    ['nothing is written without the Service', plan(undefined), ''],
    [
      'data from an earlier release is migrated',
      plan(local('kube-apiserver'), slice('kube-dns')),
      'PUT Service, PUT 10.208.0.5'
    ],
    ['a traffic policy set by the user is preserved', plan(local('kubectl'), builtInSlice), ''],
    ['a selector empties the built-in slice', plan(service({ selector }), builtInSlice), 'PUT Service, PUT empty'],
    [
      'a deleted built-in slice is not recreated while there is a selector',
      plan(service({ selector }, marked), selected),
      ''
    ],
    [
      "a user's slice empties the built-in slice",
      plan(service(), builtInSlice, slice('mine')),
      'PUT Service, PUT empty'
    ],
    [
      'a built-in slice that the user edited is left unchanged',
      plan(service({}, marked), slice('kube-dns', setBy('kubectl', 'endpoints'))),
      ''
    ],
    [
      'removing the selector restores the built-in server',
      plan(service({}, marked), selected),
      'PUT Service, POST 10.208.0.5, DELETE kube-dns-x'
    ]
  ] as const) {
    const textOf = ({ endpoints }: any): string =>
      endpoints === undefined ? 'Service' : (endpoints[0]?.addresses[0] ?? 'empty')
    t.equal(
      writes.map(([method, path, body]) => `${method} ${body ? textOf(body) : path.split('/').at(-1)}`).join(', '),
      expected,
      title
    )
  }
})

t.test('the endpoint of a built-in DNS server is marked not ready when its process has no lease', async t => {
  t.strictSame(planDnsReadiness([builtInSlice], [server.advertised]), [])
  t.hasStrict(planDnsReadiness([builtInSlice], ['192.0.2.2'])[0]?.[2], {
    endpoints: [{ conditions: { ready: false } }]
  })
})

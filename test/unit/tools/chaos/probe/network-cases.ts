// Calls that must give the same result in the simulator, with stand-ins and with real containers. The cluster has two
// nodes.

import {
  awaitResult,
  ExperimentApiClient,
  install,
  readProbeFlag,
  sleep
} from '../../../../../lib/tools/chaos/experiment/index.js'

const object = (apiVersion, kind, name, spec, namespace = 'default') => ({
  apiVersion,
  kind,
  metadata: { name, namespace },
  spec
})
const service = (name, app, spec = {}) =>
  object('v1', 'Service', name, { selector: { app }, ports: [{ port: 80 }], ...spec })
const policy = (app, spec) =>
  object('networking.k8s.io/v1', 'NetworkPolicy', app, { podSelector: { matchLabels: { app } }, ...spec })
const route = (path, name) => ({ path, pathType: 'Prefix', backend: { service: { name, port: { number: 80 } } } })

/** A pod stays ready once it has listened, so that no fault changes the endpoints. */
function objectsOf(container) {
  const pod = (name, nodeName, namespace = 'default') => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace, labels: { app: name } },
    spec: {
      nodeName,
      hostname: name,
      subdomain: 'headless',
      terminationGracePeriodSeconds: 1,
      containers: [
        {
          name: 'main',
          ...container,
          readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 1, failureThreshold: 1_000 }
        }
      ]
    }
  })
  return [
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'shop' } },
    ...['web', 'guarded'].map(name => pod(name, 'worker-1')),
    ...['friend', 'walled', 'resolving'].map(name => pod(name, 'worker-2')),
    pod('visitor', 'worker-2', 'shop'),
    service('web', 'web'),
    service('headless', 'web', { clusterIP: 'None' }),
    service('balanced', 'web', { type: 'LoadBalancer' }),
    service('local', 'web', { internalTrafficPolicy: 'Local' }),
    service('empty', 'nothing'),
    service('guarded', 'guarded'),
    policy('guarded', { ingress: [{ from: [{ podSelector: { matchLabels: { app: 'friend' } } }] }] }),
    policy('walled', { policyTypes: ['Egress'] }),
    policy('resolving', { policyTypes: ['Egress'], egress: [{ ports: [{ port: 53, protocol: 'UDP' }] }] }),
    object('networking.k8s.io/v1', 'Ingress', 'front', {
      rules: [{ host: 'shop.example', http: { paths: [route('/', 'web'), route('/empty', 'empty')] } }]
    })
  ]
}

const web = { call: 'service/web' }
const viaIngress = { ...web, via: 'ingress', host: 'shop.example' }
const dnsDown = { action: 'kill', targets: ['dns'], stayDown: true }
const dnsPaused = { action: 'pause', targets: ['dns'] }
const podPartition = { action: 'partition', targets: ['pod/web'] }
const proxyDown = { action: 'kill', targets: ['worker-2/kube-proxy'], stayDown: true }

/** Each has a title, a probe, the result, and sometimes a fault. */
export const networkCases = [
  ['a ClusterIP responds on another node', { ...web, node: 'worker-2' }, 'responded'],
  ['a headless Service responds', { call: 'service/headless' }, 'responded'],
  ['a Service without endpoints refuses', { call: 'service/empty' }, 'refused'],
  ['a load balancer responds', { call: 'service/balanced', via: 'loadBalancer' }, 'responded'],
  [
    'a NodePort responds on a node without a pod',
    { call: 'service/balanced', via: 'nodePort', node: 'worker-2' },
    'responded'
  ],
  ['a local Service responds on the node of its pod', { call: 'service/local', node: 'worker-1' }, 'responded'],
  ['a local Service drops calls on another node', { call: 'service/local', node: 'worker-2' }, 'timed out'],
  ['an Ingress routes its host', viaIngress, 'responded'],
  ['an Ingress does not route another host', { ...viaIngress, host: 'other.example' }, 'no route'],
  ['an Ingress has no backend for an empty Service', { ...viaIngress, call: 'service/empty/empty' }, 'status 503'],
  ['a short name resolves in its namespace', { ...web, from: 'pod/friend', host: 'web' }, 'responded'],
  [
    'a short name does not resolve in another namespace',
    { ...web, from: 'pod/visitor.shop', host: 'web' },
    'no address'
  ],
  [
    'a name with its namespace resolves in another',
    { ...web, from: 'pod/visitor.shop', host: 'web.default' },
    'responded'
  ],
  ['the name of a pod resolves', { call: 'service/headless', from: 'pod/friend', host: 'web.headless' }, 'responded'],
  ['a policy admits the pod that it names', { call: 'service/guarded', from: 'pod/friend' }, 'responded'],
  ['a policy drops the calls of another pod', { call: 'service/guarded', from: 'pod/visitor.shop' }, 'timed out'],
  ['a policy without egress rules blocks DNS', { ...web, from: 'pod/walled' }, 'no DNS'],
  ['a policy that only allows DNS drops the call', { ...web, from: 'pod/resolving' }, 'timed out'],
  ['a name does not resolve while DNS is paused', web, 'no DNS', dnsPaused],
  ['an address works while DNS is down', { ...web, dns: false }, 'responded', dnsDown],
  ['an Ingress works while DNS is down', viaIngress, 'responded', dnsDown],
  ['a call to a partitioned pod times out', { ...web, node: 'worker-2' }, 'timed out', podPartition],
  ['a Service keeps its rules when kube-proxy is down', { ...web, node: 'worker-2' }, 'responded', proxyDown]
]

function classify({ isAnswered, why, failedAt, tookMs }) {
  if (isAnswered) return 'responded'
  if (failedAt === 'lookup') return tookMs === undefined ? 'no address' : 'no DNS'
  if (failedAt === 'connection') return tookMs === undefined ? 'refused' : 'timed out'
  return failedAt === 'route' ? 'no route' : (/status \d+/.exec(why)?.[0] ?? why)
}

/** Rules take a moment to reach every node, so this calls until a result has come twice in a row, or for 15 s. */
function* observe(host, fields, expected) {
  const { call } = readProbeFlag(JSON.stringify(fields))
  const results = []
  for (const deadlineMs = host.nowMs() + 15_000; host.nowMs() < deadlineMs; yield* sleep(host, 100)) {
    results.unshift(classify(yield* awaitResult(host.probe(call))))
    if (results[0] === expected && results[1] === expected) return expected
  }
  return results.find(result => result !== expected)
}

/** `container` serves HTTP on port 80. Returns the title and the result of each case. */
export function* runNetworkCases(host, container) {
  const client = new ExperimentApiClient(host)
  yield* client.discover(true)
  const objects = objectsOf(container)
  yield* install(
    objects.map(each => ({ object: each, file: 'a case', path: '' })),
    { host, client, warnings: [] }
  )
  const isReady = ({ status }) => status.containerStatuses?.[0].ready === true
  for (
    const deadlineMs = host.nowMs() + 120_000;
    !(yield* client.listAll('pods')).every(isReady);
    yield* sleep(host, 200)
  )
    if (host.nowMs() > deadlineMs) throw new Error('the pods did not become ready')
  const results = []
  for (const [title, probe, expected, fault] of networkCases) {
    if (fault !== undefined) yield* awaitResult(host.inject(fault))
    results.push([title, yield* observe(host, probe, expected)])
    if (fault !== undefined) yield* awaitResult(host.inject({ action: 'heal', all: true }))
  }
  return results
}

export const expectedResults = networkCases.map(([title, , expected]) => [title, expected])

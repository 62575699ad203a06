// The default FlowSchemas and PriorityLevelConfigurations that upstream creates at startup (apiserver,
// pkg/apis/flowcontrol/bootstrap/default.go).

import type { ApiObject } from '../../object/index.js'

const apiVersion = 'flowcontrol.apiserver.k8s.io/v1'
/** If an object has this annotation, the server resets its spec to the default, as upstream does. */
const annotations = { 'apf.kubernetes.io/autoupdate-spec': 'true' }

interface LevelRow {
  readonly shares: number
  readonly lendable: number
  /**
   * The number of queues, the hand size and the queue length limit. If this is absent, excess requests are rejected
   * instead of queued.
   */
  readonly queues?: readonly [number, number, number]
}

const levels: Readonly<Record<string, LevelRow>> = {
  'catch-all': { shares: 5, lendable: 0 },
  'global-default': { shares: 20, lendable: 50, queues: [128, 6, 50] },
  'leader-election': { shares: 10, lendable: 0, queues: [16, 4, 50] },
  'node-high': { shares: 40, lendable: 25, queues: [64, 6, 50] },
  system: { shares: 30, lendable: 33, queues: [64, 6, 50] },
  'workload-high': { shares: 40, lendable: 50, queues: [128, 6, 50] },
  'workload-low': { shares: 100, lendable: 90, queues: [128, 6, 50] }
}

function buildLimitedLevel([name, { shares, lendable, queues }]: readonly [string, LevelRow]): ApiObject {
  const [count, handSize, queueLengthLimit] = queues ?? []
  const limitResponse =
    queues === undefined
      ? { type: 'Reject' }
      : { type: 'Queue', queuing: { handSize, queueLengthLimit, queues: count } }
  const limited = { lendablePercent: lendable, limitResponse, nominalConcurrencyShares: shares }
  return level(name, { limited, type: 'Limited' })
}

const level = (name: string, spec: object): ApiObject =>
  ({ apiVersion, kind: 'PriorityLevelConfiguration', metadata: { name, annotations }, spec, status: {} }) as ApiObject

export const defaultPriorityLevels: readonly ApiObject[] = [
  level('exempt', { exempt: { lendablePercent: 0, nominalConcurrencyShares: 0 }, type: 'Exempt' }),
  ...Object.entries(levels).map(buildLimitedLevel)
]

const group = (name: string) => ({ kind: 'Group', group: { name } })
const user = (name: string) => ({ kind: 'User', user: { name } })
const kubeSystemAccounts = { kind: 'ServiceAccount', serviceAccount: { name: '*', namespace: 'kube-system' } }
const allUsers = [group('system:unauthenticated'), group('system:authenticated')]

const all = ['*']
const everyPath = { nonResourceURLs: all, verbs: all }
const everyResource = { apiGroups: all, clusterScope: true, namespaces: all, resources: all, verbs: all }
const matchAllRules = { nonResourceRules: [everyPath], resourceRules: [everyResource] }
const leases = (verbs: readonly string[]) => ({
  apiGroups: ['coordination.k8s.io'],
  namespaces: all,
  resources: ['leases'],
  verbs
})
const nodeRule = {
  apiGroups: [''],
  clusterScope: true,
  namespaces: all,
  resources: ['nodes', 'nodes/status'],
  verbs: all
}
const health = { nonResourceRules: [{ nonResourceURLs: ['/healthz', '/readyz', '/livez'], verbs: ['get'] }] }

type SchemaRow = readonly [
  name: string,
  precedence: number,
  level: string,
  by: string | undefined,
  subjects: readonly object[],
  rules: object
]

const schemas: readonly SchemaRow[] = [
  ['exempt', 1, 'exempt', undefined, [group('system:masters')], matchAllRules],
  ['probes', 2, 'exempt', undefined, allUsers, health],
  [
    'system-leader-election',
    100,
    'leader-election',
    'ByUser',
    [user('system:kube-controller-manager'), user('system:kube-scheduler'), kubeSystemAccounts],
    { resourceRules: [leases(['get', 'create', 'update'])] }
  ],
  ['system-node-high', 400, 'node-high', 'ByUser', [group('system:nodes')], { resourceRules: [nodeRule, leases(all)] }],
  ['system-nodes', 500, 'system', 'ByUser', [group('system:nodes')], matchAllRules],
  [
    'kube-controller-manager',
    800,
    'workload-high',
    'ByNamespace',
    [user('system:kube-controller-manager')],
    matchAllRules
  ],
  ['kube-scheduler', 800, 'workload-high', 'ByNamespace', [user('system:kube-scheduler')], matchAllRules],
  ['kube-system-service-accounts', 900, 'workload-high', 'ByNamespace', [kubeSystemAccounts], matchAllRules],
  ['service-accounts', 9000, 'workload-low', 'ByUser', [group('system:serviceaccounts')], matchAllRules],
  ['global-default', 9900, 'global-default', 'ByUser', allUsers, matchAllRules],
  ['catch-all', 10_000, 'catch-all', 'ByUser', allUsers, matchAllRules]
]

/** `now` becomes the transition time of each schema's Dangling condition. */
export const defaultFlowSchemas = (now: string): readonly ApiObject[] =>
  schemas.map(([name, matchingPrecedence, levelName, distinguisher, subjects, rules]) => {
    const spec = {
      ...(distinguisher === undefined ? {} : { distinguisherMethod: { type: distinguisher } }),
      matchingPrecedence,
      priorityLevelConfiguration: { name: levelName },
      rules: [{ ...rules, subjects }]
    }
    const message = `This FlowSchema references the PriorityLevelConfiguration object named ${JSON.stringify(levelName)} and it exists`
    const conditions = [{ type: 'Dangling', status: 'False', lastTransitionTime: now, reason: 'Found', message }]
    return {
      apiVersion,
      kind: 'FlowSchema',
      metadata: { name, annotations },
      spec,
      status: { conditions }
    } as ApiObject
  })

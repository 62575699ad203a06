// Tests which nodes get a DaemonSet pod, and how DaemonSet updates proceed.

import t from 'tap'
import {
  calculateDaemonSetStatus,
  type DaemonSetSnapshot,
  planDaemonPods,
  planDaemonUpdate
} from '../../../../../lib/kubernetes/controllers/daemon-set/daemon-plan.js'
import {
  buildDaemonPod,
  checkNodeEligibility,
  targetNodeOf
} from '../../../../../lib/kubernetes/controllers/daemon-set/daemon-pod.js'
import {
  explainDeletion,
  holdOfDaemonSet
} from '../../../../../lib/kubernetes/controllers/daemon-set/daemon-reasons.js'
import type { DaemonSet, Node, Pod, Taint } from '../../../../../lib/kubernetes/kinds/index.js'
import { nowMs, pod } from './fixture-objects.js'

const node = (name: string, labels: Record<string, string> = {}, taints: Taint[] = []): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, labels },
  spec: { taints }
})

const daemonSet = (
  maxUnavailable: number | string = 1,
  maxSurge: number | string = 0,
  spec: Partial<Pod['spec']> = {}
): DaemonSet => ({
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'd', namespace: 'default', uid: 'uid-d', generation: 3 },
  spec: {
    selector: { matchLabels: { app: 'd' } },
    template: { metadata: { labels: { app: 'd' } }, spec: { containers: [{ name: 'c', image: 'i' }], ...spec } },
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable, maxSurge } }
  }
})

/**
 * Builds pods from a short notation. The first letter is the node, so "a" is an available, up-to-date pod on node a.
 * Further letters mean: o = old template, r = not ready, d = being deleted, f = failed, s = succeeded, w = not bound
 * yet.
 */
const parsePods = (text: string): Pod[] =>
  text
    .split(' ')
    .filter(Boolean)
    .map(token => {
      const [nodeName = '', traits] = [token[0], token.slice(1)]
      const phase = traits.includes('f') ? 'Failed' : traits.includes('s') ? 'Succeeded' : 'Running'
      const labels = { app: 'd', 'controller-revision-hash': traits.includes('o') ? 'old' : 'new' }
      // biome-ignore format: one thought
      const basePod = pod(token, { node: traits.includes('w') ? '' : nodeName, phase, labels, deleted: traits.includes('d'), ...(/[rfsw]/.test(traits) ? {} : { ready: 60 }) })
      return {
        ...basePod,
        spec: {
          ...basePod.spec,
          ...(traits.includes('w') ? { affinity: buildDaemonPod(daemonSet(), nodeName, 'new').spec.affinity } : {})
        }
      } as Pod
    })

const view = (input: DaemonSet, nodes: string, pods: string): DaemonSetSnapshot => ({
  set: input,
  nodes: [...nodes].map(name =>
    node(name.toLowerCase(), {}, name === name.toLowerCase() ? [] : [{ key: 'k', effect: 'NoSchedule' }])
  ),
  pods: parsePods(pods),
  hash: 'new',
  nowMs
})

const formatPlan = ({ create, remove }: { create: readonly string[]; remove: readonly Pod[] }): string =>
  [...create.map(name => `+${name}`), ...remove.map(({ metadata }) => `-${metadata.name}`)].join(' ')

t.test('node selectors and taints decide where a daemon pod may start and stay', async t => {
  const taint = (effect: string, key = 'k'): Taint[] => [{ key, effect }]
  const withNodeSelector = { nodeSelector: { disk: 'ssd' } }
  const table: [what: string, Partial<Pod['spec']>, Node, shouldRun: boolean, mayStay: boolean][] = [
    ['any', {}, node('a'), true, true],
    ['the node matches the node selector', withNodeSelector, node('a', { disk: 'ssd' }), true, true],
    ['the node does not match the node selector', withNodeSelector, node('a'), false, false],
    ['nodeName names this node', { nodeName: 'a' }, node('a'), true, true],
    ['nodeName names another node', { nodeName: 'b' }, node('a'), false, false],
    ['the node has a NoSchedule taint', {}, node('a', {}, taint('NoSchedule')), false, true],
    ['the node has a NoExecute taint', {}, node('a', {}, taint('NoExecute')), false, false],
    ['the node has a PreferNoSchedule taint', {}, node('a', {}, taint('PreferNoSchedule')), true, true],
    [
      'the pod tolerates the taint',
      { tolerations: [{ operator: 'Exists' }] },
      node('a', {}, taint('NoExecute')),
      true,
      true
    ],
    ['the node is cordoned', {}, node('a', {}, taint('NoSchedule', 'node.kubernetes.io/unschedulable')), true, true],
    ['the node is unreachable', {}, node('a', {}, taint('NoExecute', 'node.kubernetes.io/unreachable')), true, true],
    [
      'the network of the node is unavailable',
      {},
      node('a', {}, taint('NoSchedule', 'node.kubernetes.io/network-unavailable')),
      false,
      true
    ],
    [
      'a hostNetwork pod tolerates an unavailable network',
      { hostNetwork: true },
      node('a', {}, taint('NoSchedule', 'node.kubernetes.io/network-unavailable')),
      true,
      true
    ]
  ]
  for (const [title, spec, input, shouldRun, shouldContinueRunning] of table)
    t.strictSame(checkNodeEligibility(input, daemonSet(1, 0, spec)), { shouldRun, shouldContinueRunning }, title)
  const basePod = buildDaemonPod(daemonSet(), 'a', 'h')
  t.equal(targetNodeOf({ ...pod('x', { node: '' }), spec: basePod.spec }), 'a')
  t.equal(basePod.metadata.labels?.['controller-revision-hash'], 'h')
})

t.test('a DaemonSet keeps one pod on every eligible node', async t => {
  const table: [what: string, nodes: string, pods: string, steps: string][] = [
    ['nodes without a pod get one', 'abc', 'b', '+a +c'],
    ['no pod is created on a NoSchedule node', 'aB', '', '+a'],
    ['an existing pod stays on a NoSchedule node', 'aB', 'a b', ''],
    ['a second pod on a node is deleted', 'a', 'a ao', '-ao'],
    ['a terminating pod is not replaced yet', 'a', 'ad', ''],
    ['a failed pod is deleted', 'a', 'af', '-af'],
    ['a succeeded pod is deleted', 'a', 'as', '-as'],
    ['an unbound pod counts for its target node', 'a', 'aw', ''],
    ['an unbound pod for a deleted node is deleted', 'a', 'a bw', '-bw'],
    ['the controller does not delete a pod that is bound to a deleted node', 'a', 'a b', '']
  ]
  for (const [title, nodes, pods, want] of table)
    t.equal(formatPlan(planDaemonPods(view(daemonSet(), nodes, pods), () => true)), want, title)
  t.equal(
    formatPlan(planDaemonPods(view(daemonSet(), 'a', 'af'), () => false)),
    '',
    'a failed pod is not deleted during the backoff'
  )
  const surgeCases: [pods: string, steps: string][] = [
    ['ad', '+a'],
    ['a ao', '-ao'],
    ['ar ao', ''],
    ['ar aor', '-aor']
  ]
  for (const [pods, want] of surgeCases)
    t.equal(
      formatPlan(planDaemonPods(view(daemonSet(0, 1), 'a', pods), () => true)),
      want,
      `with maxSurge and the pods "${pods}"`
    )
})

t.test('a DaemonSet update respects maxUnavailable and maxSurge', async t => {
  const table: [what: string, DaemonSet, nodes: string, pods: string, steps: string][] = [
    ['one old pod is deleted at a time', daemonSet(), 'abc', 'ao bo co', '-ao'],
    ['the next old pod is deleted once the new one is available', daemonSet(), 'abc', 'a bo co', '-bo'],
    ['the update waits for a new pod to become ready', daemonSet(), 'abc', 'ar bo co', ''],
    ['the update waits for a terminating pod', daemonSet(), 'abc', 'aod bo co', ''],
    ['an unready old pod is deleted immediately', daemonSet(), 'abc', 'aor bo co', '-aor'],
    ['maxUnavailable can be a percentage', daemonSet('50%'), 'abcd', 'ao bo co do', '-ao -bo'],
    [
      'the OnDelete strategy deletes no pod',
      { ...daemonSet(), spec: { ...daemonSet().spec, updateStrategy: { type: 'OnDelete' } } },
      'a',
      'ao',
      ''
    ],
    ['with maxSurge, the new pod is created first', daemonSet(0, 1), 'abc', 'ao bo co', '+a'],
    ['with maxSurge, the update waits for the new pod to become ready', daemonSet(0, 1), 'abc', 'ar ao bo co', ''],
    [
      'with maxSurge, the old pod is deleted once the new one is available',
      daemonSet(0, 1),
      'abc',
      'a ao bo co',
      '+b -ao'
    ],
    ['with maxSurge, an unready old pod is replaced immediately', daemonSet(0, 1), 'abc', 'aor bo co', '+a +b'],
    ['maxSurge can be a percentage', daemonSet(0, '50%'), 'abcd', 'ao bo co do', '+a +b']
  ]
  for (const [title, input, nodes, pods, want] of table)
    t.equal(formatPlan(planDaemonUpdate(view(input, nodes, pods))), want, title)
})

t.test('the status of a DaemonSet counts its scheduled, ready and updated pods', async t => {
  const table: [nodes: string, pods: string, status: object][] = [
    ['ab', '', { desiredNumberScheduled: 2, currentNumberScheduled: 0, numberReady: 0, numberUnavailable: 2 }],
    [
      'abc',
      'a bo cr',
      { currentNumberScheduled: 3, numberReady: 2, numberAvailable: 2, updatedNumberScheduled: 2, numberUnavailable: 1 }
    ],
    ['aB', 'a b', { desiredNumberScheduled: 1, numberMisscheduled: 1, observedGeneration: 3 }]
  ]
  for (const [nodes, pods, want] of table)
    t.match(
      calculateDaemonSetStatus(view(daemonSet(), nodes, pods), undefined),
      want,
      `the status for the nodes "${nodes}" and the pods "${pods}"`
    )
})

t.test('a DaemonSet tells a duplicate from a pod that its update replaces', async t => {
  const reasonsOf = (snapshot: DaemonSetSnapshot) => {
    const { remove, duplicates } = planDaemonPods(snapshot, () => true)
    return remove.map(pod => explainDeletion(snapshot, pod, () => snapshot.nodes[0], duplicates.has(pod)).reason)
  }
  t.strictSame(reasonsOf(view(daemonSet(), 'a', 'ao aoo')), ['DaemonSet d had another pod on a'])
  t.strictSame(reasonsOf(view(daemonSet(0, 1), 'a', 'ao a')), ['it had an old pod template of DaemonSet d'])
})

t.test('a DaemonSet without an eligible node says so', async t => {
  t.equal(
    holdOfDaemonSet(view(daemonSet(), 'A', ''))?.text,
    'runs no pods for {}, because it selects no node whose taints it tolerates'
  )
})

// DaemonSets: which nodes get a pod, and how updates go.

import t from 'tap'
import {
  type DaemonView,
  daemonStatus,
  planDaemons,
  planDaemonUpdate
} from '../../../../lib/kubernetes/controllers/daemon-set/daemon-plan.js'
import { daemonPod, fitnessOf, nodeOf } from '../../../../lib/kubernetes/controllers/daemon-set/daemon-pod.js'
import type { DaemonSet, Node, Pod, Taint } from '../../../../lib/kubernetes/kinds/index.js'
import { nowMs, pod } from './objects.js'

const node = (name: string, labels: Record<string, string> = {}, taints: Taint[] = []): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: { name, labels },
  spec: { taints }
})

const set = (maxUnavailable: number | string = 1, maxSurge: number | string = 0, spec: Partial<Pod['spec']> = {}): DaemonSet => ({
  apiVersion: 'apps/v1',
  kind: 'DaemonSet',
  metadata: { name: 'd', namespace: 'default', uid: 'uid-d', generation: 3 },
  spec: {
    selector: { matchLabels: { app: 'd' } },
    template: { metadata: { labels: { app: 'd' } }, spec: { containers: [{ name: 'c', image: 'i' }], ...spec } },
    updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable, maxSurge } }
  }
})

/** `a`: available on node a, of the new template; `ao`: old; `ar`: not ready; `ad`: being deleted; `af`: failed; `as`: succeeded; `aw`: not bound yet. */
const podsOf = (text: string): Pod[] =>
  text
    .split(' ')
    .filter(Boolean)
    .map(one => {
      const [on = '', traits] = [one[0], one.slice(1)]
      const phase = traits.includes('f') ? 'Failed' : traits.includes('s') ? 'Succeeded' : 'Running'
      const labels = { app: 'd', 'controller-revision-hash': traits.includes('o') ? 'old' : 'new' }
      const made = pod(one, { node: traits.includes('w') ? '' : on, phase, labels, deleted: traits.includes('d'), ...(/[rfsw]/.test(traits) ? {} : { ready: 60 }) }) // biome-ignore format: one thought
      return {
        ...made,
        spec: { ...made.spec, ...(traits.includes('w') ? { affinity: daemonPod(set(), on, 'new').spec.affinity } : {}) }
      } as Pod
    })

const view = (one: DaemonSet, nodes: string, pods: string): DaemonView => ({
  set: one,
  nodes: [...nodes].map(name => node(name.toLowerCase(), {}, name === name.toLowerCase() ? [] : [{ key: 'k', effect: 'NoSchedule' }])),
  pods: podsOf(pods),
  hash: 'new',
  nowMs
})

const said = ({ create, remove }: { create: readonly string[]; remove: readonly Pod[] }): string =>
  [...create.map(name => `+${name}`), ...remove.map(({ metadata }) => `-${metadata.name}`)].join(' ')

t.test('nodes that fit', async t => {
  const taint = (effect: string, key = 'k'): Taint[] => [{ key, effect }]
  const selecting = { nodeSelector: { disk: 'ssd' } }
  const table: [what: string, Partial<Pod['spec']>, Node, shouldRun: boolean, mayStay: boolean][] = [
    ['any', {}, node('a'), true, true],
    ['selected', selecting, node('a', { disk: 'ssd' }), true, true],
    ['not selected', selecting, node('a'), false, false],
    ['named', { nodeName: 'a' }, node('a'), true, true],
    ['not named', { nodeName: 'b' }, node('a'), false, false],
    ['tainted', {}, node('a', {}, taint('NoSchedule')), false, true],
    ['emptied', {}, node('a', {}, taint('NoExecute')), false, false],
    ['only disliked', {}, node('a', {}, taint('PreferNoSchedule')), true, true],
    ['tolerated', { tolerations: [{ operator: 'Exists' }] }, node('a', {}, taint('NoExecute')), true, true],
    ['cordoned', {}, node('a', {}, taint('NoSchedule', 'node.kubernetes.io/unschedulable')), true, true],
    ['lost', {}, node('a', {}, taint('NoExecute', 'node.kubernetes.io/unreachable')), true, true],
    ['without network', {}, node('a', {}, taint('NoSchedule', 'node.kubernetes.io/network-unavailable')), false, true],
    ['on the host network', { hostNetwork: true }, node('a', {}, taint('NoSchedule', 'node.kubernetes.io/network-unavailable')), true, true]
  ]
  for (const [what, spec, one, shouldRun, mayStay] of table) t.strictSame(fitnessOf(one, set(1, 0, spec)), { shouldRun, mayStay }, what)
  const made = daemonPod(set(), 'a', 'h')
  t.equal(nodeOf({ ...pod('x', { node: '' }), spec: made.spec }), 'a')
  t.equal(made.metadata.labels?.['controller-revision-hash'], 'h')
})

t.test('a pod on every node', async t => {
  const table: [what: string, nodes: string, pods: string, steps: string][] = [
    ['new ones', 'abc', 'b', '+a +c'],
    ['none where it may not start', 'aB', '', '+a'],
    ['it stays where it may not start', 'aB', 'a b', ''],
    ['two on a node', 'a', 'a ao', '-ao'],
    ['one that goes is not replaced yet', 'a', 'ad', ''],
    ['one that failed', 'a', 'af', '-af'],
    ['one that ended', 'a', 'as', '-as'],
    ['one that waits for its node', 'a', 'aw', ''],
    ['one that waits for a node that is gone', 'a', 'a bw', '-bw'],
    ['one on a node that is gone is not ours to delete', 'a', 'a b', '']
  ]
  for (const [what, nodes, pods, want] of table) t.equal(said(planDaemons(view(set(), nodes, pods), () => true)), want, what)
  t.equal(said(planDaemons(view(set(), 'a', 'af'), () => false)), '', 'after many failures it waits')
  const surging: [pods: string, steps: string][] = [
    ['ad', '+a'],
    ['a ao', '-ao'],
    ['ar ao', ''],
    ['ar aor', '-aor']
  ]
  for (const [pods, want] of surging) t.equal(said(planDaemons(view(set(0, 1), 'a', pods), () => true)), want, `surging, ${pods}`)
})

t.test('updates', async t => {
  const table: [what: string, DaemonSet, nodes: string, pods: string, steps: string][] = [
    ['one at a time', set(), 'abc', 'ao bo co', '-ao'],
    ['the next', set(), 'abc', 'a bo co', '-bo'],
    ['it waits', set(), 'abc', 'ar bo co', ''],
    ['it waits for one that goes', set(), 'abc', 'aod bo co', ''],
    ['broken ones at once', set(), 'abc', 'aor bo co', '-aor'],
    ['a share', set('50%'), 'abcd', 'ao bo co do', '-ao -bo'],
    ['by hand', { ...set(), spec: { ...set().spec, updateStrategy: { type: 'OnDelete' } } }, 'a', 'ao', ''],
    ['surging', set(0, 1), 'abc', 'ao bo co', '+a'],
    ['surging, it waits', set(0, 1), 'abc', 'ar ao bo co', ''],
    ['surging, the old one goes', set(0, 1), 'abc', 'a ao bo co', '+b -ao'],
    ['surging, broken ones at once', set(0, 1), 'abc', 'aor bo co', '+a +b'],
    ['surging by half', set(0, '50%'), 'abcd', 'ao bo co do', '+a +b']
  ]
  for (const [what, one, nodes, pods, want] of table) t.equal(said(planDaemonUpdate(view(one, nodes, pods))), want, what)
})

t.test('the status of a daemon set', async t => {
  const table: [nodes: string, pods: string, status: object][] = [
    ['ab', '', { desiredNumberScheduled: 2, currentNumberScheduled: 0, numberReady: 0, numberUnavailable: 2 }],
    ['abc', 'a bo cr', { currentNumberScheduled: 3, numberReady: 2, numberAvailable: 2, updatedNumberScheduled: 2, numberUnavailable: 1 }],
    ['aB', 'a b', { desiredNumberScheduled: 1, numberMisscheduled: 1, observedGeneration: 3 }]
  ]
  for (const [nodes, pods, want] of table) t.match(daemonStatus(view(set(), nodes, pods), undefined), want, `${nodes}: ${pods}`)
})

// Tests what each form of target resolves to, and the errors for targets that do not exist.

import t from 'tap'
import { catalogue, findFaultKind, type TargetType } from '../../../lib/faults/index.js'
import { affectedNames } from '../../../lib/faults/message-formatting.js'
import { resolveTargets } from '../../../lib/faults/targets/resolve.js'
import { matchesGlob } from '../../../lib/runtime/std/index.js'
import { topology } from './fake-cluster.js'

/** Resolves targets for a fault that, like a plain `kill`, only stays active if it has a duration. */
const hitOf = (targetType: TargetType, targets: string[], options = {}, cluster = topology) =>
  resolveTargets({ targetType, staysActive: () => false }, { action: 'any', targets, ...options }, cluster)
const resolveNames = (takes: TargetType, target: string, options = {}): string =>
  affectedNames(hitOf(takes, [target], options)).join(' ')

t.test('a fault with a duration also targets components that are down, unless it uses --pick', async t => {
  t.match(resolveNames('part', 'worker-*/kubelet', { forMs: 1 }), /worker-4/)
  t.notMatch(resolveNames('part', 'worker-*/kubelet', { forMs: 1, pick: '100%' }), /worker-4/)
})

t.test('each form of target resolves to the expected machines, components or pods', async t => {
  const table: [TargetType, string, string][] = [
    ['part', 'worker-1', 'worker-1'],
    ['part', 'node/worker-1', 'worker-1'],
    ['part', 'control-0/store', 'control-0/store'],
    ['part', 'leader', 'control-1/store'],
    ['part', 'store', 'control-1/store'],
    ['part', 'store:follower', 'control-0/store'],
    ['part', 'scheduler', 'control-1/scheduler'],
    ['part', 'kube-scheduler:follower', 'control-0/scheduler'],
    ['part', 'deployment-controller', 'control-0/deployment-controller'],
    ['part', 'worker-*/kubelet', 'worker-1/kubelet worker-2/kubelet worker-3/kubelet'],
    ['part', 'control-0/*', 'control-0/store control-0/apiserver control-0/scheduler control-0/controller-manager'],
    ['part', 'zone/a', 'worker-1 worker-3'],
    ['part', 'worker-1/kubelet,zone/a,leader', 'worker-1 worker-3 control-1/store'],
    ['machine', 'store:leader,scheduler', 'control-1'],
    ['node', '*', 'worker-1 worker-2 worker-3 worker-4'],
    ['pod', 'pod/web-0', 'pod/default/web-0'],
    ['pod', 'pod/shop/db-0,pod/web-?', 'pod/shop/db-0 pod/default/web-0 pod/default/web-1'],
    ['pod', 'pod/app=web,example.com/tier!=front', 'pod/default/web-0'],
    ['pod', 'pod/example.com/tier=front', 'pod/default/web-1'],
    ['pod', 'pod/shop/app in (db,web)', 'pod/shop/db-0'],
    ['future pod', 'pod/app=next', 'pod/default/app=next']
  ]
  for (const [takes, target, names] of table) t.equal(resolveNames(takes, target), names, target)
  t.strictSame(
    hitOf('pod', ['pod/app=web']).selections,
    [{ namespace: 'default', selector: 'app=web' }],
    'a label selector also matches future pods'
  )
  t.equal(
    hitOf('pod', ['pod/app=web'], { pick: 1 }).selections[0].selector,
    undefined,
    'a selection made with --pick does not match future pods'
  )
})

t.test('an external node is only targeted by its exact name, and only on its link to the API', async t => {
  const externalPod = { ...topology.pods[0], name: 'web-far', node: 'far-1', isExternal: true }
  const externalNodes = [
    { name: 'far-1', isOfKabuki: false },
    { name: 'm1-worker-1', isOfKabuki: true }
  ]
  const cluster = { ...topology, externalNodes, pods: [...topology.pods, externalPod] }
  const resolveFault = (action: string, ...targets: string[]) =>
    resolveTargets(findFaultKind(action), { action, targets }, cluster)
  const servers = topology.parts.filter(({ role }) => role === 'apiserver').map(({ address }) => address.split('/')[0])
  t.strictSame(
    resolveFault('cut', 'far-1').ways,
    servers.flatMap(server => [`far-1>${server}`, `${server}>far-1`])
  )
  t.strictSame(resolveFault('api', 'far-1').parts, [{ kind: 'machine', name: 'far-1' }])
  for (const [action, target] of [
    ['cut', 'control-0'],
    ['cut', 'worker-*'],
    ['api', '*'],
    ['kill', 'pod/app=web']
  ])
    t.notMatch(
      JSON.stringify(resolveFault(action, target)),
      /far/,
      `${action} ${target} skips the external node and its pods`
    )
  for (const { name, targetType } of catalogue.filter(
    ({ name }) => !['partition', 'cut', 'api', 'heal', 'release'].includes(name)
  )) {
    if (targetType.endsWith('pod'))
      t.throws(() => resolveFault(name, 'pod/web-far'), /web-far is on far-1, whose kubelet runs outside/, name)
    t.throws(() => resolveFault(name, 'far-1'), new RegExp(`^${name} cannot hit far-1`), name)
  }
  t.throws(() => resolveFault('cut', 'worker-1', 'far-1'), /only the link from far-1 to the API/)
  t.throws(() => resolveFault('cut', 'm1-worker-1'), /belongs to another kabuki process/)
})

t.test('a link target resolves to links in one direction, to all other machines, or between groups', async t => {
  t.strictSame(hitOf('link', ['leader', 'worker-1']).ways, ['control-1>worker-1', 'worker-1>control-1'])
  t.strictSame(hitOf('link', ['zone/a', 'control-0'], { oneWay: true }).ways, [
    'worker-1>control-0',
    'worker-3>control-0'
  ])
  const { ways } = hitOf('link', ['zone/a'])
  t.equal(ways.length, 2 * 5 * 2)
  t.notOk(ways.includes('worker-1>worker-3'), 'links within a group are not affected')
  const many = {
    ...topology,
    machines: Array.from({ length: 500 }, (_, index) => ({ name: `worker-${index}`, isNode: true }))
  }
  t.throws(() => hitOf('link', ['*', '*'], {}, many), /the limit is 100000/)
})

t.test('a seed picks the same targets regardless of the order in which the host lists components', async t => {
  const reversed = { ...topology, parts: topology.parts.toReversed() }
  const seeds = Array.from({ length: 20 }, (_, seed) => seed)
  const picksOf = (target: string, cluster = topology) =>
    seeds.map(seed => affectedNames(hitOf('part', [target], { pick: 1, seed }, cluster)).join())
  t.strictSame(picksOf('kubelet', reversed), picksOf('kubelet'))
  t.strictSame(
    new Set(picksOf('kubelet').sort()),
    new Set(['worker-1/kubelet', 'worker-2/kubelet', 'worker-3/kubelet'])
  )
  t.strictSame(new Set(picksOf('store:follower').sort()), new Set(['control-0/store', 'control-2/store']))
  t.equal(hitOf('node', ['worker-*'], { pick: '50%' }).machines.length, 2)
  t.equal(hitOf('node', ['worker-*'], { pick: '1%' }).machines.length, 1)
})

t.test('the error for an invalid target explains it and suggests the closest matches', async t => {
  const table: [TargetType, string, RegExp, object?][] = [
    ['part', 'schedular', /"schedular": the nearest is scheduler;/],
    ['part', 'deployment', /the nearest is deployment-controller/],
    ['part', 'store:lead', /the nearest is store:leader/],
    ['part', 'worker-1/kublet', /the nearest are worker-1\/kubelet/],
    ['part', 'wroker-*', /nothing matches "wroker-\*": the nearest are worker-1/],
    ['part', 'worker-4/*', /nothing that matches .* is running/],
    ['part', 'apiserver', /is on 2 machines: name control-0\/apiserver, or '\*\/apiserver' for all/],
    ['part', 'kubelet:leader', /kubelet has no leader election/],
    ['part', 'zone/c', /there is no zone "c": the zones are a, b/],
    ['part', 'zone/a', /cannot pick 3: zone\/a matches only 2/, { pick: 3 }],
    ['machine', 'worker-9', /there is no machine "worker-9"/],
    ['machine', 'fabric', /not on a machine that can fail/],
    ['node', 'leader', /control-1 is not a node/],
    ['pod', 'pod/db-0', /there is no pod\/db-0: the nearest .*pod\/shop\/db-0/],
    ['pod', 'pod/app=wbe', /the nearest .*pod\/app=web/]
  ]
  for (const [takes, target, message, options] of table)
    t.throws(() => resolveNames(takes, target, options), message, target)
  t.throws(() => hitOf('link', ['worker-1', 'nobody']), { path: ['targets', 1] })
  const electing = {
    ...topology,
    parts: topology.parts.map(part => (part.leads === true ? { ...part, leads: false, isElected: false } : part))
  }
  t.throws(() => hitOf('part', ['leader'], {}, electing), /no store leader now/)
})

t.test('a glob with many wildcards matches without exponential backtracking', async t => {
  t.notOk(matchesGlob(`${'*a'.repeat(100)}b`, 'a'.repeat(200)))
  t.ok(matchesGlob('*-?*/k*t', 'worker-12/kubelet'))
  t.notOk(matchesGlob('*', 'worker-1/kubelet'))
})

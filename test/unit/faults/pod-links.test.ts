// Tests which links between pods, machines and the outside a link fault affects.

import t from 'tap'
import { emptyConditions, routeBetween } from '../../../lib/faults/index.js'
import { outside } from '../../../lib/runtime/actor/index.js'
import { RecordingHost, topology } from './fake-cluster.js'

const [web0, web1, db] = topology.pods
const later = { ...web0, name: 'web-2', node: 'worker-2' }
const peers = { web1, db, later, node: 'worker-1', api: 'control-0', outside }

function hostAfter(commands: string, host = new RecordingHost()): RecordingHost {
  for (const [action, ...args] of commands.split('; ').map(text => text.split(' ')))
    host.inject({ action, targets: args.filter(word => word !== '--one-way'), oneWay: args.includes('--one-way') })
  return host
}

t.test('each link fault separates a pod from exactly the expected peers', async t => {
  for (const [commands, expected] of Object.entries({
    'partition pod/web-0': 'web1 db later node api outside',
    'partition pod/web-1': 'web1',
    'cut pod/app=web': 'db node api outside',
    'cut pod/app=web pod/app=web': 'web1 later',
    'cut pod/web-* pod/web-*': 'web1',
    'cut pod/shop/db-0 pod/app=web': 'db',
    'cut pod/shop/db-0 pod/app=web --one-way': '',
    'cut pod/web-0 worker-2': 'later',
    'cut control-0 pod/web-0': 'api',
    'cut worker-1': 'later api outside',
    'cut worker-1 worker-2': 'later',
    'cut worker-1,worker-2; heal worker-1': '',
    'cut pod/web-0 pod/web-1,pod/shop/db-0; heal pod/web-1': 'db',
    'cut pod/web-0 pod/web-1,pod/shop/db-0; heal pod/shop/db-0 pod/web-0': 'web1',
    'cut pod/web-0 worker-2,control-0; heal worker-2': 'api'
  })) {
    const { conditions } = hostAfter(commands)
    const cut = Object.entries(peers).filter(([, peer]) => routeBetween(conditions, web0, peer).out.cut)
    t.equal(cut.map(([name]) => name).join(' '), expected, commands)
  }
})

t.test('the delays of overlapping pod and node link faults add up, each counted once', async t => {
  const { conditions } = hostAfter('slow pod/app=web pod/app=web; slow worker-1; slow pod/web-0 --one-way')
  t.strictSame(routeBetween(conditions, web0, later), { out: { delayMs: 150 }, back: { delayMs: 100 } })
})

t.test('healing a pod ends its faults', async t => {
  const host = hostAfter('cut pod/web-0; slow pod/app=web; lose worker-2 pod/web-0; heal pod/web-0')
  t.strictSame([host.ids, host.conditions], [[], emptyConditions()])
  t.throws(() => hostAfter('cut pod/web-0; heal pod/web-0 worker-2'), /no active fault names both/)
})

t.test('a link fault is rejected or gives a warning for traffic that it cannot affect', async t => {
  const host = new RecordingHost()
  const bypasses = [{ node: db.node, pod: db, traffic: 'datagrams' }]
  host.currentTopology = { ...topology, pods: [web0, { ...web1, hostNetwork: true }, db], bypasses }
  const warningsOf = (...targets: string[]) => host.inject({ action: 'cut', targets }).warnings
  t.throws(() => warningsOf('pod/web-1'), /hostNetwork.*name its node/)
  t.throws(() => warningsOf('pod/web-0', 'pod/web-0'), /no link to itself/)
  t.strictSame(warningsOf('pod/app=web', 'worker-2'), [
    'the fault misses pods that have hostNetwork: pod/default/web-1'
  ])
  t.strictSame(warningsOf('pod/web-0'), ['the fault misses datagrams: pod/shop/db-0'])
  t.equal(warningsOf('pod/web-0', 'worker-2'), undefined)
})

t.test('an active link fault gains a warning when traffic is found to bypass it', async t => {
  const { injector } = hostAfter('cut worker-1; slow worker-1; cut worker-2 worker-3')
  injector.addBypasses({ bypasses: [{ node: 'worker-1', traffic: 'datagrams' }] })
  injector.addBypasses({ bypasses: [{ node: 'worker-1', traffic: 'connections' }] }, ['slow'])
  t.strictSame(
    injector.activeFaults.map(({ warnings = [] }) => warnings.length),
    [1, 2, 0]
  )
})

t.test('duplicate and reorder warn that they miss the components of a machine', async t => {
  for (const [action, target, isWarned] of [
    ['duplicate', 'control-0', true],
    ['reorder', 'worker-1', true],
    ['duplicate', 'pod/web-0', false],
    ['lose', 'control-0', false]
  ] as const) {
    const host = new RecordingHost()
    host.currentTopology = { ...topology, runtimes: ['runc'] }
    t.equal(/talk over TCP/.test(host.inject({ action, targets: [target] }).done), isWarned, `${action} ${target}`)
  }
})

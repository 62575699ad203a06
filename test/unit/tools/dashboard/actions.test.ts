// Tests which actions the dashboard offers for a machine or an actor, and how action requests are parsed and validated.

import t from 'tap'
import { catalogue, faultOptionsOf } from '../../../../lib/faults/index.js'
import {
  apiFloodFields,
  describeAction,
  faultButtonsFor,
  faultsFor,
  readAction,
  targetOfFault
} from '../../../../lib/tools/dashboard/actions/index.js'

const defaultOptions = { stayDown: false, peer: undefined, delayMs: 200 }
const machine = { target: 'worker-1', isMachine: true, state: 'running', isLeader: false, hasLinkFaults: false }
const titles = (subject, options = defaultOptions) => faultButtonsFor(subject, options).map(({ title }) => title)

t.test("the offered actions depend on the target's current state", async t => {
  t.strictSame(titles(machine), ['Cut the power', 'Kill', 'Pause', 'Partition', 'Slow down'])
  t.strictSame(titles({ ...machine, state: 'paused', hasLinkFaults: true }), [
    'Cut the power',
    'Kill',
    'Resume',
    'Partition',
    'Slow down',
    'Heal links'
  ])
  t.strictSame(titles({ ...machine, state: 'down' }), ['Restart', 'Partition', 'Slow down'])
  t.strictSame(titles({ ...machine, target: 'control-0/store', isMachine: false }), ['Kill', 'Pause'])
  t.strictSame(titles({ ...machine, target: 'control-0/store', isMachine: false, state: 'down' }), ['Restart'])
})

t.test('every offered action is valid and uses the chosen options', async t => {
  const choices = ['running', 'paused', 'down'].flatMap(state =>
    faultButtonsFor({ ...machine, state, hasLinkFaults: true }, { stayDown: true, peer: 'worker-2', delayMs: 20 })
  )
  for (const { fault, hint } of choices) {
    t.hasStrict(readAction(fault), fault)
    t.ok(hint.endsWith('.'), hint)
  }
  t.match(choices.find(({ fault }) => fault.action === 'kill').hint, /stays down until you restart it/)
  t.hasStrict(choices.find(({ fault }) => fault.action === 'slow').fault, {
    targets: ['worker-1', 'worker-2'],
    delayMs: 20
  })
})

t.test("of an API server's faults, only a flood targets that server", async t => {
  const targeted = faultsFor('api').filter(kind => targetOfFault(kind, 'api', 'control-0/apiserver') !== undefined)
  t.strictSame(
    targeted.map(({ name }) => name),
    ['flood']
  )
})

t.test('every fault in the catalogue is offered, and only for targets that it can affect', async t => {
  const faultNamesFor = targetKind => faultsFor(targetKind).map(({ name }) => name)
  const offered = ['machine', 'member', 'node', 'pod', 'api'].flatMap(faultNamesFor)
  t.strictSame(
    catalogue.filter(({ name, endsFaults }) => endsFaults !== true && !offered.includes(name)).map(({ name }) => name),
    ['stop'],
    'only `stop` is missing, because no form targets a single component'
  )
  t.strictSame(
    ['machine', 'node', 'pod'].map(targetKind =>
      ['kill', 'cut', 'shutdown', 'crash'].filter(name => faultNamesFor(targetKind).includes(name))
    ),
    [
      ['kill', 'cut', 'shutdown'],
      ['kill', 'cut', 'shutdown'],
      ['kill', 'crash']
    ]
  )
  const countDiskFaults = targetKind => faultNamesFor(targetKind).filter(name => name.endsWith('-disk')).length
  t.strictSame(
    ['machine', 'member', 'node'].map(countDiskFaults),
    [0, 4, 0],
    'disk faults are offered only for store members'
  )
})

t.test('the action route accepts faults and actions on objects', async t => {
  const cut = { action: 'cut', targets: ['a', 'b'] }
  t.strictSame(readAction({ ...cut, for: '2s' }), { ...cut, forMs: 2_000 })
  t.strictSame(readAction({ action: 'kill', targets: ['a'], power: false, stayDown: true }), {
    action: 'kill',
    targets: ['a'],
    stayDown: true
  })
  t.strictSame(readAction({ action: 'heal' }), { action: 'heal', targets: [] })
  t.strictSame(readAction({ action: 'remove', key: 'pods/default/a' }), { action: 'remove', key: 'pods/default/a' })
  t.match(readAction({ ...cut, colour: 'red' }), /cut has no option colour/)
})

t.test('the scale action requires a replica count, and the restart action requires an object key', async t => {
  const scale = { action: 'scale', key: 'deployments/default/web' }
  t.strictSame(readAction({ ...scale, replicas: 0 }), { ...scale, replicas: 0 })
  for (const replicas of [undefined, -1, 1.5, '3', 2 ** 31])
    t.match(readAction({ ...scale, replicas }), /^replicas must be a whole number/)
  t.equal(readAction({ action: 'restart' }), 'restart needs the key of an object')
})

t.test('the sentence of an action names its object by kind and name', async t => {
  const rows = [
    ['validatingwebhookconfigurations/policy', 'ValidatingWebhookConfiguration policy'],
    ['minions/worker-1', 'Node worker-1'],
    ['services/specs/shop/web', 'Service web in shop'],
    ['apiregistration.k8s.io/apiservices/v1.apps', 'APIService v1.apps'],
    ['example.com/widgets/default/one', 'widgets.example.com one'],
    ['example.com/widgets/one', 'widgets.example.com one']
  ] as const
  for (const [key, name] of rows) t.equal(describeAction({ action: 'remove', key }), `You delete ${name}`)
})

t.test('an edit needs a patch that is an object of limited size', async t => {
  const edit = patch => readAction({ action: 'edit', key: 'minions/a', patch })
  for (const patch of [undefined, null, [], '{}']) t.equal(edit(patch), 'edit needs a patch as a JSON object')
  t.match(edit({ a: 'a'.repeat(256 * 1024) }), /too large/)
})

t.test("a Service's form offers a flood, with only the options that apply to calls", async t => {
  const [kind, ...others] = faultsFor('service')
  t.strictSame([kind.name, others], ['flood', []])
  const values = { rate: 1, toRate: 2, overMs: 1, fromNodes: true, timeoutMs: 1, retries: 1, backoffMs: 1, forMs: 1 }
  t.strictSame(
    Object.keys(faultOptionsOf(kind)).filter(field => !apiFloodFields.includes(field)),
    Object.keys(values)
  )
  t.hasStrict(readAction({ action: 'flood', targets: ['service/default/web'], ...values }), values)
})

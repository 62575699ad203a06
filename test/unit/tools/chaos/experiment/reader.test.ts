// Tests how experiment files are parsed, and where errors are reported.

import t from 'tap'
import { evaluateCondition } from '../../../../../lib/tools/chaos/experiment/expected-condition.js'
import { readExperiment, rejectCommands } from '../../../../../lib/tools/chaos/experiment/index.js'

const files = { 'two.yaml': 'apiVersion: v1\nkind: A\nmetadata: {name: a}\n---\nkind: B\n', 'bad.yaml': 'a: 1\nb: [\n' }
const load = name => {
  if (files[name] === undefined) throw new Error(`${name} does not exist`)
  return files[name]
}
const read = text => readExperiment('x.yaml', text, load)
const step = text => `steps:\n  - wait: 1s\n  - ${text}\n`

function problemsOf(text) {
  try {
    rejectCommands(read(text))
    return ''
  } catch (error) {
    return error.message
  }
}

t.test('an invalid experiment is rejected with the line and path of the error', async t => {
  const nested = depth => (depth === 0 ? '{wait: 1s}' : `{together: [${nested(depth - 1)}]}`)
  const cases = [
    ['', 'x.yaml:1: an experiment must be a map'],
    ['kind: Pod', 'x.yaml:1: this is a Kubernetes object'],
    ['question: why\nsteps: [', 'x.yaml:2: did not find expected node content'],
    [`${step('wait: 1s')}steps: []`, 'x.yaml:4: key "steps" already set'],
    ['steps:\n\t- wait: 1s', 'x.yaml:2: this line is indented with a tab'],
    [step('expect:\n      get: pods\n      atMost:'), 'x.yaml:5: steps[1].expect.atMost: has no value'],
    ['question: why', 'x.yaml:1: steps: needs at least one step'],
    [`${step('wait: 1s')}alway: []`, 'x.yaml:4: alway: is not known; there are question,'],
    [`cluster:\n  nodes: 2\n  stores: 2\n${step('wait: 1s')}`, 'x.yaml:3: cluster.stores: must be an odd number'],
    [`cluster: {nodes: 5001}\n${step('wait: 1s')}`, 'x.yaml:1: cluster.nodes: must be a whole number from 0 to 5000'],
    [
      `manifests: [{ apiVersion: apps/v1, kind: Deployment, metadata: { name: a }, spec: { replicas: 10001, template: {} } }]\n${step('wait: 1s')}`,
      'x.yaml:1: manifests: an experiment can run at most 10000 pods, and this one has 10001: lower the replicas'
    ],
    [step('kill: store'), 'x.yaml:3: steps[1]: has kill; a step needs exactly one of fault,'],
    [step('{wait: 1s, clock: 1s}'), 'x.yaml:3: steps[1]: has wait, clock; a step needs exactly one of'],
    [step('wait: 10'), 'x.yaml:3: steps[1].wait: must be a duration with its unit'],
    [step('wait: 2h'), 'x.yaml:3: steps[1].wait: must be from 0ms to 1h'],
    [step('wait: 1s\n    within: 2s'), 'x.yaml:4: steps[1].within: is not known'],
    [step('wait:\n      get: pods\n      selector: "a b"'), 'x.yaml:5: steps[1].wait.selector: '],
    [step('expect: {get: pods, count: 1, atMost: 2}'), 'x.yaml:3: steps[1].expect.count: cannot be combined with'],
    [step('expect: {get: pods, atLeast: 3, atMost: 2}'), 'x.yaml:3: steps[1].expect.atLeast: is more than atMost'],
    [
      step('expect:\n      get: pods\n      where:\n        a.b: [1]'),
      'x.yaml:6: steps[1].expect.where.a.b: must be text'
    ],
    [step('expect: {parts: store, condition: Ready}'), 'x.yaml:3: steps[1].expect.condition: is not known'],
    [step('fault:\n      action: kill\n      targets: [a]\n      for: soon'), 'x.yaml:6: steps[1].fault.for: '],
    [
      step('fault:\n      action: kill\n      targets:\n        - a\n        - b'),
      'x.yaml:7: steps[1].fault.targets[1]: '
    ],
    [step('fault: {action: melt}'), 'x.yaml:3: steps[1].fault.action: there is no fault "melt"'],
    [step('patch: pods'), 'x.yaml:3: steps[1].with: must be the fields'],
    [step('delete: pods'), 'x.yaml:3: steps[1].delete: must name one object'],
    [step('apply: none.yaml'), 'x.yaml:3: steps[1].apply: none.yaml does not exist'],
    [step('apply: [two.yaml]'), 'x.yaml:3: steps[1].apply[0]: two.yaml:5: an object has no apiVersion'],
    [step('apply: bad.yaml'), 'x.yaml:3: steps[1].apply: bad.yaml:3: '],
    [step('run: kubectl get pods'), 'x.yaml:3: steps[1].run: no outside program can reach the simulator'],
    [
      step(nested(4)),
      'x.yaml:3: steps[1].together[0].together[0].together[0].together: steps can be nested at most 4 deep'
    ],
    [`steps:\n${'  - wait: 1s\n'.repeat(1001)}`, 'x.yaml:1: steps: has 1001 entries; the limit is 1000'],
    [
      'steps: [{ delete: pod/web, selector: a=b }]',
      'x.yaml:1: steps[0].selector: cannot be combined with the name of an object'
    ],
    ...[
      ['via: ingress, protocol: tcp', 'via: cannot be ingress'],
      ['via: loadBalancer, node: worker-1', 'node: does not apply'],
      ['host: shop, protocol: tcp', 'host: does not apply'],
      ['host: my shop', 'host: must be a host name'],
      ['via: nodePort, from: pod/a', 'from: cannot be combined'],
      ['from: service/a', 'from: must be']
    ].map(([fields, error]) => [
      `probes: [{ call: service/web, ${fields} }]\n${step('wait: 1s')}`,
      `x.yaml:1: probes[0].${error}`
    ]),
    [`probes:\n  - call: web\n${step('wait: 1s')}`, 'x.yaml:2: probes[0].call: must be service/NAME'],
    [
      `probes:\n  - call: api/read\n    answered: {atLeast: 1}\n${step('wait: 1s')}`,
      'x.yaml:3: probes[0].answered.atLeast: must be a percentage'
    ]
  ]
  for (const [text, expected] of cases) t.equal(problemsOf(text).slice(0, expected.length), expected)
  t.equal(problemsOf(step(nested(3))), '')
  t.equal(
    problemsOf('steps: [{wait: 1}, {clock: 2}]\nseed: x').split('\n').length,
    3,
    'all errors are reported together'
  )
})

t.test(
  'byte order marks, line endings and trailing separators change neither the result nor its line numbers',
  async t => {
    const text = `question: why\n${step('fault: {action: kill, targets: [store], for: 10s}')}`
    const summarize = experiment => [JSON.stringify(experiment), experiment.lineOf('steps[1].fault')]
    for (const saved of [
      `\ufeff${text}`,
      text.replaceAll('\n', '\r\n'),
      text.replaceAll('\n', '\r'),
      `${text}---\n`,
      text.trimEnd()
    ])
      t.strictSame(summarize(read(saved)), summarize(read(text)))
    t.equal(read(`---\n# nothing\n---\n${text}`).lineOf('steps[1].fault'), 7)
    t.equal(
      read('{\n\t"steps": [\n\t\t{"wait": "1s"}\n\t]\n}').lineOf('steps[0].wait'),
      3,
      'JSON may be indented with tabs'
    )
  }
)

t.test('a condition is evaluated for each object, and the matches are counted', async t => {
  const pod = (name, nodeName, status) => ({
    kind: 'Pod',
    metadata: { name },
    spec: { nodeName },
    status: { conditions: [{ type: 'Ready', status }] }
  })
  const pods = [pod('a', 'worker-1', 'True'), pod('b', 'worker-2', 'True'), pod('c', 'worker-2', 'False')]
  const cases = [
    ['', pods, true, '3 of 3 objects match'],
    ['', [], false, 'none found'],
    ['count: 0', [], true, 'none found'],
    ['condition: Ready', pods, false, '2 of 3 objects match (c: Ready is False)'],
    ['condition: Ready, atLeast: 2', pods, true, '2 of 3 objects match'],
    ['condition: Ready=False, atMost: 0', pods, false, '1 of 3 objects matches (c)'],
    ['healthy: true, unless: {spec.nodeName: worker-1}, count: 1', pods, true, '1 of 3 objects matches'],
    ['where: {.spec.priority: 0, metadata.deletionTimestamp: null}', pods, true, '3 of 3 objects match'],
    ['where: {spec.nodeName: null}', pods.slice(0, 1), false, 'a: spec.nodeName is worker-1'],
    ['where: {spec.priority: 1}', pods.slice(0, 1), false, 'a: no spec.priority']
  ]
  for (const [text, items, holds, summary] of cases)
    t.strictSame(
      evaluateCondition(read(step(`expect: {get: pods, ${text}}`)).steps[1].condition, items),
      { holds, text: summary },
      text
    )
})

t.test('a percentage threshold is parsed without rounding error', async t => {
  const [{ answered }] = read(`probes: [{ call: api/read, answered: { atLeast: 99.9% } }]\n${step('wait: 1s')}`).probes
  t.equal(answered.atLeast, 999 / 1000)
})

// Checks the published JSON Schema against the parser, with an independent validator.

import { readdirSync, readFileSync } from 'node:fs'
import { Validator } from '@cfworker/json-schema'
import t from 'tap'
import { parse } from 'yaml'
import { readExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'

const schema = JSON.parse(readFileSync('docs/reference/experiment.schema.json', 'utf8'))
const validator = new Validator(schema, { defaultDraft: '7' })
const isValid = text => validator.validate(parse(text)).valid

function problemsOf(text) {
  try {
    readExperiment('x.yaml', text, () => '')
    return ''
  } catch (error) {
    return error.message
  }
}

t.test('every example is valid', async t => {
  const examples = ['chaos', 'databases', 'studies']
    .flatMap(folder => readdirSync(`examples/${folder}`).map(name => `${folder}/${name}`))
    .filter(name => name.endsWith('.yaml'))
  for (const file of [...examples, 'etcd/partition-leader.yaml'])
    t.ok(isValid(readFileSync(`examples/${file}`, 'utf8')), file)
})

t.test('the schema and the parser agree on valid files and common mistakes', async t => {
  const top = text => `{steps: [{wait: 0}], ${text}}`
  const step = text => `steps: [{${text}}]`
  const pairs = [
    [step('store: {replace: {remove: [control-0], add: 2}}'), step('store: {add: control-3, remove: control-0}')],
    [top('$schema: x.json'), top('alway: []')],
    [top('cluster: {nodes: 100, kubernetesVersion: 1.36}'), top('cluster: {nodes: 5001}')],
    [
      top('probes: [{call: api/read, answered: {atLeast: 99.5%}}]'),
      top('probes: [{call: api/read, answered: {atLeast: 1}}]')
    ],
    [top('eventually: [{get: pods, within: 1s}]'), top('always: [{get: pods, within: 1s}]')],
    [step('wait: 1m30s'), step('wait: 10')],
    [step('clock: 1s'), step('wait: 1s, clock: 1s')],
    [step('patch: pod/a, with: {}'), step('patch: pod/a')],
    [step('together: [{expect: {parts: store}}]'), step('together: [{expect: {count: 1}}]')],
    [step('fault: {action: heal}'), step('fault: {action: melt}')],
    [step('fault: {action: kill, targets: [a], forMs: 5}'), step('fault: {action: kill, targets: [a], for: soon}')],
    [
      step('fault: {action: cut, targets: [a, b], oneWay: true}'),
      step('fault: {action: kill, targets: [a], oneWay: true}')
    ]
  ]
  for (const [valid, invalid] of pairs) {
    t.strictSame([isValid(valid), problemsOf(valid)], [true, ''], valid)
    t.strictSame([isValid(invalid), problemsOf(invalid) === ''], [false, false], invalid)
  }
})

t.test('the schema has exactly the fields that the parser suggests for an unknown one', async t => {
  const suggested = texts => {
    const lists = texts.map(text => /(?:there are|exactly one of) (.*)/.exec(problemsOf(text))[1])
    return [...new Set(lists.flatMap(list => list.split(/, | and /)))].sort()
  }
  const check = ({ properties }, ...texts) => t.strictSame(Object.keys(properties).sort(), suggested(texts))
  check(schema, 'x: 1')
  check(schema.properties.workload, 'workload: {x: 1}')
  check(schema.properties.probes.items, 'probes: [{call: service/a, x: 1}]', 'probes: [{call: pod/a, x: 1}]')
  check(schema.properties.eventually.items, 'eventually: [{x: 1}]')
  const steps = schema.definitions.step.anyOf
  t.strictSame(steps.map(({ required }) => required[0]).sort(), suggested(['steps: [{x: 1}]']))
  for (const step of steps) {
    const [verb] = step.required
    const values = { wait: ['{}', '1s'], store: ['{add: control-3}'] }[verb] ?? ['{}']
    check(step, ...values.map(value => `steps: [{${verb}: ${value}, x: 1}]`))
  }
})

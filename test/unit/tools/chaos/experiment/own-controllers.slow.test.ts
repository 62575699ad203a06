// Tests the field `controllers` of an experiment, in the simulator.

import { readFileSync } from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { runInSimulator } from '../../../../../lib/hosts/simulator/node/run-chaos-experiment.js'
import { runSeed } from '../../../../../lib/hosts/simulator/node/study-seed.js'
import { readSubmittedExperiment } from '../../../../../lib/tools/chaos/experiment/index.js'
import { readExperimentFile, readStudyFile } from '../../../../../lib/tools/chaos/runner/index.js'
import { ManifestReader } from '../../../../../lib/tools/manifests/node/index.js'
import { testdir } from '../../../../support/testdir.js'

const controllerWith = (fields = '') => `import { defineController } from 'kabuki/actors'
export default defineController({
  name: 'sites',
  for: { apiVersion: 'example.com/v1', kind: 'Site' },
  rules: [{ apiGroups: [''], resources: ['configmaps'], verbs: ['create', 'patch'] }],
  *reconcile({ client }, request) {
    yield* client.apply({ apiVersion: 'v1', kind: 'ConfigMap', metadata: request })
  },
  ${fields}
})`
const site = name => `{ apiVersion: example.com/v1, kind: Site, metadata: { name: ${name} }, spec: { greeting: hi } }`
const head = `cluster: { nodes: 0, stores: 1 }
manifests: [crd.yaml, ${site('first')}]
controllers: [sites.ts]`

function write(t, text, controller = controllerWith()) {
  const crd = readFileSync('examples/explore/crd.yaml', 'utf8')
  return path.join(testdir(t, { 'x.yaml': text, 'sites.ts': controller, 'crd.yaml': crd }), 'x.yaml')
}

const read = file => readExperimentFile(file, new ManifestReader())
const run = (file, seed = 1) => runInSimulator(read(file), { seed })

for (const fault of ['kill, stayDown: true', 'pause', 'partition'])
  t.test(`a controller of a custom kind stops during the fault ${fault}, and then catches up`, async t => {
    const text = `${head}
ready: [{ get: configmap/first }]
steps:
  - fault: { action: ${fault}, targets: [controller-sites] }
  - apply: ${site('second')}
  - { expect: { get: configmap/second, count: 0 }, for: 3s }
eventually: [{ get: configmap/second }]`
    const { result, errors, warnings } = await run(write(t, text))
    t.strictSame({ result, errors }, { result: 'passed', errors: [] })
    t.match(warnings, [/see their own earlier writes/])
  })

t.test('a controller may do only what its rules allow, and the report says why it fails', async t => {
  const text = `${head}\nsteps: [{ expect: { get: configmap/first, count: 0, allowUnseen: true }, for: 1s }]`
  const { result, warnings } = await run(write(t, text, controllerWith('rules: []')))
  t.equal(result, 'passed')
  t.match(warnings[1], /x.yaml:3: controllers\[0\]: .*kabuki:controller-sites.* cannot patch/)
})

t.test('a seed gives the same run whatever ran before it', async t => {
  const file = 'examples/studies/own-controller.yaml'
  const first = await run(file)
  t.equal(first.result, 'passed')
  t.not((await run(file, 2)).hash, first.hash)
  t.strictSame(await run(file), first)
  const source = structuredClone(readStudyFile(file, new ManifestReader()).variants[0].source)
  t.strictSame(runSeed(1, { source, assignments: [] }).measures, first.measures)
})

t.test('a kind or a target that the cluster lacks is an error with its line', async t => {
  await t.test('kind', async t => {
    const { errors } = await run(write(t, 'controllers: [sites.ts]\nsteps: [{ wait: 1s }]'))
    t.match(errors, [/x.yaml:1: controllers\[0\]: the cluster has no kind Site.*add its CustomResourceDefinition/])
  })
  await t.test('target', async t => {
    const { errors } = await run(write(t, `${head}\nsteps: [{ fault: { action: kill, targets: [controller-site] } }]`))
    t.match(errors, [/x.yaml:4: steps\[0\].fault/])
  })
})

for (const [files, controller, expected] of [
  ['[none.ts]', undefined, /x.yaml:1: controllers\[0\]: .*none.ts does not exist/],
  ['sites.ts', undefined, /x.yaml:1: controllers: must be a list/],
  ['[sites.ts, ./sites.ts]', undefined, /controllers\[1\]: .*controllers\[0\] is also named sites/],
  ['[sites.ts]', controllerWith("name: 'manager'"), /controllers\[0\]: sites.ts: "manager" is not a valid/],
  ['[sites.ts]', 'export default 1', /controllers\[0\]: .*sites.ts: it exports no controller/],
  ['[sites.ts]', '\n\nthrow new Error("no")', /controllers\[0\]: .*threw .* at .*sites.ts:3\b/]
] as const)
  t.test(`the parser reports ${expected.source}`, async t => {
    const file = write(t, `controllers: ${files}\nsteps: [{ wait: 1s }]`, controller)
    t.throws(() => read(file), expected)
  })

t.test('the dashboard loads no controller, even if its file is sent along', async t => {
  const submitted = { text: 'steps: [{ wait: 1s }]\ncontrollers: [a.ts]', files: { 'a.ts': controllerWith() } }
  t.throws(() => readSubmittedExperiment(submitted), /experiment.yaml:2: controllers\[0\]: .*cannot load code/)
})

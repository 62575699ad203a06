// Runs the table of inputs against every command that reads manifests, up to the point where it would start a cluster.

import { chmodSync, writeFileSync } from 'node:fs'
import { join, relative } from 'node:path'
import t from 'tap'
import { readWorkload } from '../../../../lib/testing/explore/runner/read-workload.js'
import { readDefinitions } from '../../../../lib/testing/prerequisites.js'
import { readInstallation } from '../../../../lib/testing/run/read-installation.js'
import { holdsManifests, readApplication, readExperimentFile } from '../../../../lib/tools/chaos/runner/index.js'
import { readObjects } from '../../../../lib/tools/dashboard/manifests/apply.js'
import { describeRejection, locationOf, parseManifests } from '../../../../lib/tools/manifests/index.js'
import { ManifestReader } from '../../../../lib/tools/manifests/node/index.js'
import { skipUnlessUnixShell } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'
import { inputFiles, inputs } from './inputs.js'
import { skipWithoutTools, withTools } from './tools.js'

const objectsIn = manifests => manifests.map(({ object }) => object)
const configMap = (name: string, more = ''): string =>
  `{apiVersion: v1, kind: ConfigMap, metadata: {name: "${name}", ${more}}}\n`
const commands = {
  'chaos run MANIFESTS': path =>
    holdsManifests(path) === false ? [] : objectsIn(readApplication([path], new ManifestReader())),
  'chaos run EXPERIMENT': path => {
    writeFileSync(`${path}.run`, JSON.stringify({ manifests: path, steps: [{ wait: '1s' }] }))
    return objectsIn(readExperimentFile(`${path}.run`, new ManifestReader()).manifests)
  },
  // A CRD alone is no step.
  'explore STEPS': path =>
    readWorkload(path.endsWith('empty.yaml') ? path : [path, { name: 'a', apply: configMap('a') }]).crds,
  'explore --crds, and cluster.run': path => objectsIn(readInstallation({ crds: path }).objects),
  startCluster: path => objectsIn(readDefinitions(path))
}
const expected = [{ name: 'tills.example.com', labels: { from: 'right' } }]
const metadataOf = objects => objects.map(({ metadata: { annotations: _, ...metadata } }) => metadata)

t.test(
  'every command reads the same inputs, and names the cause and the line of a mistake',
  { skip: skipWithoutTools },
  async t => {
    const folder = testdir(t, inputFiles())
    for (const [name, { content, hasTools = false, error }] of Object.entries(inputs)) {
      for (const [command, read] of Object.entries(commands)) {
        const attempt = () => withTools(hasTools, () => read(join(folder, name)))
        if (error === undefined) t.strictSame(metadataOf(attempt()), expected, `${command}: ${name}`)
        else t.throws(attempt, error, `${command}: ${name}`)
      }
      if (typeof content !== 'string' || content === '') continue
      if (error === undefined) t.strictSame(metadataOf(readObjects(content)), expected, `dashboard: ${name}`)
      else t.match(readObjects(content).replace('line ', `${name}:`), error, `dashboard: ${name}`)
    }
  }
)

t.test('a chart gets its values and namespace, and is rendered once', { skip: skipWithoutTools }, async t => {
  const hook = (name: string, phase: string, weight = 0) =>
    configMap(name, `annotations: {helm.sh/hook: ${phase}, helm.sh/hook-weight: "${weight}"}`)
  const hooks = [
    hook('after', 'post-install'),
    hook('a', 'pre-install', 10),
    hook('c', 'pre-install', 9),
    hook('b', 'pre-install', 9),
    hook('no', 'pre-delete')
  ]
  const templates = {
    'main.yaml': configMap('{{ .Values.name }}-{{ .Release.Namespace }}'),
    'hooks.yaml': hooks.join('---\n')
  }
  const folder = testdir(t, {
    chart: { 'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0', templates },
    'prod.yaml': 'name: prod'
  })
  const printed = []
  const reader = new ManifestReader({
    values: [join(folder, 'prod.yaml')],
    namespace: 'store',
    onCommand: line => printed.push(line)
  })
  t.throws(() => reader.rejectUnusedValues(), /only apply to a Helm chart/)
  const [manifests] = withTools(true, () => [1, 2].map(() => reader.read(join(folder, 'chart'))))
  t.strictSame(
    manifests.map(({ object }) => object.metadata.name),
    ['b', 'c', 'a', 'prod-store', 'after']
  )
  t.equal(locationOf(manifests[3]), join(folder, 'chart/templates/main.yaml'))
  t.match(
    printed.join('\n'),
    /^helm template shop .* --namespace store .*--values .*prod\.yaml\W? --api-versions \.\.\.$/
  )
})

t.test(
  'a chart sees the APIs of the cluster’s version and of its own crds folder',
  { skip: skipWithoutTools },
  async t => {
    const definition = (kind: string): string =>
      JSON.stringify({
        apiVersion: 'apiextensions.k8s.io/v1',
        kind: 'CustomResourceDefinition',
        metadata: { name: kind },
        spec: { group: 'example.com', names: { kind }, versions: [{ name: 'v1', served: true }] }
      })
    const always = [
      'apps/v1/Deployment',
      'networking.k8s.io/v1/NetworkPolicy',
      'apiregistration.k8s.io/v1',
      'example.com/v1/Till'
    ]
    const later = 'admissionregistration.k8s.io/v1/MutatingAdmissionPolicy'
    const asked = [...always, later, 'policy/v1beta1/PodDisruptionBudget', 'example.com/v1/Templated']
    const answers = asked.map(api => `{{ if .Capabilities.APIVersions.Has "${api}" }} ${api}{{ end }}`).join('')
    const templates = {
      'main.yaml': configMap(`{{ .Capabilities.KubeVersion.Minor }}${answers}`),
      'crd.yaml': definition('Templated')
    }
    const folder = testdir(t, {
      chart: {
        'Chart.yaml': 'apiVersion: v2\nname: shop\nversion: 1.0.0',
        templates,
        crds: { 'till.yaml': definition('Till') }
      },
      'default.yaml': 'manifests: chart\nsteps: [{wait: 1s}]',
      'later.yaml': 'cluster: {kubernetesVersion: "1.36"}\nmanifests: chart\nsteps: [{wait: 1s}]'
    })
    const seenBy = (file: string): string[] => {
      const { manifests } = withTools(true, () => readExperimentFile(join(folder, file), new ManifestReader()))
      return manifests.find(({ object }) => object.kind === 'ConfigMap').object.metadata.name.split(' ')
    }
    t.strictSame(seenBy('default.yaml'), ['34', ...always])
    t.strictSame(seenBy('later.yaml'), ['36', ...always, later])
  }
)

t.test(
  'the objects of a kustomization keep their file and line, and no plugin runs',
  { skip: skipWithoutTools },
  async t => {
    const plugin = `{apiVersion: a/v1, kind: P, metadata: {name: p, annotations: {config.kubernetes.io/function: "exec: {path: /bin/cat}"}}}`
    const folder = testdir(t, {
      base: {
        'kustomization.yaml': 'resources: [a.yaml]\nnamePrefix: my-',
        'a.yaml': `${configMap('a')}---\n${configMap('my-a')}`
      },
      plugin: { 'kustomization.yaml': 'resources: [../base]\ntransformers: [p.yaml]', 'p.yaml': plugin }
    })
    const read = (name: string) => withTools(true, () => new ManifestReader().read(join(folder, name)))
    t.strictSame(
      read('base').map(item => `${item.object.metadata.name} ${relative(join(folder, 'base'), locationOf(item))}`),
      ['my-a a.yaml:1', 'my-my-a a.yaml:3']
    )
    t.throws(() => read('plugin'), /plugins disabled/)
    t.throws(() => read('.'), /has several kustomizations: choose from .*base/)
  }
)

t.test('kustomize builds a kustomization if kubectl is missing', { skip: skipUnlessUnixShell }, async t => {
  const folder = testdir(t, {
    app: { 'kustomization.yaml': 'resources: []' },
    kustomize: `#!/bin/sh\necho '{apiVersion: v1, kind: ConfigMap, metadata: {name: '$1'}}'`
  })
  chmodSync(join(folder, 'kustomize'), 0o755)
  const read = () => new ManifestReader().tryRead(join(folder, 'app'))
  t.throws(
    () => withTools(false, read),
    /neither kubectl nor kustomize/,
    'a missing tool is no reason to skip a source'
  )
  const [manifest] = withTools(false, () => {
    process.env.PATH = folder
    return read()
  })
  t.equal(manifest.object.metadata.name, 'build')
})

t.test('startCluster leaves out the conversion webhook that a patch adds', { skip: skipWithoutTools }, async t => {
  const crd = inputs.patched.content['p.yaml']
  const patch = `${crd}spec: {group: patched, conversion: {strategy: Webhook, webhook: {clientConfig: {url: u}}}}`
  const folder = testdir(t, {
    'kustomization.yaml': 'resources: [a.yaml]\npatches: [{path: p.yaml}]',
    'a.yaml': crd,
    'p.yaml': patch
  })
  t.strictSame(withTools(true, () => readDefinitions(folder))[0].object.spec, { group: 'patched' })
})

t.test('a rejection names a placeholder only if it concerns that field', async t => {
  const [manifest] = parseManifests(
    'apiVersion: v1\nkind: A\nmetadata: {name: a}\nscript: echo $HOME\nreplicas: $COUNT',
    'a.yaml'
  )
  t.match(
    describeRejection(manifest, '.replicas: expected a number'),
    /^a\.yaml:1: A a: .*\na\.yaml:5: \$COUNT is an unrendered placeholder/
  )
  t.equal(describeRejection(manifest, 'selector is missing'), 'a.yaml:1: A a: selector is missing')
})

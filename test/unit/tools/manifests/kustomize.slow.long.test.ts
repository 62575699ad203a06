// Compares the built-in kustomize with `kubectl kustomize` on generated kustomizations. It must give the same objects,
// or say what it cannot do. `SEED=7` repeats one.

import { join } from 'node:path'
import t from 'tap'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { ManifestReader } from '../../../../lib/tools/manifests/node/index.js'
import { isLong } from '../../../support/long.js'
import { skipWithoutTools, withTools } from './tools.js'

const rbac = 'rbac.authorization.k8s.io'
const workload = container => ({ spec: { template: { spec: { containers: [container].flat() } } } })
const env = (...names: string[]) => names.map(name => ({ name, value: names.join() }))
/** Each kind has its fields, and then patches for them. */
const kinds = {
  'example.com/v1 Widget': [
    { spec: { size: 1, parts: env('a', 'b') } },
    { spec: { size: 5 } },
    { spec: { parts: env('b', 'c'), size: null } }
  ],
  'v1 ConfigMap': [
    { data: { a: '1', b: '2' } },
    { data: { a: null, c: '3' } },
    { data: { $patch: 'replace', c: '3' } }
  ],
  'apps/v1 Deployment': [
    workload([
      { name: 'proxy' },
      { name: 'main', args: ['a'], env: env('A', 'B', 'C'), ports: [{ containerPort: 1 }] }
    ]),
    workload({ name: 'main', args: ['b'], env: env('D', 'B') }),
    workload([
      { name: 'new', ports: [{ containerPort: 2 }] },
      { name: 'proxy', $patch: 'delete' }
    ]),
    workload({ name: 'main', ports: [{ containerPort: 2, protocol: 'TCP' }] })
  ],
  'v1 ServiceAccount': [{}, { secrets: [{ name: 's' }] }],
  'v1 Namespace': [{}, { spec: {} }],
  [`${rbac}/v1 ClusterRole`]: [{ rules: [{ resources: ['secrets'] }] }, { rules: [{ resources: ['pods'] }] }],
  [`${rbac}/v1 RoleBinding`]: [
    {
      roleRef: { apiGroup: rbac, kind: 'ClusterRole', name: 'w' },
      subjects: ['w', 'default', 'other'].map(name => ({ kind: 'ServiceAccount', name }))
    },
    { subjects: [{ kind: 'ServiceAccount', name: 'w', namespace: 'one' }] }
  ]
}

function generate(seed: number) {
  const random = seededRandom(seed)
  const pick = list => list[Math.floor(random() * list.length)]
  const maybe = (chance: number, fields: object) => (random() < chance ? fields : {})
  const isPlain = random() < 0.5
  const objects = Object.entries(kinds)
    .slice(0, isPlain ? 2 : undefined)
    .map(([type, [fields, ...patches]]) => {
      const [apiVersion, kind] = type.split(' ')
      const metadata = { name: 'w', ...maybe(/Namespace|Cluster/.test(kind) ? 0 : 0.2, { namespace: 'one' }) }
      return { head: { apiVersion, kind, metadata }, fields, patches }
    })
  const patch = (isJson = random() < 0.3) => {
    const { head, patches } = pick(objects)
    const name = random() < 0.8 ? 'w' : pick(['dev-w', 'w-1', 'none'])
    const target = {
      kind: head.kind,
      name,
      ...maybe(0.2, { name: '.*' }),
      ...maybe(0.2, { namespace: pick(['one', 'two', 'default']) }),
      ...maybe(0.05, { labelSelector: 'a=b' })
    }
    if (isJson)
      return {
        target,
        patch: JSON.stringify([{ op: pick(['add', 'add', 'add', 'remove']), path: '/extra', value: pick([1, 'x']) }])
      }
    const body = {
      ...head,
      metadata: { ...head.metadata, name },
      ...pick(patches),
      ...maybe(0.05, { $patch: 'delete' })
    }
    return { patch: JSON.stringify(body), ...maybe(0.3, { target }) }
  }
  const generator = (depth: number) => [
    {
      name: `g${depth}`,
      literals: [`k${depth}="x=y"`],
      ...maybe(0.3, { name: 'w', behavior: pick(['merge', 'replace']) }),
      ...maybe(0.4, { options: { annotations: { n: 'o' }, labels: { g: 'own' } } })
    }
  ]
  const layer = (resource: string, depth: number): string =>
    JSON.stringify({
      resources: [resource],
      generatorOptions: { disableNameSuffixHash: random() < 0.9, ...maybe(0.4, { labels: { g: 'all' } }) },
      ...maybe(0.3, { namespace: pick(['one', 'two']) }),
      ...maybe(isPlain ? 0.4 : 0.02, { namePrefix: 'dev-' }),
      ...maybe(isPlain ? 0.2 : 0, { nameSuffix: '-1', commonAnnotations: { n: 'all' } }),
      ...maybe(isPlain ? 0.3 : 0, pick([{ commonLabels: { a: 'b' } }, { labels: [{ pairs: { a: 'c' } }] }])),
      ...maybe(0.3, { [pick(['configMapGenerator', 'configMapGenerator', 'secretGenerator'])]: generator(depth) }),
      ...maybe(0.6, { patches: [patch()] }),
      ...maybe(0.15, { patchesStrategicMerge: [patch(false).patch] }),
      ...maybe(0.15, { patchesJson6902: [patch(true)] })
    })
  const base = {
    'kustomization.yaml': layer('all.yaml', 0),
    'all.yaml': objects.map(({ head, fields }) => JSON.stringify({ ...head, ...fields })).join('\n---\n')
  }
  return {
    base,
    middle: { 'kustomization.yaml': layer('../base', 1) },
    overlay: { 'kustomization.yaml': layer(pick(['../base', '../middle']), 2) }
  }
}

function build(folder: string, hasTools: boolean) {
  const keyOf = ({ kind, metadata }): string => `${kind} ${metadata.name} ${metadata.namespace}`
  try {
    return Object.fromEntries(
      withTools(hasTools, () => new ManifestReader().read(folder)).map(({ object }) => [keyOf(object), object])
    )
  } catch (error) {
    return error.message
  }
}

t.test(
  "the built-in kustomize gives kustomize's objects, or says why not",
  { skip: skipWithoutTools, timeout: 900_000 },
  async t => {
    const seeds = process.env.SEED
      ? [Number(process.env.SEED)]
      : Array.from({ length: isLong ? 200 : 20 }, (_, seed) => seed)
    const root = t.testdir(Object.fromEntries(seeds.map(seed => [seed, generate(seed)])))
    let built = 0
    for (const seed of seeds) {
      const folder = join(root, `${seed}/overlay`)
      const ours = build(folder, false)
      if (typeof ours === 'string') t.match(ours, /kustomization\.yaml/, `seed ${seed}: the error names the file`)
      else t.strictSame(ours, build(folder, true), `seed ${seed}`)
      if (typeof ours !== 'string') built++
    }
    t.ok(built >= seeds.length / 3, `${built} of ${seeds.length} were built`)
  }
)

t.test(
  "an overlay's patch finds an object that its base has renamed, and a patch without an object is an error",
  async t => {
    const widget = (name: string, size: number): string =>
      `{apiVersion: example.com/v1, kind: Widget, metadata: {name: ${name}}, spec: {size: ${size}}}`
    const overlay = (name: string) => ({
      'kustomization.yaml': `resources: [../base]\npatches: [{patch: "${widget(name, 5)}"}]`
    })
    const root = t.testdir({
      base: { 'kustomization.yaml': 'resources: [w.yaml]\nnamePrefix: dev-', 'w.yaml': widget('w', 1) },
      good: overlay('w'),
      bad: overlay('x')
    })
    t.hasStrict(Object.values(build(join(root, 'good'), false))[0], { metadata: { name: 'dev-w' }, spec: { size: 5 } })
    t.match(build(join(root, 'bad'), false), /patches Widget x, which it does not list/)
  }
)

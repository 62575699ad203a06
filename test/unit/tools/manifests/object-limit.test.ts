// Tests that reading stops at the first object over the limit. Each input ends with a syntax error, which must not be
// reached.

import { join } from 'node:path'
import t from 'tap'
import { readWorkload } from '../../../../lib/testing/explore/runner/read-workload.js'
import { holdsManifests, readApplication, readExperimentFile } from '../../../../lib/tools/chaos/runner/index.js'
import { readObjects } from '../../../../lib/tools/dashboard/manifests/apply.js'
import { ObjectLimit, parseManifests } from '../../../../lib/tools/manifests/index.js'
import { ManifestReader } from '../../../../lib/tools/manifests/node/index.js'
import { testdir } from '../../../support/testdir.js'

const object = '{"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "a"}, "spec": {"items": [{"metadata": {}}]}}'
const broken = '{"a": @}'
const formats: Record<string, (items: string[]) => string> = {
  documents: items => items.join('\n---\n'),
  'a JSON stream': items => items.join('\n'),
  'a JSON array': items => `[${items.join(',\n')}]`,
  'a JSON List': items => `{"items": [${items.join(',\n')}], "kind": "List"}`,
  'a YAML List': items => `kind: PodList\napiVersion: v1\nitems:\n- ${items.join('\n- ')}`,
  'several Lists': items => items.map(item => `{kind: List, items: [${item}]}`).join('\n---\n'),
  'nested Lists': items => `kind: List\nitems:\n- kind: List\n  metadata: {}\n  items:\n  - ${items.join('\n  - ')}`
}
const copies = (count: number): string[] => Array(count).fill(object)

t.test('the parser accepts as many objects as the limit, and stops at the next one', async t => {
  for (const [name, format] of Object.entries(formats)) {
    const parse = (items: string[]) => parseManifests(format(items), 'a.yaml', new ObjectLimit(3, 'too many'))
    t.equal(parse(copies(3)).length, 3, name)
    t.throws(() => parse([...copies(4), broken]), /^too many$/, name)
  }
})

t.test('the items of an object that is not a List do not count', async t => {
  const text = `{apiVersion: a/v1, kind: Basket, metadata: {name: a}, items: [${copies(4)}]}`
  t.equal(parseManifests(text, 'a.yaml', new ObjectLimit(1, 'too many')).length, 1)
})

t.test('each command applies its limit to all files together', async t => {
  const files = { 'a.yaml': formats.documents(copies(600)), 'b.yaml': formats.documents([...copies(401), broken]) }
  const large = formats['a JSON array']([...copies(1001), broken])
  const folder = testdir(t, {
    app: files,
    large,
    'run.yaml': 'manifests: [app/a.yaml, app/b.yaml, large]\nsteps: [{wait: 1s}]'
  })
  const app = join(folder, 'app')
  t.throws(() => readApplication([app], new ManifestReader()), /^the manifests have more than 1000 objects/)
  t.throws(() => readWorkload(app), /^the steps have more than 1000 objects/)
  t.throws(
    () => readExperimentFile(join(folder, 'run.yaml'), new ManifestReader()),
    /^[^\n]*manifests\[1\]: .* at most 1000 objects$/
  )
  t.equal(holdsManifests(join(folder, 'large')), true)
  t.match(readObjects(large), /the limit is 1000/)
})

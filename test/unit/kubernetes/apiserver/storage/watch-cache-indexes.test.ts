// Compares the indexes of the watch cache with a scan of every object.

import * as fc from 'fast-check'
import t from 'tap'
import type { CacheEntry } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/entry.js'
import { Cacher } from '../../../../../lib/kubernetes/apiserver/storage/watch-cache/watch-cache.js'
import { type Kind, type Pod, podKind } from '../../../../../lib/kubernetes/kinds/index.js'
import type { StoreEvent } from '../../../../../lib/store/storage/index.js'

const [namespace, name, value] = [
  fc.constantFrom('a', 'b'),
  fc.constantFrom('p', 'q', 'r', 's'),
  fc.constantFrom('', 'x', 'y')
]
const write = fc.record({ namespace, name, label: fc.option(value), node: value, isGone: fc.boolean() })
const list = fc.record({
  namespace: fc.option(namespace),
  of: fc.constantFrom('label', 'field'),
  value,
  from: fc.option(name)
})
const step = fc.oneof({ arbitrary: write, weight: 40 }, { arbitrary: list, weight: 20 }, fc.constant('forget'))

t.test('an index lookup returns the same entries as a full scan after any sequence of writes', async t => {
  const property = fc.property(fc.array(step, { minLength: 30, maxLength: 60 }), steps => {
    const cacher = new Cacher(podKind as unknown as Kind)
    let revision = 0
    const put = (namespace: string, name: string, label: string | null, nodeName: string, isGone = false): void => {
      const pod = {
        metadata: { namespace, name, ...(label !== null && { labels: { app: label } }) },
        spec: nodeName ? { nodeName } : {}
      }
      const kv = {
        key: `${cacher.prefix}${namespace}/${name}`,
        value: cacher.format.encode(pod as Pod),
        modRevision: ++revision
      }
      cacher.apply({ type: isGone ? 'delete' : 'put', kv } as StoreEvent, revision * 1_000)
    }
    return steps.every(step => {
      if (typeof step === 'string')
        for (let count = 0; count < cacher.historyCapacity; count++) put('a', 'busy', 'x', 'y')
      else if ('isGone' in step) put(step.namespace, step.name, step.label, step.node, step.isGone)
      else {
        const prefix = step.namespace === null ? cacher.prefix : `${cacher.prefix}${step.namespace}/`
        const from = step.from === null ? '' : `${cacher.prefix}a/${step.from}`
        const indexedValueOf = ({ metadata, spec }: Pod) =>
          step.of === 'label' ? metadata.labels?.app : (spec.nodeName ?? '')
        const [found, scanned]: [CacheEntry[], CacheEntry[]] = [[], []]
        const indexSpec = { prefix, of: step.of, name: step.of === 'label' ? 'app' : 'spec.nodeName' }
        cacher.visitIndexed(indexSpec, step.value, from, entry => void found.push(entry))
        cacher.visit(
          prefix,
          from,
          entry => void (indexedValueOf(entry.object() as Pod) === step.value && scanned.push(entry))
        )
        return found.length === scanned.length && found.every((entry, index) => entry === scanned[index])
      }
      return true
    })
  })
  await t.resolves(fc.assert(property, { seed: 1, numRuns: 60 }))
})

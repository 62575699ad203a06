// Lanes: machines stay together, friends stand near, there is never more than there is room for, and what stands keeps its place.

import t from 'tap'
import { lanesOf, othersInWords, othersKey } from '../../../lib/page/views/index.js'
import { pairOf } from '../../../lib/page/views/lanes.js'

const talk = pairs => new Map(Object.entries(pairs).map(([pair, count]) => [pairOf(...pair.split(' ')), count]))
const keysOf = (pairs, lanesMax = 20, kept = [], before = []) => lanesOf(talk(pairs), new Set(kept), lanesMax, before).map(({ key }) => key)

const cluster = {
  'c0/store c1/store': 100,
  'c0/store c2/store': 100,
  'c0/store c0/api': 50,
  'c0/api w1/kubelet': 20,
  'c0/api w2/kubelet': 20,
  'c0/api c0/scheduler': 9
}

t.test('each speaker has a line, those of a machine together, and friends beside each other', async t => {
  const keys = keysOf(cluster)
  t.equal(keys.length, 7)
  const places = keys.filter(key => key.startsWith('c0/')).map(key => keys.indexOf(key))
  t.equal(Math.max(...places) - Math.min(...places), 2, `c0 stands together in ${keys}`)
  const far = (a, b) => Math.abs(keys.indexOf(a) - keys.indexOf(b))
  t.ok(
    far('c0/store', 'c1/store') < far('c0/store', 'w1/kubelet') || far('c0/store', 'c2/store') < far('c0/store', 'w1/kubelet'),
    keys.join()
  )
})

t.test('where there is no room the quietest of a machine share a line, then the quietest of all', async t => {
  const lanes = lanesOf(talk({ ...cluster, 'c0/api c0/one': 2, 'c0/api c0/two': 1 }), new Set(), 7)
  t.equal(lanes.length, 7)
  t.hasStrict(
    lanes.find(({ key }) => key === 'c0'),
    { actors: ['c0/two', 'c0/one', 'c0/scheduler'] }
  )
  const many = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`c0/api w${at}/kubelet`, at < 997 ? 1 + (at % 10) : at]))
  const few = lanesOf(talk(many), new Set(['w5/kubelet']), 6)
  t.equal(few.length, 6)
  t.ok(
    few.some(({ key }) => key === 'w5/kubelet'),
    'who is chosen keeps a line of its own'
  )
  t.ok(
    few.some(({ key }) => key === 'w999/kubelet'),
    'as do those that speak most'
  )
  t.equal(few.find(({ key }) => key === othersKey).actors.length, 996)
})

t.test('many that are alike share a line, though there would be room for some of them', async t => {
  const alike = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`c0/api w${at}/kubelet`, 30 + (at % 7)]))
  const lanes = lanesOf(talk({ ...alike, 'c0/api c0/scheduler': 2, 'c0/api w7/kubelet': 900 }), new Set(['w5/kubelet']), 12)
  t.strictSame(lanes.map(({ key }) => key).sort(), ['c0/api', 'c0/scheduler', othersKey, 'w5/kubelet', 'w7/kubelet'])
  t.equal(othersInWords(lanes.find(({ key }) => key === othersKey)), '998 kubelets')
  const bursts = Object.fromEntries(Array.from({ length: 1000 }, (_, at) => [`c0/api w${at}/kubelet`, at % 50 === 0 ? 60 : 1]))
  t.strictSame(
    lanesOf(talk({ ...bursts, 'c0/api c0/scheduler': 2 }), new Set(), 12)
      .map(({ key }) => key)
      .sort(),
    ['c0/api', 'c0/scheduler', othersKey],
    'who has its turn now stands for nothing'
  )
})

t.test('who stands keeps its place, and who comes is fitted in', async t => {
  const before = ['w2/kubelet', 'c0/api', 'c0/store', 'c1/store']
  const after = keysOf(cluster, 20, [], before)
  t.strictSame(
    after.filter(key => before.includes(key)),
    before
  )
  t.equal(after.length, 7)
})

t.test('nobody speaks: there are only those that are kept', async t => {
  t.strictSame(keysOf({}), [])
  t.strictSame(keysOf({}, 20, ['c0/store']), ['c0/store'])
})

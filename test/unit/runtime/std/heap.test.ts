import t from 'tap'
import { Heap, type HeapMember, integerBelow, seededRandom } from '../../../../lib/runtime/std/index.js'

interface Entry extends HeapMember {
  key: number
}
const entry = (key: number): Entry => ({ key, heapIndex: -1 })
const isLess = (a: Entry, b: Entry): boolean => a.key < b.key

t.test('a heap agrees with an array model under pushes, removals and key changes', async t => {
  const random = seededRandom(7)
  const heap = new Heap<Entry>(isLess)
  let model: Entry[] = []
  for (let step = 0; step < 5000; step++) {
    const choice = random()
    const target = model[integerBelow(random, Math.max(1, model.length))]
    if (choice < 0.5 || target === undefined) {
      const added = entry(integerBelow(random, 1000))
      heap.push(added)
      model.push(added)
    } else if (choice < 0.7) {
      heap.remove(target)
      model = model.filter(member => member !== target)
    } else if (choice < 0.9) {
      target.key = integerBelow(random, 1000)
      heap.update(target)
    } else {
      const popped = heap.pop()
      model = model.filter(member => member !== popped)
      if (popped !== undefined && model.some(member => member.key < popped.key))
        t.fail('pop returned a member that is not the minimum')
    }
    if (heap.size !== model.length) t.fail('the heap and the model have different sizes')
    const minimum = Math.min(...model.map(member => member.key))
    if (model.length > 0 && heap.peek()?.key !== minimum)
      t.fail(`peek returned ${heap.peek()?.key} instead of the minimum ${minimum}`)
  }
  t.pass('5,000 random steps were checked')
})

t.test('the seeded generator never changes its output, so that recorded seeds still replay', async t => {
  const random = seededRandom(1)
  t.strictSame(
    [random(), random(), random()].map(x => Math.floor(x * 2 ** 32)),
    [393288148, 2174103013, 3814759091]
  )
})

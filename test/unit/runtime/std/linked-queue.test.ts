import t from 'tap'
import { LinkedQueue, type LinkedQueueNode, unlink } from '../../../../lib/runtime/std/index.js'

class Item implements LinkedQueueNode<Item> {
  next: Item | undefined
  readonly name: string

  constructor(name: string) {
    this.name = name
  }
}

t.test('a linked queue is first in, first out, and items pushed during iteration go into the next batch', async t => {
  const chain = new LinkedQueue<Item>()
  t.ok(chain.isEmpty)
  t.equal(chain.takeAll(), undefined)
  for (const name of 'abc') chain.push(new Item(name))
  t.ok(chain.some(({ name }) => name === 'c'))
  t.notOk(chain.some(({ name }) => name === 'd'))
  const seen: string[] = []
  for (let item = chain.takeAll(); item !== undefined;) {
    const following = unlink(item)
    seen.push(item.name)
    if (item.name !== 'b') chain.push(item) // An item can be pushed again as soon as it is unlinked.
    item = following
  }
  t.strictSame(seen, ['a', 'b', 'c'])
  const secondBatch: string[] = []
  for (let item = chain.takeAll(); item !== undefined; item = unlink(item)) secondBatch.push(item.name)
  t.strictSame(secondBatch, ['a', 'c'])
  t.ok(chain.isEmpty)
})

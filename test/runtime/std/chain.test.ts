import t from 'tap'
import { Chain, type ChainMember, unlink } from '../../../lib/runtime/std/index.js'

class Bead implements ChainMember<Bead> {
  next: Bead | undefined
  readonly name: string

  constructor(name: string) {
    this.name = name
  }
}

t.test('a chain is first in, first out, and items pushed during iteration go into the next batch', async t => {
  const chain = new Chain<Bead>()
  t.ok(chain.isEmpty)
  t.equal(chain.take(), undefined)
  for (const name of 'abc') chain.push(new Bead(name))
  t.ok(chain.some(({ name }) => name === 'c'))
  t.notOk(chain.some(({ name }) => name === 'd'))
  const seen: string[] = []
  for (let bead = chain.take(); bead !== undefined; ) {
    const following = unlink(bead)
    seen.push(bead.name)
    if (bead.name !== 'b') chain.push(bead) // An item can be pushed again as soon as it is unlinked.
    bead = following
  }
  t.strictSame(seen, ['a', 'b', 'c'])
  const again: string[] = []
  for (let bead = chain.take(); bead !== undefined; bead = unlink(bead)) again.push(bead.name)
  t.strictSame(again, ['a', 'c'])
  t.ok(chain.isEmpty)
})

import t from 'tap'
import { memoryBytes, memoryIn, slotsMax } from '../../../../lib/runtime/threads/trace/memory.js'
import { NameBook, NameReader } from '../../../../lib/runtime/threads/trace/name-book.js'

const name = slot => `m1/${'long'.repeat(50)}${slot}`

/** Adds one name per slot until the table has started its second generation. */
function filled() {
  const memory = memoryIn(new SharedArrayBuffer(memoryBytes))
  const book = new NameBook(memory)
  const numbers = []
  for (let more = 20; more > 0; more -= book.generation) numbers.push(book.number(name(numbers.length), numbers.length))
  return { book, reader: new NameReader(memory, text => text), numbers }
}

t.test('a name is found by its slot in the current and the previous generation', async t => {
  const { reader, numbers } = filled()
  reader.learn()
  for (const [slot, number] of numbers.entries()) t.equal(reader.at(slot, number), name(slot))
})

t.test('a slot that was discarded after it was copied resolves to its own name or to none', async t => {
  const { book, reader, numbers } = filled()
  const slot = numbers.length - 1
  reader.learn()
  book.forgetBefore(slotsMax)
  t.equal(reader.at(slot, numbers[slot]), name(slot), 'the name resolves if it was read before the slot was discarded')
  reader.learn()
  t.equal(reader.at(slot, numbers[slot]), undefined, 'the name is undefined if it was read afterwards')
})

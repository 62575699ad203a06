import t from 'tap'
import { slotsMax, traceMemoryBytes, viewTraceMemory } from '../../../../../lib/runtime/threads/trace/memory-layout.js'
import { NameTableReader, NameTableWriter } from '../../../../../lib/runtime/threads/trace/name-table.js'

const name = slot => `m1/${'long'.repeat(50)}${slot}`

/** Adds one name per slot until the table has started its second generation. */
function filledTable() {
  const memory = viewTraceMemory(new SharedArrayBuffer(traceMemoryBytes))
  const table = new NameTableWriter(memory)
  const numbers = []
  for (let more = 20; more > 0; more -= table.generation)
    numbers.push(table.intern(name(numbers.length), numbers.length))
  return { book: table, reader: new NameTableReader(memory, text => text), numbers }
}

t.test('a name is found by its slot in the current and the previous generation', async t => {
  const { reader, numbers } = filledTable()
  reader.refresh()
  for (const [slot, number] of numbers.entries()) t.equal(reader.lookup(slot, number), name(slot))
})

t.test('a discarded name stays readable until the reader refreshes', async t => {
  const { book: table, reader, numbers } = filledTable()
  const slot = numbers.length - 1
  reader.refresh()
  table.forgetBefore(slotsMax)
  t.equal(
    reader.lookup(slot, numbers[slot]),
    name(slot),
    'the name resolves if it was read before the slot was discarded'
  )
  reader.refresh()
  t.equal(reader.lookup(slot, numbers[slot]), undefined, 'the name is undefined if it was read afterwards')
})

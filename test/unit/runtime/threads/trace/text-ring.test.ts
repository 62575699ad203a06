import t from 'tap'
import { TextRing, textRingHeaderWords } from '../../../../../lib/runtime/threads/trace/text-ring.js'

const size = 1024
const ring = (): TextRing => {
  const offset = textRingHeaderWords * 4
  return new TextRing(new SharedArrayBuffer(offset + size), 0, offset, size)
}

t.test('the latest texts of any length are read intact, from the start or incrementally', async t => {
  const texts = ring()
  const written: string[] = []
  let position = 0
  for (let n = 0; n < 500; n++) {
    const text = `${n} ${'é'.repeat((n * 37) % 90)}`
    texts.write(n % 3, n * 2 ** 33 + 7, text)
    written.push(text)
    const read = [...texts.snapshot().since(0)].map(entry => entry.text)
    if (read.join() !== written.slice(-read.length).join()) t.strictSame(read, written.slice(-read.length))
    const [entry, ...others] = texts.snapshot().since(position)
    if (others.length > 0 || entry?.text !== text) t.strictSame([entry, ...others], [text])
    if (n === 499) t.strictSame(entry, { kind: n % 3, atUs: n * 2 ** 33 + 7, text })
    position = texts.head
  }
})

t.test('a text is found at its position until it is overwritten, and one that is too long is dropped', async t => {
  const texts = ring()
  const offsetInRing = texts.write(0, 0, 'first')
  const copy = texts.snapshot()
  t.equal(texts.snapshot().at(offsetInRing), 'first')
  for (let n = 0; n < 100; n++) texts.write(0, 0, 'more and more')
  t.equal(texts.snapshot().at(offsetInRing), '')
  t.equal(copy.at(offsetInRing), 'first', 'later writes do not change a copy')
  const before = texts.head
  t.equal(texts.write(0, 0, 'x'.repeat(size / 4)), -1)
  t.equal(texts.head, before)
})

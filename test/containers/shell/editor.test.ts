// Keys typed into the shell's vi, and what becomes of the text.

import t from 'tap'
import { Editor } from '../../../lib/containers/shell/node/terminal/editor.js'

const esc = '\x1b'
const rows: [name: string, keys: string, text: string, message?: string | RegExp][] = [
  ['typing', `ihello${esc}`, 'helloone two\nthree\n'],
  ['after the cursor, and at the end', `aX${esc}AY${esc}`, 'oXne twoY\nthree\n'],
  ['lines of its own', `onew${esc}Ofirst${esc}`, 'one two\nfirst\nnew\nthree\n'],
  ['Enter and backspace', 'i1\r2\x7f\x7f', '1one two\nthree\n'],
  ['delete', 'xwdd', 'three\n'],
  ['to the end of the line', 'wD', 'one \nthree\n'],
  ['copy and put', 'yyjp', 'one two\nthree\none two\n'],
  ['cut, move, undo', 'ddpu', 'three\n'],
  ['join', 'J', 'one two three\n'],
  ['replace a character', 'rX', 'Xne two\nthree\n'],
  ['search', `/thr\rix${esc}`, 'one two\nxthree\n'],
  ['not found', '/nowhere\r', 'one two\nthree\n', 'Pattern not found: nowhere'],
  ['substitute', ':%s/t/T/g\r', 'one Two\nThree\n'],
  ['a line by its number', ':2\rdd', 'one two\n'],
  ['change a line', `Gccnew${esc}`, 'one two\nnew\n'],
  ['what it does not know', ':set number\r', 'one two\nthree\n', /:set number is not supported/],
  ['unsaved', 'x:q\r', 'ne two\nthree\n', /No write since last change/]
]

t.test('what keys do', async t => {
  for (const [name, keys, text, message] of rows) {
    const editor = new Editor('file', 'one two\nthree\n', false)
    for (const key of keys) t.strictSame(editor.press(key), {}, `${name}: it goes on`)
    t.equal(editor.text, text, name)
    if (message !== undefined) t.match(editor.message, message, name)
  }
})

t.test('what it wants written, and when it is over', async t => {
  const ends: [keys: string, wish: object][] = [
    [':w\r', { write: { path: undefined, text: 'a\n' } }],
    [':w other\r', { write: { path: 'other', text: 'a\n' } }],
    [':wq\r', { write: { path: undefined, text: 'a\n' }, isOver: true }],
    ['ZZ', { write: { path: undefined, text: 'a\n' }, isOver: true }],
    [':q\r', { isOver: true }],
    ['x:q!\r', { isOver: true }]
  ]
  for (const [keys, wish] of ends) {
    const editor = new Editor('file', 'a\n', false)
    t.strictSame([...keys].map(key => editor.press(key)).at(-1), wish, JSON.stringify(keys))
  }
})

t.test('how it looks', async t => {
  const editor = new Editor('', Array.from({ length: 9 }, (_, i) => `line ${i}`).join('\n'), true)
  t.strictSame(editor.view(4, 5), { lines: ['line ', 'line ', 'line ', ''], row: 0, column: 0 })
  editor.press('G')
  t.strictSame(editor.view(4, 20), { lines: ['line 6', 'line 7', 'line 8', ''], row: 2, column: 0 })
  editor.press(':')
  t.match(editor.view(4, 20), { lines: { 3: ':' }, row: 3, column: 1 })
})

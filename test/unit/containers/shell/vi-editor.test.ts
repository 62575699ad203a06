// Tests how keys edit text in the simulated shell's vi.

import t from 'tap'
import { ViEditor } from '../../../../lib/containers/shell/node/terminal/vi-editor.js'

const esc = '\x1b'
const rows: [name: string, keys: string, text: string, message?: string | RegExp][] = [
  ['i inserts text', `ihello${esc}`, 'helloone two\nthree\n'],
  ['a and A append text', `aX${esc}AY${esc}`, 'oXne twoY\nthree\n'],
  ['o and O open new lines', `onew${esc}Ofirst${esc}`, 'one two\nfirst\nnew\nthree\n'],
  ['Enter splits a line and Backspace joins it', 'i1\r2\x7f\x7f', '1one two\nthree\n'],
  ['x and dd delete text', 'xwdd', 'three\n'],
  ['D deletes to the end of the line', 'wD', 'one \nthree\n'],
  ['yy and p copy a line', 'yyjp', 'one two\nthree\none two\n'],
  ['cut, move, undo', 'ddpu', 'three\n'],
  ['J joins lines', 'J', 'one two three\n'],
  ['r replaces a character', 'rX', 'Xne two\nthree\n'],
  ['/ moves to a match', `/thr\rix${esc}`, 'one two\nxthree\n'],
  ['a failed search shows a message', '/nowhere\r', 'one two\nthree\n', 'Pattern not found: nowhere'],
  [':s substitutes text', ':%s/t/T/g\r', 'one Two\nThree\n'],
  [':N moves to a line', ':2\rdd', 'one two\n'],
  ['cc changes a line', `Gccnew${esc}`, 'one two\nnew\n'],
  ['an unsupported command shows a message', ':set number\r', 'one two\nthree\n', /:set number is not supported/],
  [':q warns about unsaved changes', 'x:q\r', 'ne two\nthree\n', /No write since last change/]
]

t.test('vi commands edit the text', async t => {
  for (const [name, keys, text, message] of rows) {
    const editor = new ViEditor('file', 'one two\nthree\n', false)
    for (const key of keys) t.strictSame(editor.press(key), {}, `${name}: the editor neither saves nor exits`)
    t.equal(editor.text, text, name)
    if (message !== undefined) t.match(editor.message, message, name)
  }
})

t.test("the write and quit commands tell the editor's caller to save or exit", async t => {
  const cases: [keys: string, wish: object][] = [
    [':w\r', { write: { path: undefined, text: 'a\n' } }],
    [':w other\r', { write: { path: 'other', text: 'a\n' } }],
    [':wq\r', { write: { path: undefined, text: 'a\n' }, shouldQuit: true }],
    ['ZZ', { write: { path: undefined, text: 'a\n' }, shouldQuit: true }],
    [':q\r', { shouldQuit: true }],
    ['x:q!\r', { shouldQuit: true }]
  ]
  for (const [keys, expected] of cases) {
    const editor = new ViEditor('file', 'a\n', false)
    t.strictSame([...keys].map(key => editor.press(key)).at(-1), expected, JSON.stringify(keys))
  }
})

t.test('the view scrolls with the cursor and shows the command line', async t => {
  const editor = new ViEditor('', Array.from({ length: 9 }, (_, i) => `line ${i}`).join('\n'), true)
  t.strictSame(editor.view(4, 5), { lines: ['line ', 'line ', 'line ', ''], row: 0, column: 0 })
  editor.press('G')
  t.strictSame(editor.view(4, 20), { lines: ['line 6', 'line 7', 'line 8', ''], row: 2, column: 0 })
  editor.press(':')
  t.match(editor.view(4, 20), { lines: { 3: ':' }, row: 3, column: 1 })
})

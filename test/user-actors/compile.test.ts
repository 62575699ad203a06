// Tests compiling a user's file and its imports, and that errors give the file and line.

import t from 'tap'
import { door, loaded, short } from './systems.js'

const idle = 'const idle = { init() {}, on: {} };'
const ending = (fields = '', machines = '{ a: { idle: start(idle) } }'): string =>
  `export default defineSystem({ machines: ${machines}, ${fields} })`
const whole = `${door}\n${idle}\n${ending()} // ü`

t.test('a file compiles regardless of its encoding, line endings and module format', async t => {
  const forms = {
    'a byte order mark and CRLF': `\ufeff${whole.replaceAll('\n', '\r\n')}`,
    'UTF-16': Buffer.from(`\ufeff${whole}`, 'utf16le'),
    'a shebang and an enum': `#!/usr/bin/env node\nenum Role { Primary }\n${whole}`,
    CommonJS: `const { defineSystem, start } = require('kabuki/actors'); ${idle} ${ending().replace('export default', 'module.exports =')}`,
    'local names that shadow globals': `const self = 1, process = () => self; process(); ${whole}`
  }
  for (const [name, text] of Object.entries(forms)) t.strictSame((await loaded(text)).addresses, ['a/idle'], name)
})

t.test('relative imports are compiled, and errors name the imported file and line', async t => {
  const text = `${door} import type { Never } from 'absent'; import { idle } from './parts'; import lengths from './lengths.json' with { type: 'json' }
    ${ending('...lengths')}`
  const others = { 'parts/index.ts': `export * from './idle.js'`, 'parts/idle.ts': `export ${idle}`, 'lengths.json': '{ "forMs": 700 }' }
  t.equal((await loaded(text, others)).forMs, 700)
  const error = await loaded(text, { ...others, 'parts/idle.ts': '// one\r\n\r\nconst startMs = Date.now()' }).catch(error => error)
  t.match(short(error.message), /^system.ts, while loading, read the real clock \(Date.now\) at parts\/idle.ts:3/)
})

const refused: readonly (readonly [string | Uint8Array, string])[] = [
  ['\nconst a: = 1', 'system.ts:2: syntax error: Unexpected token'],
  ['let a\r\rlet a', "system.ts:3: syntax error: Identifier 'a' has already been declared"],
  [Buffer.from('\n// ü', 'latin1'), 'system.ts: line 2 is not UTF-8'],
  [`\nimport fs from 'node:fs'; fs`, 'system.ts:2: node:fs cannot be imported'],
  [`import './absent.js'`, 'system.ts:1: cannot find ./absent.js'],
  [`import('./other.js')`, 'system.ts:1: import(…) returns a promise'],
  ['await 1', 'system.ts:1: await cannot be used'],
  [
    `import { spawn } from 'kabuki/actors'; spawn()`,
    'system.ts, while loading, used spawn, which kabuki/actors does not export, at system.ts:1'
  ],
  ['for (;;);', 'system.ts, while loading, did not return within'],
  ['', 'system.ts: it exports no system'],
  ['export default { reconcile() {} }', 'system.ts: it is a controller'],
  ...(
    [
      [ending('allways: {}'), 'the system has an unknown field "allways"'],
      [ending(`faults: ['terminate']`), 'faults: terminate needs Kubernetes'],
      [ending('forMs: -1'), 'forMs must be a whole number of milliseconds'],
      [ending('', '{}'), 'machines must be an object with at least one entry'],
      [ending('', '{ root: { idle: start(idle) } }'), 'machines: kabuki uses the name root itself'],
      [ending('', `{ a: { 'b/c': start(idle) } }`), 'machines.a: "b/c" is not a valid name'],
      [ending('', '{ a: { idle } }'), 'a/idle must be an actor with its arguments'],
      [ending('', '{ a: { idle: start({ on: {} }) } }'), 'the actor at a/idle needs an init function'],
      [ending('', '{ a: { idle: start(idle, { peer: idle }) } }'), 'a/idle is started with a function in peer.init']
    ] as const
  ).map(([text, said]) => [`${door} ${idle} ${text}`, `system.ts: ${said}`] as const)
]

t.test('an invalid file is rejected with a message that locates the problem', async t => {
  for (const [text, said] of refused) {
    const error = await loaded(text).catch(error => error)
    t.equal(short(error.message ?? 'nothing').slice(0, said.length), said)
  }
})

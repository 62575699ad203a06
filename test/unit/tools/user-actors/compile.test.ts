// Tests compiling a user's file and its imports, and that errors give the file and line.

import t from 'tap'
import { actorsImport, loadSource, stripTempDir } from './fixture-run-user-files.js'

const idle = 'const idle = { init() {}, on: {} };'
const defaultExport = (fields = '', machines = '{ a: { idle: start(idle) } }'): string =>
  `export default defineSystem({ machines: ${machines}, ${fields} })`
const validSource = `${actorsImport}\n${idle}\n${defaultExport()} // ü`

t.test('a file compiles regardless of its encoding, line endings and module format', async t => {
  const variants = {
    'a byte order mark and CRLF': `\ufeff${validSource.replaceAll('\n', '\r\n')}`,
    'UTF-16': Buffer.from(`\ufeff${validSource}`, 'utf16le'),
    'a shebang and an enum': `#!/usr/bin/env node\nenum Role { Primary }\n${validSource}`,
    CommonJS: `const { defineSystem, start } = require('kabuki/actors'); ${idle} ${defaultExport().replace('export default', 'module.exports =')}`,
    'local names that shadow globals': `const self = 1, process = () => self; process(); ${validSource}`
  }
  for (const [name, text] of Object.entries(variants))
    t.strictSame((await loadSource(text)).addresses, ['a/idle'], name)
})

t.test('relative imports are compiled, and errors name the imported file and line', async t => {
  const text = `${actorsImport} import type { Never } from 'absent'; import { idle } from './parts'; import lengths from './lengths.json' with { type: 'json' }
    ${defaultExport('...lengths')}`
  const others = {
    'parts/index.ts': `export * from './idle.js'`,
    'parts/idle.ts': `export ${idle}`,
    'lengths.json': '{ "forMs": 700 }'
  }
  t.equal((await loadSource(text, others)).forMs, 700)
  const error = await loadSource(text, {
    ...others,
    'parts/idle.ts': '// one\r\n\r\nconst startMs = Date.now()'
  }).catch(error => error)
  t.match(
    stripTempDir(error.message),
    /^system.ts, while loading, read the real clock \(Date.now\) at parts\/idle.ts:3/
  )
})

const invalidSources: readonly (readonly [string | Uint8Array, string])[] = [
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
      [defaultExport('allways: {}'), 'the system has an unknown field "allways"'],
      [defaultExport(`faults: ['terminate']`), 'faults: terminate needs Kubernetes'],
      [defaultExport('forMs: -1'), 'forMs must be a whole number of milliseconds'],
      [defaultExport('', '{}'), 'machines must be an object with at least one entry'],
      [defaultExport('', '{ root: { idle: start(idle) } }'), 'machines: kabuki uses the name root itself'],
      [defaultExport('', `{ a: { 'b/c': start(idle) } }`), 'machines.a: "b/c" is not a valid name'],
      [defaultExport('', '{ a: { idle } }'), 'a/idle must be an actor with its arguments'],
      [defaultExport('', '{ a: { idle: start({ on: {} }) } }'), 'the actor at a/idle needs an init function'],
      [
        defaultExport('', '{ a: { idle: start(idle, { peer: idle }) } }'),
        'a/idle is started with a function in peer.init'
      ]
    ] as const
  ).map(([text, message]) => [`${actorsImport} ${idle} ${text}`, `system.ts: ${message}`] as const)
]

t.test('an invalid file is rejected with a message that locates the problem', async t => {
  for (const [text, message] of invalidSources) {
    const error = await loadSource(text).catch(error => error)
    t.equal(stripTempDir(error.message ?? 'nothing').slice(0, message.length), message)
  }
})

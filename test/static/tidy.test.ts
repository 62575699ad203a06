// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the samples are sources in strings.
// Enforces the repository's layout and style rules. Each rule is first run on sample sources, to prove that it can
// fail.
//
// Run `node dist/test/tidy.test.js <root>` to check another checkout.

import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve as resolvePath } from 'node:path'
import { fileURLToPath } from 'node:url'
import t, { type Test } from 'tap'
import { banned } from './tidy/layout.js'
import { checkPlatformTests } from './tidy/platform-rule.js'
import {
  checkActorImports,
  checkEntryPointImports,
  checkEntryPointsExist,
  checkExceptionsAreUsed,
  checkFolderImports,
  checkLayoutOrder,
  checkNoCompilerOverrides,
  checkNoEmptyStringPatterns,
  checkPackageImports,
  checkPartImports,
  headerComment,
  kebabNames,
  noBannedWords,
  noCycles,
  noOfComments,
  noWideComments,
  type Source,
  sourceOf
} from './tidy/rules.js'
import { checkSeeds } from './tidy/seed-rule.js'
import { checkTestdirCalls } from './tidy/testdir-rule.js'
import { importsOf, tokenize } from './tidy/tokens.js'
import { checkOwnKeyLookups } from './tidy/unsafe-key-lookup-rule.js'
import { checkStrictMatchers } from './tidy/weak-assertion-rule.js'

const root = resolvePath(process.argv[2] ?? fileURLToPath(new URL('../../../', import.meta.url)))
const topFolders = ['lib', 'actors', 'bin', 'build', 'bench', 'test', 'examples']
const sources = topFolders.filter(top => existsSync(join(root, top))).flatMap(readSources)

function readSources(top: string): Source[] {
  return readdirSync(join(root, top), { recursive: true, encoding: 'utf8' })
    .filter(path => /\.tsx?$/.test(path) && !path.includes('node_modules'))
    .sort()
    .map(path => join(top, path).replaceAll('\\', '/'))
    .map(path => sourceOf(path, readFileSync(join(root, path), 'utf8')))
}

interface Rule {
  readonly name: string
  readonly check: (sources: readonly Source[]) => string[]
  /** Each `bad` source must cause exactly one violation, and the `good` source none. */
  readonly bad: readonly (readonly [path: string, text: string])[]
  readonly good: readonly [path: string, text: string]
}

const rules: readonly Rule[] = [
  {
    name: 'only the platform layer tests the operating system',
    check: checkPlatformTests,
    bad: ['f(process.platform)', 'f(os.platform())', "f(platform === 'win32')"].map(text => ['bin/a.ts', text]),
    good: ['lib/runtime/platform/a.ts', "f(process.platform === 'win32')"]
  },
  {
    name: 'tests use strict assertions that can fail',
    check: checkStrictMatchers,
    bad: ['same(a, b)', 'has(a, b)', 'match(a, [])', 'match(a, {}, "why")', 'hasStrict(a, { b: [1, []] })'].map(
      call => ['test/a.test.ts', `t.${call}`]
    ),
    good: ['test/a.test.ts', 't.strictSame(a, []); t.match(f([], {}), { a: {}, b: g([]), c: d ?? [] })']
  },
  {
    name: 'tests keep their directories until after their teardown',
    check: checkTestdirCalls,
    bad: [['test/a.test.ts', 'f(t.testdir({}))']],
    good: ['test/a.test.ts', 'f(testdir(t, {}), t.testdirName)']
  },
  {
    name: 'tests draw random values from a seed, and wait for their properties',
    check: checkSeeds,
    bad: [
      'f({ random: Math.random })',
      'fc.assert(property, { seed: 1 })',
      'await fc.assert(property); f({ seed: 1 })',
      'await fc.assert(fc.property(fc.record({ seed }), f), { numRuns: 5 })',
      'await fc.sample(fc.nat(), 5)',
      'fc.configureGlobal({ seed: 1 })'
    ].map(text => ['test/a.test.ts', text]),
    good: [
      'test/a.test.ts',
      "await fc.assert(fc.property(a, b => f(b, ')')), { numRuns: 5, seed: 1 }); f('Math.random()')"
    ]
  },
  {
    name: 'lookups by a user-supplied key ignore inherited properties',
    check: checkOwnKeyLookups,
    bad: ['labels[key]', 'a.labels?.[term.topologyKey]', 'annotations[name] = b'].map(text => ['lib/a.ts', text]),
    good: ['lib/a.ts', 'getOwn(labels, key); labels[hashLabel]; for (const key in labels) use(labels[key] as string)']
  },
  {
    name: 'folders import only from lower layers',
    check: sources => checkFolderImports(sources),
    bad: [
      ['lib/runtime/std/heap.ts', "import { Cell } from '../actor/index.js'"],
      ['lib/store/raft/raft.ts', "export { type Mvcc } from '../mvcc/index.js'"],
      ['lib/runtime/sim/world.ts', "import type { Runtime } from '../threads/index.js'"],
      ['lib/kubernetes/apiserver/verbs.ts', "import { type ApiProtocol, ApiClient } from '../client/index.js'"],
      ['lib/kubernetes/kinds/core/pod.ts', "const late = import('../../client/index.js')"],
      ['lib/runtime/novelty/new.ts', '// a folder that is not in the layout']
    ],
    good: [
      'lib/kubernetes/apiserver/verbs.ts',
      "import { type ApiProtocol } from '../client/index.js'\nimport { kindOf } from '../kinds/index.js'"
    ]
  },
  {
    name: 'other folders are imported only through their index file',
    check: sources => checkEntryPointImports(sources),
    bad: [
      ['lib/runtime/actor/actor-cell.ts', "import { Heap } from '../std/heap.js'"],
      ['bin/up.ts', "import { store } from '../actors/store.js'"]
    ],
    good: [
      'lib/kubernetes/object/patch/merge-patch.ts',
      "import { assert } from '../../../runtime/std/index.js'\nimport { field } from '../field.js'"
    ]
  },
  {
    name: 'every folder has an index file',
    check: sources => checkEntryPointsExist(sources),
    bad: [['lib/kubernetes/proxy/service-routing-rules.ts', '// rules']],
    good: ['lib/kubernetes/proxy/index.ts', '// entry point']
  },
  {
    name: 'actors import only types from each other',
    check: checkActorImports,
    bad: [['actors/apiserver.ts', "import { store } from './store.js'"]],
    good: ['actors/apiserver.ts', "import type { StoreArgs } from './store.js'"]
  },
  {
    name: 'npm packages and node:* modules are imported only where the layout allows them',
    check: sources => checkPackageImports(sources),
    bad: [
      ['lib/store/raft/log.ts', "import BTree from 'sorted-btree'"],
      ['lib/kubernetes/apiserver/http.ts', "import { createServer } from 'node:http'"],
      ['lib/runtime/actor/actor-cell.ts', "import { x } from 'comlink/inner'"]
    ],
    good: ['lib/runtime/threads/links/link.ts', "import { Packr } from 'msgpackr'\nimport { join } from 'node:path'"]
  },
  {
    name: 'pure code uses no clock, randomness, promises or I/O',
    check: sources => noBannedWords(sources),
    bad: [
      ...banned
        .filter(({ word }) => !/^(toLocale|localeC)/.test(word))
        .map(({ word }) => ['lib/store/raft/raft.ts', `use(${word})`] as const),
      ['lib/runtime/std/sort.ts', 'names.sort((a, b) => a.localeCompare(b))'],
      ['lib/runtime/std/text.ts', 'const text = `${Date}`'],
      ['actors/store.ts', 'const later = async () => 1']
    ],
    good: [
      'lib/store/raft/raft.ts',
      "// Date, await\nconst text = 'Promise' + `Math.random ${a.b} setTimeout`\nconst x = { Date: 1, async: /eval/ }\nx.Date"
    ]
  },
  {
    name: "pure code does not bypass the compiler's checks",
    check: sources => checkNoCompilerOverrides(sources),
    bad: [
      ['lib/store/raft/raft.ts', '/// <reference types="node" />'],
      ['lib/store/raft/raft.ts', '// @ts-ignore: it is there'],
      ['actors/store.ts', 'declare const process: any'],
      ['lib/runtime/sim/world.ts', 'declare global {\n}']
    ],
    good: ['lib/runtime/actor/actor-definition.ts', 'declare const accepts: unique symbol\nconst declare = 1']
  },
  {
    name: 'every file begins with a header comment',
    check: headerComment,
    bad: [
      ['lib/store/raft/log.ts', "import { assert } from '../std/index.js'\n// late"],
      ['bin/kabuki.ts', '#!/usr/bin/env node\nmain()']
    ],
    good: ['bin/kabuki.ts', '#!/usr/bin/env node\n// kabuki: what it is\nmain()']
  },
  {
    name: 'file names are in kebab case and avoid vague words',
    check: sources => kebabNames(sources),
    bad: [
      ['lib/store/raft/readIndex.ts', ''],
      ['lib/kubernetes/apiserver/http-utils.ts', ''],
      ['lib/kubernetes/kubelet/pod-manager.ts', ''],
      ['lib/kubernetes/object/types.ts', '']
    ],
    good: ['actors/controller-manager.ts', '']
  },
  {
    name: 'no test matches against an empty string, which would always pass',
    check: checkNoEmptyStringPatterns,
    bad: [['test/tools/dashboard/views.test.ts', "t.match(say('', 1), { told: [{ reason: '' }] }, 'nothing')"]],
    good: [
      'test/tools/dashboard/views.test.ts',
      "t.match(say(''), { reason: /^$/, of: [`${a}`, `${b} is`] }, '')\nt.equal(say('a'), '')"
    ]
  },
  {
    name: 'no comment begins with "Of"',
    check: noOfComments,
    bad: ['// Of a port.', 'x /** Of a port. */'].map(text => ['lib/a.ts', text]),
    good: ['lib/a.ts', "// Offers a port.\nconst a = '// Of'"]
  },
  {
    name: 'comments end within 120 columns',
    check: noWideComments,
    bad: [`a // ${'b'.repeat(116)}`, `/**\n * ${'b'.repeat(118)}\n */`].map(text => ['lib/a.ts', text]),
    good: ['lib/a.ts', `// ${'b'.repeat(117)}\nconst a = '${'b'.repeat(120)}'`]
  },
  {
    name: 'lib/hosts/threads has no import cycle',
    check: sources => noCycles(sources, 'lib/hosts/threads/'),
    bad: [['lib/hosts/threads/a.ts', "import type { A } from './a.js'"]],
    good: ['lib/hosts/threads/a.ts', "import type { B } from './b.js'"]
  }
]

t.test('the table of allowed imports between folders has no cycle', async t => {
  t.strictSame(checkLayoutOrder(), [])
  t.equal(checkLayoutOrder({ a: { imports: ['b'] }, b: { imports: [] } }, ['a', 'b']).length, 1)
  t.equal(checkLayoutOrder({ a: { imports: [], types: ['b'] }, b: { imports: [] } }, ['a', 'b']).length, 1)
  t.equal(
    checkLayoutOrder({ 'b/c': { imports: [] }, 'a/d': { imports: ['b/c'] } }, ['a', 'b']).length,
    1,
    'a cycle between layers is detected'
  )
})

t.test('a subfolder may import from a sibling only if that sibling is listed before it', async t => {
  const countViolations = (file: string, text: string, more = {}): number =>
    checkPartImports([sourceOf(`lib/store/raft/${file}`, text)], {
      'lib/store/raft': { imports: [], parts: ['a', 'b'], ...more }
    }).length
  t.equal(countViolations('b/x.ts', "import { y } from '../a/y.js'"), 0)
  t.equal(countViolations('top.ts', "import { y } from './b/y.js'"), 0)
  t.equal(countViolations('a/x.ts', "import { y } from '../b/y.js'"), 1)
  t.equal(countViolations('b/x.ts', "import type { Y } from '../top.js'"), 1)
  t.equal(countViolations('b/x.ts', "import type { Y } from '../top.js'", { partsShareTypes: true }), 0)
  t.equal(countViolations('c/x.ts', ''), 1)
  report(t, checkPartImports(sources))
})

/** Reports each violation as a separate failure. */
function report(t: Test, violations: readonly string[]): void {
  for (const violation of violations) t.fail(violation, { stack: '', at: null })
  t.equal(violations.length, 0, 'the checkout has no violations of this rule')
}

for (const { name, check, bad, good } of rules) {
  t.test(name, async t => {
    for (const [path, text] of bad)
      t.equal(check([sourceOf(path, text)]).length, 1, `the rule reports ${path}: ${text.slice(0, 60)}`)
    t.strictSame(check([sourceOf(...good)]), [], 'the rule accepts the valid sample')
    report(t, check(sources))
  })
}

t.test('every listed exception is still in use', async t => {
  report(t, checkExceptionsAreUsed(sources))
  t.equal(checkExceptionsAreUsed([sourceOf('a.ts', 'x')], [{ file: 'a.ts', words: ['Date'], reason: '' }]).length, 1)
})

t.test('the tokenizer separates code from comments, strings, templates and regular expressions', async t => {
  const words = (text: string): string =>
    tokenize(text)
      .filter(({ kind }) => kind === 'word')
      .map(({ text }) => text)
      .join(' ')
  const cases: readonly (readonly [string, string])[] = [
    ["a // b\nc /* d\n e */ f 'g \\' h' i", 'a c f i'],
    ['`a ${b + `c ${{ d: 1 }.d}` } e` + f', 'b d d f'],
    ['x = /a[/]b\\/c/g.test(d) / e / f', 'x test d e f'],
    ['return /a/ / b', 'return b'],
    ['#a.b @c', '#a b @c']
  ]
  for (const [text, expected] of cases) t.equal(words(text), expected, text)
  t.equal(tokenize("'a'\n`b\n${c}\n`\nd").at(-1)?.line, 5, 'tokens have the correct line numbers')
})

t.test('the import scanner finds every import and recognizes type-only ones', async t => {
  const cases: readonly (readonly [string, string])[] = [
    ["import a, { b, type c } from 'd'", 'd'],
    ["import type { a } from 'b'", 'b (types)'],
    ["import { type a, type b as c } from 'd'", 'd (types)'],
    ["import 'a'", 'a'],
    ["export * as a from 'b'\nexport type * from 'c'", 'b, c (types)'],
    ["export const from = 'a'\nexport { x }\nconst y = 'z'", ''],
    ["export type A = B\nimport c from 'd'", 'd'],
    ["await import('a'); import.meta.url", 'a']
  ]
  for (const [text, expected] of cases) {
    const found = importsOf(tokenize(text)).map(({ from, typeOnly }) => (typeOnly ? `${from} (types)` : from))
    t.equal(found.join(', '), expected, text)
  }
})

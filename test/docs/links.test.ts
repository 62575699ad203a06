// Checks that the links and paths in the documentation exist, as do the pages that the source refers to.
// test/e2e/package.slow.test.ts does the same for the package.

import { fileURLToPath } from 'node:url'
import t from 'tap'
import { deadLinks, deadPaths, existsIn, readMarkdownPages, readTextFiles } from './links.js'

const root = fileURLToPath(new URL('../../../', import.meta.url))
const sourceFolders = ['lib', 'actors', 'bin', 'build', 'bench', 'test']
const pages = readMarkdownPages(root)

t.test('a link is dead if its file or its heading is missing', async t => {
  const other = { path: 'b.md', text: '# CRDs (and `CEL`)\n## Differs\n## Differs\n```\n# a comment\n```' }
  const cases: readonly (readonly [text: string, dead: number])[] = [
    ['[a](../b.md) [b](../b.md#crds-and-cel) [c](../b.md#differs-1) ![d](./c.png) [e](https://example.com/f.md)', 0],
    ['# Here\n[a](#here)\n```\nlist[0](argument)\n```', 0],
    ['[a](b.md) ![b](../c.png) [c](../../b.md)', 3],
    ['[a](#here) [b](../b.md#differs-2) [c](../b.md#a-comment)', 3]
  ]
  const exists = (path: string): boolean => ['b.md', 'x/a.md', 'x/c.png', '../b.md'].includes(path)
  for (const [text, dead] of cases) t.equal(deadLinks([{ path: 'x/a.md', text }, other], exists).length, dead, text)
})

t.test('a path is dead if its file or folder is missing', async t => {
  const cases: readonly (readonly [text: string, dead: number])[] = [
    ['`lib/a/b.ts`, lib/a. node dist/lib/a/b.js lib/a/*.ts lib/a/<noun>.ts /var/lib/kubelet', 0],
    ['`lib/a/c.ts`, lib/c. node dist/lib/a/c.js lib/c/*.ts', 4]
  ]
  const exists = (path: string): boolean => ['lib/a', 'lib/a/', 'lib/a/b.ts'].includes(path)
  for (const [text, dead] of cases) t.equal(deadPaths([{ path: 'a.md', text }], ['lib'], exists).length, dead, text)
})

t.test('every link, anchor and image in the documentation exists', async t => {
  t.ok(pages.length > 40, `more than 40 pages were found (${pages.length})`)
  t.strictSame(deadLinks(pages, existsIn(root)), [])
})

t.test('every path that the documentation mentions exists', async t => {
  t.strictSame(deadPaths(pages, [...sourceFolders, 'docs', 'examples'], existsIn(root)), [])
})

t.test('every documentation page that a message or comment mentions exists', async t => {
  // The lists of operators name paths in the operators' own repositories.
  const files = readTextFiles(root, sourceFolders, /\.tsx?$/).filter(
    ({ path }) => !/^bench\/operators\/.*-operators\.ts$/.test(path)
  )
  t.strictSame(deadPaths(files, ['docs'], existsIn(root)), [])
})

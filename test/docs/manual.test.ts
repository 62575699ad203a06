// Checks that the manual and its guides stay short, that its index is complete, that every kabuki command and flag in
// it exists, that its commands are safe to copy, and that the README agrees with the benchmarks.

import type { Command } from 'commander'
import t from 'tap'
import { loadProgram } from './generate-command-reference.js'
import { readMarkdownPages } from './links.js'

const pages = readMarkdownPages(process.cwd()).filter(({ path }) => path !== 'CHANGELOG.md')
const docs = pages.filter(({ path }) => path.startsWith('docs/'))
const countWords = ({ text }): number => text.match(/\S+/g).length

t.test('the manual has fewer than 95,000 words', async t => {
  const words = docs.reduce((sum, page) => sum + countWords(page), 0)
  t.ok(words < 95_000, `the pages in docs/ have fewer than 95,000 words (${words})`)
})

t.test('each guide stays within its word limit', async t => {
  const guides = docs.filter(({ path }) => path.startsWith('docs/guides/'))
  t.ok(guides.length >= 6)
  for (const guide of guides)
    t.ok(countWords(guide) <= 1_000, `${guide.path} has at most 1,000 words (${countWords(guide)})`)
})

t.test('the index links to every page except the contributing pages and the individual lessons', async t => {
  const index = docs.find(({ path }) => path === 'docs/README.md').text
  const listed = docs.filter(({ path }) => !/^docs\/(README|contributing\/|lessons\/\d)/.test(path))
  t.strictSame(
    listed.map(({ path }) => path.slice('docs/'.length)).filter(path => !index.includes(`](${path})`)),
    []
  )
})

/** Whether a paragraph follows the title, and a code block comes before the second section. */
const beginsWithExample = (text: string): boolean =>
  /^# .*\n\n(<!--.*\n\n)?`?\w/.test(text) && text.split(/^##+ /m, 2).some(part => /^```/m.test(part))

t.test('each reference page begins with an introduction and an example', async t => {
  const code = '```\nx\n```\n'
  const starts = [`Text.\n${code}`, `Text.\n## A\n${code}`, `Text.\n## A\n## B\n${code}`, code, `## A\n${code}`]
  t.strictSame(
    starts.map(start => beginsWithExample(`# Title\n\n${start}`)),
    [true, true, false, false, false]
  )
  const reference = docs.filter(({ path }) => path.startsWith('docs/reference/'))
  t.ok(reference.length > 40)
  t.strictSame(
    reference.filter(({ text }) => !beginsWithExample(text)).map(({ path }) => path),
    []
  )
})

/** In a block with prompts, the other lines are output. */
const commandLinesOf = (lines: string[]): string[] =>
  lines[0].startsWith('$ ') ? lines.filter(line => line.startsWith('$ ')) : lines

/** The code spans, and the lines of the code blocks that hold commands, without their strings and comments. */
function codeIn(text: string): string[] {
  const block = /^```(\w*)\n(.*?)^```/gms
  const lines = [...text.matchAll(block)].flatMap(([, language, body]) =>
    ['', 'sh', 'yaml'].includes(language) ? commandLinesOf(body.replaceAll('\\\n', ' ').split('\n')) : []
  )
  const spans = [...text.replace(block, '').matchAll(/`([^`\n]+)`/g)].map(([, span]) => span)
  return (
    [...lines, ...spans]
      // This is the header of a volume's index file, and not a command.
      .filter(line => !line.startsWith('kabuki volume '))
      .map(line => line.replace(/'[^']*'|"[^"]*"/g, 'TEXT').replace(/ # .*/, ''))
  )
}

/** The arguments of each `kabuki …` in a code block or a code span. */
const commandsIn = (text: string): string[][] =>
  codeIn(text)
    .flatMap(line => [...line.matchAll(/(?:^|npx |--no-install |[(;&|] *)kabuki +([^;&|)>]+)/g)])
    .map(([, words]) => words.trim().split(/ +/))

function problemOf(command: Command, [word, ...rest]: string[]): string | undefined {
  if (word === undefined || word === '--' || command.name() === 'kubectl') return undefined
  if (word.startsWith('-')) {
    const flag = word.split('=')[0]
    const has = (subcommand: Command): boolean =>
      subcommand.options.some(({ long, short }) => [long, short].includes(flag))
    const isKnown = ['-', '--help'].includes(flag) || has(command) || command.commands.some(has)
    return isKnown ? problemOf(command, rest) : `no flag ${flag}`
  }
  if (command.commands.length === 0) return problemOf(command, rest)
  if (/^([A-Z]+|…|help|\[.*|<.*)$/.test(word)) return undefined // This argument is a placeholder.
  const inner = command.commands.find(subcommand => [subcommand.name(), ...subcommand.aliases()].includes(word))
  return inner === undefined ? `no command ${word}` : problemOf(inner, rest)
}

const kabuki = await loadProgram()
const problemsIn = (text: string): string[] =>
  commandsIn(text).flatMap(words =>
    problemOf(kabuki, words) ? `kabuki ${words.join(' ')}: ${problemOf(kabuki, words)}` : []
  )

t.test('the documentation check reports unknown kabuki commands and flags', async t => {
  t.strictSame(problemsIn('`kabuki chaos kill leader --wait`\n```sh\nnpx kabuki up -o json -- go test --any\n```'), [])
  t.equal(
    problemsIn('`kabuki upp`, `kabuki image ad`\n```\nA=$(npx kabuki envtest --plane)\nkabuki sim \\\n --sed 1\n```')
      .length,
    4
  )
})

t.test('every kabuki command in the documentation exists', async t => {
  const count = pages.flatMap(({ text }) => commandsIn(text)).length
  t.ok(count > 200, `more than 200 commands were found (${count})`)
  for (const { path, text } of pages) t.strictSame(problemsIn(text), [], path)
})

/** Without `--no-install`, npx fetches a stranger's package if kabuki is not installed. */
const unsafeCommandsIn = (text: string): string[] => text.match(/\bnpx +(?:(?!--no-install )-\S+ +)*kabuki\b.*/g) ?? []

t.test('the manual never lets npx fetch a package called kabuki', async t => {
  t.strictSame(unsafeCommandsIn('`npx --no-install kabuki up`, `npx tsc`'), [])
  t.equal(unsafeCommandsIn('Run `npx kabuki`.\n$ cat a | npx kabuki image load\nnpx -y kabuki up').length, 3)
  const manual = pages.filter(({ path }) => path !== 'CONTRIBUTING.md') // Its commands run in a checkout.
  for (const { path, text } of manual) t.strictSame(unsafeCommandsIn(text), [], path)
})

const commandsWithoutNpxIn = (text: string): string[] =>
  codeIn(text).filter(line => /(?:^|\$ |[(;&|] *)kabuki +[a-z]/.test(line))

t.test('the pages that a reader follows step by step run kabuki through npx', async t => {
  t.strictSame(commandsWithoutNpxIn('kabuki runs `npx --no-install kabuki up`.\n```text\nkabuki is up\n```'), [])
  t.equal(commandsWithoutNpxIn('`kabuki up`\n```sh\ncat a | kabuki image load\n```\n```\n$ kabuki down\n```').length, 3)
  const tutorials = pages.filter(({ path }) => /^(docs\/(getting-started|guides|lessons)|examples)\//.test(path))
  t.ok(tutorials.length > 20)
  for (const { path, text } of tutorials) t.strictSame(commandsWithoutNpxIn(text), [], path)
})

t.test("each of the README's figures is on the benchmarks page", async t => {
  const textOf = (name: string): string => pages.find(({ path }) => path === name).text
  const figuresIn = (text: string): string[] => text.match(/\d[\d,]*(?:\.\d+)?(?: (?:s|MB)\b)?/g)
  const [section] = /^## Figures$.*?^## /ms.exec(textOf('README.md'))
  const measured = new Set(figuresIn(textOf('docs/internals/benchmarks.md')))
  t.strictSame(
    figuresIn(section).filter(figure => !measured.has(figure)),
    []
  )
})

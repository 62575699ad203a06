// The manual stays short, its index is complete, and every kabuki command in it exists with the flags that it is given.

import type { Command } from 'commander'
import t from 'tap'
import { program } from './commands.js'
import { pagesOf } from './links.js'

const pages = pagesOf(process.cwd()).filter(({ path }) => path !== 'CHANGELOG.md')
const docs = pages.filter(({ path }) => path.startsWith('docs/'))
const generated = ['docs/reference/commands.md', 'docs/contributing/zoo.md']
const wordsOf = ({ text }): number => text.match(/\S+/g).length

t.test('the word limits hold', async t => {
  const guides = docs.filter(({ path }) => path.startsWith('docs/guides/'))
  t.ok(guides.length >= 6)
  for (const guide of guides) t.ok(wordsOf(guide) <= 1_000, `${guide.path} has ${wordsOf(guide)} words`)
  const written = docs.filter(({ path }) => !generated.includes(path) && !path.startsWith('docs/lessons/'))
  // The README counts too. Words are counted as by `wc -w`, which includes code blocks and table borders.
  const readme = pages.find(({ path }) => path === 'README.md')
  const words = [readme, ...written].reduce((sum, page) => sum + wordsOf(page), 0)
  t.ok(words <= 60_000, `the manual has ${words} words`)
})

t.test('the index links to every page', async t => {
  const index = docs.find(({ path }) => path === 'docs/README.md').text
  const listed = docs.filter(({ path }) => !/^docs\/(README|contributing\/|lessons\/\d)/.test(path))
  t.strictSame(
    listed.map(({ path }) => path.slice('docs/'.length)).filter(path => !index.includes(`](${path})`)),
    []
  )
})

/** In a block with prompts, the other lines are output. */
const commandLinesOf = (lines: string[]): string[] => (lines[0].startsWith('$ ') ? lines.filter(line => line.startsWith('$ ')) : lines)

/** The arguments of each `kabuki …` in a code block or a code span. */
function commandsIn(text: string): string[][] {
  const block = /^```(\w*)\n(.*?)^```/gms
  const lines = [...text.matchAll(block)].flatMap(([, language, body]) =>
    ['', 'sh', 'yaml'].includes(language) ? commandLinesOf(body.replaceAll('\\\n', ' ').split('\n')) : []
  )
  const spans = [...text.replace(block, '').matchAll(/`([^`\n]+)`/g)].map(([, span]) => span)
  return [...lines, ...spans]
    .filter(line => !line.startsWith('kabuki volume ')) // The header of a volume's file.
    .map(line => line.replace(/'[^']*'|"[^"]*"/g, 'TEXT').replace(/ # .*/, ''))
    .flatMap(line => [...line.matchAll(/(?:^|npx |[(;&|] *)kabuki +([^;&|)>]+)/g)])
    .map(([, words]) => words.trim().split(/ +/))
}

function problemOf(command: Command, [word, ...rest]: string[]): string | undefined {
  if (word === undefined || word === '--' || command.name() === 'kubectl') return undefined
  if (word.startsWith('-')) {
    const flag = word.split('=')[0]
    const has = (one: Command): boolean => one.options.some(({ long, short }) => [long, short].includes(flag))
    const isKnown = ['-', '--help'].includes(flag) || has(command) || command.commands.some(has)
    return isKnown ? problemOf(command, rest) : `no flag ${flag}`
  }
  if (command.commands.length === 0) return problemOf(command, rest)
  if (/^([A-Z]+|…|help|\[.*|<.*)$/.test(word)) return undefined // A placeholder.
  const inner = command.commands.find(one => [one.name(), ...one.aliases()].includes(word))
  return inner === undefined ? `no command ${word}` : problemOf(inner, rest)
}

const kabuki = await program()
const problemsIn = (text: string): string[] =>
  commandsIn(text).flatMap(words => (problemOf(kabuki, words) ? `kabuki ${words.join(' ')}: ${problemOf(kabuki, words)}` : []))

t.test('a command is wrong if it or one of its flags does not exist', async t => {
  t.strictSame(problemsIn('`kabuki chaos kill leader --wait`\n```sh\nnpx kabuki up -o json -- go test --any\n```'), [])
  t.equal(problemsIn('`kabuki upp`, `kabuki image ad`\n```\nA=$(npx kabuki envtest --plane)\nkabuki sim \\\n --sed 1\n```').length, 4)
})

t.test('the commands in all pages exist', async t => {
  const count = pages.flatMap(({ text }) => commandsIn(text)).length
  t.ok(count > 200, `${count} commands`)
  for (const { path, text } of pages) t.strictSame(problemsIn(text), [], path)
})

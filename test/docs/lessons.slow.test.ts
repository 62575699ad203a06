// Checks that every command and playground link in docs/lessons runs, and produces the output that the lesson shows.
//
// Every number in a lesson must come from its run or from the code, or be marked as not measured (`parse-page.ts`).
// Timings shift whenever an actor's messages change, which fails this test.
//
// `KABUKI_RECORD=1` updates the lessons, including numbers in their prose. Review the diff, because the prose may draw
// conclusions from them. `KABUKI_SHOW=04` runs only that lesson's links, and prints their full output.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import t from 'tap'
import { isLong } from '../support/long.js'
import { skipUnlessUnixShell } from '../support/prerequisites.js'
import { hashToken, matchOutput } from './match-output.js'
import { evaluateSource, findUnsourcedValues, parsePage } from './parse-page.js'
import { playgroundOutput } from './playground-output.js'
import { runCommandBlocks } from './run-commands.js'
import { updatePage } from './update-page.js'

const folder = 'docs/lessons'
const views = 'lib/tools/dashboard/web/views'
const isRecording = process.env.KABUKI_RECORD === '1'
const neverMatches = /(?!)/g
const only = process.env.KABUKI_SHOW
/** The incidents have their own tests. */
const names = readdirSync(folder)
  .filter(name => name !== 'incidents.md')
  .sort()
const pages = names
  .map(name => ({ name, text: readFileSync(join(folder, name), 'utf8') }))
  .map(page => ({ ...page, ...parsePage(page.text) }))
const lessons = pages.filter(({ name }) => name !== 'README.md')

t.test('the lesson check flags numbers and names that are in the prose but in no output block', t => {
  const page = parsePage(
    "```sh\nnpx --no-install kabuki playground '#seed=7'\n```\n```text\n1.500 s  control-1 dies, 6 ms later\n```\nIn 6 ms control-1 and control-2 …, in 7 ms, term 1, two seconds later."
  )
  t.strictSame(findUnsourcedValues(page), ['control-2', '7 ms', '1', 'two seconds'])
  t.end()
})

t.test("a lesson's lines match a run even if times and generated names differ", t => {
  const page = [
    '2.001 s  worker-1 → control-0  revision 41: web-5c4798c59b-84ph5',
    '2.005 s  worker-1 leads, term 2, 800 µs later, status 409'
  ]
  const run = [
    '2.000 s  worker-1 → control-0  revision 40: web-5c4798c59b-bcdfg',
    '2.011 s  worker-2 → control-0  revision 42: web-5c4798c59b-xk2p4',
    '2.013 s  worker-1 leads, term 2, 1.2 ms later, status 200',
    '2.014 s  worker-2 leads, term 2, 1.2 ms later, status 409'
  ]
  t.strictSame(
    matchOutput(page, run).found.map(({ text }) => text),
    [run[1], run[3]]
  )
  const other = run[1].replace('worker-2', 'worker-1')
  t.equal(
    matchOutput(page.slice(0, 1), [run[1], other], { known: 'worker-1' }).found[0].text,
    other,
    'a machine that the link names keeps its name if possible'
  )
  t.hasStrict(
    matchOutput(page, run.slice(0, 3)),
    { missing: page[1] },
    'status codes and small numbers must match exactly'
  )
  t.hasStrict(matchOutput(page, run.toReversed()), { missing: page[1] }, 'lines in a different order do not match')
  t.hasStrict(
    matchOutput(page, run, { free: hashToken }),
    { missing: page[0] },
    'times and names must match exactly if only hashes are allowed to differ'
  )
  t.equal(
    matchOutput(['2.001 s  … → control-0  revision 41…'], run).found[0].text,
    '2.000 s  … → control-0  revision 40…'
  )
  t.end()
})

t.test("updating a lesson's output also updates the values quoted in its prose", t => {
  const page = (first, last, took, machine) =>
    `\`\`\`sh\nnpx --no-install kabuki playground '#at=${3}'\n\`\`\`\n\n\`\`\`text\n1.000 s  a\n${first}  ${machine} dies\n${last}  back\n\`\`\`\n\n` +
    `At ${first} \`${machine}\` died, for ${took}. Not 4 s.\n<!-- ${took}: ${last} - ${first} -->\n<!-- 4 s: graceMs in a.ts -->\n`
  const text = page('1.500 s', '1.504 s', '4 ms', 'worker-1')
  const [block] = parsePage(text).blocks[0].shown
  const { found } = matchOutput(block.lines, ['1.000 s  a', '1.600 s  worker-2 dies', '1.612 s  back'])
  t.equal(updatePage(text, [{ block, found }]), page('1.600 s', '1.612 s', '12 ms', 'worker-2'))
  t.end()
})

t.test('two durations in one paragraph are both recomputed', t => {
  const page = (first, second) =>
    `It took ${first} and ${second}.\n<!-- ${first}: 1.700 s - 1.000 s -->\n<!-- ${second}: 1.924 s - 1.000 s -->\n`
  t.equal(updatePage(page('7 ms', '43 ms'), []), page('700 ms', '924 ms'))
  t.end()
})

t.test('every lesson has an experiment and a question, and is listed in the README', t => {
  const list = pages.find(({ name }) => name === 'README.md').text
  t.equal(list.match(/^\d+\. \[/gm).length, lessons.length)
  for (const { name, text, blocks } of lessons) {
    const [, title] = /^# (.+)\n/.exec(text)
    t.ok(list.includes(`[${title}](${name})`), `the README lists "${title}"`)
    t.match(text, /^## Break it/m, name)
    t.match(text, /<details>\n<summary>[^\n]+\?.*<\/summary>\n\n[\s\S]+<\/details>/, name)
    t.ok(
      blocks.some(({ link }) => link !== undefined),
      `${name} opens the playground`
    )
  }
  t.end()
})

t.test('numbers in a lesson match the constant or timestamps that they cite', t => {
  for (const { name, blocks, sources } of pages) {
    const shown = blocks.flatMap(block => block.shown.flatMap(({ lines }) => lines)).join('\n')
    for (const source of sources) {
      t.equal(
        evaluateSource(source, path => readFileSync(path, 'utf8')),
        source.time,
        `${name}: ${source.time} matches its source`
      )
      for (const moment of [source.until, source.since])
        t.ok(
          moment === undefined || moment.endsWith('.000') || shown.includes(`${moment} s`),
          `${name} has an output line at ${moment} s`
        )
    }
  }
  t.end()
})

t.test('every playground link opens an existing view', t => {
  const files = readdirSync(views, { recursive: true, encoding: 'utf8' }).filter(name => name.endsWith('.tsx'))
  const viewNames = files.flatMap(
    name => /: View = \{ name: '(\w+)'/.exec(readFileSync(join(views, name), 'utf8'))?.[1] ?? []
  )
  for (const { name, blocks } of lessons)
    for (const { link = '', line } of blocks) {
      const view = /&view=(\w+)/.exec(link)?.[1]
      t.ok(view === undefined || viewNames.includes(view), `${name}:${line}: the view ${view} exists`)
    }
  t.end()
})

t.test('every playground link produces the output that its lesson shows', async t => {
  for (const { name, text, blocks } of lessons.filter(({ name }) => name.startsWith(only ?? ''))) {
    const updates = []
    for (const { link, file, line, shown, never } of blocks) {
      if (link === undefined) continue
      const lines = await playgroundOutput(link, file)
      if (only !== undefined) t.comment(`${name}:${line}\n${lines.join('\n')}`)
      for (const text of never)
        t.match(
          matchOutput([`…  ${text}`], lines),
          { missing: /./ },
          `${name}:${line}: the output does not contain "${text}"`
        )
      const before = []
      for (const block of shown) {
        const { missing, found } = matchOutput(block.lines, lines, { known: `${link} control-0`, before })
        if (found === undefined) t.fail(`${name}:${line}: the output should contain "${missing}"`)
        else updates.push({ block, found })
        before.push(...(found ?? []))
      }
    }
    const updated = updatePage(text, updates)
    if (isRecording) writeFileSync(join(folder, name), updated)
    else t.equal(text, updated, `${name}: the numbers match the current runs; KABUKI_RECORD=1 updates them`)
    t.strictSame(
      findUnsourcedValues(parsePage(updated)),
      [],
      `${name}: every number in the prose comes from an output block or a source comment`
    )
  }
})

// Commands -------------------------------------------------------------------------------------------

t.test(
  "the lessons' commands run in order on one cluster and print the documented output",
  { skip: skipUnlessUnixShell },
  async t => {
    const [start, ...end] = pages
      .find(({ name }) => name === 'README.md')
      .blocks.filter(({ link }) => link === undefined)
    const lessonBlocks = lessons.flatMap(({ name, blocks }) =>
      blocks.filter(({ link }) => link === undefined).map(block => ({ ...block, name }))
    )
    const blocks = [start, ...lessonBlocks.filter(({ name }) => isLong || name === lessons[0].name), ...end]
    await runCommandBlocks(t, blocks, isRecording ? hashToken : neverMatches)
  }
)

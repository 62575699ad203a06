// Runs the README, the quick start and the guides that need no Linux on an emulated system, with the packed tarball
// installed, and compares the output with the pages. ONLY=REGEXP selects pages by their path.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { basename } from 'node:path'
import type { Test } from 'tap'
import { parsePage } from '../docs/parse-page.js'
import { checkBlockOutputs, joinBlocks } from '../docs/run-commands.js'
import { type EmulatedSystem, installCommand, runInProject } from './user-project.js'

interface Block {
  readonly line: number
  readonly lines: readonly string[]
  readonly shown: readonly { readonly lines: readonly string[] }[]
}

/**
 * These slow blocks use nothing of the system that an earlier block of their page does not. test/docs runs them on
 * Linux.
 */
const repeatsEarlierBlock = /--mended|lock-mended|sim counter|^for seed/m

const quickStart = 'docs/getting-started/quick-start.md'
/** These need programs that the emulated systems lack: runc, Prometheus and a kubelet. */
const linuxGuides = ['run-real-images.md', 'test-your-alerts.md', 'use-several-machines.md']
/** This only runs a study, as measure-a-cluster.md does. */
const studyGuide = 'overload-a-cluster.md'
const guides = readdirSync('docs/guides').filter(name => !linuxGuides.includes(name) && name !== studyGuide)
const portablePages: readonly string[] = ['README.md', quickStart, ...guides.map(name => `docs/guides/${name}`)]

/** Adds one subtest for each page, except for the guides in `leftOut`. */
export async function runPages(t: Test, system: EmulatedSystem, leftOut: readonly string[] = []): Promise<void> {
  const pages = portablePages.filter(name => !leftOut.includes(basename(name)))
  for (const name of pages.filter(name => new RegExp(process.env.ONLY ?? '').test(name)))
    await t.test(`the commands in ${name} work`, { timeout: 0 }, async t => {
      const text = readFileSync(name, 'utf8')
      const blocks = [{ line: 0, lines: [installCommand], shown: [] }, ...blocksOf(name, text)]
        .filter(({ lines }) => !repeatsEarlierBlock.test(lines.join('\n')))
        .map(block => ({ ...block, name, lines: block.lines.map(withoutWaitingForCtrlC) }))
      const output = await runInProject(system, joinBlocks(blocks), filesToSave(text))
      const withUnixPaths = output.replace(/\.kabuki\\\S+/g, file => file.replaceAll('\\', '/'))
      checkBlockOutputs(t, blocks, withUnixPaths)
    })
}

/** Returns the page's `sh` blocks, and the commands in its prose and tables. */
function blocksOf(name: string, page: string): readonly Block[] {
  const text = page.replaceAll('npx --no-install ', 'npx ')
  const { blocks } = parsePage(text)
  assert(blocks.length > 0, `${name} has no sh block`)
  const find = (pattern: RegExp, toCommand = (found: string): string => found, ...shown: string[]): Block[] => {
    const matches = [...text.matchAll(pattern)]
    assert(matches.length > 0, `nothing in ${name} matches ${pattern}`)
    return matches.map(({ 0: found, index }) => ({
      line: text.slice(0, index).split('\n').length,
      lines: [toCommand(found)],
      shown: [{ lines: shown }]
    }))
  }
  if (name === 'README.md')
    return [
      { line: 1, lines: ['npx kabuki demo'], shown: [{ lines: ['…recovered…'] }] },
      ...find(/node --test [^`]+/g, undefined, '… pass 1'),
      ...find(
        /kabuki chaos kill store[^`]+/g,
        kill => `npx kabuki up --detach; npx ${kill}; npx kabuki down`,
        '…becomes leader…'
      )
    ]
  if (name !== quickStart) return blocks
  return [
    ...blocks,
    ...find(/^npx kabuki up .*/gm),
    ...find(/(?<=^\| `)(?!npx |up )[^`]+/gm, words => `npx kabuki ${shortened(words)}`),
    ...find(/^npx kabuki down/gm),
    ...find(/(?<=^\| `)up [^`]+/gm, words => `npx kabuki ${words} -- node --version`)
  ]
}

/** A longer run would use nothing more of the system. */
const shortened = (command: string): string =>
  command.replace(/--for \d+s/, '--for 15s').replace(/--seeds \d+/, '--seeds 2')

const filesToSave = (text: string): Record<string, string> =>
  Object.fromEntries(
    [...text.matchAll(/Save this as `(.+?)`.*?^```\w+\n(.*?)^```/gms)].map(([, name, code]) => [name, code])
  )

/** The playground serves until Ctrl-C, so it runs in the background while its page is requested. */
function withoutWaitingForCtrlC(command: string): string {
  if (!command.startsWith('npx kabuki playground') || command.includes('--out')) return command
  const request =
    "require('http').get(process.argv[1], { agent: false }, response => process.exit(response.statusCode === 200 ? 0 : 1))"
  return `${command} >playground.log 2>&1 &
    for second in $(seq 120); do grep -qs ^http playground.log && break; sleep 1; done
    cat playground.log
    node -e "${request}" "$(grep -o '^http://[0-9.:a-z]*' playground.log)"`
}

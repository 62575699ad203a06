// Runs compiled test files. `npm test`, `npm run test:slow` and the jobs of `npm run test:long` call it.

import { existsSync } from 'node:fs'
import { isAbsolute, relative, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import { missingClient } from '../../../build/kubectl-helm-binaries.js'
import { isLong } from '../long.js'
import { Report, sourcePathOf } from './report.js'
import { runSuites } from './run-suites.js'
import { selectFiles, selectShard } from './select.js'
import { type Suite, suitesOf } from './suites.js'
import { detectsRoot, findTestFiles, hasOnlyLongTests, isSlow, testRoot, usesClusterHarness } from './test-files.js'

const usage = `Usage:
  npm test                  Runs the quick tests.
  npm run test:slow         Runs the slow tests.
  npm test -- PATH...       Runs all tests of these folders and files.
  npm test -- --root        Runs the tests that check more as root.
  npm test -- --shard 1/4   Runs the first of four shares of the files.`

const checkout = fileURLToPath(new URL('../../', testRoot))
/** npm runs a script in the checkout, and says in INIT_CWD where the user was. */
const userFolder = process.env.INIT_CWD ?? process.cwd()
const allFiles = findTestFiles()

function exitWith(message: string): never {
  console.error(message)
  process.exit(2)
}

function parseArguments() {
  try {
    const options = { slow: { type: 'boolean' }, root: { type: 'boolean' }, shard: { type: 'string' } } as const
    return parseArgs({ options, allowPositionals: true })
  } catch (error) {
    return exitWith(`${error.message.split('. ')[0]}.\n\n${usage}`)
  }
}

const isRunnable = (file: string): boolean => isLong || !hasOnlyLongTests(file)

/** Returns the files that a path names. A JavaScript file that is not one of the tests keeps its absolute path. */
function filesAt(path: string): string[] {
  const absolute = resolve(userFolder, path)
  const exists = existsSync(absolute)
  const files = selectFiles(allFiles, exists ? relative(checkout, absolute) : path)
  if (files.length === 0 && exists && /\.[cm]?js$/.test(path)) return [absolute]
  if (files.length === 0)
    exitWith(`No test file matches "${path}".\nName a folder or a file below test, such as store/raft.`)
  if (files.some(isRunnable)) return files.filter(isRunnable)
  return exitWith(
    `${sourcePathOf(files[0])} has only long tests. To run them:\n  npm run test:long -- ${files[0].replace(/^unit\/|\..*/g, '')}`
  )
}

const { values, positionals } = parseArguments()

function chooseFiles(): string[] {
  const named = [...new Set(positionals.flatMap(filesAt))]
  const candidates = positionals.length > 0 ? named : allFiles.filter(isRunnable)
  if (values.root) return candidates.filter(detectsRoot)
  if (values.slow) return candidates.filter(isSlow)
  return positionals.length > 0 ? candidates : candidates.filter(file => !isSlow(file))
}

const chosen = selectShard(chooseFiles(), values.shard ?? '1/1') ?? exitWith('--shard takes a share, such as 1/4.')
if (chosen.length === 0) exitWith(`None of these files has tests of that kind.\n\n${usage}`)
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(130))
// The developer's options must not reach the Node processes that tests start.
delete process.env.NODE_OPTIONS
// Each of the several hundred Node processes would spend 0.1 s on these certificates, and only long tests download
// anything.
if (!isLong) delete process.env.NODE_EXTRA_CA_CERTS

const report = new Report()
const noKubectl = missingClient('kubectl')
const skipped = noKubectl ? chosen.filter(usesClusterHarness) : []
for (const _ of skipped) report.addSkippedFile(noKubectl as string)
const files = chosen.filter(file => !skipped.includes(file))
const otherSuites = files.filter(isAbsolute).map((file): Suite => ({ files: [file], isSingleThreaded: false }))
await runSuites([...suitesOf(files.filter(file => !isAbsolute(file))), ...otherSuites], report)
process.exitCode = report.finish() ? 0 : 1
if (process.argv.length === 2) console.log('These were the quick tests. `npm run test:slow` runs the rest.')

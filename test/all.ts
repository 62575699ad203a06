// Runs test files and writes TAP, which .ci/report.mjs summarizes. A failure never stops the run.
//
//   all.js [PATH…]          the tests of `npm test`, or those whose path below `test` starts with a PATH
//   all.js --root           the files of `npm test` that check more as root (root.ts)
//
// The `tap` command is not installed: it loads coverage hooks into every Node process, which takes longer than most files do.

import { fileURLToPath } from 'node:url'
import { parseArgs } from 'node:util'
import t from 'tap'
import { missingClient } from '../build/kubectl-helm-binaries.js'
import { launchOptions, sustainedLoadOptions } from '../lib/runtime/threads/process-launch-tuning.js'
import { hasOnlyLongTests, hasRootTests, usesClusterHarness } from './parts.js'
import { findTestFiles, ownProcessPrefixes } from './test-files.js'

const { values, positionals: chosen } = parseArgs({ options: { root: { type: 'boolean' } }, allowPositionals: true })
const noKubectl = missingClient('kubectl')
const timeoutMs = 1_200_000
/** tap adds its hooks to NODE_OPTIONS. They are slow, and pass themselves on to every process that a test starts. */
const [launcher, ...withoutHooks] =
  process.platform === 'win32' ? ['cmd.exe', '/d', '/c', 'set', 'NODE_OPTIONS=&&'] : ['/usr/bin/env', '-u', 'NODE_OPTIONS']
const laterOptimization = process.version.startsWith('v20.') ? ['--interrupt-budget=1000000'] : ['--invocation-count-for-turbofan=20000']
/** Most tests of a suite end before optimized code pays for its compilation. These options save a quarter of their CPU time. */
const nodeOptions = [...launchOptions(), ...sustainedLoadOptions, ...laterOptimization, '--disable-warning=KabukiWarning']
/** With V8 options, Node cannot use its own code cache, so each new thread would start more slowly. */
const singleThreaded = /^(suites\/(checkers|dashboard|kubernetes|others|sim|store)|docs\/lessons|tidy)\./

function run(files: readonly string[], concurrency: number): void {
  const env = { ...process.env, TAP_TIMEOUT: String(timeoutMs / 1000) }
  t.jobs = concurrency
  if (files.length === 0) t.fail('no test file matches')
  for (const file of files) {
    const args = [
      ...withoutHooks,
      process.execPath,
      ...(singleThreaded.test(file) ? nodeOptions : []),
      fileURLToPath(new URL(file, import.meta.url))
    ]
    const skip = noKubectl && usesClusterHarness(file) && noKubectl
    t.spawn(launcher, args, { buffered: true, env, skip, timeout: timeoutMs }, `dist/test/${file}`)
  }
}

/** Orders the files so that tests that mostly wait always run alongside CPU-heavy tests. */
function interleave(files: readonly string[]): string[] {
  const mostlyWaits = (file: string): boolean => /^(docs|e2e|kubernetes)\//.test(file)
  // These slow files sort last by name. If they also ran last, they would leave a core idle.
  const startsFirst = (file: string): boolean =>
    /^(e2e\/(workloads|user-journey)|suites\/(others|runtime|kubernetes|apiserver)|mutation\/)/.test(file)
  return [files.filter(mostlyWaits), files.filter(file => !mostlyWaits(file))]
    .flatMap(group => group.map((file, at) => ({ file, position: startsFirst(file) ? 0 : (at + 0.5) / group.length })))
    .sort((a, b) => a.position - b.position)
    .map(({ file }) => file)
}

t.setTimeout(0)
const candidates = values.root ? findTestFiles([''], ['suites/']).filter(hasRootTests) : findTestFiles(['suites/', ...ownProcessPrefixes])
const files = candidates.filter(file => !hasOnlyLongTests(file) && (chosen.length === 0 || chosen.some(path => file.startsWith(path))))
// Each of the several hundred Node processes would spend 0.1 s on these certificates, and none of them downloads anything.
delete process.env.NODE_EXTRA_CA_CERTS
// Run more files than a small machine has cores, because tests that start clusters wait for a third of the time.
run(interleave(files), 5)

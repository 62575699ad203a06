// Lists the jobs of `test:long` and of `release:check`.

import { existsSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import { missingClient } from '../../../build/kubectl-helm-binaries.js'
import { kubernetesVersions } from '../../../lib/kubernetes/feature-gates/index.js'
import { findTestFiles, hasLongTests, usesClusterHarness } from '../runner/test-files.js'
import { partOf, parts } from './parts.js'
import { type Job, timeoutMsOf } from './run-jobs.js'

const node = process.execPath
const tools = join(process.env.KABUKI_TEST_TOOLS ?? '/opt/kabuki-test-tools', 'bin')
const prometheus = join(tools, 'prometheus')
const longFiles = findTestFiles().filter(hasLongTests)
const noKubectl = missingClient('kubectl')
const longVariables = { KABUKI_LONG: '1', PATH: tools + delimiter + process.env.PATH }

export const longJobs: readonly Job[] = parts.flatMap(part =>
  longFiles
    .filter(file => partOf(file) === part)
    .map(file => ({
      part: part.name,
      name: file.replace(/^unit\/|\..*/g, ''),
      command: [node, 'dist/test/support/runner/main.js', file],
      variables: { ...longVariables, TAP_TIMEOUT: String(timeoutMsOf(part) / 1000) },
      missing: usesClusterHarness(file) && noKubectl,
      lane: part.lane
    }))
)

const step = (name: string, command: Job['command'], more: Partial<Job> = {}): Job => ({
  part: name,
  name,
  command,
  ...more
})

/** Runs a script in a temporary folder. `$0` is the checkout. */
const inEmptyFolder = (script: string): Job['command'] => [
  'bash',
  '-ec',
  `work=$(mktemp -d); trap 'rm -rf "$work"' EXIT; cd "$work"; ${script}`,
  process.cwd()
]

/** This cluster has the most threads and leaders. Long tests run shorter chaos on smaller ones. */
const soakFlags = '--controller-threads each --apiservers 3 --controller-managers 3 --schedulers 3'
const soak = step(
  'soak',
  inEmptyFolder(`kabuki="$0/dist/bundle/launcher.js"
    "$kabuki" up --data-dir data --port $((20900 + TAP_JOB_ID * 1000)) ${soakFlags} -- \\
      "$kabuki" chaos run --data-dir data --for 10m --out "$0/dist/cache/soak"`)
)

/** The simulator replays every column. Threads run one for each way in which their host fails something. */
const matrixColumns = [
  'API servers killed',
  'kubelet paused',
  'leading manager restarted',
  'runtime killed',
  'node rebooted',
  'node partitioned',
  'link to node cut',
  'all disks slow'
]
const reportOnThreads = (name: string, ...args: string[]): Job =>
  step(`compare-${name}`, [node, 'dist/test/compare/compare.js', name, ...args], { isReport: true, lane: 'alone' })

const conformanceJobs = kubernetesVersions.map(version => {
  const program = join(tools, `e2e-${version}.test`)
  return step(`conformance-${version}`, [node, 'dist/test/compare/conformance.js', program], {
    variables: { KABUKI_KUBERNETES_VERSION: version },
    missing: !existsSync(program) && `there is no e2e-${version}.test`,
    // It fills the machine. Further load starves its stores into elections, during which specs get a 504.
    lane: 'alone'
  })
})

export const releaseJobs: readonly Job[] = [
  step('ci', inEmptyFolder('git clone -q "$0" . && .ci/run'), {
    missing: process.getuid?.() !== 0 && 'this needs root',
    // `.ci/run` gives the user nobody a PATH of its own.
    variables: existsSync(prometheus) ? { KABUKI_PROMETHEUS: prometheus } : {},
    // The user nobody skips these tests, and root then runs them. The long tests report it if root cannot either.
    maySkip: /needs root|\/dev\/fuse|NO CGROUP/,
    lane: 'alone'
  }),
  soak,
  ...conformanceJobs,
  ...longJobs,
  step(
    'tarball',
    inEmptyFolder('npm pack --silent "$0"; echo {} >package.json; npm install ./*.tgz; npx --no-install kabuki demo')
  ),
  reportOnThreads('faults', '--recorded'),
  reportOnThreads('matrix', '--only', `^lifecycles/(${matrixColumns.join('|')})$`),
  reportOnThreads('pace', '--jobs', '2')
]

/** Selects jobs by their part or by the start of their name. Without words, it selects all. */
export function selectJobs(jobs: readonly Job[], words: readonly string[]): readonly Job[] {
  const names = [...new Set(jobs.map(({ part }) => part))]
  const matches = (job: Job, word: string): boolean =>
    names.includes(word) ? job.part === word : job.name.startsWith(word)
  const unknown = words.find(word => !jobs.some(job => matches(job, word)))
  if (unknown === undefined)
    return words.length === 0 ? jobs : jobs.filter(job => words.some(word => matches(job, word)))
  console.error(`There is no job "${unknown}". Use the start of a test's path, or one of these: ${names.join(', ')}.`)
  return process.exit(2)
}

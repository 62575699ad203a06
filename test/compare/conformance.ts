// Runs the Kubernetes conformance specs against kabuki with upstream's e2e.test.
//
// Run it with `npm run conformance -- PATH/e2e.test [--focus REGEXP]`.
//
// Twelve specs run in parallel on one cluster. Meanwhile the `[Serial]` specs, which need a cluster to themselves, run
// one at a time on three more clusters. No spec is retried. If a spec fails or does not run, the exit code is 1 and the
// logs are kept.

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { kubectlEnv, portStart, run, TestCluster } from '../e2e/cli-cluster-harness.js'

const parallelSpecs = 12
const serialClusters = 3
/** Starting e2e.test takes seconds of CPU time, so each process runs several specs. */
const specsPerProcess = 12
/** Starting all processes at once would starve the clusters. */
const startIntervalMs = 4_000
const processTimeoutMs = 3_600_000
/** These specs wait for minutes, so they start first, each in its own process. */
const slow = /\[Slow\]|CronJob should (schedule|replace)|Probing container should (\*not\* be|have monotonically)/

interface SpecReport {
  readonly ContainerHierarchyTexts: readonly string[] | null
  readonly LeafNodeText: string
  readonly State: string
  readonly Failure?: { readonly Message: string }
}

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { focus: { type: 'string', default: '' } }
})
if (positionals.length !== 1) exitWithError('usage: npm run conformance -- PATH/e2e.test [--focus REGEXP]')
const program = path.resolve(process.env.INIT_CWD ?? '', positionals[0] as string)
const folder = mkdtempSync(path.join(tmpdir(), 'kabuki-conformance-'))
const startedMs = performance.now()
const specs = await listSpecs()
const failed: string[] = []
let passed = 0
let processes = 0
let hasClusterFailed = false

const serial = specs.filter(spec => spec.includes('[Serial]'))
const others = specs.filter(spec => !serial.includes(spec))
const slowBatches = others.filter(spec => slow.test(spec)).map(spec => [spec])
const serialBatches = batchesOf(serial, 4)
await Promise.all([
  runAll(0, parallelSpecs, [
    ...slowBatches,
    ...batchesOf(
      others.filter(spec => !slow.test(spec)),
      specsPerProcess
    )
  ]),
  ...Array.from({ length: serialClusters }, (_, at) => runAll(at + 1, 1, serialBatches))
])
const seconds = Math.round((performance.now() - startedMs) / 1000)
console.log(`${passed} of ${specs.length} specs passed, in ${Math.floor(seconds / 60)} min ${seconds % 60} s`)
for (const spec of failed) console.log(`failed: ${spec}`)
if (passed === specs.length && !hasClusterFailed) rmSync(folder, { recursive: true, force: true })
else exitWithError(`logs of the specs and of the clusters: ${folder}`)

function exitWithError(message: string): never {
  console.error(message)
  process.exit(1)
}

async function listSpecs(): Promise<readonly string[]> {
  const { code, stdout, stderr } = await run(program, [`--kubeconfig=${path.join(folder, 'none')}`, '--list-tests'], {})
  const all = stdout.split('\n').flatMap(line => /\.go:\d+: (.*\[Conformance\].*)$/.exec(line)?.[1] ?? [])
  const chosen = all.filter(spec => new RegExp(values.focus).test(spec))
  if (chosen.length > 0) return chosen
  rmSync(folder, { recursive: true })
  return exitWithError(
    code === 0
      ? 'there is no such spec'
      : `${program} lists no specs: docs/contributing/testing.md says how to get it\n${stderr}`
  )
}

/** Distributes specs round-robin, because adjacent specs take similar amounts of time. */
function batchesOf(all: readonly string[], size: number): (readonly string[])[] {
  const count = Math.ceil(all.length / size)
  return Array.from({ length: count }, (_, batch) => all.filter((_, at) => at % count === batch))
}

/** Starts a cluster, and takes batches from `queue` until there are none. */
async function runAll(number: number, concurrency: number, queue: (readonly string[])[]): Promise<void> {
  if (queue.length === 0) return
  const cluster = await TestCluster.up({
    dataDir: path.join(folder, `cluster-${number}`),
    port: portStart + 10 * number
  })
  const worker = async (_: unknown, at: number): Promise<void> => {
    await sleep(at * startIntervalMs)
    for (let batch = queue.shift(); batch !== undefined; batch = queue.shift()) await runBatch(cluster, batch)
  }
  await Promise.all(Array.from({ length: Math.min(concurrency, queue.length) }, worker))
  if ((await cluster.end()) === 0) return
  hasClusterFailed = true
  console.log(`cluster ${number} ended badly:\n${cluster.output}`)
}

async function runBatch({ kubeconfig, dataDir }: TestCluster, batch: readonly string[]): Promise<void> {
  const file = path.join(folder, `specs-${++processes}`)
  const args = [
    ...[`--kubeconfig=${kubeconfig}`, `--kubectl-path=${kubectlPath()}`, '--provider=skeleton', '--disable-log-dump'],
    ...['--ginkgo.no-color', '--ginkgo.silence-skips', `--ginkgo.json-report=${file}.json`],
    ...batch.map(spec => `--ginkgo.focus=${spec.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')}$`)
  ]
  const { stdout, stderr } = await run(program, args, { ...kubectlEnv(dataDir), GOGC: '100' }, processTimeoutMs)
  const reports = readReports(`${file}.json`)
  for (const spec of batch) {
    const report = reports.get(spec)
    if (report?.State === 'passed') passed++
    else {
      failed.push(spec)
      writeFileSync(`${file}.log`, stdout + stderr)
      console.log(
        `${report?.State ?? 'not run'}: ${spec}\n  ${report?.Failure?.Message.slice(0, 400) ?? ''}\n  ${file}.log`
      )
    }
  }
  console.log(`${passed} passed, ${failed.length} failed, ${specs.length - passed - failed.length} to go`)
}

/** Returns the reports by spec name. The result is empty if the process exited before writing them. */
function readReports(file: string): ReadonlyMap<string, SpecReport> {
  try {
    const [{ SpecReports }] = JSON.parse(readFileSync(file, 'utf8')) as [
      { readonly SpecReports: readonly SpecReport[] }
    ]
    return new Map(
      SpecReports.map(report => [[...(report.ContainerHierarchyTexts ?? []), report.LeafNodeText].join(' '), report])
    )
  } catch {
    return new Map()
  } finally {
    rmSync(file, { force: true })
  }
}

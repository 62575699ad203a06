// Runs each suite in a process, several at a time, and passes the results to the report. A failure never stops the run.

import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { availableParallelism } from 'node:os'
import { resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { launchOptions, sustainedLoadOptions } from '../../../lib/runtime/threads/process-launch-tuning.js'
import { cpuSecondsOf } from './cpu-time.js'
import { type Report, sourcePathOf } from './report.js'
import { cleanUpSuffix, type Suite } from './suites.js'
import { TapOutput } from './tap-output.js'
import { testRoot } from './test-files.js'

const processesMax = 12
/** More processes run than the machine has cores, because tests that start clusters wait for a third of the time. */
const concurrency = Math.min(processesMax, availableParallelism() + 3)
/**
 * Each file gets this time, also in a shared process. The longest needs four minutes of CPU time, and gets a sixth of a
 * core on a busy machine.
 */
const timeoutS = Number(process.env.TAP_TIMEOUT ?? 2400)
/** tap ends a test that times out, unless the test never yields or leaves a handle open. */
const killDelayS = 30
/** A process that a test leaves behind can keep the output open. */
const outputDelayMs = 10_000

const laterOptimization = '--invocation-count-for-turbofan=20000'
/**
 * Most tests of a suite end before optimized code pays for its compilation. These options save a quarter of their CPU
 * time.
 */
const singleThreadedOptions = [...launchOptions(), ...sustainedLoadOptions, laterOptimization]
const suiteScript = fileURLToPath(new URL('suite.js', import.meta.url))
const checkout = fileURLToPath(new URL('../../', testRoot))

const running = new Set<ChildProcess>()
process.once('exit', () => {
  for (const child of running) child.kill()
})

export async function runSuites(suites: readonly Suite[], report: Report): Promise<void> {
  const waiting = suites.values()
  const runWaiting = async (): Promise<void> => {
    for (const suite of waiting) await runSuite(suite, report)
  }
  await Promise.all(Array.from({ length: concurrency }, runWaiting))
}

function start({ files, isSingleThreaded }: Suite): ChildProcess {
  const env = { ...process.env, TAP_TIMEOUT: String(timeoutS), TEST_FILES: JSON.stringify(files) }
  const script = files.length > 1 ? suiteScript : resolve(fileURLToPath(testRoot), files[0])
  const options = files.length > 1 ? ['--disable-warning=KabukiWarning'] : []
  if (isSingleThreaded) options.push(...singleThreadedOptions)
  return spawn(process.execPath, [...options, script], { cwd: checkout, env, stdio: ['ignore', 'pipe', 'inherit'] })
}

async function runSuite(suite: Suite, report: Report): Promise<void> {
  const unfinished = [...suite.files]
  const output = new TapOutput()
  const child = start(suite)
  running.add(child)
  const deadline = timeoutS === 0 ? undefined : setTimeout(() => child.kill('SIGKILL'), (timeoutS + killDelayS) * 1000)
  let began = { timeMs: performance.now(), cpuSeconds: 0 }
  let cpuSeconds: number | undefined

  const endFile = (): void => {
    report.addFile({
      file: unfinished.shift(),
      failures: output.endFile(),
      seconds: (performance.now() - began.timeMs) / 1000,
      cpuSeconds: cpuSeconds && Math.max(0, cpuSeconds - began.cpuSeconds)
    })
    began = { timeMs: performance.now(), cpuSeconds }
    deadline?.refresh()
  }

  const lines = createInterface({ input: child.stdout })
  const closed = once(lines, 'close')
  lines.on('line', line => {
    const title = output.read(line)
    if (title === undefined && output.counts === undefined) return
    cpuSeconds = cpuSecondsOf(child.pid) ?? cpuSeconds
    // The last file ends with its process, which can still fail.
    if (unfinished.length > 1 && title === unfinished[0] + cleanUpSuffix) endFile()
  })
  const [code, signal] = await once(child, 'exit')
  running.delete(child)
  await Promise.race([closed, sleep(outputDelayMs, undefined, { ref: false })])
  child.stdout.destroy()

  const notStarted = unfinished.slice(1)
  const isFinished = output.counts !== undefined && notStarted.length === 0
  const isExitExplained = code === 0 || output.hasFailed
  if (!isFinished || !isExitExplained) {
    const details = notStarted.map(file => `  It did not start ${sourcePathOf(file)}.`)
    output.failures.push({ title: `its process ended early, with ${signal ?? `exit code ${code}`}`, details })
  }
  endFile()
  clearTimeout(deadline)
  report.addOutput(output)
}

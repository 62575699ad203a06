import { Worker } from 'node:worker_threads'
import t from 'tap'
import { withoutPreloads } from '../../../../lib/runtime/threads/strip-preload-options.js'
import { afterFile } from '../../../support/after-file.js'

const originalExecArgv = process.execArgv
afterFile(() => Object.assign(process, { execArgv: originalExecArgv }))

t.test("a worker thread does not inherit the process's preload options", async t => {
  const table: [options: string[], left: string[] | undefined][] = [
    [[], undefined],
    [['--expose-gc'], undefined],
    [['--import=a.js'], []],
    [['--import', 'a.js', '--cpu-prof-dir=b', '--max-old-space-size=4096'], ['--cpu-prof-dir=b']],
    [['-r', 'a.js', '--require=b.js', '--cpu-prof', '--loader', 'c.js'], ['--cpu-prof']]
  ]
  for (const [options, expected] of table) {
    process.execArgv = options
    t.strictSame(withoutPreloads().execArgv, expected, options.join(' '))
  }
})

t.test("a worker thread starts regardless of the process's Node options", async t => {
  for (const options of [
    ['--max-old-space-size=4096'],
    ['--v8-pool-size=0', '--expose-gc', '--import', './absent.js', '--no-warnings']
  ]) {
    process.execArgv = options
    const worker = new Worker('', { eval: true, ...withoutPreloads() })
    t.equal(await new Promise(resolve => worker.once('exit', resolve)), 0, options.join(' '))
  }
})

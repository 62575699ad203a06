// Tests that a stopped run leaves no job behind.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import t from 'tap'
import { skipUnlessLong } from '../long.js'
import { testdir } from '../testdir.js'

t.test('a job that ignores SIGTERM is killed after its run has stopped', { skip: skipUnlessLong }, async t => {
  const server = createServer().listen(0, '127.0.0.1')
  t.teardown(() => server.close())
  await once(server, 'listening')
  const stubborn = `process.on('SIGTERM', () => {}); net.connect(${server.address().port}, '127.0.0.1').resume()`
  const jobs = [{ part: 'a', name: 'a', command: [process.execPath, '-e', stubborn] }]
  const script = `import { runJobs } from '${new URL('run-jobs.js', import.meta.url)}'
    process.stdin.resume().on('end', () => process.exit())
    await runJobs(${JSON.stringify(jobs)}, ${JSON.stringify(testdir(t))}, () => {})`
  const run = spawn(process.execPath, ['--input-type=module', '-e', script])
  const [socket] = await once(server, 'connection')
  t.teardown(() => socket.destroy())
  run.stdin.end()
  await t.resolves(once(socket.resume(), 'close', { signal: AbortSignal.timeout(60_000) }))
})

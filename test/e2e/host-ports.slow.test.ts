// Tests that concurrent test processes cannot get the same ports.

import { execFileSync } from 'node:child_process'
import { once } from 'node:events'
import { createServer } from 'node:net'
import t from 'tap'
import { claimPortBlock, clusterPool } from '../support/reservations.js'
import { portStart, reservePorts } from './host-ports.js'

t.test('another process gets other ports', async t => {
  const script = `console.log((await import('${new URL('host-ports.js', import.meta.url)}')).portStart)`
  const otherStart = Number(execFileSync(process.execPath, ['--input-type=module', '-e', script], { encoding: 'utf8' }))
  t.ok(Math.abs(otherStart - portStart) >= 150, `${otherStart} is outside the block at ${portStart}`)
})

t.test('a block in which another program listens is not claimed', async t => {
  const busy = await claimPortBlock(clusterPool)
  const server = createServer().listen(busy.first + 7, '127.0.0.1')
  t.teardown(() => void server.close())
  await once(server, 'listening')
  await busy.release()
  const next = await claimPortBlock(clusterPool)
  t.teardown(next.release)
  t.not(next.first, busy.first)
})

t.test('reserved ports are distinct and limited', async t => {
  t.strictSame([reservePorts(3), reservePorts()], [portStart + 100, portStart + 103])
  t.throws(() => reservePorts(46), /at most 49 ports/)
})

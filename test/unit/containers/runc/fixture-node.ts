// Opens a node's namespaces in a thread, kills the thread, and prints the results as JSON. It must run in a user
// namespace.

import { once } from 'node:events'
import * as fs from 'node:fs'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { isMainThread, parentPort, Worker } from 'node:worker_threads'
import { NodeNamespaces } from '../../../../lib/containers/runc/node/node-namespaces.js'

const folder = process.argv[2] as string

if (isMainThread) {
  const worker = new Worker(new URL(import.meta.url), { argv: [folder] })
  const [{ pid, ...found }] = await once(worker, 'message')
  // These descriptors reuse the numbers of the thread's closed pipes.
  const others = Array.from({ length: 8 }, () => fs.openSync(folder, 'r'))
  await worker.terminate()
  for (const fd of others) fs.closeSync(fd)
  for (let tries = 0; tries < 1000 && fs.existsSync(`/proc/${pid}`); tries++) await sleep(20)
  console.log(JSON.stringify({ ...found, isGone: !fs.existsSync(`/proc/${pid}`), left: fs.readdirSync(folder) }))
} else {
  const node = await NodeNamespaces.open(folder)
  await node.start(['sleep', '1000'])
  await node.run(['mount', '-n', '-t', 'tmpfs', '-o', 'X-mount.mkdir', 'test', `${node.scratchFolder}/mounted`])
  const quoted = await node.run(['printf', '%s', "it's $HOME\n`id`"])
  const failure = await node.script('cat >&2; false; echo on', 'why').catch((error: Error) => error.message)
  const { stdin, stdout, stderr, exited } = await node.start(['sh', '-c', 'cat; echo err >&2; kill -INT $$'])
  stdin.end('out')
  const piped = await Promise.all([text(stdout), text(stderr), exited])
  parentPort?.postMessage({ pid: node.pid, quoted, failure, piped })
}

// Watches a cluster's system calls with strace, to see whether its writes are synced to disk.

import { execFile, spawnSync } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'
import t from 'tap'
import { skipUnlessLong } from '../support/long.js'

const skip = skipUnlessLong || (spawnSync('strace', ['true']).status !== 0 && 'this host cannot run strace')
const writes = 300
const script = `
  const cluster = await (await import(process.argv[1])).startCluster(JSON.parse(process.argv[2]))
  for (let i = 0; i < ${writes}; i++) await cluster.client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'map-' + i } })
  await cluster.stop()`

t.test('a cluster syncs every write to a lasting data directory, and none to a temporary one', { skip }, async t => {
  const folder = mkdtempSync(join(tmpdir(), 'kabuki-syncs-'))
  t.teardown(() => rmSync(folder, { recursive: true }))
  const countSyncs = async options => {
    const tracing = ['-f', '--seccomp-bpf', '-e', 'trace=fsync,fdatasync', '-o', join(folder, 'calls')]
    const entryPoint = new URL('../../bundle/index.js', import.meta.url).href
    await promisify(execFile)('strace', [
      ...tracing,
      process.execPath,
      '--input-type=module',
      '-e',
      script,
      entryPoint,
      JSON.stringify(options)
    ])
    return readFileSync(join(folder, 'calls'), 'utf8').match(/sync\(/g)?.length ?? 0
  }
  t.ok((await countSyncs({ dataDir: join(folder, 'data') })) >= writes)
  t.equal(await countSyncs({}), 0)
})

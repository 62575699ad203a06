// Tests persistent volumes from scripts in the simulated shell.

import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { afterFile } from '../../../support/after-file.js'
import { ShellTest } from './harness.js'

const shell = await ShellTest.start()
afterFile(() => shell.port.kill())
const mountsOf = (volume: string) => ({ mounts: [{ path: '/data', volume }] })

t.test('a claim enforces its capacity, and writes beyond it fail', async t => {
  await shell.port.askOrThrow('openVolume', { name: 'large', files: {}, lasts: true, bytesMax: 1 << 30 })
  const script = [
    'cd /data; truncate -s 980M holes; dd if=/dev/zero of=a bs=1M count=40 conv=fsync 2>/dev/null; echo $?; stat -c %s a',
    'cp a b || echo no copy; rm -f b; truncate -s 984M holes; echo x >> a || echo full; df /data | tail -n 1',
    'rm holes; echo x >> a && sync && echo synced'
  ]
  const { stdout, stderr } = await shell.runToExit(script.join('\n'), mountsOf('large'))
  t.match(stdout, /^0\n41943040\nno copy\nfull\n\S+ +1048576 +1048576 +0 +100% \/data\nsynced\n$/)
  t.equal(stderr.match(/no space left on device/gi)?.length, 2, stderr)
  await shell.port.askOrThrow('removeVolume', { name: 'large' })
})

t.test('a volume whose directory was deleted fails reads and writes, and cannot be mounted again', async t => {
  const volume = { name: 'gone', files: { a: 'x' }, lasts: true }
  await shell.port.askOrThrow('openVolume', volume)
  const folder = path.join(shell.port.dataDir, 'disks/worker-1/volumes')
  fs.rmSync(path.join(folder, fs.readdirSync(folder).find(name => name.startsWith('gone-')) as string), {
    recursive: true
  })
  const script = 'ls /data || echo 1; echo x > /data/b || echo 2; sync || echo 3'
  t.equal((await shell.runToExit(script, mountsOf('gone'))).stdout, '1\n2\n3\n')
  const again = await shell.port.ask('volume', volume)
  t.match(again.ok ? '' : again.error.detail, /^the volume is damaged: .* is missing/)
})

t.test('a file can be named after an Object property such as constructor', async t => {
  await shell.port.askOrThrow('volume', { name: 'keys', files: { constructor: 'x' }, modes: {}, owners: {} })
  t.equal((await shell.runToExit('stat -c "%a %u" /data/constructor', mountsOf('keys'))).stdout, '644 0\n')
})

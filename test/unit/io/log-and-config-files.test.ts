// Tests the named-files port, which appends to and rotates logs, and rereads configuration files.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import t from 'tap'
import type { LogRotation } from '../../../lib/io/config-and-log-files/index.js'
import { createNamedFilesPort } from '../../../lib/io/config-and-log-files/node/port.js'
import { afterFile } from '../../support/after-file.js'
import { assertMode } from '../../support/host.js'
import { testdir } from '../../support/testdir.js'
import { PortHarness } from './port-harness.js'

const harness = await PortHarness.start('named-files', async () => createNamedFilesPort, {})
afterFile(() => harness.kill())

t.test('a log is rotated before it exceeds its size limit', async t => {
  const directory = testdir(t, { 'audit-notes.txt': 'mine' })
  const path = join(directory, 'logs', 'audit.log')
  const rotation: LogRotation = { bytesMax: 10, backupsMax: 2, ageMsMax: 0 }
  const old = 'audit-2020-01-01T00-00-00.000.log'
  for (const text of ['12345\n', '678\n', 'too long for ten\n', 'a\n', 'b\n']) {
    t.hasStrict(await harness.ask('append', { path, text, rotation }), { ok: true })
    if (text === '678\n') writeFileSync(join(directory, 'logs', old), 'long ago')
    await new Promise(resolve => setTimeout(resolve, 2)) // Backup names have millisecond resolution.
  }
  const names = readdirSync(join(directory, 'logs')).sort()
  t.equal(names.length, 3, `the log and two backups remain: ${names}`)
  t.notOk(names.includes(old), 'the oldest backup is deleted')
  t.strictSame(
    names.map(name => readFileSync(join(directory, 'logs', name), 'utf8')),
    ['12345\n678\n', 'too long for ten\n', 'a\nb\n']
  )
  assertMode(t, path, 0o600, 'only the owner can read the log')
  t.hasStrict(await harness.ask('append', { path: directory, text: 'x', rotation }), {
    ok: false,
    error: { code: 'io' }
  })
})

t.test('a rotated log is compressed', async t => {
  const directory = testdir(t, {})
  const path = join(directory, 'audit.log')
  for (const text of ['12345\n', '678\n'])
    await harness.ask('append', {
      path,
      text,
      rotation: { bytesMax: 8, backupsMax: 1, ageMsMax: 0, isCompressed: true }
    })
  const compressed = (): string | undefined => readdirSync(directory).find(name => /^audit-.*\.log\.gz$/.test(name))
  while (compressed() === undefined || readdirSync(directory).length > 2)
    await new Promise(resolve => setTimeout(resolve, 5))
  t.equal(gunzipSync(readFileSync(join(directory, compressed() ?? ''))).toString(), '12345\n')
})

t.test('a read returns the current content of a file', async t => {
  const path = join(testdir(t, { settings: 'a' }), 'settings')
  t.hasStrict(await harness.ask('read', { path }), { ok: true, value: 'a' })
  writeFileSync(path, 'b')
  t.hasStrict(await harness.ask('read', { path }), { ok: true, value: 'b' })
  t.hasStrict(await harness.ask('read', { path: `${path}.none` }), { ok: false, error: { code: 'io' } })
})

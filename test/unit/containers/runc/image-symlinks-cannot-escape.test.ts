// Tests that the symlinks in an image cannot reach files outside its root.

import * as fs from 'node:fs'
import t from 'tap'
import { checkMountPoints } from '../../../../lib/containers/runc/node/bundle.js'
import { readImageText, resolveInImage } from '../../../../lib/containers/runc/node/image-files.js'
import { skipUnlessSymlinks } from '../../../support/prerequisites.js'
import { testdir } from '../../../support/testdir.js'

t.test('the symlinks of an image are resolved inside it', { skip: skipUnlessSymlinks }, async t => {
  const top = testdir(t, { secret: 'outside', root: { secret: 'inside', etc: {}, dev: {} } })
  const root = `${top}/root`
  const links = { up: '../../secret', absolute: `${top}/secret`, loop: 'loop', devices: '/dev' }
  for (const [name, target] of Object.entries(links)) fs.symlinkSync(target, `${root}/etc/${name}`)

  t.equal(readImageText(root, '/etc/up'), 'inside')
  t.equal(readImageText(root, '/etc/absolute'), '')
  t.equal(readImageText(root, '/etc'), '')
  t.equal(resolveInImage(root, '/etc/devices/../secret/below'), '/secret/below')
  t.throws(() => readImageText(root, '/etc/loop'), /too many levels/)

  const mountAt = (destination: string) => () =>
    checkMountPoints(root, [{ destination, type: 'bind', source: '', options: [] }])
  t.doesNotThrow(mountAt('/etc/devices/shm'))
  t.throws(mountAt('/etc/devices'), /cannot mount at \/etc\/devices/)
  t.throws(mountAt('/etc/../proc/sys'), /cannot mount/)
  fs.symlinkSync('/etc', `${root}/proc`)
  t.throws(mountAt('/data'), /\/proc of the image is not a directory/)
})

// Tests the validation of `--mount` and its error messages.

import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { readStartOptions } from '../../../../bin/commands/up/start-cluster-options.js'
import { checkMounts } from '../../../../lib/hosts/threads/index.js'
import { skipUnlessLinux } from '../../../support/prerequisites.js'

t.test('mounts are checked before anything starts', { skip: skipUnlessLinux }, async t => {
  const home = fs.realpathSync(fs.mkdtempSync(`${tmpdir()}/kabuki-mounts-`))
  t.teardown(() => fs.rmSync(home, { recursive: true }))
  for (const name of ['data/pki', 'data2', 'a:b']) fs.mkdirSync(`${home}/${name}`, { recursive: true })
  fs.writeFileSync(`${home}/file`, '')
  fs.symlinkSync('data/pki', `${home}/keys`)
  fs.symlinkSync('data2', `${home}/link`)
  const check = (texts: string, dataDir = 'data') =>
    checkMounts(
      { runtime: 'runc', mounts: texts.split(' ').map(text => text.replace('~', home)) },
      `${home}/${dataDir}`
    )
  t.hasStrict(check('~/a:b:/a/b/:ro ~/link:/a'), [
    { host: `${home}/data2`, node: '/a', isReadOnly: false },
    { host: `${home}/a:b`, node: '/a/b', isReadOnly: true }
  ])
  const rejected = {
    '~': /expected HOST:NODE/,
    '~:src': /expected HOST:NODE/,
    '~:/src:readonly': /expected HOST:NODE/,
    '~/none:/src': /none does not exist/,
    '~/file:/src': /file is not a directory/,
    '~/data:/src': /inside the data directory/,
    '~/keys:/src': /inside the data directory/,
    '/:/src': /leave their containers/,
    '~:/': /the node itself uses/,
    '~:/var/local-path-provisioner': /the node itself uses/,
    '~:/a ~/data2:/a/': /mounted twice/,
    '~:/a:ro ~/data2:/a/new': /create .*new first/,
    '~:/a ~/link:/b': /could redirect the link/
  }
  for (const [texts, error] of Object.entries(rejected)) t.throws(() => check(texts), error, texts)
  t.throws(() => check('~:/a', 'link/new'), /could redirect the link/)
  t.throws(() => checkMounts({ runtime: 'stand-in', mounts: [`${home}:/a`] }, undefined), /needs --runtime runc/)
})

t.test('startCluster accepts mounts in the same format as --mount', async t => {
  t.strictSame((await readStartOptions({ mounts: ['a,b:/a', 'c:/c:ro'] })).mounts, ['a,b:/a', 'c:/c:ro'])
  await t.rejects(readStartOptions({ mounts: [{}] as never }), /array of strings/)
})

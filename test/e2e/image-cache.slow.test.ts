// Tests `kabuki image load`, `list` and `remove` without a cluster. It also checks who owns an image's files under two
// different user ID mappings.

import { execFileSync, spawnSync } from 'node:child_process'
import * as fs from 'node:fs'
import { fileURLToPath } from 'node:url'
import t from 'tap'
import { runInUserNamespace } from '../../lib/io/namespace/node/index.js'
import { skipUnlessLinux } from '../support/prerequisites.js'
import { createTestStore, imageOf, layoutOf, tarOf } from '../unit/containers/image-store/samples.js'
import { command } from './cli-cluster-harness.js'

const skip = skipUnlessLinux || (spawnSync('unshare', ['-Ur', 'true']).status !== 0 && 'NO USER NAMESPACES HERE')
const fixture = fileURLToPath(new URL('../unit/containers/image-store/fixture-pull.js', import.meta.url))

t.test(
  'an image archive is loaded, listed, unpacked again for a different user ID mapping, and removed',
  { skip },
  async t => {
    const { home, env, filesIn } = createTestStore(t)
    const image = imageOf([tarOf({ name: 'data/', uid: 999, mode: 0o700 }, { name: 'data/f', uid: 999 })])
    const kabuki = (commandLine: string, input?: Buffer) =>
      spawnSync(process.execPath, [command, 'image', ...commandLine.split(' ')], {
        env,
        cwd: home,
        encoding: 'utf8',
        ...(input && { input })
      })
    t.hasStrict(kabuki('load', Buffer.from('text')), { status: 1, stdout: '' })
    fs.writeFileSync(`${home}/app.tar`, layoutOf(image, 'latest'))
    t.match(kabuki('load app.tar --tag app:1').stdout, /^loaded docker.io\/library\/app:1 /)
    t.hasStrict(JSON.parse(kabuki('list -o json').stdout).images, [
      { id: image.id, names: ['docker.io/library/app:1'], isInUse: false }
    ])

    const printOwnerCommand = [
      'env',
      '-i',
      `HOME=${home}`,
      'sh',
      '-c',
      'stat -c %u "$("$@")/data/f"',
      'sh',
      process.execPath,
      fixture,
      'app:1'
    ]
    const hasSubordinateIds = !/^\s*0\s+\d+\s+1\s*$/.test(await runInUserNamespace(['cat', '/proc/self/uid_map']))
    t.equal(await runInUserNamespace(printOwnerCommand), hasSubordinateIds ? '999\n' : '0\n')
    t.equal(execFileSync('unshare', ['-Ur', ...printOwnerCommand], { encoding: 'utf8' }), '0\n')

    t.equal(kabuki('remove app:1').stdout, 'removed docker.io/library/app:1\n')
    t.strictSame(['images', 'work', 'holds'].flatMap(filesIn), [])
  }
)

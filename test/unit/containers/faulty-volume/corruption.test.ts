// Tests which files `corrupt-disk` selects in a faulty volume, and what it does to them.

import t from 'tap'
import { isSelected, planCorruption } from '../../../../lib/containers/faulty-volume/index.js'
import { seededRandom } from '../../../../lib/runtime/std/index.js'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { fuseSkipReason } from '../../../support/root.js'
import { perform, totalLoss } from './mounted-volume.js'

const skip = containerSkipReason() ?? fuseSkipReason() ?? false
const mounts = [{ path: '/data', subPath: 'mine' }]

t.test('a glob selects among the files that the pod sees', async t => {
  for (const path of [undefined, '/data', '/data/wal/', '/data/*/1.log', '*.log', 'wal', './wal/?.log'])
    t.strictSame(
      [isSelected('mine/wal/1.log', { path, mounts }), isSelected('other/wal/1.log', { path, mounts })],
      [true, false],
      path
    )
  for (const path of ['/wal', '/data/*.log', 'mine', '../wal', 'wal/1.log/*'])
    t.notOk(isSelected('mine/wal/1.log', { path, mounts }), path)
})

t.test('the damage always changes a file, and is limited', async t => {
  const plan = (count: number, options: object) =>
    planCorruption(new Array(count).fill({ size: 1 }), { mounts, ...options }, seededRandom(1))
  t.strictSame(plan(3, { bits: 100 }), [[{ size: 1 }, { bits: [0, 1, 2, 3, 4, 5, 6, 7] }]])
  t.strictSame(plan(1, { truncate: true }), [[{ size: 1 }, { size: 0 }]])
  t.throws(() => plan(10_001, { path: '*' }), /use a narrower --path/)
})

t.test('the damage reaches cached files, survives a power loss and follows no symlink', { skip }, async t => {
  const setup =
    'seq 9000 | tee a b >"$PLAIN/f"; ln a a2; ln -s "$PLAIN/f" link; ln -s "$PLAIN" linked; mkfifo lifo; : >lean; cmp a b'
  const check = 'cmp -l a "$PLAIN/f" | wc -l; cat b | wc -c; seq 9000 | cmp - "$PLAIN/f"'
  const faults = [{ path: '/v/a*', bits: 3 }, { path: 'b', truncate: true }, { path: 'l*' }].map(corrupt => ({
    corrupt
  }))
  const { outputs, reports } = await perform(t, setup, ...faults, check, totalLoss, check)
  t.hasStrict(reports, [
    { fileCount: 1, files: [{ change: 'flipped', bits: 3 }] },
    { files: [{ change: 'truncated' }] },
    { fileCount: 0 }
  ])
  t.strictSame(outputs.slice(1), new Array(2).fill(`3\n${reports[1].files[0].offset}\n`))
})

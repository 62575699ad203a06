// Runs generated file operations on a faulty volume and on real ext4, and cuts the power of both. For ext4, that is a
// copy of the disk under the mounted file system, which holds only what ext4 had to write.

import { execFileSync } from 'node:child_process'
import t from 'tap'
import { containerSkipReason } from '../../../e2e/containers/host-requirements.js'
import { skipUnlessLong } from '../../../support/long.js'
import { fuseSkipReason, skipUnlessRoot } from '../../../support/root.js'
import { testdir } from '../../../support/testdir.js'
import { type Listing, listingScript, OperationSequence, parseListing } from './file-operations.js'
import { perform, totalLoss } from './mounted-volume.js'

const sequenceCount = 24
/** If another process runs sync(2), either side keeps more than it must. */
const attemptsMax = 3
const folder = testdir(t, { live: {}, copy: {} })

/**
 * The pauses let writes that ext4 has started complete, and let the clock tick, so that each write changes its file's
 * time. Otherwise, ext4's result would depend on timing.
 */
function cutExt4(script: string): Listing {
  const lines = `PATH=$PATH:/usr/sbin:/sbin; rm -f disk; truncate -s 16M disk; mkfs.ext4 -q -b 4096 disk
    mount -o loop,commit=600 disk live; (cd live; ${script.replaceAll('\n', '; sleep 0.015\n')}; sleep 0.015)
    cp disk cut; umount live; mount -o loop cut copy; cd copy; ${listingScript}`
  return parseListing(
    execFileSync('unshare', ['--mount', 'sh', '-ec', lines], { cwd: folder, encoding: 'utf8', stdio: 'pipe' })
  )
}

/**
 * Names and sizes must be equal. A block may be older, which gives it an earlier letter, because the copy also has the
 * writes that ext4 had started but nobody had waited for.
 */
const losesAsMuch = (listing: Listing, ext4: Listing): boolean =>
  Object.keys({ ...listing, ...ext4 }).every(
    path =>
      listing[path]?.length === ext4[path]?.length && [...listing[path]].every((letter, at) => letter <= ext4[path][at])
  )

function ext4SkipReason(): string | undefined {
  try {
    cutExt4(':')
    return undefined
  } catch {
    return 'this needs mkfs.ext4 and a loop device'
  }
}

const skip =
  skipUnlessLong || skipUnlessRoot || (containerSkipReason() ?? fuseSkipReason() ?? ext4SkipReason() ?? false)

for (let seed = 0; seed < sequenceCount; seed++)
  t.test(`sequence ${seed} keeps what was synced, and can lose what ext4 lost`, { skip }, async t => {
    const sequence = new OperationSequence(seed)
    const { script } = sequence
    for (let attempt = 1; ; attempt++) {
      const ext4 = cutExt4(script)
      const { outputs } = await perform(
        t,
        script,
        totalLoss,
        listingScript,
        script,
        { restart: 'power', seed },
        listingScript
      )
      const [worst, seeded] = [outputs[1], outputs[3]].map(parseListing)
      t.equal(outputs[0] + outputs[2], '', 'every operation succeeds')
      for (const [name, listing] of Object.entries({ ext4, worst, seeded }))
        t.ok(sequence.keepsSynced(listing), `the ${name} result has what was synced`, { script, listing })
      if (attempt === attemptsMax || losesAsMuch(worst, ext4))
        return t.ok(losesAsMuch(worst, ext4), 'the worst power loss loses what ext4 lost', { script, worst, ext4 })
    }
  })

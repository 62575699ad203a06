import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import t from 'tap'
import { removeTree, wipeDisk } from '../../../../lib/hosts/threads/data-dir.js'
import { skipUnlessFileModes } from '../../../support/prerequisites.js'

t.test(
  'a non-root user can wipe a disk with read-only directories, and symlinks are not followed',
  { skip: skipUnlessFileModes },
  async t => {
    const isRoot = process.geteuid?.() === 0
    if (isRoot) process.seteuid?.(65534)
    const top = fs.mkdtempSync(`${isRoot ? '/tmp' : tmpdir()}/kabuki-wipe-`)
    try {
      fs.mkdirSync(`${top}/disks/a/cache`, { recursive: true })
      fs.mkdirSync(`${top}/other`, 0o500)
      fs.symlinkSync(`${top}/other`, `${top}/disks/a/cache/link`)
      fs.chmodSync(`${top}/disks/a/cache`, 0o555)
      wipeDisk(top, 'a')
      t.strictSame([fs.readdirSync(`${top}/disks`), fs.statSync(`${top}/other`).mode & 0o777], [[], 0o500])
    } finally {
      if (isRoot) process.seteuid?.(0)
      removeTree(top)
    }
  }
)

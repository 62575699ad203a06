// Runs real containers as an ordinary user under systemd and cgroup v2, in a Debian guest. `job.sh` has the checks.

import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import * as fs from 'node:fs'
import * as path from 'node:path'
import t from 'tap'
import { ensureCacheFolder } from '../../../build/debian-packages.js'
import { run } from '../../e2e/cli-cluster-harness.js'
import { skipUnlessLong } from '../../support/long.js'
import { ensureWorkspace, missingPrerequisite } from '../user-project.js'

const guestScript = 'test/platforms/systemd/linux-guest'
const jobScript = 'test/platforms/systemd/job.sh'
const skip =
  skipUnlessLong ||
  missingPrerequisite(['qemu-system-x86_64', 'mmdebstrap', 'mke2fs']) ||
  (process.arch !== 'x64' && 'the guest needs a build of Node for x86-64')

function ensureGuest(): string {
  const version = createHash('sha256').update(fs.readFileSync(guestScript)).digest('hex').slice(0, 8)
  return ensureCacheFolder(`systemd-guest-${version}`, folder =>
    execFileSync(guestScript, ['build', folder], { stdio: 'pipe' })
  )
}

/** Some builds of Node, such as conda-forge's, load libraries from the folder `lib` beside their `bin`. */
function copyNode(job: string): void {
  fs.copyFileSync(process.execPath, path.join(job, 'bin/node'))
  const { sharedObjects } = process.report.getReport()
  const ownLibraries = sharedObjects.filter(file => file.startsWith(`${path.dirname(process.execPath)}/../lib/`))
  for (const file of ownLibraries) fs.cpSync(file, path.join(job, 'lib', path.basename(file)), { dereference: true })
}

function prepareJob(): string {
  const job = ensureWorkspace()
  execFileSync('tar', ['-xzf', 'kabuki.tgz'], { cwd: job })
  const { bin } = JSON.parse(fs.readFileSync('package.json', 'utf8'))
  fs.symlinkSync(path.join('../package', bin.kabuki), path.join(job, 'bin/kabuki'))
  copyNode(job)
  fs.copyFileSync(jobScript, path.join(job, 'job.sh'))
  return job
}

t.test('an ordinary user runs real containers with limits under systemd', { skip, timeout: 0 }, async t => {
  // The script has its own timeout.
  const { code, stdout, stderr } = await run(guestScript, ['run', ensureGuest(), prepareJob()], {}, 0)
  t.equal(code, 0, 'the job succeeds', { stdout, stderr })
  for (const [, title] of fs.readFileSync(jobScript, 'utf8').matchAll(/^check '(.+?)'/gm))
    t.ok(stdout.includes(`ok      ${title} (`), title)
})

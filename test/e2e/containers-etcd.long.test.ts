// Runs the example that partitions the leader of a real etcd. If the fault is changed to `cut`, no client hangs, so the
// experiment must fail.

import { execSync } from 'node:child_process'
import * as fs from 'node:fs'
import { tmpdir } from 'node:os'
import * as path from 'node:path'
import t from 'tap'
import { kubectlPath } from '../../build/kubectl-helm-binaries.js'
import { skipUnlessLong } from '../support/long.js'
import { command, runNode, TestCluster } from './cli-cluster-harness.js'
import { containerSkipReason } from './containers/host-requirements.js'

t.test(
  'a client without a timeout hangs during the `partition` fault, but not during the `cut` fault',
  { skip: skipUnlessLong || containerSkipReason(), timeout: 600_000 },
  async t => {
    const folder = fs.mkdtempSync(`${tmpdir()}/kabuki-etcd-`)
    t.teardown(() => fs.rmSync(folder, { recursive: true, force: true }))
    const env = { XDG_CACHE_HOME: folder, PATH: `${path.dirname(kubectlPath())}:${process.env.PATH}` }
    fs.cpSync('examples/etcd', folder, { recursive: true })
    execSync(`sh examples/etcd/image.sh | '${process.execPath}' '${command}' image load`, {
      env: { ...process.env, ...env },
      stdio: 'pipe'
    })
    const cluster = await TestCluster.up({ args: ['--runtime', 'runc', '--nodes', '4'], env })
    t.teardown(() => cluster.end())
    const file = `${folder}/partition-leader.yaml`
    const outcome = async () => {
      const { result, errors, checks } = JSON.parse(
        (await runNode([command, 'chaos', 'run', file, '--data-dir', cluster.dataDir, '-o', 'json'], env)).stdout
      )
      return [result, ...errors, ...checks.filter(check => check.result === 'failed').map(({ name }) => name)]
    }
    t.strictSame(await outcome(), ['passed'])
    fs.writeFileSync(file, fs.readFileSync(file, 'utf8').replace('action: partition', 'action: cut'))
    t.strictSame(await outcome(), ['failed', 'the client without a timeout stops writing'])
  }
)

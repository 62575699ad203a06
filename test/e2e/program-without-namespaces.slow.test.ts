// Tests a program that wants a pod's files on a machine that forbids namespaces.

import { chmodSync } from 'node:fs'
import { delimiter, join } from 'node:path'
import t from 'tap'
import { testdir } from '../support/testdir.js'
import { deployment, object, role } from '../unit/testing/operator-project-fixture.js'

// kabuki reads PATH when it is loaded.
const tools = testdir(t, { unshare: '#!/bin/sh\nexit 1\n' })
chmodSync(join(tools, 'unshare'), 0o755)
process.env.PATH = [tools, process.env.PATH].join(delimiter)
const { describeDeployment, InClusterLoginUnavailable, readInstallation, startCluster } = await import(
  '../../lib/testing/index.js'
)

t.test('a volume that cannot be mounted is named, and in-cluster login fails with its own error class', async t => {
  const cluster = await startCluster({ nodes: 1, threads: 'one' })
  t.teardown(() => cluster.stop())
  const workload = deployment({
    env: [{ name: 'CONFIG', value: '/settings/a' }],
    volumeMounts: [{ name: 'a', mountPath: '/settings' }]
  })
  workload.spec.template.spec.volumes = [{ name: 'a', configMap: { name: 'settings' } }]
  const options = {
    rbac: [role(), workload, object('v1', 'ConfigMap', 'settings', { data: { a: 'b' } })],
    deployment: true
  }
  t.match(describeDeployment(readInstallation(options).deployment).join(), 'The volume at /settings is missing')
  const command = [process.execPath, '-p', 'process.exitCode = 1, process.env.CONFIG']
  let onExit = () => {}
  const exited = new Promise(resolve => {
    onExit = resolve
  })
  const program = await cluster.run(command, { ...options, onExit })
  await exited
  t.match(program.log, /^undefined\s+kabuki: the volume at .settings is missing/)
  t.type(await cluster.run(command, { inCluster: true }).catch(error => error), InClusterLoginUnavailable)
})

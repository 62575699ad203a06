// Tests an experiment's own controllers in a cluster that is already running on threads.

import * as path from 'node:path'
import t from 'tap'
import { testdir } from '../support/testdir.js'
import { command, runNode, statusOf } from './cli-cluster-harness.js'
import { useSharedCluster } from './shared-cluster.js'

const cluster = await useSharedCluster()
const controller = path.resolve('examples/actors/budgets.ts')
const experiment = {
  manifests: [path.resolve('examples/chaos/manifests/web.yaml')],
  controllers: [controller],
  ready: [{ get: 'pdb/web-one-at-a-time' }],
  steps: [
    { fault: { action: 'kill', targets: ['controller-budgets'] } },
    { delete: 'pdb/web-one-at-a-time' },
    { wait: { get: 'pdb/web-one-at-a-time' } }
  ]
}

t.test('an experiment removes the controller that it added, and leaves one that was there before', async t => {
  const file = path.join(testdir(t, { 'x.json': JSON.stringify(experiment) }), 'x.json')
  const kabuki = (...args: string[]) => runNode([command, ...args, '--data-dir', cluster.dataDir, '-o', 'json'])
  const run = async () => JSON.parse((await kabuki('chaos', 'run', file, '--out', path.dirname(file))).stdout)
  const hasController = async () => (await statusOf(cluster)).machines.some(({ name }) => name === 'controller-budgets')

  const { result, errors, warnings } = await run()
  t.strictSame({ result, errors }, { result: 'passed', errors: [] })
  t.match(warnings, [/has quick timing/, /see their own earlier writes/])
  t.equal(await hasController(), false)

  t.equal((await kabuki('controller', 'add', controller)).code, 0)
  t.teardown(() => kabuki('controller', 'remove', 'budgets'))
  t.match((await run()).errors, [/x.json:1: controllers\[0\]: the cluster already has a controller budgets/])
  t.equal(await hasController(), true)
})

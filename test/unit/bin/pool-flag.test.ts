// Tests the flag `--pool`, and the option `pools` of `startCluster`.

import t from 'tap'
import { readStartOptions } from '../../../bin/commands/up/start-cluster-options.js'

const poolsOf = async (...pools: string[]) =>
  (await readStartOptions({ flags: pools.map(pool => `--pool=${pool}`) })).pools

t.test('each --pool describes one pool', async t => {
  const gpu =
    'gpu=2,cpu=32,zone=a,zone=b,label=disk=ssd,taint=gpu=true:NoSchedule,capacity=nvidia.com/gpu=4,boot-time=1m'
  t.strictSame(await poolsOf('general=0,allocatable=90%', gpu), {
    general: { nodes: 0, allocatable: '90%' },
    gpu: {
      nodes: 2,
      cpu: '32',
      capacity: { 'nvidia.com/gpu': '4' },
      labels: { disk: 'ssd' },
      taints: [{ key: 'gpu', value: 'true', effect: 'NoSchedule' }],
      zones: ['a', 'b'],
      bootTimeMs: 60_000
    }
  })
})

t.test('an invalid pool is rejected, and so are pools beside a number of nodes', async t => {
  await t.rejects(poolsOf('gpu'), /a name and a number of nodes first/)
  await t.rejects(poolsOf('gpu=2,zone=a,b'), /key=value after each comma/)
  await t.rejects(poolsOf('gpu=2,cpus=4'), /not cpus/)
  await t.rejects(poolsOf('gpu=2,cpu=1,cpu=2'), /cpu once/)
  await t.rejects(poolsOf('gpu=2,memory=lots'), /gpu.memory: must be a quantity/)
  await t.rejects(poolsOf('gpu=2', 'gpu=3'), /gpu is given twice/)
  await t.rejects(readStartOptions({ nodes: 2, flags: ['--pool=gpu=1'] }), /--nodes/)
  await t.rejects(readStartOptions({ nodes: 2, pools: { gpu: { nodes: 1 } } }), /remove nodes/)
  await t.rejects(readStartOptions({ pools: { gpu: { nodes: 'two' } } }), /pools.gpu.nodes: must be a whole number/)
})

// Tests the manifests with Node's built-in test runner. Run it with: node --test

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import { startCluster } from 'kabuki'

const manifests = readFileSync(new URL('../shop.yaml', import.meta.url), 'utf8')
const deployment = { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'shop' } }

let cluster
before(async () => {
  cluster = await startCluster({ nodes: 2 })
})
after(() => cluster.stop())

test('the shop serves requests after a node is killed', async () => {
  const { client, chaos } = cluster
  const [, , service] = await client.apply(manifests)
  const isOpen = shop => shop?.status?.readyReplicas === 2
  await client.until(deployment, isOpen)
  const visit = async () => {
    await cluster.settled() // A Service's rules follow a moment after its pods are ready.
    return (await fetch(`http://127.0.0.1:${service.spec.ports[0].nodePort}`)).text()
  }
  assert.equal(await visit(), 'open, with tea and biscuits')

  await chaos.kill('worker-1')
  const verdict = await cluster.check({
    eventually: { 'both pods serve': now => !isOpen(now.find(deployment)) && 'not yet' }
  })
  assert.ok(verdict.ok, verdict.text)
  assert.equal(await visit(), 'open, with tea and biscuits')
})

// Tests the operator under normal conditions and in a failure scenario. That scenario also finds each bug in bugs.ts.

import assert from 'node:assert/strict'
import type { Server } from 'node:https'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { type RunningCluster, startCluster } from 'kabuki'
import { LostUpdate, NoOwner, StaleCache } from './bugs.ts'
import { Election } from './election.ts'
import { Operator } from './operator.ts'
import { promises } from './promises.ts'
import { requesterAnnotation, serveWebhooks, webhookObjects } from './webhooks.ts'

let cluster: RunningCluster
let webhooks: Server

before(async () => {
  cluster = await startCluster({
    unknownImages: 'simulate',
    crds: [fileURLToPath(new URL('previews.yaml', import.meta.url))]
  })
  const certificate = await cluster.certificate()
  webhooks = await serveWebhooks(certificate)
  const { definition, admission } = webhookObjects(webhooks, certificate)
  await cluster.client.patch(definition)
  await cluster.client.apply(admission)
  await cluster.remember()
})
after(async () => {
  await cluster.stop()
  webhooks.close()
})

const preview = (name: string, tag = 'pr-1') => ({
  apiVersion: 'example.com/v1',
  kind: 'Preview',
  metadata: { name },
  spec: { repository: 'shop', tag }
})

const names = ['a', 'b', 'c', 'd', 'e', 'f']

/**
 * Starts an operator as its own user. A rule holds its writes to the directory, so the test decides when they happen.
 */
async function deploy(Kind: typeof Operator, user: string) {
  const kubeconfig = await cluster.kubeconfigFor({ user, groups: ['system:masters'] })
  const writes = await cluster.chaos.api({ user, verb: 'update,patch', resource: 'configmaps', hold: 'before' })
  const election = new Election(kubeconfig, 'previews', user, () => new Kind(kubeconfig))
  let leaving: Promise<void> | undefined
  let healing: Promise<unknown> | undefined
  const proceed = () => (healing ??= writes.heal())
  return {
    /** Waits until the operator leads, and is about to enter every preview in the directory. */
    untilBusy: () => writes.held(names.length, { timeoutMs: 60_000 }),
    proceed,
    /** Lets the operator finish its writes, and stops it. */
    leave: () => (leaving ??= proceed().then(() => election.leave()))
  }
}

test('the API server validates, converts and annotates previews', async () => {
  const { client } = cluster
  await assert.rejects(client.create(preview('a', 'latest')), /tomorrow latest is another/)
  const old = {
    apiVersion: 'example.com/v1alpha1',
    kind: 'Preview',
    metadata: { name: 'a' },
    spec: { image: 'shop:pr-1' }
  }
  await client.create(old)
  const { metadata, spec } = await client.read(preview('a'))
  assert.deepEqual(spec, { repository: 'shop', tag: 'pr-1' })
  assert.equal(metadata.annotations[requesterAnnotation], 'kubernetes-admin')
  assert.deepEqual((await client.read(old)).spec, old.spec)
  await assert.rejects(
    client.patch({ ...preview('a'), spec: { repository: 'blog' } }),
    /another repository is another preview/
  )
})

/**
 * Creates previews, replaces the operator, kills the API server, and then changes one preview and deletes another.
 * Each failure waits until an operator is in the middle of its work, so a single run exposes the bugs on any machine.
 */
async function runFailureScenario(Kind: typeof Operator, withinMs: number) {
  const { client, chaos } = cluster
  await cluster.reset()
  await client.create({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'directory' } })
  await Promise.all(names.map(name => client.create(preview(name))))
  const first = await deploy(Kind, 'first')
  let second: typeof first | undefined
  try {
    await first.untilBusy()
    second = await deploy(Kind, 'second')
    await first.leave() // All of its writes to the directory now happen at once.
    await second.untilBusy()
    await chaos.kill('control-0/apiserver')
    await second.proceed()
    await client.until(preview('a'), found => found !== undefined)
    await client.patch(preview('a', 'pr-2'))
    await client.delete(preview('f'))
    return await cluster.check({ ...promises(), withinMs })
  } finally {
    await first.leave()
    await second?.leave()
  }
}

test('the operator keeps its invariants through a leader change and an API server crash', async () => {
  const verdict = await runFailureScenario(Operator, 60_000)
  assert.ok(verdict.ok, verdict.text)
})

for (const [Kind, promise] of [
  [StaleCache, 'a preview never runs twice'],
  [LostUpdate, 'who is in the directory stays there'],
  [NoOwner, 'what runs is what was asked for']
] as const) {
  test(`the failure scenario detects the ${Kind.name} bug`, async t => {
    const { violations, text } = await runFailureScenario(Kind, 5_000)
    const isDetected = violations.some(({ guarantee }) => guarantee === promise)
    assert.ok(isDetected, `the bug was not detected: ${text}`)
    t.diagnostic(text)
  })
}

// An operator with a bug that no test without faults shows. docs/reference/explore.md finds it.
//
// A Site gets a ConfigMap with its greeting, and a Deployment whose pods read that when they start. So a new greeting needs new pods.
// With `--mended` it does not have the bug.

import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from 'kabuki'

const client = new Client(process.env.KUBECONFIG)
const isMended = process.argv.includes('--mended')
const retryMs = 200

async function reconcile(namespace, name) {
  const metadata = { namespace, name }
  const site = await find({ apiVersion: 'example.com/v1', kind: 'Site', metadata })
  if (site === undefined) return // The garbage collector removes what it owned.
  const { greeting } = site.spec
  const owner = { apiVersion: site.apiVersion, kind: site.kind, name, uid: site.metadata.uid, controller: true }
  const owned = { ...metadata, ownerReferences: [owner] }

  const config = { apiVersion: 'v1', kind: 'ConfigMap', metadata: owned, data: { greeting } }
  const hasChanged = (await find(config))?.data?.greeting !== greeting
  await client.apply(config)

  // The bug: only this pass knows that the greeting has changed. If it ends here, the next pass leaves the pods as they are.
  const running = await find({ apiVersion: 'apps/v1', kind: 'Deployment', metadata })
  const startedWith = hasChanged || isMended ? greeting : (running?.spec.template.metadata.annotations?.greeting ?? greeting)
  await client.apply(deployment(owned, startedWith))
}

function deployment(metadata, greeting) {
  const labels = { site: metadata.name }
  const container = { name: 'web', image: 'nginx', envFrom: [{ configMapRef: { name: metadata.name } }] }
  const template = { metadata: { labels, annotations: { greeting } }, spec: { containers: [container] } }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: { replicas: 1, selector: { matchLabels: labels }, template } }
}

const find = reference => client.read(reference).catch(error => (error.status === 404 ? undefined : Promise.reject(error)))

// Sites are reconciled one at a time, and again after a failure.
let turn = Promise.resolve()

function enqueue(namespace, name) {
  turn = turn
    .then(() => reconcile(namespace, name))
    .then(() => console.log(`reconciled ${namespace}/${name}`))
    .catch(error => {
      console.log(`${namespace}/${name}: ${error.message}`)
      setTimeout(enqueue, retryMs, namespace, name)
    })
}

/** What a Site owns has its name. */
async function follow(apiVersion, kind) {
  for (; ; await sleep(retryMs)) {
    try {
      for await (const { object } of client.watch(apiVersion, kind)) {
        const { namespace, name, ownerReferences = [] } = object.metadata
        if (kind === 'Site' || ownerReferences.some(owner => owner.kind === 'Site')) enqueue(namespace, name)
      }
    } catch (error) {
      console.log(`watch of ${kind}: ${error.message}`)
    }
  }
}

await Promise.all([follow('example.com/v1', 'Site'), follow('v1', 'ConfigMap'), follow('apps/v1', 'Deployment')])

// An operator with a bug that only appears under faults. `kabuki explore` finds it: see
// docs/guides/find-operator-bugs.md.
//
// Each Site gets a ConfigMap with its greeting, and a Deployment. Pods read the greeting at startup, so a new greeting
// needs new pods. Pass `--mended` to run the fixed version.

import { setTimeout as sleep } from 'node:timers/promises'
import { Client } from 'kabuki'

const client = new Client(process.env.KUBECONFIG)
const isMended = process.argv.includes('--mended')
const retryMs = 200

async function reconcile(namespace, name) {
  const metadata = { namespace, name }
  const site = await find({ apiVersion: 'example.com/v1', kind: 'Site', metadata })
  if (site === undefined) return // The garbage collector deletes the Site's objects.
  const { greeting } = site.spec
  const owner = { apiVersion: site.apiVersion, kind: site.kind, name, uid: site.metadata.uid, controller: true }
  const owned = { ...metadata, ownerReferences: [owner] }

  const config = { apiVersion: 'v1', kind: 'ConfigMap', metadata: owned, data: { greeting } }
  const hasChanged = (await find(config))?.data?.greeting !== greeting
  await client.apply(config)

  // The bug: only this reconcile knows that the greeting changed. If it is interrupted here, the next one does not
  // restart the pods.
  const running = await find({ apiVersion: 'apps/v1', kind: 'Deployment', metadata })
  const startedWith =
    hasChanged || isMended ? greeting : (running?.spec.template.metadata.annotations?.greeting ?? greeting)
  await client.apply(deployment(owned, startedWith))
}

function deployment(metadata, greeting) {
  const labels = { site: metadata.name }
  const container = { name: 'web', image: 'nginx', envFrom: [{ configMapRef: { name: metadata.name } }] }
  const template = { metadata: { labels, annotations: { greeting } }, spec: { containers: [container] } }
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { replicas: 1, selector: { matchLabels: labels }, template }
  }
}

const find = reference =>
  client.read(reference).catch(error => (error.status === 404 ? undefined : Promise.reject(error)))

// Sites are reconciled one at a time, and retried after a failure.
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

/** Watches one kind. Owned objects have the same name as their Site. */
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

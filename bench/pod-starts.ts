// Measures the time from the first request that creates a pod until a watcher has seen all pods Ready. It works with
// any Kubernetes cluster.
//
// The pods are typical user pods, which a scheduler places and which each get a service account token.

import { setTimeout as sleep } from 'node:timers/promises'
import type { Client, KubernetesObject } from '../lib/testing/index.js'

const podsPath = '/api/v1/namespaces/default/pods'
const waitMsMax = 120_000
const pollMs = 100

const isReady = ({ status }: KubernetesObject): boolean =>
  status?.conditions?.some(
    (condition: { type: string; status: string }) => condition.type === 'Ready' && condition.status === 'True'
  ) === true

/** Creates pods, and returns the milliseconds until all are Ready. The namespace must have no other pods. */
export async function startPods(client: Client, image: string, count: number, containerCount = 1): Promise<number> {
  const { resourceVersion } = (await client.request('GET', podsPath)).metadata
  const pod = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { generateName: 'bench-' },
    spec: { containers: Array.from({ length: containerCount }, (_, index) => ({ name: `main-${index}`, image })) }
  }
  const create = async (): Promise<void> => {
    for (let index = 0; index < count; index++) await client.request('POST', podsPath, pod)
  }
  const watch = async (): Promise<void> => {
    const ready = new Set<unknown>()
    const options = { namespace: 'default', resourceVersion, signal: AbortSignal.timeout(waitMsMax) }
    for await (const { object } of client.watch('v1', 'Pod', options))
      if (isReady(object) && ready.add(object.metadata.name).size === count) return
    const notReady = (await client.list('v1', 'Pod', { namespace: 'default' })).find(candidate => !isReady(candidate))
    throw new Error(
      `${ready.size} of ${count} pods are Ready after ${waitMsMax / 1000} s. One that is not: ${JSON.stringify(notReady?.status)}`
    )
  }
  const startMs = performance.now()
  await Promise.all([create(), watch()])
  return performance.now() - startMs
}

/** Deletes the pods gracefully, so their containers have exited when this resolves. */
export async function removePods(client: Client): Promise<void> {
  await client.request('DELETE', podsPath)
  for (
    const endMs = performance.now() + waitMsMax;
    (await client.request('GET', `${podsPath}?limit=1`)).items.length > 0;
    await sleep(pollMs)
  ) {
    if (performance.now() > endMs) throw new Error(`pods are left ${waitMsMax / 1000} s after their deletion`)
  }
}

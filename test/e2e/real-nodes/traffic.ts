// Tests traffic between real pods, the API server, DNS and stand-in pods, once the routes from `kabuki node routes` have been applied.

import type { Test } from 'tap'
import { onStandIn, pod, type Site, service } from './site.js'

/** Waits until the nginx responses that `ask` returns come from all of `pods` and from no other pod. */
export async function servedBy(site: Site, pods: readonly any[], what: string, ask: () => Promise<string>): Promise<true> {
  const wanted = pods.map(({ metadata }) => metadata.name).sort()
  return site.until(`${what} is served by ${wanted.join(' and ')}`, async () => {
    const names = [...new Set((await ask()).match(/(?<=^real )\S+/gm))].sort()
    if (names.join() !== wanted.join()) throw new Error(`by ${names.join(' and ')}`)
    return true
  })
}

/** Returns a shell loop that repeats a request often enough to reach every pod. */
export const often = (line: string): string => `for i in $(seq 20); do ${line} || exit; done`

export async function services(t: Test, site: Site): Promise<void> {
  const pods = await site.web()
  t.strictSame(
    pods.map(({ spec }) => spec.nodeName).sort(),
    ['far-1', 'far-2'],
    'one pod runs on each real node, and none on a stand-in node'
  )
  const { clusterIP, ports } = (await site.get('service', 'web')).spec
  for (const node of site.nodes) {
    t.ok(await servedBy(site, pods, `the Service on ${node.name}`, () => node.run(often(`curl -sSm5 ${clusterIP}`))))
    const nodePort = often(`curl -sSm5 ${node.address}:${ports[0].nodePort}`)
    t.ok(await servedBy(site, pods, `the NodePort on ${node.name}`, () => site.plane.run(nodePort)))
  }
}

export async function bothWays(t: Test, site: Site): Promise<void> {
  await site.apply(
    pod('own', { image: 'nginx' }, onStandIn),
    service('own'),
    pod('shell', { image: 'busybox', command: ['sleep', 'infinity'] }, onStandIn)
  )
  const [box, web, [own], [shell]] = [await site.box(), await site.web(), await site.ready('own'), await site.ready('shell')]
  const from = (name: string, line: string): Promise<string> => site.kubectl('exec', name, '--', 'sh', '-c', line)
  const gets = async (name: string, line: string, wanted: RegExp): Promise<void> => {
    const what = `${name}: ${line}`
    t.match(await site.until(what, () => from(name, line)), wanted, what)
  }
  const get = (host: string): string => `timeout 5 wget -qO- http://${host}/`
  const apiAddress = (await site.get('service', 'kubernetes')).spec.clusterIP

  await gets('box', 'nslookup -type=a kubernetes.default.svc.cluster.local.', new RegExp(`Address: ${apiAddress}\\b`))
  await gets('box', get(own.status.podIP), /Welcome to nginx/)
  await gets('box', get('own'), /Welcome to nginx/)
  for (const { status } of web) {
    await gets('box', get(status.podIP), new RegExp(`sees ${box.status.podIP}\n`))
    await gets('shell', get(status.podIP), new RegExp(`sees ${shell.status.podIP}\n`))
  }
  for (const name of ['box', 'shell'])
    t.ok(await servedBy(site, web, `the Service web, called from ${name},`, () => from(name, often(get('web')))))

  // BusyBox does not verify certificates, so we run the node's curl in the pod's network namespace, with the pod's credentials.
  const [node] = site.nodes
  const account = 'root/var/run/secrets/kubernetes.io/serviceaccount'
  const review = JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' })
  const asked = `cd /proc/$(ctr -n k8s.io task ls | awk '/^${box.status.containerStatuses[0].containerID.split('//')[1]}/ { print $2 }')
    nsenter --net=ns/net curl -sSm10 --cacert ${account}/ca.crt -H "Authorization: Bearer $(cat ${account}/token)" \\
      -H 'Content-Type: application/json' -d '${review}' https://${apiAddress}/apis/authentication.k8s.io/v1/selfsubjectreviews`
  t.match(await site.until('a pod reaches the API', () => node.run(asked)), /system:serviceaccount:default:default/)
}

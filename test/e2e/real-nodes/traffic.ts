// Tests traffic between real pods, the API server, DNS and stand-in pods, once the routes from `kabuki node routes`
// have been applied.

import type { Test } from 'tap'
import { type LabCluster, onStandIn, pod, service } from './multi-machine-cluster.js'

/** Waits until the nginx responses that `sendRequests` returns come from all of `pods` and from no other pod. */
export async function waitUntilServedBy(
  site: LabCluster,
  pods: readonly any[],
  description: string,
  sendRequests: () => Promise<string>
): Promise<true> {
  const expected = pods.map(({ metadata }) => metadata.name).sort()
  return site.until(`${description} is served by ${expected.join(' and ')}`, async () => {
    const names = [...new Set((await sendRequests()).match(/(?<=^real )\S+/gm))].sort()
    if (names.join() !== expected.join()) throw new Error(`by ${names.join(' and ')}`)
    return true
  })
}

/** Returns a shell loop that repeats a request often enough to reach every pod. */
export const repeatCommand = (line: string): string => `for i in $(seq 20); do ${line} || exit; done`

export async function testServices(t: Test, site: LabCluster): Promise<void> {
  const pods = await site.deployWeb()
  t.strictSame(
    pods.map(({ spec }) => spec.nodeName).sort(),
    ['far-1', 'far-2'],
    'one pod runs on each real node, and none on a stand-in node'
  )
  const { clusterIP, ports } = (await site.get('service', 'web')).spec
  for (const node of site.nodes) {
    t.ok(
      await waitUntilServedBy(site, pods, `the Service on ${node.name}`, () =>
        node.run(repeatCommand(`curl -sSm5 ${clusterIP}`))
      )
    )
    const nodePort = repeatCommand(`curl -sSm5 ${node.address}:${ports[0].nodePort}`)
    t.ok(await waitUntilServedBy(site, pods, `the NodePort on ${node.name}`, () => site.controlPlane.run(nodePort)))
  }
}

export async function testTrafficWithStandIns(t: Test, site: LabCluster): Promise<void> {
  await site.apply(
    pod('own', { image: 'nginx' }, onStandIn),
    service('own'),
    pod('shell', { image: 'busybox', command: ['sleep', 'infinity'] }, onStandIn)
  )
  const [box, web, [standInPod], [shell]] = [
    await site.startShellPod(),
    await site.deployWeb(),
    await site.waitForReadyPods('own'),
    await site.waitForReadyPods('shell')
  ]
  const execIn = (name: string, line: string): Promise<string> => site.kubectl('exec', name, '--', 'sh', '-c', line)
  const assertOutput = async (name: string, line: string, expected: RegExp): Promise<void> => {
    const description = `${name}: ${line}`
    t.match(await site.until(description, () => execIn(name, line)), expected, description)
  }
  const wgetCommand = (host: string): string => `timeout 5 wget -qO- http://${host}/`
  const apiAddress = (await site.get('service', 'kubernetes')).spec.clusterIP

  await assertOutput(
    'box',
    'nslookup -type=a kubernetes.default.svc.cluster.local.',
    new RegExp(`Address: ${apiAddress}\\b`)
  )
  await assertOutput('box', wgetCommand(standInPod.status.podIP), /Welcome to nginx/)
  await assertOutput('box', wgetCommand('own'), /Welcome to nginx/)
  for (const { status } of web) {
    await assertOutput('box', wgetCommand(status.podIP), new RegExp(`sees ${box.status.podIP}\n`))
    await assertOutput('shell', wgetCommand(status.podIP), new RegExp(`sees ${shell.status.podIP}\n`))
  }
  for (const name of ['box', 'shell'])
    t.ok(
      await waitUntilServedBy(site, web, `the Service web, called from ${name},`, () =>
        execIn(name, repeatCommand(wgetCommand('web')))
      )
    )

  // BusyBox does not verify certificates, so we run the node's curl in the pod's network namespace, with the pod's
  // credentials.
  const [node] = site.nodes
  const account = 'root/var/run/secrets/kubernetes.io/serviceaccount'
  const review = JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'SelfSubjectReview' })
  const reviewScript = `cd /proc/$(ctr -n k8s.io task ls | awk '/^${box.status.containerStatuses[0].containerID.split('//')[1]}/ { print $2 }')
    nsenter --net=ns/net curl -sSm10 --cacert ${account}/ca.crt -H "Authorization: Bearer $(cat ${account}/token)" \\
      -H 'Content-Type: application/json' -d '${review}' https://${apiAddress}/apis/authentication.k8s.io/v1/selfsubjectreviews`
  t.match(
    await site.until('a pod reaches the API', () => node.run(reviewScript)),
    /system:serviceaccount:default:default/
  )
}

// The program that `cluster-run-operator-from-manifest.slow.test.ts` runs. It starts a child process, acquires a
// Lease, and then serves webhooks on the port in its first argument. It prints the child's PID, and prints the status
// code of the Lease request once it is listening.

import { spawn } from 'node:child_process'
import { readFileSync } from 'node:fs'
import * as https from 'node:https'
import { json } from 'node:stream/consumers'

const folder = `${process.env.TMPDIR}/k8s-webhook-server/serving-certs`
const { clusters, users } = JSON.parse(readFileSync(process.env.KUBECONFIG as string, 'utf8'))
const [{ cluster }] = clusters
const [{ user, name }] = users
const credentials = {
  ca: atob(cluster['certificate-authority-data']),
  cert: atob(user['client-certificate-data']),
  key: atob(user['client-key-data'])
}

console.log(`child ${spawn('sleep', ['600']).pid}`)
const lease = { metadata: { name: 'leader' }, spec: { holderIdentity: name, leaseDurationSeconds: 3_600 } }
const leases = `${cluster.server}/apis/coordination.k8s.io/v1/namespaces/shops/leases`
const code = await new Promise(resolve => {
  const options = { method: 'POST', headers: { 'content-type': 'application/json' }, ...credentials }
  https.request(leases, options, response => resolve(response.resume().statusCode)).end(JSON.stringify(lease))
})

const certificate = { cert: readFileSync(`${folder}/tls.crt`), key: readFileSync(`${folder}/tls.key`) }
const server = https.createServer(certificate, async (incoming, outgoing) => {
  const { apiVersion, kind, request } = await json(incoming)
  const patch = btoa(JSON.stringify([{ op: 'add', path: '/spec/admittedBy', value: name }]))
  const response = incoming.url?.startsWith('/convert')
    ? {
        result: { status: 'Success' },
        convertedObjects: request.objects.map(object => ({
          ...object,
          apiVersion: request.desiredAPIVersion,
          spec: { convertedBy: name }
        }))
      }
    : { allowed: true, patchType: 'JSONPatch', patch }
  outgoing
    .setHeader('content-type', 'application/json')
    .end(JSON.stringify({ apiVersion, kind, response: { uid: request.uid, ...response } }))
})
server.listen(Number(process.argv[2]), '127.0.0.1', () => console.log(`lease ${code}`))

// Replays the requests in versions.txt, whose responses differ between Kubernetes versions. The syntax extends that of
// forbidden-requests.txt:
//
//     GET /path => items.0.kind <= TYPE    records that field of the response, and sends that Accept header
//       1.35 422 Invalid …                 the response from that version on
//
// `KABUKI_RECORD=1.37=https://127.0.0.1:6443` records the responses of a fresh kube-apiserver of that version, which
// must use users.csv and RBAC.

import { readFileSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import t from 'tap'
import { parseTokenFile } from '../../../../bin/settings/token-file.js'
import { kubernetesVersions } from '../../../../lib/kubernetes/feature-gates/index.js'
import { TestCluster } from './fixture-cluster.js'
import { TranscriptClient } from './fixture-transcript-client.js'
import { formatResponse, splitTranscript } from './transcript-format.js'

const file = 'test/unit/kubernetes/apiserver/versions.txt'
const [recorded, upstream] = process.env.KABUKI_RECORD?.split('=') ?? []
const settleMs = 2_500 // Upstream needs a moment before new roles, CRDs and policies take effect.
const entries = splitTranscript(readFileSync(file, 'utf8')).map(part => part.split('\n'))
const isRequest = (line: string): boolean => line !== '' && !line.startsWith('#')

function expectedOf(responses: readonly string[], version: string): string[] {
  const since = responses.map(line => line.slice(2, 6)).findLast(candidate => candidate <= version)
  return responses.filter(line => line.startsWith(`  ${since}`)).map(line => line.slice(7))
}

async function responseLinesOf(client: TranscriptClient, line: string): Promise<string[]> {
  const [requestPart = '', accept] = line.split(' <= ')
  const [request = '', path] = requestPart.replaceAll('LONG', 'x'.repeat(64)).split(' => ')
  const response = await client.sendLine(request, accept)
  const selected =
    path && response.status < 400
      ? [`  ${JSON.stringify(path.split('.').reduce((part, key) => part?.[key], response.body))}`]
      : []
  const lines = [...formatResponse(response), ...selected, ...(client.warning ? [`  ${client.warning}`] : [])]
  return lines.map(text => text.replaceAll('x'.repeat(64), 'LONG').trimEnd())
}

async function record(client: TranscriptClient): Promise<void> {
  const transcript: string[] = []
  for (const [line = '', ...responses] of entries) {
    transcript.push(line)
    if (line.startsWith('#')) await sleep(settleMs)
    if (!isRequest(line)) continue
    let before: string[] = []
    const lines = await responseLinesOf(client, line)
    for (const version of kubernetesVersions) {
      const versionLines = version === recorded ? lines : expectedOf(responses, version)
      if (versionLines.join() !== before.join()) transcript.push(...versionLines.map(text => `  ${version} ${text}`))
      before = versionLines
    }
  }
  writeFileSync(file, `${transcript.join('\n')}\n`)
  client.close()
}

if (upstream !== undefined) await record(new TranscriptClient(upstream))

for (const kubernetesVersion of upstream === undefined ? kubernetesVersions : [])
  t.test(kubernetesVersion, async t => {
    const listedTokens = parseTokenFile(readFileSync('test/unit/kubernetes/apiserver/users.csv', 'utf8'))
    const cluster = await TestCluster.start({
      listen: true,
      listedTokens,
      gates: { kubernetesVersion }
    })
    const client = new TranscriptClient(`https://127.0.0.1:${cluster.port}`)
    t.teardown(() => {
      client.close()
      cluster.close()
    })
    for (const [line = '', ...responses] of entries)
      if (isRequest(line))
        t.strictSame(await responseLinesOf(client, line), expectedOf(responses, kubernetesVersion), line)
  })

t.test(
  'version 1.37 serves metrics v1 and /flagz, honors feature gates, and lets a pod impersonate its own node',
  async t => {
    const extra = { 'authentication.kubernetes.io/node-name': ['a'] }
    const listedTokens = [
      { token: 'admin-token', user: { name: 'admin', groups: ['system:masters'] } },
      { token: 'agent-token', user: { name: 'system:serviceaccount:default:agent', groups: ['agents'], extra } }
    ]
    const gates = { kubernetesVersion: '1.37', featureGates: { ComponentStatusz: false } } as const
    const cluster = await TestCluster.start({ listen: true, listedTokens, gates, settings: { flags: { v: '2' } } })
    const client = new TranscriptClient(`https://127.0.0.1:${cluster.port}`)
    t.teardown(() => {
      client.close()
      cluster.close()
    })
    const get = async (path: string) => (await client.sendLine(`GET ${path}`)).body
    t.hasStrict(await get('/apis/metrics.k8s.io'), { versions: [{ version: 'v1' }, { version: 'v1beta1' }] })
    t.hasStrict(await get('/apis/metrics.k8s.io/v1/pods'), { apiVersion: 'metrics.k8s.io/v1', kind: 'PodMetricsList' })
    t.notMatch(await get('/metrics'), 'apiserver_storage_objects')
    t.match(await get('/flagz'), /^v=2$/m)
    t.hasStrict(await get('/statusz'), { code: 404 })
    t.match(await get('/metrics'), 'kubernetes_feature_enabled{name="ComponentStatusz",stage="BETA"} 0')

    const [rbac, metadata] = ['/apis/rbac.authorization.k8s.io/v1', { name: 'agents' }]
    const verbs = ['impersonate:associated-node', 'impersonate-on:associated-node:list']
    await cluster.post(`${rbac}/clusterroles`, {
      metadata,
      rules: [{ apiGroups: ['*'], resources: ['nodes', 'services'], verbs }]
    })
    await cluster.post(`${rbac}/clusterrolebindings`, {
      metadata,
      roleRef: { kind: 'ClusterRole', ...metadata },
      subjects: [{ kind: 'Group', ...metadata }]
    })
    const asNode = async (node: string) =>
      (await client.sendLine(`agent as system:node:${node}: GET /api/v1/services`)).status
    await cluster.until('the pod may impersonate its own node', async () => (await asNode('a')) === 200)
    t.equal(await asNode('b'), 403)
  }
)

// Tests the rules of the Pod Security Standards, and how a pod that violates one is rejected.

import t from 'tap'
import { afterFile } from '../../../../support/after-file.js'
import { TestCluster } from '../fixture-cluster.js'

const cluster = await TestCluster.start()
afterFile(() => cluster.close())

const label = 'pod-security.kubernetes.io'
const safe = {
  allowPrivilegeEscalation: false,
  capabilities: { drop: ['ALL'] },
  runAsNonRoot: true,
  seccompProfile: { type: 'RuntimeDefault' }
}
const withContext = (securityContext: object, podSpec: object = {}): object => ({
  containers: [{ name: 'c', image: 'nginx', securityContext }],
  ...podSpec
})

async function namespace(name: string, labels: Record<string, string>): Promise<string> {
  await cluster.post('/api/v1/namespaces', { metadata: { name, labels } })
  await cluster.post(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'default' } })
  return `/api/v1/namespaces/${name}/pods`
}

async function violationsOf(path: string, spec: object): Promise<string> {
  const { status, body } = await cluster.post(`${path}?dryRun=All`, { metadata: { name: 'p' }, spec })
  return status === 201
    ? ''
    : body.message.replace(/^pods "p" is forbidden: violates PodSecurity "[a-z]+:[a-z0-9.]+": /, '')
}

t.test('the baseline level rejects each known privilege escalation', async t => {
  const pods = await namespace('baseline', { [`${label}/enforce`]: 'baseline' })
  const containers = [{ name: 'c', image: 'nginx' }]
  const probe = { httpGet: { port: 80, host: '10.0.0.1' } }
  const rows: readonly (readonly [object, string])[] = [
    [{ containers }, ''],
    [withContext(safe), ''],
    [withContext({ privileged: true }), 'privileged (container "c" must not set securityContext.privileged=true)'],
    [{ containers, hostNetwork: true, hostPID: true }, 'host namespaces (hostNetwork=true, hostPID=true)'],
    [{ containers, volumes: [{ name: 'v', hostPath: { path: '/' } }] }, 'hostPath volumes (volume "v")'],
    [
      { containers: [{ name: 'c', image: 'nginx', ports: [{ containerPort: 80, hostPort: 80 }] }] },
      'hostPort (container "c" uses hostPort 80)'
    ],
    [
      { containers: [{ name: 'c', image: 'nginx', livenessProbe: probe }] },
      'probe or lifecycle host (container "c" uses probe or lifecycle host "10.0.0.1")'
    ],
    [
      withContext({ capabilities: { add: ['SYS_ADMIN', 'CHOWN', 'NET_RAW'] } }),
      'non-default capabilities (container "c" must not include "NET_RAW", "SYS_ADMIN" in securityContext.capabilities.add)'
    ],
    [
      withContext({ seLinuxOptions: { type: 'spc_t', user: 'root' } }),
      'seLinuxOptions (container "c" set forbidden securityContext.seLinuxOptions: type "spc_t"; user may not be set)'
    ],
    [
      withContext(
        { seccompProfile: { type: 'Unconfined' } },
        { securityContext: { seccompProfile: { type: 'Unconfined' } } }
      ),
      'seccompProfile (pod and container "c" must not set securityContext.seccompProfile.type to "Unconfined")'
    ],
    [
      withContext({ appArmorProfile: { type: 'Unconfined' } }),
      'forbidden AppArmor profile (container "c" must not set AppArmor profile type to "Unconfined")'
    ],
    [
      { containers, securityContext: { sysctls: [{ name: 'kernel.msgmax', value: '1' }] } },
      'forbidden sysctls (kernel.msgmax)'
    ],
    [
      withContext({ procMount: 'Unmasked' }, { hostUsers: false }),
      'procMount (container "c" must not set securityContext.procMount to "Unmasked")'
    ]
  ]
  for (const [spec, expected] of rows) t.equal(await violationsOf(pods, spec), expected)
})

t.test('the restricted level rejects pods that are not hardened', async t => {
  const pods = await namespace('restricted', { [`${label}/enforce`]: 'restricted' })
  const rows: readonly (readonly [object, string])[] = [
    [withContext(safe), ''],
    [
      { containers: ['a', 'b'].map(name => ({ name, image: 'nginx' })) },
      [
        'allowPrivilegeEscalation != false (containers "a", "b" must set securityContext.allowPrivilegeEscalation=false)',
        'unrestricted capabilities (containers "a", "b" must set securityContext.capabilities.drop=["ALL"])',
        'runAsNonRoot != true (pod or containers "a", "b" must set securityContext.runAsNonRoot=true)',
        'seccompProfile (pod or containers "a", "b" must set securityContext.seccompProfile.type to "RuntimeDefault" or "Localhost")'
      ].join(', ')
    ],
    [withContext({ ...safe, runAsUser: 0 }), 'runAsUser=0 (container "c" must not set runAsUser=0)'],
    [
      withContext(safe, { volumes: [{ name: 'v', nfs: { server: 'x', path: '/' } }] }),
      'restricted volume types (volume "v" uses restricted volume type "nfs")'
    ],
    [
      withContext({ ...safe, capabilities: { drop: ['ALL'], add: ['CHOWN', 'NET_BIND_SERVICE'] } }),
      'unrestricted capabilities (container "c" must not include "CHOWN" in securityContext.capabilities.add)'
    ],
    [
      withContext({ ...safe, runAsNonRoot: false }),
      'runAsNonRoot != true (container "c" must not set securityContext.runAsNonRoot=false)'
    ]
  ]
  for (const [spec, expected] of rows) t.equal(await violationsOf(pods, spec), expected)
})

t.test('a namespace that pins a version gets the rules of that version', async t => {
  const old = await namespace('old', { [`${label}/enforce`]: 'baseline', [`${label}/enforce-version`]: 'v1.30' })
  const securityContext = { sysctls: [{ name: 'net.ipv4.tcp_rmem', value: '1' }] }
  const containers = [{ name: 'c', image: 'nginx', livenessProbe: { tcpSocket: { port: 80, host: 'x' } } }]
  t.equal(await violationsOf(old, { containers, securityContext }), 'forbidden sysctls (net.ipv4.tcp_rmem)')
})

t.test('a namespace with invalid pod security labels is rejected', async t => {
  const createNamespace = (labels: object) => cluster.post('/api/v1/namespaces', { metadata: { name: 'odd', labels } })
  const { status, body } = await createNamespace({ [`${label}/enforce`]: 'strict', [`${label}/warn-version`]: '1.30' })
  t.match(
    { status, message: body.message },
    { status: 422, message: /must be one of privileged, baseline, restricted.*must be "latest" or "v1.x"/s }
  )
})

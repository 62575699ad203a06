// Tests the encryption of Secrets at rest, and audit logging. Both are also enabled for all other scenarios, which
// share the cluster.

import { lstatSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const namespace = 'encryption-and-audit'
const key = { name: 'one', secret: btoa('0123456789abcdef0123456789abcdef') }
const encryption = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'EncryptionConfiguration',
  resources: [{ resources: ['secrets'], providers: [{ aesgcm: { keys: [key] } }] }]
}
const policy = {
  apiVersion: 'audit.k8s.io/v1',
  kind: 'Policy',
  omitStages: ['RequestReceived'],
  rules: [{ level: 'Metadata', namespaces: [namespace] }]
}
const auditLogPath = (dataDir: string): string => join(dataDir, 'audit.log')

/**
 * Writes the configuration files, and returns the `kabuki up` flags that refer to them. The files contain JSON, which
 * is valid YAML.
 */
export function encryptionAndAuditArgs(dataDir: string): string[] {
  const files = { 'audit-policy-file': policy, 'encryption-provider-config': encryption }
  const flags = Object.entries(files).flatMap(([flag, content]) => {
    const file = join(dataDir, `${flag}.yaml`)
    writeFileSync(file, JSON.stringify(content))
    return [`--${flag}`, file]
  })
  return [...flags, '--audit-log-path', auditLogPath(dataDir)]
}

export const encryptionAndAudit: WorkloadScenario = {
  name: namespace,
  title: 'a Secret is encrypted at rest, and its creation is audited',
  async run(t, { cluster, kubectl }) {
    const secretValue = 'hush-hush-hush'
    await kubectl('create', 'secret', 'generic', 'quiet', `--from-literal=word=${secretValue}`)
    t.equal(await kubectl('get', 'secret', 'quiet', '-o', 'jsonpath={.data.word}'), btoa(secretValue))
    const texts = readAllFiles(join(cluster.dataDir, 'disks'))
    t.ok(
      texts.some(text => text.includes(`/registry/secrets/${namespace}/quiet`)),
      'the store has written the Secret to disk'
    )
    t.notOk(
      texts.some(text => text.includes(secretValue) || text.includes(btoa(secretValue))),
      'no file on disk contains the unencrypted value'
    )
    const event = await until('the audit log records the creation of the Secret', async () => {
      const lines = readFileSync(auditLogPath(cluster.dataDir), 'utf8').trim().split('\n')
      return lines
        .map(line => JSON.parse(line))
        .find(({ verb, objectRef }) => verb === 'create' && objectRef?.name === 'quiet')
    })
    t.hasStrict(event, {
      user: { groups: ['system:masters'] },
      objectRef: { resource: 'secrets' },
      responseStatus: { code: 201 }
    })
    t.notOk(JSON.stringify(event).includes(btoa(secretValue)))
  }
}

/** Skips what is missing, because other scenarios may delete their pods and volumes while this one reads the disks. */
function readAllFiles(path: string): string[] {
  try {
    const stats = lstatSync(path)
    if (stats.isDirectory()) return readdirSync(path).flatMap(name => readAllFiles(join(path, name)))
    return stats.isFile() ? [readFileSync(path, 'latin1')] : []
  } catch (error) {
    if (error.code === 'ENOENT') return []
    throw error
  }
}

// Builds small manifests for the tests of the standard scenarios.

/** `pod` and `container` have the fields that differ from a sound pod. */
export function deployment(name, { pod = {}, container = {}, kind = 'Deployment', ...spec } = {}) {
  const sound = {
    readinessProbe: { tcpSocket: { port: 80 }, periodSeconds: 2 },
    lifecycle: { preStop: { sleep: { seconds: 2 } } }
  }
  const template = {
    metadata: { labels: { app: name } },
    spec: { containers: [{ name: 'main', image: 'example/app', ...sound, ...container }], ...pod }
  }
  return {
    apiVersion: 'apps/v1',
    kind,
    metadata: { name },
    spec: { selector: { matchLabels: { app: name } }, template, ...spec }
  }
}

export const service = name => ({
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name },
  spec: { selector: { app: name }, ports: [{ port: 80 }] }
})

export const listOf = (...items) => JSON.stringify({ apiVersion: 'v1', kind: 'List', items })

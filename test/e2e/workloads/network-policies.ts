import type { WorkloadScenario } from './scenario.js'

const labelledPod = (name: string, containers: object[]) => ({
  apiVersion: 'v1',
  kind: 'Pod',
  metadata: { name, labels: { app: name } },
  spec: { terminationGracePeriodSeconds: 0, containers }
})

/** Builds a pod that is Ready only while it can reach the Service "shop". */
const clientPod = (name: string) => {
  const readinessProbe = {
    exec: { command: ['wget', '-qO-', '-T', '1', 'http://shop'] },
    periodSeconds: 1,
    timeoutSeconds: 3,
    failureThreshold: 1
  }
  return labelledPod(name, [{ name, image: 'busybox', command: ['sleep', '3600'], readinessProbe }])
}

const shop = [
  labelledPod('shop', [{ name: 'shop', image: 'nginx', ports: [{ name: 'http', containerPort: 80 }] }]),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'shop' },
    spec: { selector: { app: 'shop' }, ports: [{ port: 80 }] }
  }
]

const onlyFriends = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'NetworkPolicy',
  metadata: { name: 'only-friends' },
  spec: {
    podSelector: { matchLabels: { app: 'shop' } },
    ingress: [{ from: [{ podSelector: { matchLabels: { app: 'friend' } } }], ports: [{ port: 'http' }] }]
  }
}

export const networkPolicies: WorkloadScenario = {
  name: 'network-policies',
  title: 'NetworkPolicies restrict the traffic between pods',
  async run(t, { kubectl, apply }) {
    const waitForReadiness = (name: string, isReady: boolean) =>
      kubectl('wait', `pod/${name}`, `--for=condition=Ready=${isReady}`)
    await apply(...shop)
    await kubectl('wait', 'pod/shop', '--for=condition=Ready')
    await apply(clientPod('stranger'), clientPod('friend'))
    t.ok(await waitForReadiness('stranger', true), 'any pod can connect while there is no policy')
    await apply(onlyFriends)
    t.ok(await waitForReadiness('stranger', false))
    t.ok(await waitForReadiness('friend', true))
    await kubectl('delete', 'networkpolicy', 'only-friends')
    t.ok(await waitForReadiness('stranger', true), 'the blocked pod can connect again after the policy is deleted')
  }
}

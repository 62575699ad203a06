import { until } from '../cli-cluster-harness.js'
import type { WorkloadScenario } from './scenario.js'

const serviceCidr = {
  apiVersion: 'networking.k8s.io/v1',
  kind: 'ServiceCIDR',
  metadata: { name: 'more' },
  spec: { cidrs: ['198.18.7.0/24'] }
}

const clusterIP = '198.18.7.9'
const service = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'far' },
  spec: { clusterIP, ports: [{ port: 80 }] }
}

const token = { 'token-id': 'e2e123', 'token-secret': '0123456789abcdef', 'usage-bootstrap-signing': 'true' }

export const serviceCidrs: WorkloadScenario = {
  name: 'service-cidrs',
  title: 'a Service can use an address from an added ServiceCIDR',
  async run(t, { cluster, kubectl, apply }) {
    await apply(serviceCidr)
    await kubectl('wait', 'servicecidr/more', '--for=condition=Ready')
    await until('a Service can use an address from the new range', () => apply(service))
    const holder = await kubectl(
      'get',
      'ipaddress',
      clusterIP,
      '-o=jsonpath={.spec.parentRef.resource}/{.spec.parentRef.name}'
    )
    t.equal(holder, 'services/far')
    await kubectl('delete', 'servicecidr', 'more', '--wait=false')
    t.ok(
      await kubectl('wait', 'servicecidr/more', '--for=condition=Ready=false'),
      'the deletion of a ServiceCIDR waits for the Service that uses it'
    )
    await kubectl('delete', 'service', 'far')
    // A bootstrap token signs the cluster-info ConfigMap. Machines that join with the token use this signature to
    // verify the cluster.
    const literals = Object.entries(token).map(([name, value]) => `--from-literal=${name}=${value}`)
    const secret = ['secret', 'generic', 'bootstrap-token-e2e123', '--type=bootstrap.kubernetes.io/token', ...literals]
    await cluster.kubectlOk('-n', 'kube-system', 'create', ...secret)
    const signatureArgs = [
      'get',
      'configmap',
      'cluster-info',
      '-n',
      'kube-public',
      '-o=jsonpath={.data.jws-kubeconfig-e2e123}'
    ]
    t.match(
      await until(
        'cluster-info has a signature for the token',
        async () => (await cluster.kubectlOk(...signatureArgs)) || undefined
      ),
      /^\S+\.\.\S+$/
    )
  }
}

// Builds the command lines and files of upstream's programs. Timeouts and intervals keep their defaults.
//
// Each machine has its own HAProxy in front of the API servers, as kabuki's components have a list of them. It prefers
// the local server, or else the first, and sends new connections to the other while that one refuses them or is not
// ready.

import { generateKeyPairSync } from 'node:crypto'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Machine } from '../../../../build/emulated-machines/index.js'
import { makeAuthority, makeLeaf } from '../../../../lib/io/crypto/node/x509/index.js'
import type { PlaneOptions } from './plane.js'

export const upstreamPrograms = [
  ...['etcd', 'etcdctl', 'etcdutl', 'haproxy', 'strace', 'iptables'],
  ...['kube-apiserver', 'kube-controller-manager', 'kube-scheduler', 'kubelet', 'kube-proxy']
]

export const apiPort = 6443
export const metricsPort = 4443
const balancerPort = 7443
export const etcdUrl = ({ address }: Machine): string => `http://${address}:2379`
const peerUrl = ({ address }: Machine): string => `http://${address}:2380`
export const podRangeOf = (index: number): string => `10.244.${index + 1}.0/24`

export class UpstreamCommands {
  readonly #controls: readonly Machine[]
  readonly #options: PlaneOptions
  readonly #period = { notBefore: new Date(Date.now() - 60_000), notAfter: new Date(Date.now() + 86_400_000) }
  readonly #authority = makeAuthority(this.#period)
  readonly #signer = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
    type: 'sec1',
    format: 'pem'
  })

  constructor(controls: readonly Machine[], options: PlaneOptions) {
    this.#controls = controls
    this.#options = options
  }

  credentialsOf(commonName: string, organizations: string[] = [], hosts: string[] = []) {
    const { certPem, keyPem } = makeLeaf(this.#authority, { commonName, organizations, hosts }, this.#period)
    return { ca: this.#authority.certPem, cert: certPem, key: keyPem }
  }

  /** The flags that `etcd` and `etcdutl snapshot restore` share. */
  memberFlags(machine: Machine): string[] {
    const members = this.#controls.map(member => `${member.name}=${peerUrl(member)}`)
    return [
      `--name=${machine.name}`,
      '--data-dir=disk/etcd',
      `--initial-advertise-peer-urls=${peerUrl(machine)}`,
      `--initial-cluster=${members}`
    ]
  }

  store(machine: Machine): string[] {
    return [
      ...['etcd', ...this.memberFlags(machine), `--quota-backend-bytes=${this.#options.storeQuotaBytes ?? 0}`],
      ...[
        `--listen-client-urls=${etcdUrl(machine)}`,
        `--advertise-client-urls=${etcdUrl(machine)}`,
        `--listen-peer-urls=${peerUrl(machine)}`
      ],
      '--watch-progress-notify-interval=5s' // kubeadm sets this.
    ]
  }

  apiserver(machine: Machine): string[] {
    const { ca, cert, key } = this.credentialsOf('kube-apiserver', [], [machine.address, '127.0.0.1'])
    const signer = save(machine, 'signer.key', this.#signer)
    return [
      ...['kube-apiserver', `--etcd-servers=${this.#controls.map(etcdUrl)}`, `--advertise-address=${machine.address}`],
      ...[
        `--tls-cert-file=${save(machine, 'server.crt', cert)}`,
        `--tls-private-key-file=${save(machine, 'server.key', key)}`
      ],
      ...[
        `--client-ca-file=${save(machine, 'ca.crt', ca)}`,
        `--secure-port=${apiPort}`,
        '--service-cluster-ip-range=10.96.0.0/16'
      ],
      ...['--authorization-mode=Node,RBAC', '--enable-admission-plugins=NodeRestriction'],
      ...[`--service-account-key-file=${signer}`, `--service-account-signing-key-file=${signer}`],
      '--service-account-issuer=https://kubernetes.default.svc.cluster.local'
    ]
  }

  /** The further flags with which an API server passes requests on to an aggregated API. */
  aggregationFlags(machine: Machine): string[] {
    const authority = makeAuthority(this.#period)
    const client = makeLeaf(authority, { commonName: 'front-proxy', organizations: [], hosts: [] }, this.#period)
    return [
      `--requestheader-client-ca-file=${save(machine, 'front-proxy-ca.crt', authority.certPem)}`,
      '--requestheader-username-headers=X-Remote-User',
      '--requestheader-group-headers=X-Remote-Group',
      '--requestheader-extra-headers-prefix=X-Remote-Extra-',
      `--proxy-client-cert-file=${save(machine, 'front-proxy.crt', client.certPem)}`,
      `--proxy-client-key-file=${save(machine, 'front-proxy.key', client.keyPem)}`
    ]
  }

  /** It listens only for the API server of its machine. Its resolution is that of its released manifests. */
  'metrics-server'(machine: Machine): string[] {
    const kubeconfig = this.#kubeconfigFlag(machine, 'metrics-server', ['system:masters'])
    return [
      ...['metrics-server', '--metric-resolution=15s', '--bind-address=127.0.0.1', `--secure-port=${metricsPort}`],
      ...['--', '--authentication-', '--authorization-'].map(prefix => kubeconfig.replace('--', prefix)),
      ...['--cert-dir=metrics', '--kubelet-preferred-address-types=InternalIP', '--kubelet-insecure-tls']
    ]
  }

  'controller-manager'(machine: Machine): string[] {
    return [
      ...[
        'kube-controller-manager',
        this.#kubeconfigFlag(machine, 'system:kube-controller-manager'),
        '--secure-port=0'
      ],
      ...['--use-service-account-credentials', '--service-account-private-key-file=signer.key', '--root-ca-file=ca.crt']
    ]
  }

  scheduler(machine: Machine): string[] {
    return ['kube-scheduler', this.#kubeconfigFlag(machine, 'system:kube-scheduler'), '--secure-port=0']
  }

  kubelet(machine: Machine, index: number): string[] {
    const config = {
      apiVersion: 'kubelet.config.k8s.io/v1beta1',
      kind: 'KubeletConfiguration',
      podCIDR: podRangeOf(index),
      clusterDNS: ['10.96.0.10'],
      authentication: { x509: { clientCAFile: save(machine, 'ca.crt', this.#authority.certPem) } }
    }
    const file = save(machine, 'kubelet.json', JSON.stringify(config))
    const kubeconfig = this.#kubeconfigFlag(machine, `system:node:${machine.name}`, ['system:nodes'])
    return ['kubelet', kubeconfig, `--config=${file}`, '--config-dir=/run/lab/kubelet']
  }

  /** The conntrack settings are shared with the host, so they stay as they are. */
  'kube-proxy'(machine: Machine): string[] {
    const conntrack = [
      '--conntrack-max-per-core=0',
      '--conntrack-tcp-timeout-established=0',
      '--conntrack-tcp-timeout-close-wait=0'
    ]
    return ['kube-proxy', this.#kubeconfigFlag(machine, 'system:kube-proxy'), ...conntrack]
  }

  balancer(machine: Machine): string[] {
    const servers = this.#controls.slice(0, 2)
    const preferred = servers.includes(machine) ? machine : servers[0]
    const lines = [
      ...[
        'global',
        'maxconn 500',
        'nbthread 1',
        'defaults',
        'mode tcp',
        'timeout connect 5s',
        'timeout client 1h',
        'timeout server 1h'
      ],
      ...['listen api', `bind 127.0.0.1:${balancerPort}`, 'option httpchk GET /readyz', 'option redispatch 1'],
      'default-server check check-ssl verify none observe layer4 error-limit 1 on-error mark-down',
      ...servers.map(
        server => `server ${server.name} ${server.address}:${apiPort} ${server === preferred ? '' : 'backup'}`
      )
    ]
    return ['haproxy', '-db', '-f', save(machine, 'haproxy.cfg', `${lines.join('\n')}\n`)]
  }

  #kubeconfigFlag(machine: Machine, user: string, groups: string[] = []): string {
    const { ca, cert, key } = this.credentialsOf(user, groups)
    const config = {
      apiVersion: 'v1',
      kind: 'Config',
      'current-context': 'lab',
      clusters: [
        {
          name: 'lab',
          cluster: { server: `https://127.0.0.1:${balancerPort}`, 'certificate-authority-data': btoa(ca) }
        }
      ],
      users: [{ name: 'lab', user: { 'client-certificate-data': btoa(cert), 'client-key-data': btoa(key) } }],
      contexts: [{ name: 'lab', context: { cluster: 'lab', user: 'lab' } }]
    }
    return `--kubeconfig=${save(machine, `${user}.conf`, JSON.stringify(config))}`
  }
}

function save(machine: Machine, name: string, text: string): string {
  const file = join(machine.directory, name)
  writeFileSync(file, text)
  return file
}

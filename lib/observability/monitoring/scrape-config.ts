// Builds Prometheus's `scrape_configs`, with the job names and labels that kube-prometheus's rules and etcd's mixin
// select.

import type { MonitoredActor } from '../../kubernetes/topology/index.js'

export interface ScrapeTarget {
  readonly actor: MonitoredActor | 'kubelet' | 'kube-proxy'
  readonly machine: string
  /** The address and port on the host. */
  readonly endpoint: string
}

export interface ScrapeCredentials {
  readonly caFile: string
  readonly certFile: string
  readonly keyFile: string
}

const jobs: readonly { readonly actor: ScrapeTarget['actor']; readonly name: string; readonly isSecure: boolean }[] = [
  { actor: 'store', name: 'etcd', isSecure: false },
  { actor: 'apiserver', name: 'apiserver', isSecure: true },
  { actor: 'controller-manager', name: 'kube-controller-manager', isSecure: true },
  { actor: 'scheduler', name: 'kube-scheduler', isSecure: true },
  { actor: 'kubelet', name: 'kubelet', isSecure: true },
  { actor: 'kube-proxy', name: 'kube-proxy', isSecure: false }
]

/** A short interval makes alerts follow a fault within seconds. */
const scrapeInterval = '5s'

export function scrapeConfigOf(
  targets: readonly ScrapeTarget[],
  { caFile, certFile, keyFile }: ScrapeCredentials
): object {
  const secure = {
    scheme: 'https',
    tls_config: { ca_file: caFile, cert_file: certFile, key_file: keyFile, server_name: 'localhost' }
  }
  const configs = jobs.map(({ actor, name, isSecure }) => ({
    job_name: name,
    scrape_interval: scrapeInterval,
    ...(isSecure && secure),
    static_configs: targets.filter(target => target.actor === actor).map(staticConfigOf)
  }))
  return { scrape_configs: configs.filter(({ static_configs }) => static_configs.length > 0) }
}

/**
 * The machine's name is the `instance`. etcd's rules aggregate without that label, so a label of its own would break
 * them.
 */
const staticConfigOf = ({ actor, machine, endpoint }: ScrapeTarget) => ({
  targets: [endpoint],
  labels: { instance: machine, ...(actor === 'kubelet' && { node: machine, metrics_path: '/metrics' }) }
})

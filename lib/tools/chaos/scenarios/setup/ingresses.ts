// Hands every Ingress to kabuki's router, and removes what would keep a probe's plain request from its backend.

import type { ManifestObject } from '../../../manifests/index.js'
import type { ScenarioSettings } from '../application.js'

const className = 'kabuki-scenarios'
const obstacles =
  /^kubernetes\.io\/ingress\.class$|^nginx\.ingress\.kubernetes\.io\/(auth-.*|app-root|.*-redirect|.*-source-range)$/

export const isIngress = ({ apiVersion, kind }: Pick<ManifestObject, 'apiVersion' | 'kind'>): boolean =>
  kind === 'Ingress' && apiVersion === 'networking.k8s.io/v1'

export const routerClass = (): ManifestObject => ({
  apiVersion: 'networking.k8s.io/v1',
  kind: 'IngressClass',
  metadata: { name: className },
  spec: { controller: 'kabuki.dev/ingress' }
})

/** It changes the objects, and returns those that it changed. A real controller keeps its Ingresses. */
export function adaptIngresses(objects: readonly ManifestObject[], { runtime }: ScenarioSettings): ManifestObject[] {
  const realClasses =
    runtime === 'runc' ? objects.filter(({ kind }) => kind === 'IngressClass').map(({ metadata }) => metadata.name) : []
  const adapted = objects.filter(object => isIngress(object) && !realClasses.includes(object.spec.ingressClassName))
  for (const ingress of adapted) {
    const annotations = Object.entries(ingress.metadata.annotations ?? {}).filter(([name]) => !obstacles.test(name))
    Object.assign(ingress.metadata, { annotations: Object.fromEntries(annotations) })
    ingress.spec.ingressClassName = className
    delete ingress.spec.tls
  }
  return adapted
}

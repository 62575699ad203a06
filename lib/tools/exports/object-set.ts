// Holds the objects of an export while it is completed, by kind and name.

import type {
  ConfigMap,
  CronJob,
  CSIDriver,
  DaemonSet,
  Deployment,
  HorizontalPodAutoscaler,
  Job,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  ReplicaSet,
  Secret,
  Service,
  StatefulSet
} from '../../kubernetes/kinds/index.js'
import type { ApiObject } from '../../kubernetes/object/index.js'
import { hexHash } from '../../kubernetes/volumes/index.js'
import type { ObjectName } from './cluster-export.js'

interface ObjectsByKind {
  ConfigMap: ConfigMap
  CronJob: CronJob
  CSIDriver: CSIDriver
  DaemonSet: DaemonSet
  Deployment: Deployment
  HorizontalPodAutoscaler: HorizontalPodAutoscaler
  Job: Job
  Node: Node
  PersistentVolume: PersistentVolume
  PersistentVolumeClaim: PersistentVolumeClaim
  Pod: Pod
  ReplicaSet: ReplicaSet
  Secret: Secret
  Service: Service
  StatefulSet: StatefulSet
}

type ObjectOf<K extends string> = K extends keyof ObjectsByKind ? ObjectsByKind[K] : ApiObject

export const nameOf = ({ apiVersion, kind, metadata: { namespace, name = '' } }: ApiObject): ObjectName => ({
  apiVersion,
  kind,
  ...(namespace !== undefined && { namespace }),
  name
})

/** The same object always gets the same UID, so that seeded runs repeat. */
export function uidOf({ kind, metadata: { namespace, name } }: ApiObject): string {
  return hexHash(`${kind}/${namespace}/${name}`).replace(/^(.{8})(.{4}).(.{3}).(.{3})(.{12}).*/, '$1-$2-4$3-8$4-$5')
}

export class ObjectSet {
  readonly filled: ApiObject[] = []
  readonly #byKind = new Map<string, Map<string, ApiObject>>()

  constructor(objects: Iterable<ApiObject> = []) {
    for (const object of objects) this.add(object)
  }

  all(): ApiObject[] {
    return [...this.#byKind.values().flatMap(objects => objects.values())]
  }

  list<K extends string>(kind: K): ObjectOf<K>[] {
    return [...(this.#byKind.get(kind)?.values() ?? [])] as ObjectOf<K>[]
  }

  get<K extends string>(kind: K, namespace: string | undefined, name: string | undefined): ObjectOf<K> | undefined {
    return this.#byKind.get(kind)?.get(`${namespace ?? ''}/${name}`) as ObjectOf<K> | undefined
  }

  /** Replaces any object of the same name. */
  add<T extends ApiObject>(object: T): T {
    const { metadata } = object
    metadata.uid ||= uidOf(object)
    this.#byKind
      .getOrInsertComputed(object.kind, () => new Map())
      .set(`${metadata.namespace ?? ''}/${metadata.name}`, object)
    return object
  }

  /** Adds an object that the export lacks. If the set has one of that name, it returns that instead. */
  fill<T extends ApiObject>(object: T): T {
    const existing = this.get(object.kind, object.metadata.namespace, object.metadata.name)
    if (existing !== undefined) return existing as T
    this.filled.push(object)
    return this.add(object)
  }

  delete({ kind, metadata: { namespace = '', name } }: ApiObject): void {
    this.#byKind.get(kind)?.delete(`${namespace}/${name}`)
  }
}

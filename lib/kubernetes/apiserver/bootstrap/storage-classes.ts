// Creates the built-in storage classes.

import type { Flow } from '../../../runtime/actor/index.js'
import { faultyStorageClass, standardStorageClass } from '../../kinds/index.js'
import type { LoopbackClient } from '../context/loopback.js'
import { writeWithRetry } from './write-with-retry.js'

export interface StorageClassOptions {
  readonly hasFaulty: boolean
  /** If undefined, a new cluster's default is `standard`, and an existing cluster keeps its own. */
  readonly defaultName: string | undefined
}

const path = '/apis/storage.k8s.io/v1/storageclasses'
const typeMeta = { apiVersion: 'storage.k8s.io/v1', kind: 'StorageClass' }

export function* ensureStorageClasses(send: LoopbackClient, options: StorageClassOptions | undefined): Flow<void> {
  for (const storageClass of [standardStorageClass, ...(options?.hasFaulty === true ? [faultyStorageClass] : [])]) {
    yield* writeWithRetry(send, 'POST', path, { ...typeMeta, ...storageClass })
    if (options?.defaultName === undefined) continue
    const { name } = storageClass.metadata
    const annotations = { 'storageclass.kubernetes.io/is-default-class': String(name === options.defaultName) }
    yield* writeWithRetry(send, 'PATCH', `${path}/${name}?fieldManager=kube-apiserver&force=true`, {
      ...typeMeta,
      metadata: { name, annotations }
    })
  }
}

// The actions on API objects: apply, edit, delete, restart and scale.

/** An object is identified by its store key, such as `deployments/default/web`. */
export type ObjectAction =
  /** Objects as YAML or JSON, applied one after the other. */
  | { readonly action: 'apply'; readonly text: string }
  /** The patch is a strategic merge patch for a built-in kind, and a JSON merge patch for any other. */
  | { readonly action: 'edit'; readonly key: string; readonly patch: Readonly<Record<string, unknown>> }
  | { readonly action: 'remove' | 'restart'; readonly key: string }
  | { readonly action: 'scale'; readonly key: string; readonly replicas: number }

export const textLengthMax = 256 * 1024
/** The `replicas` field is an int32. */
export const replicasMax = 2 ** 31 - 1

export const isObjectActionName = (name: unknown): name is ObjectAction['action'] =>
  name === 'apply' || name === 'edit' || name === 'remove' || name === 'restart' || name === 'scale'

/** The built-in kinds that `kubectl scale` and `kubectl rollout restart` take. */
export const scalableKinds: readonly string[] = ['Deployment', 'StatefulSet', 'ReplicaSet', 'ReplicationController']
export const restartableKinds: readonly string[] = ['Deployment', 'StatefulSet', 'DaemonSet']

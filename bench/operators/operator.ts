// The type of a row in the `operators` benchmark, and the helpers that its tables share.
//
// A row only refers to the files of a checkout. It contains neither an operator's code nor its manifests.

import type { KubernetesObject } from '../../lib/testing/index.js'

export interface Operator {
  /** The name selects the row, and is also the name of its checkout's folder. */
  readonly name: string
  /** The owner and name of the repository on GitHub. */
  readonly repository: string
  readonly commit: string
  /** The project's folder, if it is not the root of the checkout. All other paths are relative to it. */
  readonly folder?: string
  /** The file that the user must build. The default is `bin/manager`. */
  readonly program?: string
  /** The operator's command line. The default is the program without arguments. */
  readonly command?: readonly string[]
  /** The contents of a JSON file, whose path replaces `{config}` in the command. */
  readonly config?: object
  /** The arguments of `kabuki explore` that both runs get. Without steps or a sample, kabuki reads the project. */
  readonly explore: readonly string[]
  /** Set if the run with faults gets `--resize`, which rejects a sample without a replica count or a volume size. */
  readonly isResizable?: true
  readonly sample?: Sample
  readonly bugs: readonly Bug[]
}

/** Derives the steps from a file in the checkout that cannot be used as it is. */
export interface Sample {
  readonly file: string
  /** The objects that the sample needs but does not contain. */
  readonly needs?: readonly KubernetesObject[]
  /** Each edit changes the spec of the file's custom objects, and becomes a step. Later edits build on earlier ones. */
  readonly edits?: readonly ((spec: KubernetesObject['spec']) => unknown)[]
}

export interface Bug {
  /** The number of its issue or pull request in the repository, if it was published. */
  readonly issue?: number
  readonly summary: string
  /**
   * It is tested against a finding's id, title, differences and plans, each on its own line and in this order. A missed
   * bug's pattern is a guess.
   */
  readonly pattern: RegExp
}

/** Splits a command line whose arguments contain no spaces. */
export const words = (line: string): string[] => line.split(' ')

export const serviceAccount = (name: string): KubernetesObject => ({
  apiVersion: 'v1',
  kind: 'ServiceAccount',
  metadata: { name }
})

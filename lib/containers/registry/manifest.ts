// Manifest: the documents of an image.

/** How an image wants to be run. What it does not say is empty. */
export interface ImageConfig {
  readonly user: string
  /** `NAME=value`. */
  readonly env: readonly string[]
  readonly entrypoint: readonly string[]
  readonly cmd: readonly string[]
  readonly workingDir: string
  readonly stopSignal: string
  readonly volumes: readonly string[]
}

// Defines the images that users add to a cluster. The container runtimes run them.

export interface ProgramImage {
  readonly command: readonly string[] // The command as the user typed it. It is never empty.
  readonly cwd: string // The absolute path of the working directory.
  /** Like a Dockerfile's ENV. It includes the PATH of the user who added the image. */
  readonly env: Readonly<Record<string, string>>
  /** Appends a pod's `args` to the command, whatever the command is. */
  readonly allowArgs: boolean
  /** Lets anybody who can create a pod, or exec into one, run any command on the host. */
  readonly trustPods: boolean
}

/** A user-supplied image: a JS module, a folder or a program on the host. */
export interface ModuleImage {
  readonly name: string // The image name that pods use, with an optional tag.
  readonly url: string // The URL to pass to `import()`. For a folder, it ends in `/`.
  /** The folder's contents when the cluster started, by absolute path. */
  readonly files?: Readonly<Record<string, Uint8Array | string>>
  /** If this is set, `url` is empty. */
  readonly program?: ProgramImage
}

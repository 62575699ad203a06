// Platform: where a cluster cannot run. It needs Unix sockets, signals and modes of files, which Windows lacks.

/** Throws an Error that says what to do. */
export function refuseWindows(platform: string): void {
  if (platform === 'win32') throw new Error('clusters do not run on Windows itself: install Node and kabuki in WSL 2 (`wsl --install`)')
}

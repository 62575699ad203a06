// Rejects Windows, which lacks the Unix sockets, signals and file modes that a cluster needs.

export function rejectWindows(platform: string): void {
  if (platform === 'win32') throw new Error('clusters do not run on Windows itself: install Node and kabuki in WSL 2 (`wsl --install`)')
}

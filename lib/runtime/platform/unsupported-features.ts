// Words the errors for features that this operating system cannot offer.

import { isWindows } from './operating-system.js'

const wslAdvice = 'install Node and kabuki in WSL 2 (`wsl --install`)'

export const needsLinuxMessage = (feature: string, platform: string = process.platform): string =>
  `${feature} needs Linux: ${platform === 'win32' ? wslAdvice : 'run kabuki in a Linux virtual machine'}`

/** Throws on Windows. */
export function requireUnix(feature: string): void {
  if (isWindows) throw new Error(`${feature} does not work on Windows itself: ${wslAdvice}`)
}

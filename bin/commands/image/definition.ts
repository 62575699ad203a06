// The commands of `kabuki image`, with their arguments and options.

import type { Command } from 'commander'

export function define(image: Command): void {
  image.showHelpAfterError(false)
}

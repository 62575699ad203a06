#!/usr/bin/env node
// The file that package managers install as the `kabuki` command. It names Node as its interpreter, because their shims
// on Windows run whatever the first line names.
//
// On Linux, a cluster is smaller and faster with settings that Node only reads at launch, so `kabuki up` restarts with
// them. A shell script cannot apply them instead, because dash drops variables with names such as `app.profile`.

import { fileURLToPath } from 'node:url'
import { hasLinuxKernel } from '../lib/runtime/platform/index.js'
import { launchEnv, launchOptions } from '../lib/runtime/threads/index.js'

const commandUrl = new URL('kabuki.js', import.meta.url)
const command = fileURLToPath(commandUrl)

/** Replaces this process with one that has the settings. */
function restartWithSettings(): void {
  const args = [process.execPath, ...launchOptions(), ...process.execArgv, command, ...process.argv.slice(2)]
  process.execve?.(process.execPath, args, launchEnv(process.env))
}

if (hasLinuxKernel) {
  // The restart would close a channel to the parent process, or a file from the shell's `<(…)`.
  const needsDescriptors = process.connected || process.argv.some(arg => arg.includes('/fd/'))
  if (process.argv[2] === 'up' && !process.argv.includes('--detach') && !needsDescriptors) restartWithSettings()
}
process.argv[1] = command
await import(commandUrl.href)

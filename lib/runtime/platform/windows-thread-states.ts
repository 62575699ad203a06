// Reads the thread states of a process tree on Windows. PowerShell starts slowly, so one process answers all queries.
// It exits when this process does, because its input ends.

import type { ChildProcessByStdio } from 'node:child_process'
import type { Socket } from 'node:net'
import { windowsTool } from './program-lookup.js'

/**
 * Reads one pid per line, and prints True or False. Listing all processes is slow, so the list is kept for a second.
 * Windows reuses pids, so a process that is older than its supposed parent is no child of it.
 */
const script = `$ErrorActionPreference = 'Stop';
while ($line = [Console]::In.ReadLine()) {
  if (!$age -or $age.ElapsedMilliseconds -gt 1000 -or $all.ProcessId -notcontains $line) {
    $all = @(Get-CimInstance Win32_Process -Property ProcessId, ParentProcessId, CreationDate);
    $age = [Diagnostics.Stopwatch]::StartNew()
  };
  $tree = @($all.Where({ $_.ProcessId -eq $line }));
  for ($i = 0; $i -lt $tree.Count; $i++) {
    $tree += $all.Where({ $_.ParentProcessId -eq $tree[$i].ProcessId -and $_.CreationDate -ge $tree[$i].CreationDate })
  };
  $states = @($tree | ForEach-Object { (Get-Process -Id $_.ProcessId -ErrorAction Ignore).Threads.ThreadState });
  [Console]::Out.WriteLine(@($states -match 'Ready|Running|Standby|Transition').Count -gt 0)
}`
const replyTimeoutMs = 30_000

export class WindowsThreadStates {
  readonly #waiting: ((isRunnable: boolean | undefined) => void)[] = []
  /** This is undefined once PowerShell has failed. */
  #shell: ChildProcessByStdio<Socket, Socket, null> | undefined

  constructor(program = windowsTool('WindowsPowerShell/v1.0/powershell.exe')) {
    try {
      this.#start(program)
    } catch {
      // Node throws if a group policy forbids the program.
    }
  }

  /** Resolves to undefined if PowerShell does not work. */
  async isRunnable(pid: number): Promise<boolean | undefined> {
    if (this.#shell === undefined) return undefined
    const timer = setTimeout(() => this.#fail(), replyTimeoutMs)
    this.#shell.stdin.write(`${pid}\n`)
    return new Promise<boolean | undefined>(resolve => this.#waiting.push(resolve)).finally(() => clearTimeout(timer))
  }

  #start(program: string): void {
    const { spawn } = process.getBuiltinModule('node:child_process')
    const { createInterface } = process.getBuiltinModule('node:readline')
    const args = ['-NoProfile', '-NonInteractive', '-Command', script.replace(/\s+/g, ' ')]
    // PowerShell 5.1 cannot load the modules on the path that PowerShell 7 sets. Without the variable, it uses its own.
    const env = Object.fromEntries(
      Object.entries(process.env).filter(([name]) => name.toUpperCase() !== 'PSMODULEPATH')
    )
    const shell = spawn(program, args, {
      env,
      stdio: ['pipe', 'pipe', 'ignore'],
      windowsHide: true
    }) as ChildProcessByStdio<Socket, Socket, null>
    shell.on('error', () => this.#fail()).on('exit', () => this.#fail())
    shell.stdin.on('error', () => this.#fail())
    createInterface(shell.stdout).on('line', line => {
      if (/(True|False)$/.test(line)) this.#waiting.shift()?.(line.endsWith('True'))
    })
    for (const handle of [shell, shell.stdin, shell.stdout]) handle.unref()
    this.#shell = shell
  }

  #fail(): void {
    this.#shell?.kill()
    this.#shell = undefined
    for (const resolve of this.#waiting.splice(0)) resolve(undefined)
  }
}

// Calls fallocate(2) in a Perl process that keeps running, because starting a program for each call would block the
// volume for many milliseconds. The calls are synchronous, so they use FIFOs: Node.js makes a child's pipes
// non-blocking.

import { spawn, spawnSync } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import * as fs from 'node:fs'

const systemCalls: Partial<Record<NodeJS.Architecture, number>> = { x64: 285, arm64: 47 }

/** Replies to each line with one byte, the error number. It exits when the server does. */
const script = `while (<STDIN>) {
  my ($path, @numbers) = split;
  my $file;
  my $ok = open($file, '+<', $path) && syscall($ARGV[0], fileno($file), map { $_ + 0 } @numbers) == 0;
  syswrite(STDOUT, chr($ok ? 0 : $! + 0));
}`

let helper: { readonly requests: number; readonly replies: number } | 'unavailable' | undefined

/** Returns the error number, which is 0 on success, or undefined if the helper cannot run. */
export function fallocateInHelper(
  descriptor: number,
  mode: number,
  offset: number,
  length: number
): number | undefined {
  try {
    helper ??= start()
    if (helper === 'unavailable') return undefined
    const reply = Buffer.alloc(1)
    fs.writeSync(helper.requests, `/proc/${process.pid}/fd/${descriptor} ${mode} ${offset} ${length}\n`)
    return fs.readSync(helper.replies, reply) === 1 ? reply[0] : undefined
  } catch {
    helper = 'unavailable'
    return undefined
  }
}

function start(): NonNullable<typeof helper> {
  const number = systemCalls[process.arch]
  if (number === undefined) return 'unavailable'
  const [[stdin, requests], [replies, stdout]] = [openPipe(), openPipe()]
  spawn('perl', ['-e', script, String(number)], { stdio: [stdin, stdout, 'ignore'] }).on('error', () => undefined)
  for (const descriptor of [stdin, stdout]) fs.closeSync(descriptor)
  return { requests, replies }
}

function openPipe(): readonly [reader: number, writer: number] {
  const name = randomUUID()
  spawnSync('mkfifo', [name])
  // Opening one end of a FIFO waits for the other, unless both are already open.
  const both = fs.openSync(name, 'r+')
  const ends = [fs.openSync(name, 'r'), fs.openSync(name, 'w')] as const
  fs.closeSync(both)
  fs.unlinkSync(name)
  return ends
}

// Implements command substitution, `$(...)`, which expands to a command's output, and process substitution, `<(...)`,
// which expands to the path of a pipe.

import { strerror } from '../system/errors.js'
import { copyStream, readAll } from '../system/input-readers.js'
import { Pipe } from '../system/streams.js'
import type { Interpreter } from './interpreter.js'
import { withRedirections } from './redirections.js'
import type { StatementList } from './syntax-tree.js'

const firstPipeFd = 63 // bash allocates these descriptors downwards from 63.

export async function substituteCommand(shell: Interpreter, body: StatementList): Promise<string> {
  const { process } = shell
  const pipe = new Pipe()
  const reader = pipe.reader().retain()
  try {
    const child = shell.subshell(
      sub => {
        if (!sub.options.has('inherit_errexit') && !sub.options.has('posix')) sub.options.delete('errexit')
        sub.traceDepth++
        return tryFileSubstitution(sub, body) ?? sub.runLast(body)
      },
      child => child.setFile(1, pipe.writer())
    )
    const output = await readAll(process, reader)
    shell.status = await process.wait(child.exited)
    shell.substitutionStatus = shell.status
    let end = output.length
    while (output[end - 1] === '\n') end--
    return output.slice(0, end).replaceAll('\0', '')
  } finally {
    reader.release()
  }
}

/** Handles bash's `$(<file)`. Returns undefined for any other command. */
function tryFileSubstitution(shell: Interpreter, body: StatementList): Promise<number> | undefined {
  const command = body.length === 1 ? body[0]?.pipelines[0]?.commands[0] : undefined
  if (shell.dialect !== 'bash' || command?.kind !== 'simple' || command.words.length + command.assignments.length > 0)
    return undefined
  if (command.redirections[0]?.operator !== '<') return undefined
  const { process } = shell
  return withRedirections(shell, command.redirections, () =>
    copyStream(process, process.file(0), process.file(1)).then(
      () => 0,
      error => shell.printError(strerror(error)).then(() => 1)
    )
  )
}

/** The pipe's descriptor stays open until the enclosing command has finished. */
export function substituteProcess(shell: Interpreter, body: StatementList, isInput: boolean): string {
  const { process } = shell
  const pipe = new Pipe()
  const child = shell.subshell(
    sub => sub.runLast(body),
    child => {
      for (const fd of shell.pipeFds) child.setFile(fd, undefined)
      child.setFile(isInput ? 1 : 0, isInput ? pipe.writer() : pipe.reader())
    }
  )
  let fd = firstPipeFd
  while (process.files.has(fd)) fd--
  process.setFile(fd, isInput ? pipe.reader() : pipe.writer())
  shell.pipeFds.push(fd)
  shell.jobs.add(child, undefined)
  return `/dev/fd/${fd}`
}

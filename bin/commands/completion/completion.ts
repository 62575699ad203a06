// `kabuki completion` prints a shell's completion script. The script contains the whole table, so pressing Tab starts
// no process, and nothing that the user typed is evaluated.

import type { Command } from 'commander'
import { writeData } from '../../output.js'
import { type CompletionTable, completionTableOf } from './completion-table.js'

/**
 * Sets `offered` from the words after the command, the last of which is incomplete. It also runs in macOS's bash 3.2.
 */
const bourneFunctions = (table: CompletionTable): string => `_kabuki_row() {
  case $1 in
${table.map(([position, words]) => `    '${position}') offered='${words}' ;;`).join('\n')}
    *) return 1 ;;
  esac
}

_kabuki_offer() {
  local position=kabuki flag=
  while [ $# -gt 1 ]; do
    case $1 in
      --) offered=; return ;;
      -*) flag=$1 ;;
      '=') ;;
      *) flag=; _kabuki_row "$position $1" && position="$position $1" ;;
    esac
    shift
  done
  _kabuki_row "$position $flag" && return
  case $1 in
    -*) _kabuki_row "$position -" ;;
    *) _kabuki_row "$position" ;;
  esac
}
`

const bash = (table: CompletionTable): string => `${bourneFunctions(table)}
_kabuki() {
  local offered current=\${COMP_WORDS[COMP_CWORD]}
  _kabuki_offer "\${COMP_WORDS[@]:1:COMP_CWORD}"
  COMPREPLY=($(compgen -W "$offered" -- "\${current#=}"))
}
complete -o default -F _kabuki kabuki
`

const zsh = (table: CompletionTable): string => `#compdef kabuki
${bourneFunctions(table)}
_kabuki() {
  local offered
  compset -P '--*='
  _kabuki_offer "\${(@)words[2,CURRENT-1]}" \${IPREFIX%=} "$PREFIX"
  compadd -- \${=offered} || _files
}
if [[ $funcstack[1] == _kabuki ]]; then _kabuki; else compdef _kabuki kabuki; fi
`

const fish = (table: CompletionTable): string => `function __kabuki_row
  switch $argv[1]
${table.map(([position, words]) => `    case '${position}'; printf '%s\\n' ${words}`).join('\n')}
    case '*'; return 1
  end
end

function __kabuki_offer
  set -l typed (commandline -opc)
  contains -- -- $typed; and return
  set -l position kabuki
  for word in (string match -v -- '-*' $typed)
    __kabuki_row "$position $word" >/dev/null; and set position "$position $word"
  end
  string match -q -- '-*' $typed[-1]; and __kabuki_row "$position $typed[-1]"; and return
  string match -q -- '-*' (commandline -ct); and set position "$position -"
  __kabuki_row $position
end

complete -c kabuki -f -n '__kabuki_offer | string length -q' -a '(__kabuki_offer)'
`

const powershell = (
  table: CompletionTable
): string => `Register-ArgumentCompleter -Native -CommandName kabuki -ScriptBlock {
  param($current, $ast, $cursor)
  $table = @{
${table.map(([position, words]) => `    '${position}' = '${words}'`).join('\n')}
  }
  $position = 'kabuki'
  $flag = ''
  foreach ($word in $ast.CommandElements.Extent | Where-Object EndOffset -lt $cursor | ForEach-Object Text) {
    if ($word -eq '--') { return }
    $flag = if ($word.StartsWith('-')) { $word } else { '' }
    if (-not $flag -and $table.ContainsKey("$position $word")) { $position += " $word" }
  }
  if ($table.ContainsKey("$position $flag")) { $position += " $flag" }
  elseif ($current.StartsWith('-')) { $position += ' -' }
  $table[$position] -split ' ' | Where-Object { $_ -and $_.StartsWith($current) }
}
`

const scripts = { bash, zsh, fish, powershell }

export const printCompletion = (shell: keyof typeof scripts, program: Command): void =>
  writeData(scripts[shell](completionTableOf(program)))

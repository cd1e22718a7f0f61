import type { Command, Option } from 'commander'
import { quote } from '../../base/encoding/quoting.js'
import { configurationError } from '../../base/errors/errors.js'
import { clientFlags } from './command-definition.js'
import { choicesOf } from './flag.js'
import { serverCommand } from './help.js'
import { serverFlags } from './server-flags.js'

/** Stands for file names in a list of candidates. */
const files = '/'

/**
 * Works in bash 3.2 and zsh. Given the words up to the cursor, it sets `candidates` to a list of
 * words or to `files`. A command is identified by its path, such as `/topic/create`.
 */
const findCandidates = `_metastore_candidates() {
  local at= flag= word names flags operands is_help= has_operand= has_ended=
  _metastore_command ''
  while [ $# -gt 1 ]; do
    word=$1
    shift
    if [ -n "$flag" ]; then
      flag=
    elif [ -n "$has_ended" ]; then
      has_operand=1
    elif [ "$word" = -- ]; then
      has_ended=1 names=
    elif [[ $word == -?* ]]; then
      if _metastore_value "$at" "$word"; then flag=$word; fi
      # No command can follow a flag of the server.
      if [[ -z $at && " $flags " == *" \${word%%=*} "* ]]; then names=; fi
    elif [[ " $names " != *" $word "* ]]; then
      has_operand=1 names=
    elif [[ -z $at && $word == help ]]; then
      is_help=1 names="$names ${serverCommand}"
    else
      at=$at/$word
      _metastore_command "$at"
    fi
  done
  candidates=
  if [ -n "$is_help" ]; then
    candidates=$names
  elif [ -n "$flag" ]; then
    _metastore_value "$at" "$flag"
  elif [[ -z $has_ended && $1 == -*=* ]]; then
    _metastore_value "$at" "\${1%%=*}" || _metastore_value "$at" "\${1%%=*}="
  elif [[ -z $has_ended && $1 == -* ]]; then
    candidates=$flags
  elif [ -z "$has_operand" ]; then
    candidates=$names$operands
  fi
}`

const bash = `_metastore() {
  local line=\${COMP_LINE:0:COMP_POINT} words=() count=0 word index candidates IFS=$' \\t\\n'
  # Bash splits words at "=" and ":", so join those that no space separates.
  for ((index = 0; index <= COMP_CWORD; index++)); do
    if [[ $line == [[:space:]]* ]]; then count=$((count + 1)); fi
    line=\${line#"\${line%%[![:space:]]*}"}
    word=\${COMP_WORDS[index]-}
    if ((index == COMP_CWORD)); then word=$line; fi
    words[count]=\${words[count]-}$word
    line=\${line#"$word"}
  done
  _metastore_candidates "\${words[@]:1}"
  COMPREPLY=()
  if [ "$candidates" != ${files} ]; then
    for word in $candidates; do
      if [[ $word == "$2"* ]]; then COMPREPLY+=("$word"); fi
    done
  elif ! compopt -o default 2>/dev/null; then
    while IFS= read -r word; do COMPREPLY+=("$word"); done < <(compgen -f -- "$2")
  fi
}
complete -F _metastore metastore`

const zsh = `_metastore() {
  local candidates
  _metastore_candidates "\${(@)words[2,CURRENT-1]}" "$PREFIX"
  compset -P 1 '-*='
  if [[ $candidates == ${files} ]]; then _files; else compadd -- \${=candidates}; fi
}
# Loaded from fpath, this file is the first call of the function.
if [[ $funcstack[1] == _metastore ]]; then _metastore "$@"; else compdef _metastore metastore; fi`

const shells: ReadonlyMap<string, readonly [header: string, body: string]> = new Map([
  ['bash', ['# bash completion for metastore', bash]],
  ['zsh', ['#compdef metastore', zsh]],
])

/**
 * Returns a script that completes the commands of the tree without starting metastore.
 * @throws MetastoreError `configuration-invalid` if the shell is not supported
 */
export function completionScript(shell: string, root: Command): string {
  const [header, body] = shells.get(shell) ?? []
  if (body === undefined) {
    const names = [...shells.keys()].join(' or ')
    throw configurationError(`completion: the shell must be ${names}, not ${quote(shell)}`)
  }
  const commands = commandsByPath(root, '')
  return `${header}
_metastore_command() {
  names= flags= operands=
  case $1 in
${commands.map(([path, command]) => commandCase(path, command)).join('\n')}
  esac
}
# Fails unless the flag takes a value. A flag that ends with "=" takes its value only in that form.
_metastore_value() {
  case "$1 $2" in
${commands.flatMap(([path, command]) => valueCases(path, command)).join('\n')}
    *) return 1 ;;
  esac
}
${findCandidates}
${body}`
}

function commandsByPath(command: Command, path: string): [string, Command][] {
  const children = command.commands.flatMap((each) =>
    commandsByPath(each, `${path}/${each.name()}`),
  )
  return [[path, command], ...children]
}

function commandCase(path: string, command: Command): string {
  const names = command.commands.map((each) => each.name())
  // `snapshot restore` hides the server's flags, and names the useful ones in its description.
  const named: readonly string[] = command.description().match(/--[a-z-]+/g) ?? []
  const flags = command.options
    .filter(({ hidden, long = '' }) => !hidden || named.includes(long))
    .map(({ long }) => long)
  const operand = command.registeredArguments[0]?.name()
  const operands = operand === 'file' ? [files] : operand === 'shell' ? [...shells.keys()] : []
  const lists = { names, flags: [...new Set([...flags, '--help'])], operands }
  const assignments = Object.entries(lists).map(([name, words]) => `${name}='${words.join(' ')}'`)
  return `    '${path}') ${assignments.join(' ')} ;;`
}

function valueCases(path: string, command: Command): string[] {
  // The connection flags can precede the command.
  const options = [...command.options, ...(path === '' ? clientFlags : [])]
  const patterns = new Map<string, string[]>()
  for (const option of options.filter((each) => !each.isBoolean())) {
    const values = valuesOf(option).join(' ')
    const pattern = `'${path} ${option.long}${option.optional ? '=' : ''}'`
    patterns.getOrInsert(values, []).push(pattern)
  }
  return [...patterns].map(([values, each]) => `    ${each.join('|')}) candidates='${values}' ;;`)
}

function valuesOf(option: Option): readonly string[] {
  if (option.flags.endsWith('<path>')) return [files]
  if (option.flags.endsWith('[boolean]')) return ['true', 'false']
  return choicesOf(serverFlags.find(({ flags }) => flags === option.flags) ?? option)
}

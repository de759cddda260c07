// The completion scripts, and the reply that they read. A script passes the typed line to `seq completion line` and
// knows no command itself, so it stays correct after an upgrade. The line travels in variables, because it may contain
// a password. Installed scripts outlive a release, so the variables and the reply must stay compatible. Pure.
import { blanked } from '../../core/text/printable.js';
import { shellWord } from '../../core/errors/step-lines.js';
import type { Offer } from './completion-candidates.js';
import { bashReply, type Word } from './completion-line.js';

export const SHELLS = ['bash', 'zsh', 'fish'] as const;
export type Shell = (typeof SHELLS)[number];

/** The first line is `seq:words`, `seq:files` or `seq:directories`. Each further line is one word for that shell. */
export function completionReply(shell: Shell, offer: Offer, current: Word): string {
  if (typeof offer === 'string') return `seq:${offer}\n`;
  const lines = offer.map(({ text, description }) => {
    if (shell === 'bash') return bashReply(text, current);
    const [word, separator] = shell === 'zsh' ? [text.replace(/[\\:]/g, '\\$&'), ':'] : [text, '\t'];
    return description ? `${word}${separator}${blanked(description)}` : word;
  });
  return `${['seq:words', ...lines].join('\n')}\n`;
}

/**
 * `launcher` is the path of this installation's entry point. A script turns to it if the typed program cannot complete,
 * which happens with an alias, and where `seq` on PATH is that of coreutils.
 */
export function completionScript(shell: Shell, launcher: string): string {
  if (shell === 'fish') return fish(`'${launcher.replace(/[\\']/g, '\\$&')}'`);
  return shell === 'bash' ? bash(shellWord(launcher)) : zsh(shellWord(launcher));
}

function bash(launcher: string): string {
  return `# seq completion for bash: eval "$(seq completion bash)"
_seq_ask() {
  COMP_HEAD=\${COMP_LINE:0:COMP_POINT} COMP_TAIL=\${COMP_LINE:COMP_POINT} COMP_BREAKS=$COMP_WORDBREAKS \\
    "$@" completion line bash -o plain 2>/dev/null </dev/null
}
_seq_complete() {
  local reply kind word
  COMPREPLY=()
  reply=$(_seq_ask "\${1:-seq}") || reply=$(_seq_ask node ${launcher}) || :
  { read -r kind; while IFS= read -r word; do COMPREPLY+=("$word"); done; } <<<"$reply"
  case $kind in
    seq:words)
      compopt +o default 2>/dev/null
      if [[ \${#COMPREPLY[@]} == 1 && \${COMPREPLY[0]} == *[=\\>] ]]; then compopt -o nospace 2>/dev/null; fi ;;
    seq:directories) compopt +o default -o dirnames 2>/dev/null ;;
    *) COMPREPLY=() ;;
  esac
  return 0
}
complete -o default -F _seq_complete seq seqctl
`;
}

function zsh(launcher: string): string {
  return `#compdef seq seqctl
# seq completion for zsh: eval "$(seq completion zsh)"
_seq_ask() {
  COMP_HEAD=$head COMP_TAIL=" \${(j: :)words[CURRENT+1,-1]}" "$@" completion line zsh -o plain 2>/dev/null </dev/null
}
_seq_complete() {
  local word head text
  local -a assigned lines complete unfinished
  # $words lacks the variables that are assigned before the command.
  for word in \${(z)LBUFFER}; do
    case $word in
      (';'|'|'|'||'|'&'|'&&') assigned=() ;;
      (SEQ_*=*|XDG_*=*) assigned+=($word) ;;
    esac
  done
  head="\${(j: :)assigned} \${(j: :)words[1,CURRENT-1]} $QIPREFIX$PREFIX"
  text=$(_seq_ask \${(Q)words[1]}) || text=$(_seq_ask node ${launcher})
  lines=(\${(f)text})
  case $lines[1] in
    (seq:words)
      unfinished=(\${(M)lines[2,-1]:#[^:]#[=\\>]})
      complete=(\${lines[2,-1]:#[^:]#[=\\>]})
      _describe seq complete -- unfinished -S '' ;;
    (seq:directories) compset -P 1 '--*='; _files -/ ;;
    (*) compset -P 1 '--*='; _files ;;
  esac
}
if (( $+compstate )); then
  # This file was loaded from $fpath, and runs to answer a Tab.
  _seq_complete "$@"
else
  (( $+functions[compdef] )) || { autoload -Uz compinit && compinit -i }
  compdef _seq_complete seq seqctl
fi
`;
}

/** Unlike the other shells, fish hides the words to the right of the cursor from a completion function. */
function fish(launcher: string): string {
  return `# seq completion for fish: seq completion fish | source
function __seq_complete
  set -lx COMP_HEAD (commandline -pc | string collect)
  set -l program (commandline -opc | string match -rv '^\\w+=')[1]
  set -l reply
  type -q -- "$program"; and set reply ($program completion line fish -o plain 2>/dev/null </dev/null)
  if not set -q reply[1]; and command -q node
    set reply (node ${launcher} completion line fish -o plain 2>/dev/null </dev/null)
  end
  set -l token (commandline -ct)
  # For a command that it does not know, fish completes paths.
  switch "$reply[1]"
    case seq:words
      string join \\n -- $reply[2..-1]
    case seq:directories
      complete -C "__seq_no_such_command $token" | string match -r '.*/$'
    case '*'
      complete -C "__seq_no_such_command $token"
  end
end
# fish has completions for the seq of coreutils, which it would load later and mix with these.
complete -c seq -e
complete -C 'seq ' >/dev/null 2>&1
for program in seq seqctl
  complete -c $program -e
  complete -c $program -f -a '(__seq_complete)'
end
`;
}

#!/usr/bin/env bash
# Freezes lanes, backs up every item that they have accepted, verifies the backup, and ends the freeze. Needs jq.
# Usage: freeze-backup.sh CONTEXT TARGET SOURCE…   SOURCE is a sequencer's URL or store; give one for each group.
#   LANES       the pattern of the lanes ('*')
#   FREEZE_FOR  when the freeze expires if this script hangs or is killed (45s); keep it below the callers' giveUpMs
# Prints each lane and its frozen height. After an interruption, run it again.
# Exits 1 if the freeze ended early or a lane is frozen for another reason, or else with the exit code of what failed.
set -euo pipefail
: "${3:?usage: freeze-backup.sh CONTEXT TARGET SOURCE…}"
context=$1 target=$2 sources=("${@:3}")
reason='verified backup' duration=${FREEZE_FOR:-45s}

fail() { echo "$1" >&2 && exit 1; }
ask() {
  local answer code=0
  answer=$("${SEQ:-seq}" "$@" -c "$context" --no-input -o json) || code=$?
  if ((code == 0)); then echo "$answer"; else jq -r '.error.message // .data.reason' <<<"$answer" >&2; fi
  return "$code"
}
freeze() { ask lane freeze --lanes "${LANES:-*}" --reason "$reason" "$@"; }
back_up() {
  for source in "${sources[@]}"; do
    if [[ $source == http*://* ]]; then flag=--http; else flag=--store; fi
    ask backup create "$target" "$flag" "$source" || return
  done
}
has_other_freeze() { jq -e --arg own "$reason" 'any(.data.lanes[].before; . and .reason != $own)' <<<"$1" >/dev/null; }
has_frozen_heights() {
  jq -es '(reduce .[1:][].data.lanes[] as $l ({}; .[$l.lane] |= ([., ($l.height | tonumber)] | max))) as $saved
    | all(.[0].data.lanes[]; $saved[.lane] >= (.height | tonumber))' <<<"$frozen $1" >/dev/null
}
# A freeze keeps its start time for as long as it is uninterrupted, also when an operator extends it.
require_still_frozen() {
  local current
  current=$(freeze --undo --dry-run)
  jq -es '[.[0].data.lanes[] | [.lane, .freeze.sinceMs]] - [.[1].data.lanes[] | [.lane, .before.sinceMs]] == []' \
    <<<"$frozen $current" >/dev/null ||
    fail 'the freeze ended early, so the backup may lack items; run this again with a longer FREEZE_FOR'
}
unfreeze() {
  if has_other_freeze "$(freeze --undo --dry-run)"; then
    echo 'another operator has frozen a lane meanwhile, so every freeze is left to expire' >&2
  else freeze --undo >/dev/null; fi
}

echo 'copying the existing blocks first, so that the freeze is short' >&2
back_up >/dev/null
plan=$(freeze --for "$duration" --dry-run)
if has_other_freeze "$plan"; then fail 'a lane is already frozen for another reason, which seq status shows'; fi

echo "freezing for at most $duration" >&2
trap unfreeze EXIT
frozen=$(freeze --for "$duration" --yes)
saved=$(back_up)
until has_frozen_heights "$saved"; do
  echo 'waiting for the sources to reach the frozen heights' >&2
  require_still_frozen
  sleep 0.5
  saved=$(back_up)
done

echo 'verifying the backup' >&2
verified=$(ask backup verify "$target")
has_frozen_heights "$verified" || fail 'the verified backup ends below a frozen height'
# Work that needs both the freeze and the backup, such as a snapshot of a downstream database, goes here.
require_still_frozen

trap - EXIT
unfreeze
jq -r '.data.lanes[] | [if .lane == "" then "default" else .lane end, .height] | @tsv' <<<"$frozen"

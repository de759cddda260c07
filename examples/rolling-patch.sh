#!/usr/bin/env bash
# Patches every host of a cluster, one at a time, while the cluster keeps committing. Needs jq.
#
# Usage: rolling-patch.sh CONTEXT PROGRESS_FILE COMMAND HOST:SEQUENCER:NODE…
#        rolling-patch.sh prod june.progress ./patch.sh host1:seq-a:r1 host2:seq-b:r2 host3::r3
#
# Each host is named with the ids of its sequencer and its Redis node, either of which may be empty. `COMMAND HOST`
# patches the host and returns after it has restarted the services. COMMAND must be safe to repeat.
#
# Exits with 0 when every host is patched. A cordon that was set earlier stays. After a failure or a kill, run the
# same line again to continue. Use a new PROGRESS_FILE for the next patch.
set -euo pipefail
if (($# < 4)); then
  echo 'usage: rolling-patch.sh CONTEXT PROGRESS_FILE COMMAND HOST:SEQUENCER:NODE…' >&2
  exit 64
fi
context=$1 progress=$2 command=$3
shift 3
timeout_seconds=${TIMEOUT_SECONDS:-600}

run() { "${SEQ:-seq}" "$@" -c "$context" --no-input --timeout "${timeout_seconds}s"; }
reached() { grep -qxF "$host $1" "$progress"; }
record() { echo "$host $1" | tee -a "$progress" >&2; }

# Repeats a command of seq until its JSON satisfies a jq filter.
await() {
  local what=$1 filter=$2 deadline=$((SECONDS + timeout_seconds))
  shift 2
  echo "$host: waiting until $what" >&2
  until run "$@" -o json | jq -e --arg node "$node" "$filter" >/dev/null; do
    ((SECONDS < deadline)) || { echo "$host: timed out; see seq status -c $context" >&2; exit 1; }
    sleep 1
  done
}

# Records "cordoning" only for a cordon of this script. An earlier one keeps its reason, and is not undone.
cordon() {
  local was_cordoned
  if ! reached cordoning; then
    run cordon "$sequencer" --dry-run
    was_cordoned=$(run cordon "$sequencer" --undo --dry-run -o json | jq .data.changed)
    [[ $was_cordoned == true ]] || record cordoning
  fi
  if reached cordoning; then
    run cordon "$sequencer" --yes --reason "patching $host"
  else
    run cordon "$sequencer" --yes
  fi
}

for spec; do
  [[ $spec =~ ^[^:]+:[^:]*:[^:]*$ ]] || { echo "$spec: expected HOST:SEQUENCER:NODE" >&2; exit 64; }
done
jq --version >/dev/null
touch "$progress"

for spec; do
  IFS=: read -r host sequencer node <<<"$spec"
  if reached finished; then
    echo "$host: skipped, because $progress lists it as finished" >&2
    continue
  fi

  if ! reached patched; then
    if reached started; then
      # An interrupted patch may have left this host down, so only the other hosts can be checked.
      await 'the other nodes are admitted' 'all(.data.nodes[]; .id == $node or .admitted)' node list
      run wait --for leader
    else
      run wait --for healthy
    fi
    [[ -z $sequencer ]] || cordon
    reached started || [[ -z $node ]] || run wait --for restart-safe
    record started
    "$command" "$host"
    record patched
  fi

  [[ -z $sequencer ]] || await "$sequencer is ready" .data.ready cordon "$sequencer" --undo --dry-run
  run wait --for healthy
  if reached cordoning; then run cordon "$sequencer" --undo --reason "patched $host"; fi
  record finished
done

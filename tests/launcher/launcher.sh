#!/usr/bin/env bash
# shellcheck disable=SC2034 # The script that sources this file reads the variables.
# `serve` for Bash. See README.md.
launcher=$(realpath "$(dirname "${BASH_SOURCE[0]}")")
declare -A trine

# start_trine ARGUMENT...: replaces the servers of this shell, and fills the array `trine`. They end with this shell.
start_trine() {
  local words word
  stop_trine
  coproc SERVE { exec "$launcher/serve" "$@"; }
  read -r -a words <&"${SERVE[0]}" || { stop_trine; return 1; }
  for word in "${words[@]}"; do trine[${word%%=*}]=${word#*=}; done
  for word in stop start; do trine[$word]="$(printf %q "$launcher/control") ${trine[control]} $word"; done
}

stop_trine() {
  local pid=${SERVE_PID:-} input=${SERVE[1]:-}
  [ -n "$input" ] || return 0
  exec {input}>&-
  wait "$pid"
}

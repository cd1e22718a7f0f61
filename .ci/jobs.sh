# shellcheck shell=bash
# The job runner of .ci/run and .ci/extended. A script declares its jobs, then calls `run_jobs "$@"`.
# It also sets `max_silent_seconds` and `max_job_seconds`, after which a job counts as hung.

names=()
declare -A commands=() packages=() in_gate=() in_background=() partners=()

# The packages of the jobs that use etcd and other clients.
etcd_tools=(etcd-server etcd-client nghttp2-client curl python3-etcd3gw)
# The packages of the jobs that run test/compat/. They also need `.ci/install-runtimes compose`.
compat_tools=("${etcd_tools[@]}" python3-yaml nginx-light zsh prometheus age)

# Members use the default transport, unless their Vitest project is named after another: the built-in gRPC host, without I/O threads.
export METASTORE_TEST_HOST=own METASTORE_TEST_IO_THREADS=0

# job NAME COMMAND [DEBIAN_PACKAGE...]
# On GitHub, each job has a machine to itself, so it cannot rely on what another job installs or builds.
job() {
  names+=("$1")
  commands[$1]=$2
  packages[$1]=${*:3}
}

# Like `job`, but runs before the other jobs, which do not start if it fails. The whole gate should take about a minute.
gate_job() {
  job "$@"
  in_gate[$1]=true
}

# Like `job`, but runs beside the other jobs at low priority, on the CPU time that they leave idle.
# It can be ten times slower than usual, so its tests must not depend on real time.
background_job() {
  job "$@"
  in_background[$1]=true
}

# Like `job`, but runs at the same time as the previous `job`. Each of the two should need about one core.
paired_job() {
  partners[$1]=${names[-1]}
  job "$@"
}

usage() {
  echo "usage: $0 [--parallel] [JOB...]"
  echo 'Runs the named jobs, or all of them. --parallel starts them all at once, and needs about two cores per job.'
  echo '--list prints only the names of the jobs.'
  for name in "${names[@]}"; do printf '  %-12s %s\n' "$name" "${commands[$name]}"; done
}

is_selected() {
  [[ -n $1 && " ${selected[*]} " == *" $1 "* ]]
}

# Sets `selected` and `parallel`.
parse_arguments() {
  selected=() parallel=false
  for argument; do
    case $argument in
      --parallel) parallel=true ;;
      --list) printf '%s\n' "${names[@]}" && exit ;;
      -h | --help) usage && exit ;;
      *)
        if [[ -z $argument || -z ${commands[$argument]-} ]]; then
          { echo "unknown job \"$argument\"" && usage; } >&2
          exit 2
        fi
        is_selected "$argument" || selected+=("$argument")
        ;;
    esac
  done
  ((${#selected[@]})) || selected=("${names[@]}")
}

install_packages() {
  local missing=()
  for name in "${selected[@]}"; do
    for package in ${packages[$name]}; do
      [[ $(dpkg-query -W -f '${db:Status-Status}' "$package" 2>/dev/null) == installed ]] || missing+=("$package")
    done
  done
  ((${#missing[@]})) || return 0
  apt-get update
  DEBIAN_FRONTEND=noninteractive apt-get install -y "${missing[@]}"
}

# Holds a lock, so that several runs can start in one checkout. Only a complete run replaces a valid node_modules.
set_up() (
  flock 9
  install_packages
  # The command keeps its compiled code there, if the folder exists. Tests start it thousands of times.
  mkdir -p "${XDG_CACHE_HOME:-$HOME/.cache}"
  if ((${#selected[@]} == ${#names[@]})) || ! npm ls --depth=0 &>/dev/null; then npm ci; fi
  node scripts/build-if-changed.js
) 9<.ci/jobs.sh

# report NAME RESULT START: prints a line of the summary.
report() {
  local seconds=$((SECONDS - $3))
  printf '%-12s %-6s %3d min %02d s\n' "$1" "$2" $((seconds / 60)) $((seconds % 60))
}

# Prints the IDs of a job's processes. A process group would miss the detached ones, so it takes those that
# inherited the job's variable, and their descendants, which may have been given another environment.
processes_of() {
  local found
  found=$(grep -lsxzF "METASTORE_CI_JOB=$results/$1" /proc/[0-9]*/environ | cut -d / -f 3) || true
  while [[ -n $found ]]; do
    echo "$found"
    found=$(grep -lsxE "PPid:\s(${found//$'\n'/|})" /proc/[0-9]*/status | cut -d / -f 3) || true
  done | sort -un
}

# stop_job NAME REASON
stop_job() {
  local pids pid
  mapfile -t pids < <(processes_of "$1")
  {
    echo "=== Stopping $1, which $2. Its processes:"
    for pid in "${pids[@]}"; do echo "$pid $(tr '\0\n' '  ' <"/proc/$pid/cmdline" | cut -c 1-200)"; done 2>/dev/null
  } | tee "$results/$1.hung"
  # SIGTERM lets Vitest name its unfinished files, and the tests delete their temporary folders.
  kill -TERM "${pids[@]}" 2>/dev/null || true
  for _ in {1..50}; do
    kill -0 "${pids[@]}" 2>/dev/null || break
    sleep 0.1
  done
  mapfile -t -O "${#pids[@]}" pids < <(processes_of "$1")
  kill -KILL "${pids[@]}" 2>/dev/null || true
}

# Returns when the job has exited, or has been stopped because it hangs.
watch_job() {
  local start=$SECONDS last_output=$SECONDS size previous_size=0
  while sleep 0.5 && [[ ! -e $results/$1.exited ]]; do
    size=$(stat -c %s "$results/$1.output")
    ((size == previous_size)) || last_output=$SECONDS previous_size=$size
    # A background job may get almost no CPU time, so it may be silent, and its time counts only once the others have finished.
    if [[ -n ${in_background[$1]-} ]]; then
      last_output=$SECONDS
      [[ ! -e $results/.foreground ]] || start=$SECONDS
    fi
    if ((SECONDS - last_output > max_silent_seconds)); then
      stop_job "$1" "has printed nothing for $max_silent_seconds s"
      return
    elif ((SECONDS - start > max_job_seconds)); then
      stop_job "$1" "has run for $max_job_seconds s"
      return
    fi
  done
}

run_job() {
  local start=$SECONDS result=ok niceness=0
  [[ -z ${in_background[$1]-} ]] || niceness=10
  echo "=== $1: ${commands[$1]}"
  touch "$results/$1.output"
  watch_job "$1" &
  local watcher=$!
  # A pipeline would wait for any process that the job leaves behind. `tee` is no child of the job, so it outlives a stop.
  exec 8> >(tee "$results/$1.output")
  METASTORE_CI_JOB=$results/$1 nice -n "$niceness" bash -euo pipefail -c "${commands[$1]}" </dev/null >&8 2>&8 8>&- || result=FAILED
  exec 8>&-
  touch "$results/$1.exited"
  wait "$watcher" || true
  [[ ! -e $results/$1.hung ]] || result=HUNG
  report "$1" "$result" "$start" | tee "$results/$1" | sed 's/^/=== /'
  [[ $result != ok ]] || touch "$results/$1.passed"
}

# Each job gets a process group, so that an interrupted run can stop everything that it started.
start_job() {
  set -m
  run_job "$1" &
  set +m
}

clean_up() {
  for group in $(jobs -pr); do kill -- "-$group" 2>/dev/null || true; done
  rm -rf "$results"
}

print_settings() {
  echo "seed $METASTORE_TEST_SEED, gRPC host $METASTORE_TEST_HOST, $METASTORE_TEST_IO_THREADS I/O threads"
}

has_passed() {
  [[ -e $results/$1.passed ]]
}

# run_stage JOB...
run_stage() {
  # Jobs that overlap print their output at the end, so that it is not interleaved.
  local overlapping=() serial=() foreground=()
  local -A beside=()
  touch "$results/.foreground"
  for name; do
    if (($# > 1)) && [[ $parallel == true || -n ${in_background[$name]-} ]]; then
      overlapping+=("$name")
      start_job "$name" &>"$results/$name.log"
      [[ -n ${in_background[$name]-} ]] || foreground+=($!)
    elif is_selected "${partners[$name]-}"; then
      overlapping+=("$name")
      beside[${partners[$name]}]=$name
    else
      serial+=("$name")
    fi
  done
  for name in "${serial[@]}"; do
    # It runs in the foreground if it is the only job.
    [[ -z ${in_background[$name]-} ]] || rm "$results/.foreground"
    start_job "$name"
    local started=($!) partner=${beside[$name]-}
    if [[ -n $partner ]]; then
      start_job "$partner" &>"$results/$partner.log"
      started+=($!)
    fi
    wait "${started[@]}" || true
  done
  ((${#foreground[@]} == 0)) || wait "${foreground[@]}" || true
  rm -f "$results/.foreground"
  wait
  for name in "${overlapping[@]}"; do cat "$results/$name.log"; done
}

run_jobs() {
  parse_arguments "$@"
  print_settings
  set_up
  results=$(mktemp -d)
  trap clean_up EXIT
  report setup ok 0 >"$results/.setup"

  local gate=() others=() status=0
  for name in "${selected[@]}"; do
    if [[ -n ${in_gate[$name]-} ]]; then gate+=("$name"); else others+=("$name"); fi
  done
  run_stage "${gate[@]}"
  for name in "${gate[@]}"; do has_passed "$name" || status=1; done
  if ((status == 0)); then
    run_stage "${others[@]}"
  else
    for name in "${others[@]}"; do printf '%-12s not run\n' "$name" >"$results/$name"; done
  fi

  # CI services often keep only the end of a long log.
  for name in "${selected[@]}"; do
    if has_passed "$name" || [[ ! -e $results/$name.output ]]; then continue; fi
    echo "=== End of the output of $name, which failed"
    tail -n 80 "$results/$name.output" | cut -c 1-240
    [[ ! -e $results/$name.hung ]] || cat "$results/$name.hung"
  done

  echo '=== Summary'
  print_settings
  cat "$results/.setup"
  for name in "${selected[@]}"; do
    cat "$results/$name" 2>/dev/null || echo "$name was killed"
    has_passed "$name" || status=1
  done
  report total "$( ((status == 0)) && echo ok || echo FAILED)" 0
  return $status
}

# Keeps the output of the steps of ./Tests/run, which sources this file, in logs. Shows their progress and failures.
# shellcheck shell=bash

progress_seconds=60
logs_kept=10
# Whether to print all output as well.
is_verbose=0
# The number of lines that the run may still print about failures.
failure_lines_left=60

# open_logs FOLDER: makes this run's folder of logs in FOLDER, and removes the oldest ones.
open_logs() {
    mkdir -p "$1"
    logs="$(mktemp -d "$1/$(date -u +%Y%m%d-%H%M%S)-XXX")"
    printf '%s\0' "$1"/* | head -z -n "-$logs_kept" | xargs -0 rm -rf
    echo "The whole output goes to ${logs#"$PWD"/}"
}

log_file() { echo "$logs/${1// /-}.log"; }

# show_progress NAME: prints the last line of that log at intervals, until standard input ends.
show_progress() {
    local started=$SECONDS
    while read -r -t "$progress_seconds"; (($? > 128)); do
        printf '      %d min: %.100s\n' $(((SECONDS - started) / 60)) \
            "$(tail -n 50 "$(log_file "$1")" | awk '/%\]/ { counted = $0 } NF { last = $0 } END { print counted ? counted : last }')"
    done
}

# with_progress NAME COMMAND...: shows the progress of that log while the command runs, and returns its status.
with_progress() {
    local status=0 pipe
    exec {pipe}> >(show_progress "$1")
    "${@:2}" {pipe}>&- || status=$?
    exec {pipe}>&-
    return "$status"
}

write_log() { "${@:2}" >"$(log_file "$1")" 2>&1; }

# logged NAME COMMAND...: runs the command with its output in that log, and returns its status.
logged() {
    if ((is_verbose)); then
        "${@:2}" 2>&1 | tee --ignore-interrupts "$(log_file "$1")"
    else
        with_progress "$1" write_log "$@"
    fi
}

# failure_details FILE: pytest's tracebacks, the errors of Swift's compiler or tests, or else the log's end.
failure_details() {
    sed -En '/^=+ (ERRORS|FAILURES) =+$/,/^-+ generated xml/p' "$1" | grep -a . \
        || grep -aE -A 3 '\.swift:[0-9:]+ (Fatal )?error: |recorded an issue|Program crashed' "$1" \
        || tail -n 40 "$1"
}

# show_failure NAME: prints why the step with that log failed.
show_failure() {
    local file lines
    file="$(log_file "$1")"
    [[ -s "$file" ]] || return 0
    mapfile -t lines < <(failure_details "$file")
    lines=("${lines[@]:0:failure_lines_left}")
    failure_lines_left=$((failure_lines_left - ${#lines[@]}))
    printf '    %.400s\n' "${lines[@]}" "See ${file#"$PWD"/}"
}

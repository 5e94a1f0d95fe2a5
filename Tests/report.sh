# Counts the results of ./Tests/run, which sources this file, and prints its summary.
# shellcheck shell=bash

# count NAME STATUS PASSED FAILED SKIPPED: records a test runner's results. A runner that exited with an error but no
# failed test, or that found no tests, counts as one failure.
count() {
    local name="$1" status="$2" passed="$3" failed="$4" skipped="$5"
    if ((failed == 0 && (status != 0 || passed + skipped == 0))); then
        echo "$name ended with status $status" >>"$scratch/failures"
        failed=1
    fi
    echo "$passed $failed $skipped" >>"$scratch/counts"
    echo "$name: $passed passed, $failed failed, $skipped skipped"
    ((failed == 0)) || show_failure "$name"
}

# count_report NAME STATUS swift|pytest FILE: records the results in a test report file.
count_report() {
    local numbers strict=()
    ((!is_all)) || strict=(--strict)
    numbers="$(python3 -I "$root/Tests/Clients/support/tally.py" "$3" "$4" "$scratch" "${strict[@]}")" || numbers="0 0 0"
    # shellcheck disable=SC2086 # three numbers
    count "$1" "$2" $numbers
}

# count_command NAME COMMAND...: runs the command as one test.
count_command() {
    local status=0
    logged "$@" || status=$?
    count "$1" "$status" "$((status == 0))" 0 0
}

# Prints the total busy time of all CPUs, in seconds.
busy_seconds() {
    awk -v ticks="$(getconf CLK_TCK)" '$1 == "cpu" { printf "%.1f", ($2 + $3 + $4 + $7 + $8) / ticks }' /proc/stat
}

# step "PART..." TITLE COMMAND...: runs and times the command if any of these parts is selected.
steps=0
step() {
    # shellcheck disable=SC2086 # several words
    is_chosen $1 || return 0
    begin "$((++steps))" "$2"
    local busy_before
    busy_before="$(busy_seconds)"
    "${@:3}"
    printf '%s\t%s\t%s\t%s\n' "$(seconds_since "$step_started")" "$busy_before" "$(busy_seconds)" "$2" >>"$scratch/minutes"
    end "done"
}

# Prints the time per step. Background work counts toward the busy cores of the steps that run alongside it; its own
# step shows only the time spent waiting for it.
show_minutes() {
    awk -F '\t' -v cores="$(nproc)" '
        function row(seconds, busy, title) { printf "%7.1f  %11.1f  %s\n", seconds / 60, busy / seconds, title }
        BEGIN { print "minutes   busy cores  step" }
        { seconds += $1; busy += $3 - $2 }
        $1 >= 3 { row($1, $3 - $2, $4) }
        END { if (seconds) row(seconds, busy, "in all, on " cores " cores") }' "$scratch/minutes"
}

# show_list skips|failures: prints the start of that list, and keeps all of it with the logs.
show_list() {
    local lines_max=30
    cp "$scratch/$1" "$logs"
    sed -n "1,${lines_max}s/^/    /p" "$logs/$1"
    (($(wc -l <"$logs/$1") <= lines_max)) || echo "    The rest is in ${logs#"$root"/}/$1"
}

# Prints the summary, including skipped and failed tests, and exits.
conclude() {
    local passed failed skipped
    touch "$scratch/counts"
    read -r passed failed skipped < <(awk '{ a += $1; b += $2; c += $3 } END { print a + 0, b + 0, c + 0 }' "$scratch/counts")
    show_minutes
    ((skipped == 0)) || { echo "$skipped skipped:" && show_list skips; }
    ((failed == 0)) || { echo "failed:" && show_list failures; }
    [[ -z "$slice" ]] || echo "To repeat the slow tests of this run: ./Tests/run --slice $slice"
    ((passed + failed > 0)) || echo "No test ran."
    echo "$passed passed, $failed failed"
    exit $((failed > 0 || passed == 0))
}

# Counting: every program that tests ends its output with a line 'N passed, N failed'.
# Sourced by .ci/run, tools/test and tools/lib/part.
# shellcheck shell=bash

PASSED=0
FAILED=0

# add_counts NAME LOG STATUS: adds the last such line of LOG to PASSED and FAILED. A program without one, or one
# that fails without saying so, is a failure. Status 77 says that all its tests were skipped, which tools/test lists.
add_counts() {
    local name=$1 log=$2 status=$3 line
    line=$(grep -E '^[0-9]+ passed, [0-9]+ failed$' "$log" | tail -1 || true)
    if [ -z "$line" ]; then
        say "$name ended with status $status and without counts"
        line="0 passed, 1 failed"
    elif [ "$status" -eq 77 ] && [ "$line" = "0 passed, 0 failed" ]; then
        return
    elif [ "$status" -ne 0 ] && [[ $line == *", 0 failed" ]]; then
        say "$name ended with status $status though nothing failed"
        line="${line%%,*}, 1 failed"
    fi
    PASSED=$((PASSED + ${line%% *}))
    line=${line#*, }
    FAILED=$((FAILED + ${line%% *}))
}

# counted PROGRAM ARG...: runs a program, shows its output, adds its counts. In a slice this and `checked` are steps (slices.sh).
counted() {
    [ -z "${STEPS:-}" ] || { step counted "$@"; return; }
    local log status=0
    log=$(mktemp "$BUILD/counted.XXXXXX")
    "$@" 2>&1 | tee "$log" || status=$?
    add_counts "$(basename "$1")" "$log" "$status"
    rm -f "$log"
}

# checked PROGRAM ARG...: a program that checks one thing and says so by its exit status alone.
checked() {
    [ -z "${STEPS:-}" ] || { step checked "$@"; return; }
    if "$@"; then
        PASSED=$((PASSED + 1))
    else
        say "FAIL  $*"
        FAILED=$((FAILED + 1))
    fi
}

print_counts() { echo "$PASSED passed, $FAILED failed"; }

# repeat_failures LOG...: once more what failed, because often the end of the output is all that is kept.
repeat_failures() {
    local log
    for log; do
        grep -aE -m 4 -A 3 '^(FAIL|not ok [0-9]+ -|SUMMARY: )' "$log" | cut -c 1-200 | sed "s/^/$(basename "$log" .log): /" >&2 || true
    done
}

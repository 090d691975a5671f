# Runs the long form in slices (tools/test --minutes, --failed). Sourced by tools/test and tools/lib/part.
#
# A *step* is one command of `counted` or `checked`. A part walks through its steps in every slice, and runs those without a result.
# A step that has begun may end after the time limit, so no step is too long to ever finish. One that is interrupted leaves no result.
#
#   build/slices/last                    DATE and CODE of the latest slice
#   build/slices/DATE/failed/PART/ID     the step failed when it last ran, on whatever code
#   build/slices/DATE/CODE/PART/ID       its result: passed, failed, the command. ID.log is its output, ID.before that of an earlier failure
#   build/slices/DATE/CODE/PART/complete every step has a result. It holds what the part printed outside its steps
# shellcheck shell=bash

SLICES=$BUILD/slices
STEPS=         # the part's directory, while it runs in a slice
OUT_OF_TIME=75 # the status with which a part stops

sliced() { [ -n "$STEPS" ]; }

# The commit, and a hash of what is not committed.
code_id() {
    local commit changes
    commit=$(git rev-parse --short=12 HEAD) || die "slices need a git checkout, to know which code a result belongs to"
    changes=$({ git diff --binary HEAD; git ls-files -oz --exclude-standard | xargs -0r sha1sum; } | sha1sum)
    echo "$commit-${changes:0:8}"
}

# begin_slice MINUTES ONLY_FAILED: exports what the parts need. The seeds keep their date until other code begins a new run.
begin_slice() {
    local code day='' last_code=''
    code=$(code_id)
    [ ! -e "$SLICES/last" ] || read -r day last_code <"$SLICES/last"
    [[ $2 == 0 || -n $day ]] || die "--failed repeats what failed in a run with --minutes, and there was none"
    [[ $2 == 1 || $code == "$last_code" ]] || day=$(date -u +%Y%m%d)
    export SLUICE_TEST_DATE=${SLUICE_TEST_DATE:-$day}
    export SLUICE_SLICE="$code $2 $(($(date +%s) + 60 * $1))"
    mkdir -p "$SLICES"
    echo "$SLUICE_TEST_DATE $code" >"$SLICES/last"
    say "== a slice with the seeds of $SLUICE_TEST_DATE; its results are kept in build/slices/$SLUICE_TEST_DATE/$code"
}

past_deadline() { (($(date +%s) >= DEADLINE)); }
# A part that has begun runs at least one step, however long it had to build first.
time_is_up() { [ -e "$STEPS/slice/ran" ] && past_deadline; }
has_results() { compgen -G "$STEPS/*.log" >/dev/null; }

# step counted|checked PROGRAM ARG...
step() {
    local name id
    name=$(sed -E 's/ --jobs [0-9]+//g' <<<"${*:2}")
    name=${name//"$ROOT/"/}
    id=$(sha1sum <<<"$name" | cut -c 1-16)
    mkdir "$STEPS/slice/$id" 2>/dev/null || return 0 # another worker has it
    if ((ONLY_FAILED)) && [ -e "$FAILURES/$id" ] && ! time_is_up; then
        run_step "$id" "$name" "$@"
    elif [ -e "$STEPS/$id" ]; then
        return 0
    elif ((ONLY_FAILED)) || time_is_up; then
        echo "$name" >>"$STEPS/slice/left"
    else
        run_step "$id" "$name" "$@"
    fi
}

# counts_of LOG counted|checked PROGRAM ARG...
counts_of() {
    local STEPS='' PASSED=0 FAILED=0
    "${@:2}" </dev/null &>"$1"
    echo "$PASSED $FAILED"
}

# run_step ID NAME counted|checked PROGRAM ARG...
run_step() {
    local at=$STEPS/$1 counts
    touch "$STEPS/slice/ran"
    counts=$(counts_of "$at.new" "${@:3}")
    [ "$(code_id)" = "$CODE" ] || die "the code has changed during this slice, so the result of '$2' is dropped"
    if [[ $counts == *" 0" ]]; then
        [[ ! -e $at || $(cut -d' ' -f2 "$at") == 0 ]] || cp "$at.log" "$at.before"
    else
        echo "$2" >"$FAILURES/$1"
    fi
    mv "$at.new" "$at.log"
    echo "$counts $2" >"$at.new"
    mv "$at.new" "$at"
    [[ $counts != *" 0" ]] || rm -f "$FAILURES/$1"
    say "-- ${counts% *} passed and ${counts#* } failed in: $2"
}

# in_pieces OPTION 'VALUE...' PROGRAM ARG...: a step for each of the lines VALUE. They share the program's --jobs, and the ports.
in_pieces() {
    local n=1 low high
    [[ ! " ${*:3} " =~ \ --jobs\ ([0-9]+)\  ]] || n=${BASH_REMATCH[1]}
    IFS=- read -r low high <<<"${SLUICE_TEST_PORTS:-19200-19999}"
    workers "$n" $(((high - low + 1) / n)) "$low" "$@"
}

# workers N PORTS FIRST_PORT OPTION 'VALUE...' PROGRAM ARG...
# A pipeline, because commands that are started with & ignore SIGINT: tests send it, and so does Ctrl-C.
workers() {
    (($1 > 0)) || return 0
    local value values one=()
    mapfile -t values <<<"$5"
    [[ " ${*:6} " != *" --jobs "* ]] || one=(--jobs 1)
    workers $(($1 - 1)) "$2" $(($3 + $2)) "${@:4}" | for value in "${values[@]}"; do
        SLUICE_TEST_PORTS=$3-$(($3 + $2 - 1)) counted "${@:6}" "${one[@]}" "$4" "$value"
    done
}

# by_case PROGRAM ARG...: as `counted`. In a slice, each case that the program's --list names is a step, which runs it with --only.
by_case() {
    local listed status=0
    sliced || { counted "$@"; return; }
    listed=$("$@" --list </dev/null 2>&1) || status=$?
    ((status == 0 || status == 77)) || die "$* --list has failed: $listed"
    listed=$(sed -n 's/^case  //p' <<<"$listed")
    if [ -n "$listed" ]; then in_pieces --only "$listed" "$@"; else counted "$@"; fi # which says why it is skipped
}

# by_seed FIRST LAST PROGRAM ARG...: the same for the program's --seeds.
by_seed() {
    if sliced; then in_pieces --seeds "$(seq "$1" "$2")" "${@:3}"; else counted "${@:3}" --seeds "$1..$2"; fi
}

# Reports the results of all slices, and adds them to the counts.
sum_steps() {
    local log passed failed name
    for log in "$STEPS"/*.log; do
        [ -e "${log%.log}" ] || continue
        read -r passed failed name <"${log%.log}"
        PASSED=$((PASSED + passed)) FAILED=$((FAILED + failed))
        grep -a '^skip  ' "$log" || true
        if ((failed)); then
            echo "FAIL  $name: see ${log#"$ROOT/"}"
        elif [ -e "${log%.log}.before" ]; then
            echo "flaky  $name: it had failed on the same code, see ${log%.log}.before"
        fi
    done
}

# walk_part NAME: runs the steps that are due. Prints a line that begins with 'left  ' unless all have a result then.
walk_part() {
    local status left=$STEPS/slice/left
    set +e
    (
        set -e
        "part_$1"
    ) | tee "$STEPS/slice/output"
    status=${PIPESTATUS[0]}
    set -e
    if [ -e "$left" ]; then
        echo "left  $( ((status == 0)) || echo "at least ")$(grep -c . "$left") steps, listed in ${left#"$ROOT/"}"
    elif ((status)); then
        echo "left  its later steps"
    else
        mv "$STEPS/slice/output" "$STEPS/complete"
    fi
    ((status == 0 || status == OUT_OF_TIME)) || {
        echo "FAIL  $1 ended with status $status, outside of a step"
        FAILED=$((FAILED + 1))
    }
}

# slice_of_part NAME
slice_of_part() {
    read -r CODE ONLY_FAILED DEADLINE <<<"$SLUICE_SLICE"
    unset SLUICE_SLICE # some tests run tools/test
    STEPS=$SLICES/$SLUICE_TEST_DATE/$CODE/$1 FAILURES=$SLICES/$SLUICE_TEST_DATE/failed/$1
    local has_work=0
    if ((ONLY_FAILED)); then
        ! compgen -G "$FAILURES/*" >/dev/null || has_work=1
    else
        [ -e "$STEPS/complete" ] || has_work=1
    fi
    if ((has_work)) && ! past_deadline; then
        rm -rf "$STEPS/slice"
        mkdir -p "$STEPS/slice" "$FAILURES"
        walk_part "$1"
    elif [ -e "$STEPS/complete" ]; then
        cat "$STEPS/complete"
    else
        echo "left  $(has_results && echo "its later steps" || echo "all of it")"
    fi
    sum_steps
}

# The parts of tools/test, each a function that runs programs through `counted`, or `by_case` if they have --list and --only.
# SLUICE_LONG is 1 for the long form. Sourced by tools/test and tools/lib/part.
# shellcheck shell=bash

# shellcheck source=tools/lib/foreign.sh
source "$ROOT/tools/lib/foreign.sh"
# shellcheck source=tools/lib/slices.sh
source "$ROOT/tools/lib/slices.sh"

# Those of tools/test without arguments. They use the build of tools/run, and need few packages and no root.
BASIC=(basic-unit basic-sim basic-clients basic-kill9 basic-cluster)
# In the order in which they run: the cheap ones first. This array is the list; a part that is not in it is not run.
# shellcheck disable=SC2034
PARTS=("${BASIC[@]}" lint unit micro proto tsan fuzz sim machine clients hostile kill9 cluster chaos crowd interop noring containers helm
    kafka-tests packages systems toolchains arm64 coverage timed bare)
# Those that run only with --long or when named: they take long, or install heavy tools.
# shellcheck disable=SC2034
LONG_ONLY=(helm toolchains arm64 coverage timed bare)
# Those that need the whole machine. They run last, one after the other.
# shellcheck disable=SC2034
ALONE=(timed bare)
# Those of --quick.
# shellcheck disable=SC2034
QUICK=(lint unit)
# Those that talk to brokers, and so wait much of the time, by lane.
# shellcheck disable=SC2034
TALKING=("basic-clients basic-kill9 clients" "hostile kill9 interop noring kafka-tests" "basic-cluster cluster chaos"
    "machine crowd containers helm packages")
# The others compute, in two lanes, because the lint and the canaries mostly use one core. These have the second, and open no port.
# shellcheck disable=SC2034
PORTLESS="basic-sim lint sim"
COMPUTING_NICENESS=10
LONG_CLUSTER_JOBS=3 # its cases wait most of the time

# The package groups (packages.sh) that each part needs besides `build` and `scripts`. All are installed before any part starts:
# a build that is configured while another part installs would lack what comes later.
declare -A NEEDS=(
    [basic-unit]="cmocka" [basic-sim]="" [basic-clients]="kcat" [basic-kill9]="" [basic-cluster]="kcat"
    [lint]="lint clang-14 test faults rdkafka" [unit]="test" [micro]="micro" [tsan]="test tsan clients" [fuzz]="test fuzz" [proto]="clients"
    [sim]="test" [coverage]="test" [machine]="clients kcat node"
    [clients]="test clients kcat protoc node addons browser zookeeper kerberos faketime network"
    [hostile]="test clients" [kill9]="test clients kcat" [cluster]="test clients kcat node addons browser zookeeper faketime"
    [chaos]="test clients kcat" [crowd]="clients" [noring]="test clients kcat protoc node addons browser zookeeper kerberos"
    [interop]="clients kcat node" [containers]="clients kcat node" [helm]="clients kcat node" [packages]="deb rpm clients kcat node"
    [systems]="" [toolchains]="clients" [arm64]="deb rpm clients kcat" [timed]="clients kcat node" [bare]="kcat"
    [kafka-tests]=""
)
# Those of tests that only root can run. Other users see these tests listed as skipped.
declare -A NEEDS_AS_ROOT=(
    [clients]="volume" [kill9]="disks btrfs faults" [cluster]="disks network faults" [chaos]="disks network faults"
    [containers]="containers" [packages]="packages containers" [bare]="packages"
    [helm]="containers" [arm64]="cross guest containers" [timed]="disks" [kafka-tests]="kafka"
)
# A part runs without these groups. Its tests that need one skip themselves (`require` in tests/clients/lib/results.py).
DISPENSABLE="addons browser btrfs faketime kerberos protoc volume zookeeper"
# These parts make or use Debian's packages.
DEBIAN_ONLY="containers helm packages arm64 bare"

fits_system() { [[ " $DEBIAN_ONLY " != *" $1 "* ]] || is_debian; }
groups_of() {
    echo scripts "${NEEDS[$1]}"
    [ "$(id -u)" != 0 ] || echo "${NEEDS_AS_ROOT[$1]:-}"
}

# announce_part PART: lets `require` notice a package that is there only by chance. Those for root count for every user, because a test
# may name its packages before it finds that it cannot run.
announce_part() {
    # shellcheck disable=SC2046,SC2086
    SLUICE_TEST_PART_PACKAGES=$(packages_of build $(groups_of "$1") ${NEEDS_AS_ROOT[$1]:-} | cut -d' ' -f1 | sort -u | tr '\n' ' ')
    export SLUICE_TEST_PART=$1 SLUICE_TEST_PART_PACKAGES
}

# obstacle PART: prints why it cannot run, if so. Call it after `obtain`.
obstacle() {
    local group groups=() packages absent
    fits_system "$1" || { echo "it needs Debian"; return; }
    for group in $(groups_of "$1"); do
        [[ " $DISPENSABLE " == *" $group "* ]] || groups+=("$group")
    done
    mapfile -t packages < <(packages_of "${groups[@]}" | cut -d' ' -f1 | sort -u)
    absent=$(required "${packages[@]}")
    [ -z "$absent" ] || echo "this system lacks ${absent#, }"
}

# prefer NAME PROGRAM: from now on NAME runs PROGRAM.
prefer() {
    mkdir -p "$BUILD/preferred/$1"
    printf '#!/bin/bash\nexec %q "$@"\n' "$2" >"$BUILD/preferred/$1/$1"
    chmod +x "$BUILD/preferred/$1/$1"
    PATH=$BUILD/preferred/$1:$PATH
}

# Some systems install what the tests need beside an older default, or under another name.
prefer_tests_tools() {
    local python
    if python=$(tests_python) && [ "$python" != python3 ]; then prefer python3 "$python"; fi
    if ! have chromium && chromium_program; then prefer chromium chromium-browser; fi
    if have javac && ! version 17 java --version >/dev/null; then PATH=$(dirname "$(readlink -f "$(command -v javac)")"):$PATH; fi
}

# install_for PART...: installs what the system offers. OBSTACLES then says why a part cannot run, and SLUICE_TEST_LACKS tells the tests
# which packages they must do without.
declare -A OBSTACLES=()
install_for() {
    local part groups
    groups=$(for part in "$@"; do ! fits_system "$part" || groups_of "$part"; done | tr ' ' '\n' | sort -u)
    # shellcheck disable=SC2086
    obtain build $groups
    export SLUICE_TEST_LACKS="${!LACKING[*]}"
    for part in "$@"; do OBSTACLES[$part]=$(obstacle "$part"); done
    [ -z "$SLUICE_TEST_LACKS" ] || need build
    prefer_tests_tools
    [[ " $* " != *" lint "* || -n ${OBSTACLES[lint]} ]] || { need_ruff; need_clang_14; }
}

# has PACKAGE TEST: false, with a line that lists the test as skipped, if the system lacks the package.
has() {
    [[ " ${SLUICE_TEST_LACKS:-} " == *" $1 "* ]] || return 0
    echo "skip  $2: this system lacks $1"
    return 1
}

long() { [ "${SLUICE_LONG:-0}" = 1 ]; }
seeds_date() { echo "${SLUICE_TEST_DATE:-$(date -u +%Y%m%d)}"; }

# programs PRESET: builds sluiced and sluice, once in a run. Later calls must not wait for the build directory, which a part with a low
# priority can hold for minutes.
programs() {
    local built=$BUILD/results/$1.built
    (
        flock 8
        [ -e "$built" ] || build "$1" sluiced sluice 8>&-
        touch "$built"
    ) 8>"$BUILD/.lock-programs-$1"
}

# The sanitized programs, then the unit tests at the priority of their lane.
sanitized_programs() {
    programs asan
    renice -n "$COMPUTING_NICENESS" -p "$BASHPID" &>/dev/null || true
    build asan nouring unit-tests
}

# The modules that records pass through on their way to the disk, as they are optimised. The part `unit` has all, with sanitizers.
part_basic-unit() {
    local modules=(base io batch log shard raft proto) patterns
    patterns=("${modules[@]/#/unit_}")
    build release "${modules[@]/#/unit-}"
    has liburing-dev 'unit_io_test_uring_*' || true
    long || export SLUICE_SEEDS=1
    counted tools/lib/units.py --jobs "$JOBS" "$BUILD/bin" "${patterns[@]/%/_*}"
}

part_basic-sim() {
    build release sluice-sim
    seeds "$BUILD/sluice-sim" 0 1
}

part_basic-clients() {
    programs release
    counted tests/clients/basic "$BUILD" --only clients
}

part_basic-kill9() {
    programs release
    counted tests/clients/kill9 "$BUILD" --rounds 5 --seed "$KILL9_SEED"
}

part_basic-cluster() {
    programs release
    counted tests/clients/basic "$BUILD" --only cluster
}

part_lint() {
    local changed=(--changed)
    long && changed=()
    programs release
    counted tools/lint/lint --sluice "$BUILD/sluice" "${changed[@]}"
    counted tests/lint/run
    checked tests/lint/protocol_md
    checked tests/lint/perf_table
    checked tests/clients/compatibility --check
    ! long || counted tests/lint/optional_libraries
}

part_unit() {
    build asan unit-tests
    has liburing-dev 'unit_io_test_uring_*' || true
    has libprotoc-dev 'unit_schema_*' || true
    long || export SLUICE_SEEDS=1
    export ASAN_OPTIONS=detect_leaks=1:strict_string_checks=1 UBSAN_OPTIONS=print_stacktrace=1
    by_case tools/lib/units.py --jobs "$JOBS" "$BUILD/asan/bin" 'unit_*'
    checked tests/unit/proto/test_kpdef.py
}

# Every micro-benchmark runs, briefly. Their figures are not judged.
part_micro() {
    build release sluice-micro
    counted tools/lib/micro.py "$BUILD/sluice-micro"
}

# The rooms where threads meet: rings, pools, metrics, reactors. The sample leaves out the programs that start none.
part_tsan() {
    local programs=(unit_base_test_{log,metrics,pool_ahead,prefault,slow,spsc} unit_io_test_contract_{bell,file,sock}
        unit_io_test_{fiber,make,offload,reactor_threads,threads} unit_bucket_test_workers) targets
    ! has liburing-dev unit_io_test_uring_probe || programs+=(unit_io_test_uring_probe)
    targets=("${programs[@]}")
    long && programs=('unit_*') targets=(unit-base unit-io unit-bucket)
    build tsan "${targets[@]}"
    export TSAN_OPTIONS=halt_on_error=1:second_deadlock_stack=1
    by_case tools/lib/units.py --jobs "$JOBS" "$BUILD/tsan/bin" "${programs[@]}"
    long || return 0
    programs tsan
    # A system that asks for P-384 makes each handshake take a fifth of a second under this sanitizer.
    OPENSSL_CONF=/dev/null counted tests/clients/crowd "$BUILD/tsan" --deps "$BUILD" --only 'threads*'
}

# The storage engine in a simulated world: fixed seeds, the same seeds twice, and every rule broken once. The sample is the first
# quarter of each kind's fixed seeds. The long form runs all of them, and then fresh ones, also with sanitizers.
# Those are new on each day, or those of SLUICE_TEST_DATE=YYYYMMDD. The date also salts the canaries, which must not depend on any draw.
# On the new seeds, a tenth may miss a bound on speed (tests/sim/speed.h).
part_sim() {
    local story
    build release sluice-sim
    if long; then
        local base=$(($(seeds_date) * 100000))
        say "simulator seeds of SLUICE_TEST_DATE=$(seeds_date)"
        fresh_seeds "$BUILD/sluice-sim" $((base + 1)) 1
        seeds "$BUILD/sluice-sim" 0 24
        canaries --salt "$(seeds_date)"
        checked "$BUILD/sluice-sim" --latency --set latency-fault=9 --seeds 1..1000 --jobs "$JOBS" # enough to judge a rate of 1 %
        checked "$BUILD/sluice-sim" --progress more-reactors --seeds 1..5 --jobs "$JOBS"
        build asan sluice-sim
        fresh_seeds "$BUILD/asan/sluice-sim" $((base + 50001)) 6
    else
        # With --rest, basic-sim has played the first 24th. Each canary plays one more seed of its story, and every plot is played there.
        seeds "$BUILD/sluice-sim" "${SLUICE_REST:-0}" 6
        build asan sluice-sim
        for story in --follower --broker --cluster; do checked "$BUILD/asan/sluice-sim" "$story" --seeds 1..2; done
    fi
    checked "$BUILD/sluice-sim" --seeds 1..20 --replay-check --jobs "$JOBS"
    canaries
}

canaries() {
    local tenth
    sliced || { checked "$BUILD/sluice-sim" --canaries "$@"; return; }
    for tenth in {1..10}; do checked "$BUILD/sluice-sim" --canaries "$@" --tenth "$tenth"; done
}

# seeds PROGRAM FROM TO: of each kind of story the fixed seeds between so many 24ths of their number, rounded up.
seeds() {
    local count kind first last
    while read -r count _ kind; do
        first=$(((count * $2 + 23) / 24 + 1)) last=$(((count * $3 + 23) / 24))
        # shellcheck disable=SC2086
        ((first > last)) || checked "$1" $kind --seeds "$first..$last" --jobs "$JOBS"
    done <<<"$(kinds_of_story)"
}

# fresh_seeds PROGRAM FIRST DIVISOR: each kind of story from the seed FIRST on, for its seconds divided by DIVISOR.
fresh_seeds() {
    local seconds kind
    while read -r _ seconds kind; do
        # shellcheck disable=SC2086
        checked seeds_from "$2" "$1" $kind --seconds $((seconds / $3))
    done <<<"$(kinds_of_story)"
}

# seeds_from FIRST PROGRAM ARG...: after a failure it plays at least as many seeds again. A slower run could end before the failed one.
seeds_from() {
    local log count=''
    mkdir -p "$SLICES/$(seeds_date)/seeds"
    log=$SLICES/$(seeds_date)/seeds/$(sha1sum <<<"$*" | cut -c 1-16)
    [ ! -e "$log.failed" ] || count=$(sed -n 's/^seeds \([0-9]*\),.*/\1/p' "$log.failed")
    "${@:2}" --seeds "$1..$(($1 + ${count:-1} - 1))" --keep-going --jobs "$JOBS" | tee "$log" && return
    mv "$log" "$log.failed"
    return 1
}

# The number of fixed seeds, the seconds of CPU for fresh ones, and the options. The kinds that have found most faults get most time.
kinds_of_story() {
    cat <<END
300 60
150 60 --with keyed
45 48 --broker --with keyed
60 18 --with direct
24 18 --with faults
12 18 --follower --with direct
45 30 --broker
48 60 --set reuse-often=1
24 24 --follower --set reuse-often=1
24 60 --dirs --with keyed --set reuse-often=1,compacted=0
8 90 --cluster --set reuse-often=1
60 18 --groups
60 18 --quorum
60 360 --dirs
40 36 --txns
24 18 --shares
8 18 --shares --cluster
36 300 --plots
60 30 --follower
12 18 --with shortages
12 18 --broker --with shortages,keyed
12 18 --follower --with shortages
16 30 --cluster --with shortages
12 12 --saturated
12 12 --shapes
2 6 --shapes --set paced=1
1 6 --shapes --set paced=1,load-percent=48
4 12 --shapes --set new-load=1
4 6 --shapes --set beside=1
2 6 --shapes --set beside=2
4 6 --shapes --set beside=3
24 6 --shapes --set beside=4
8 6 --shapes --set beside=4,disk-kind=5,must-gain=1,value-bytes=60000,records-per-s=195,most-partitions=6
4 6 --shapes --set beside=4,disk-kind=5,must-gain=1,value-bytes=60000,records-per-s=163,stated-limits=1
4 6 --shapes --set beside=4,disk-kind=5,must-gain=1,value-bytes=60000,records-per-s=163,slows-down=1
24 150 --cluster
48 30 --latency
0 12 --latency --set latency-fault=0
24 12 --latency --set latency-fault=7,slow-ms=200,extra-nodes=0,partitions=1
24 12 --latency --set latency-fault=9
12 12 --latency --set latency-fault=13
12 12 --latency --set latency-fault=14
4 12 --latency --set latency-fault=15
12 12 --latency --set latency-fault=16
16 30 --maintenance
2 6 --maintenance --set raises-budget=1
1 6 --maintenance --set raises-budget=1,budget-ms=40,maintenance=2,reactors=1,disk-mb=20,load-percent=5 \
    --set old-partitions=8,old-batch-bytes=50000
12 120 --tier
12 180 --tier --txns
16 180 --tier --cluster
12 30 --mirror
12 36 --mirror --tier
8 18 --registry
END
}

# How many lines of the modules that keep records the simulator's default seeds reach.
part_coverage() {
    build coverage sluice-sim
    { sliced && has_results; } || find "$BUILD/coverage" -name '*.gcda' -delete
    seeds "$BUILD/coverage/sluice-sim" 0 6
    counted tools/lib/line_coverage.py "$BUILD/coverage" engine/log=80 engine/shard=80 engine/raft=80 engine/repl=80
}

# Compiling is most of what the sample costs: it compiles only the parsers (tools/cmake/fuzz_sample.cmake), and does not optimise them.
part_fuzz() {
    local seconds=1 runs=3000 preset=fuzz-sample
    long && seconds=100 runs=0 preset=fuzz
    long || programs asan
    build "$preset" fuzzers
    by_case tools/lib/fuzz.py --jobs "$JOBS" --seconds "$seconds" --runs "$runs" "$BUILD/$preset/bin" tests/fuzz "$BUILD/$preset/work"
}

part_proto() {
    long || export SLUICE_ROUNDS=5
    build release proto-roundtrip group-cases auth-check
    counted tests/clients/protocheck/run "$BUILD"
    counted tests/clients/groupcheck/run "$BUILD"
    build release sasl-check
    counted tests/clients/saslcheck/run "$BUILD" "$(long && echo 100000 || echo 20000)"
    counted tests/clients/authcheck/run "$BUILD" "$(long && echo 100000 || echo 20000)"
    has libprotoc-dev schemacheck || return 0
    build release sluice-decode schema-check schema-confined
    counted tests/clients/schemacheck/run "$BUILD" --count "$(long && echo 10000 || echo 600)"
}

# The broker as an ordinary user with little locked memory has it, and where the machine refuses it something.
part_machine() {
    programs release
    counted tests/clients/machine "$BUILD"
    local all=()
    long && all=(--long)
    by_case tests/clients/memory "$BUILD" "${all[@]}"
    by_case tests/clients/floods "$BUILD" "${all[@]}"
    counted tests/clients/overload "$BUILD" "${all[@]}"
    by_case tests/clients/paused "$BUILD" "${all[@]}"
    if long; then counted tests/clients/backlog "$BUILD"; fi
    counted tests/clients/open_files "$BUILD" "${all[@]}"
}

# Real clients against the sanitized broker. What the clients need is installed once, in build/.
part_clients() {
    local args=(--jobs 3) all=()
    long && args=(--long --jobs 2) all=(--long)
    tests/clients/setup "$BUILD" # while other parts compile
    programs release # for sluice-decode, which sanitized builds lack
    programs asan
    by_case tests/clients/run "$BUILD/asan" --deps "$BUILD" "${args[@]}"
    counted tests/clients/manual "$BUILD/asan" "$BUILD" "${all[@]}"
    by_case tests/clients/advice "$BUILD/asan" --deps "$BUILD" "${all[@]}"
}

# Clients that send what no client should.
part_hostile() {
    local count=16 sample=() seed=(--seed 1)
    long && count=500 seed=()
    programs asan
    counted tests/clients/hostile "$BUILD/asan" --deps "$BUILD" "${seed[@]}" --count "$count"
    long || sample=(--only "handshakes,mutate,serves-afterwards" --frames 150 --apis "0,1,3,29,30")
    counted tests/clients/hostile "$BUILD/asan" --deps "$BUILD" "${seed[@]}" --count "$((count / 8))" --tls "${sample[@]}"
}

# Its five rounds end the broker in every way: a kill, one during startup, one during shutdown, a kill, and a clean shutdown.
KILL9_SEED=133

# Killed under load, again and again, and on full, broken or failing disks; what was acknowledged or read must be there.
part_kill9() {
    local rounds=(--rounds 5 --seed "$KILL9_SEED") all=()
    long && rounds=(--rounds 60) all=(--long)
    programs asan
    counted tests/clients/kill9 "$BUILD/asan" --deps "$BUILD" "${rounds[@]}"
    counted tests/clients/kill9 "$BUILD/asan" --deps "$BUILD" "${rounds[@]}" --cached
    by_case tests/clients/diskfull "$BUILD/asan" --deps "$BUILD" "${all[@]}"
    by_case tests/clients/diskfaults "$BUILD/asan" --deps "$BUILD" "${all[@]}"
    long || return 0
    counted tests/clients/kill9 "$BUILD/asan" --deps "$BUILD" --rounds 20 --tls
    programs release
    counted tests/clients/crashdisks "$BUILD"
}

# The checks with a bound in seconds: a restart over 2 GB, and 100 members of a group that come and go. Also an aged node.
part_timed() {
    programs release
    counted tests/clients/restart2g "$BUILD"
    counted tests/clients/aged "$BUILD"
    counted tests/clients/groupchurn "$BUILD" --minutes 3
}

# Several nodes, ours and upstream's: killed, cut off and replaced under load.
part_cluster() {
    local args=() round
    long && args+=(--long --jobs "$LONG_CLUSTER_JOBS")
    programs release # for libfaketime, which does not work with sanitizers
    programs asan
    by_case tests/clients/cluster "$BUILD/asan" --deps "$BUILD" "${args[@]}"
    long || { counted tests/clients/damages "$BUILD/asan" --deps "$BUILD"; return; }
    for round in {0..4}; do
        counted tests/clients/damages "$BUILD/asan" --deps "$BUILD" --count 50 --seed $((5 * $(seeds_date) + round))
    done
}

# A cluster with all features in use, under faults and operator mistakes that are drawn from a seed.
part_chaos() {
    local base=$(($(seeds_date) * 100))
    programs asan
    long || { counted tests/clients/chaos "$BUILD/asan" --deps "$BUILD"; return; }
    by_seed $((base + 1)) $((base + 24)) tests/clients/chaos "$BUILD/asan" --deps "$BUILD" --long --jobs 2
}

# Many ordinary clients, of which some pause. Sanitizers would hide whether memory stays within the plan.
part_crowd() {
    local base=$(($(seeds_date) * 100))
    programs release
    long || { counted tests/clients/crowd "$BUILD"; return; }
    by_case tests/clients/crowd "$BUILD" --long --fresh 0
    by_seed $((base + 1)) $((base + 40)) tests/clients/crowd "$BUILD"
}

# Without io_uring, as in containers: a sample of other parts with its system calls forbidden. Each can be run so as a whole:
# build/asan/bin/nouring EPERM tools/test PART.
part_noring() {
    local rounds=(--rounds 2 --seed "$KILL9_SEED") cases=(--only raw --only restart) without=("$BUILD/asan/bin/nouring" EPERM)
    # The other programs of engine/io test models and the simulated world, which make no such calls.
    local programs=(unit_io_test_{'contract_*',fiber,file_error,make,mount,offload,'reactor*',threads,'uring_*'})
    long && rounds=(--rounds 30) cases=() programs=('unit_io_*')
    build asan sluiced sluice nouring unit-io unit_log_test_journal_uring unit_shard_test_trash
    counted "${without[@]}" tools/lib/units.py --jobs "$JOBS" "$BUILD/asan/bin" "${programs[@]}" unit_log_test_journal_uring unit_shard_test_trash
    by_case "${without[@]}" tests/clients/run "$BUILD/asan" --deps "$BUILD" "${cases[@]}"
    counted "${without[@]}" tests/clients/kill9 "$BUILD/asan" --deps "$BUILD" "${rounds[@]}"
}

# The image in real containers, in a network of their own.
part_containers() {
    programs release
    tests/clients/setup "$BUILD" node jars java
    local all=()
    long && all=(--long)
    counted tests/clients/containers "$BUILD" "${all[@]}"
}

# The Helm chart against a real API server, with its pods in podman.
part_helm() {
    need_kubernetes
    programs release
    tests/clients/setup "$BUILD" python
    counted tests/clients/helm "$BUILD"
}

# The packages, tools/release and tools/install. The long form installs them in a bare Debian 12 and 13, makes a whole release, and builds
# everything once more in a clone.
part_packages() {
    local all=() clone=()
    long && all=(--long) clone=(--clone)
    tools/package
    tests/clients/setup "$BUILD" node
    counted tests/packages/run "$BUILD" "${all[@]}"
    counted tests/packages/release "$BUILD" "${all[@]}"
    counted tests/packages/portable "$BUILD"
    checked tests/packages/install "${clone[@]}"
}

# What the scripts do on other systems, with mock package managers.
part_systems() {
    counted tests/packages/systems
}

# The oldest supported and the newest compilers, build tools and libraries, from conda-forge.
part_toolchains() {
    by_case tests/packages/toolchains "$BUILD"
}

# The cross build under emulation. The unit tests are those of code that depends on the processor, the page size or the sign of char.
part_arm64() {
    local tool programs=(unit_base_test_{crc32c,pool,pool_ahead,spsc} unit_io_test_fiber unit_log_test_compact_map
        unit_batch_test_{compress,validate_upstream})
    for tool in apt-get aarch64-linux-gnu-g++ qemu-aarch64; do
        have "$tool" || { echo "skip  arm64: $tool is not installed"; return; }
    done
    tools/package --arch arm64
    # The others are for the guest: qemu-user has no io_uring, and changes the threads' signal masks.
    build arm64 sluiced sluice "${programs[@]}" unit_io_test_{make,mount,uring_file,uring_sock} unit_base_test_prefault
    QEMU_LD_PREFIX=$ARM64_SYSROOT counted tools/lib/units.py --jobs "$JOBS" --emulator qemu-aarch64 "$BUILD/arm64/bin" "${programs[@]}"
    programs release
    tests/clients/setup "$BUILD" python
    ! have qemu-system-aarch64 || arm64_kernel
    by_case tests/arm64/run "$BUILD"
    counted tests/arm64/image "$BUILD"
}

# One directory, ours and upstream's in turn; the metadata log and the controller's answers beside upstream's.
part_interop() {
    local args=() name
    long && args+=(--long)
    programs release
    counted tests/clients/metacheck/run "$BUILD" "${args[@]}"
    for name in state_handover transactions dirs_handover; do
        ! long || counted tests/clients/run "$BUILD" --only "$name"
    done
    counted tests/clients/compare/run "$BUILD" "${args[@]}"
}

# Apache Kafka's own integration tests, with sluiced as their brokers.
part_kafka-tests() {
    counted tests/kafka/rules
    programs release
    long || { counted tests/kafka/run "$BUILD"; return; }
    by_case tests/kafka/run "$BUILD" --long --jobs 2
    tests/kafka/run "$BUILD" --totals
}

# The README's two commands on a clone of HEAD in a newly installed Debian 12, 13 and unstable.
part_bare() {
    local all=()
    long && all=(--ci)
    by_case tests/packages/bare "$BUILD" "${all[@]}"
}

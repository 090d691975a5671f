# Shared by tools/run, tools/test and the parts: places, messages, package installation, builds.
# Source it; it changes to the root of the repository. Everything it makes lies under build/.
# shellcheck shell=bash

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$ROOT" || exit 1
BUILD=$ROOT/build

say() { printf '%s\n' "$*" >&2; }
die() {
    say "error: $*"
    exit 1
}

have() { command -v "$1" >/dev/null 2>&1; }

# Up to here the scripts must work with the bash 3.2 of macOS.
[ "$(uname -s)" = Linux ] || die "Sluice runs only on Linux. On macOS and Windows use Docker (docs/CONTAINERS.md):
docker compose up"
JOBS=$(nproc)

# must_own DIRECTORY: a run with sudo leaves files that the user's next run cannot replace.
must_own() {
    local path
    for path in "$1" "$1"/.lock* "$1"/.ninja_log "$1"/*/; do
        [ ! -e "$path" ] || [ -w "$path" ] || die "cannot write to $path. If a run as root has left it, take it back:
sudo chown -R $(id -u):$(id -g) $(printf %q "$1")"
    done
}
mkdir -p "$BUILD"
must_own "$BUILD"

# Package caches stay in the build directory, so that a deleted build/ leaves nothing behind.
use_build_caches() {
    mkdir -p "$BUILD/cache"
    export PIP_CACHE_DIR=$BUILD/cache/pip npm_config_cache=$BUILD/cache/npm
    export MAVEN_OPTS="${MAVEN_OPTS:-} -XX:TieredStopAtLevel=1 -Dmaven.repo.local=$BUILD/cache/maven"
}

# shellcheck source=tools/lib/packages.sh
source "$ROOT/tools/lib/packages.sh"

# build PRESET TARGET...: configures the preset once, then builds; ninja reconfigures by itself. One at a time for a preset:
# parts run side by side.
build() {
    [ -z "${STEPS:-}" ] || ! time_is_up || exit "$OUT_OF_TIME" # slices.sh
    (flock 9 && build_locked "$@" 9>&-) 9>"$BUILD/.lock-$1"
}
build_locked() {
    local preset=$1 dir=$BUILD
    shift
    [ "$preset" = release ] || dir=$BUILD/$preset
    if [ ! -f "$dir/build.ninja" ]; then
        say "configuring $preset"
        cmake --preset "$preset" >"$BUILD/configure-$preset.log" 2>&1 ||
            { cat "$BUILD/configure-$preset.log" >&2; die "cmake --preset $preset failed"; }
    fi
    if [ "${SLUICE_WERROR:-0}" != 0 ] && [ -f "$dir/warned" ]; then # see tools/cmake/compile
        (cd "$dir" && xargs -d '\n' -a warned rm -f warned)
    fi
    export CCACHE_DEPEND=1 # a miss does not run the preprocessor twice
    export CCACHE_BASEDIR=$ROOT CCACHE_NOHASHDIR=1 # another checkout finds the same objects
    # Each of a thousand compilers would otherwise grow its heap page by page.
    export GLIBC_TUNABLES=${GLIBC_TUNABLES-glibc.malloc.hugetlb=1:glibc.malloc.top_pad=8388608:glibc.malloc.tcache_count=1000}
    NINJA_STATUS='step %f %t ' ninja -C "$dir" -j "$JOBS" "$@" | tenths >&2
    return "${PIPESTATUS[0]}"
}

# Passes on ninja's output, without its line for each file (ninja 1.10 has no --quiet). SHOW_PROGRESS=1 adds one for each tenth.
tenths() {
    local line shown=0
    while IFS= read -r line; do
        if [[ $line =~ ^step\ ([0-9]+)\ ([0-9]+)\  ]]; then
            local finished=${BASH_REMATCH[1]} total=${BASH_REMATCH[2]}
            ((${SHOW_PROGRESS:-0} && total >= 20 && finished * 10 / total > shown)) || continue
            shown=$((finished * 10 / total))
            echo "compiling: $((shown * 10)) % ($finished of $total)"
        elif [[ $line != "ninja: Entering"* && $line != "ninja: no work"* ]]; then
            printf '%s\n' "$line"
        fi
    done
}

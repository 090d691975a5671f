# Shared by tools/run, tools/test and the parts: places, messages, package installation, builds.
# Source it; it changes to the root of the repository. Everything it makes lies under build/.
# shellcheck shell=bash

ROOT=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
cd "$ROOT" || exit 1
BUILD=$ROOT/build
JOBS=$(nproc)

say() { printf '%s\n' "$*" >&2; }
die() {
    say "error: $*"
    exit 1
}

have() { command -v "$1" >/dev/null 2>&1; }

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
    if [ "${SHOW_PROGRESS:-0}" = 0 ]; then
        ninja -C "$dir" --quiet -j "$JOBS" "$@" >&2
    else
        NINJA_STATUS='step %f %t ' ninja -C "$dir" -j "$JOBS" "$@" | tenths >&2
    fi
}

# Passes on ninja's output, with one line for each tenth of a long build in place of one for each file.
tenths() {
    local line shown=0
    while IFS= read -r line; do
        if [[ $line =~ ^step\ ([0-9]+)\ ([0-9]+)\  ]]; then
            local finished=${BASH_REMATCH[1]} total=${BASH_REMATCH[2]}
            ((total >= 20 && finished * 10 / total > shown)) || continue
            shown=$((finished * 10 / total))
            echo "compiling: $((shown * 10)) % ($finished of $total)"
        elif [[ $line != "ninja: Entering"* && $line != "ninja: no work"* ]]; then
            printf '%s\n' "$line"
        fi
    done
}
mkdir -p "$BUILD"

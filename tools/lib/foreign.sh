# Debian's packages of another architecture or release, unpacked below build/. Nothing is installed, and root is not needed.
# They come from the mirror that this machine's apt uses. Source it after common.sh.
# shellcheck shell=bash

ARM64_SYSROOT=$BUILD/arm64/sysroot

# debian_sources RELEASE: lines for sources.list. This machine's release comes with its updates, another one without.
debian_sources() {
    local uri suite own
    own=$(debian_release)
    # shellcheck disable=SC2016
    apt-get indextargets --no-release-info --format '$(REPO_URI) $(RELEASE)' 'Identifier: Packages' | sort -u |
        while read -r uri suite; do
            case $suite in
            "$own") suite=$1 ;;
            "$1"-security | "$1"-updates) ;;
            *) continue ;;
            esac
            echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $uri $suite main"
        done
}

# foreign_apt DIR ARCH ARG...: apt-get with all its state in DIR, as on a machine that has no package.
foreign_apt() {
    local dir=$1 arch=$2
    shift 2
    apt-get -q -y -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "Dir::State=$dir" -o "Dir::State::status=$dir/status" \
        -o "Dir::Cache=$dir" -o "Dir::Etc::sourcelist=$dir/sources.list" -o Dir::Etc::sourceparts=- -o Dir::Cache::pkgcache=pkgcache.bin \
        -o Acquire::Languages=none -o Acquire::GzipIndexes=false -o Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false \
        -o APT::Install-Recommends=false -o "APT::Sandbox::User=$(id -un)" "$@"
}

# foreign_update DIR ARCH RELEASE: makes such a state.
foreign_update() {
    mkdir -p "$1"/{lists,archives}/partial
    : >"$1/status"
    debian_sources "$3" >"$1/sources.list"
    [ -s "$1/sources.list" ] || die "apt has no Debian mirror to take $2 packages from"
    foreign_apt "$1" "$2" update --error-on=any >"$1/apt.log" 2>&1 || { tail "$1/apt.log" >&2; die "no package lists for $3 on $2"; }
}

# foreign_download DIR ARCH PACKAGE...: into DIR, without their dependencies.
foreign_download() {
    (cd "$1" && foreign_apt "$1" "$2" download "${@:3}" >apt.log 2>&1) || { tail "$1/apt.log" >&2; die "apt-get could not download ${*:3}"; }
}

# Where Debian has no clang 14: that of Debian 12, with launchers in build/lint/bin, where tools/lint/lint looks.
need_clang_14() {
    local tree=$BUILD/lint/clang-14 arch deb tool
    ! packages_clang_14 && [ ! -x "$BUILD/lint/bin/clang-tidy-14" ] || return 0
    say "unpacking Debian 12's clang-format and clang-tidy into $tree"
    arch=$(dpkg --print-architecture)
    rm -rf "$tree"
    foreign_update "$tree/apt" "$arch" bookworm
    foreign_download "$tree/apt" "$arch" clang-format-14 clang-tidy-14 libclang-cpp14 libclang-common-14-dev libllvm14
    for deb in "$tree"/apt/*.deb; do dpkg-deb -x "$deb" "$tree"; done
    rm -r "$tree/apt"
    mkdir -p "$BUILD/lint/bin"
    for tool in clang-format clang-tidy; do
        printf '#!/bin/bash\nLD_LIBRARY_PATH=%q exec %q "$@"\n' "$tree/usr/lib/$(cc -print-multiarch)" "$tree/usr/lib/llvm-14/bin/$tool" \
            >"$BUILD/lint/bin/$tool-14"
        chmod +x "$BUILD/lint/bin/$tool-14"
    done
}

# Makes ARM64_SYSROOT: the libraries that the build and the unit tests need, and a shell for a virtual machine.
arm64_sysroot() {
    local state=$BUILD/arm64/apt deb link packages
    mapfile -t packages < <({ packages_of build; packages_of test; } | grep -oE '^[^ ]+-dev\b')
    packages+=(busybox-static)
    [ "$(cat "$ARM64_SYSROOT/.packages" 2>/dev/null)" != "${packages[*]}" ] || return 0
    say "unpacking Debian's arm64 libraries into $ARM64_SYSROOT"
    rm -rf "$ARM64_SYSROOT" "$state"
    foreign_update "$state" arm64 "$(debian_release)"
    foreign_apt "$state" arm64 install --download-only "${packages[@]}" >"$state/apt.log" 2>&1 ||
        { tail "$state/apt.log" >&2; die "apt-get could not download the arm64 packages"; }
    mkdir -p "$ARM64_SYSROOT"/usr/{bin,lib}
    ln -s usr/bin usr/lib "$ARM64_SYSROOT"
    for deb in "$state"/archives/*.deb; do
        dpkg-deb --fsys-tarfile "$deb" | tar -C "$ARM64_SYSROOT" -x --keep-directory-symlink --exclude=./usr/share
    done
    # An absolute link would lead out of the tree.
    find "$ARM64_SYSROOT/usr/lib" -lname '/*' | while read -r link; do
        ln -sfnr "$ARM64_SYSROOT$(readlink "$link")" "$link"
    done
    rm -r "$state"
    echo "${packages[*]}" >"$ARM64_SYSROOT/.packages"
}

# Makes build/arm64/kernel: Debian 13's kernel with 16 KiB pages (Debian 12 has none), and the modules for ext4 and 9P over virtio.
arm64_kernel() {
    local state=$BUILD/arm64/apt out=$BUILD/arm64/kernel image
    [ ! -d "$out" ] || return 0
    say "unpacking Debian's arm64 kernel into $out"
    rm -rf "$state"
    foreign_update "$state" arm64 trixie
    image=$(foreign_apt "$state" arm64 install --simulate linux-image-arm64-16k | grep -oE '^Inst linux-image-[0-9][^ ]+')
    foreign_download "$state" arm64 "${image#Inst }"
    mkdir "$state/kernel"
    dpkg-deb --fsys-tarfile "$state"/linux-image-*.deb |
        tar -C "$state/kernel" -x --transform 's,.*/,,' --wildcards '*/vmlinuz*' '*/'{virtio_blk,ext4,jbd2,mbcache,crc*,9p*,netfs}'.ko*'
    mv "$state/kernel" "$out"
    rm -r "$state"
}

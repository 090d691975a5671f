# Debian packages: what is missing is installed with apt-get; what is there, from whatever source, is left alone.
# Sourced by common.sh.
# shellcheck shell=bash

# header NAME: the compiler finds it. module NAME: pkg-config knows it.
header() { printf '#include <%s>\n' "$1" | cc -E -xc - >/dev/null 2>&1; }
module() { have pkg-config && pkg-config --exists "$1"; }
jdk17() { have javac && [ "$(javac -version 2>&1 | sed 's/[^0-9]*\([0-9]*\).*/\1/')" -ge 17 ]; }
# Node's headers, to compile a client's native part.
node_headers() { have node && [ -f "$(dirname "$(dirname "$(readlink -f "$(command -v node)")")")/include/node/node.h" ]; }
venv() { have python3 && python3 -c 'import ensurepip, venv' 2>/dev/null; }
# The sanitizers' and libFuzzer's archives.
clang_runtime() { have clang && compgen -G "$(clang --print-resource-dir)/lib/*/libclang_rt.fuzzer*.a" >/dev/null; }
authorities() { [ -f /etc/ssl/certs/ca-certificates.crt ] || [ -f /etc/pki/tls/certs/ca-bundle.crt ]; }
debian_release() { sed -n 's/^VERSION_CODENAME=//p' /etc/os-release; }
# Other versions format and warn differently. Debian 13 has no clang 14, so need_clang_14 unpacks that of Debian 12.
packages_clang_14() { [ "$(debian_release)" != trixie ]; }

# group -> lines "package probe...". A probe that succeeds makes the package unnecessary.
packages_of() {
    case $1 in
    build) cat <<'END' ;;
gcc have gcc
g++ have g++
libc6-dev header stdio.h
cmake have cmake
ninja-build have ninja
ccache have ccache
pkg-config have pkg-config
python3 have python3
liburing-dev module liburing
libzstd-dev module libzstd
liblz4-dev module liblz4
libjemalloc-dev module jemalloc
libsnappy-dev header snappy-c.h
zlib1g-dev header zlib.h
uthash-dev header uthash.h
libre2-dev module re2
libssl-dev module openssl
libcurl4-openssl-dev header curl/curl.h
libexpat1-dev header expat.h
ca-certificates authorities
libxxhash-dev module libxxhash
libzookeeper-st-dev header zookeeper/zookeeper.h
libavro-dev header avro.h
libjansson-dev header jansson.h
libprotoc-dev test -f /usr/include/google/protobuf/compiler/parser.h
END
    network) cat <<'END' ;;
iproute2 have ip
util-linux have nsenter
END
    lint) cat <<'END' ;;
python3 have python3
python3-venv venv
mypy have mypy
nodejs have node
node-typescript have tsc
shellcheck have shellcheck
git have git
END
    clang-14)
        if packages_clang_14; then
            printf '%s\n' 'clang-format-14 have clang-format-14' 'clang-tidy-14 have clang-tidy-14'
        else
            printf '%s dpkg -s %s\n' libedit2{,} libffi8{,} libxml2{,} libz3-4{,}
        fi
        ;;
    cross) printf '%s\n' 'g++-aarch64-linux-gnu have aarch64-linux-gnu-g++' 'qemu-user have qemu-aarch64' ;;
    guest) printf '%s\n' 'qemu-system-arm have qemu-system-aarch64' 'cpio have cpio' 'e2fsprogs have mkfs.ext4' ;;
    test) echo "libcmocka-dev module cmocka" ;;
    fuzz) cat <<'END' ;;
clang have clang
libclang-rt-dev clang_runtime
lld have ld.lld
END
    clients) cat <<'END' ;;
default-jdk-headless jdk17
maven have mvn
make have make
nodejs have node
npm have npm
libnode-dev node_headers
python3-venv venv
kcat have kcat
strace have strace
zsh have zsh
fish have fish
openssl have openssl
xz-utils have xz
git have git
iproute2 have ip
END
    containers) cat <<'END' ;;
podman have podman
libzookeeper-java test -f /usr/share/java/zookeeper.jar
runc have runc
netavark test -x /usr/lib/podman/netavark
aardvark-dns test -x /usr/lib/podman/aardvark-dns
iptables have iptables
podman-compose have podman-compose
debootstrap have debootstrap
END
    deb) printf '%s\n' 'binutils have readelf' 'file have file' ;;
    packages) printf '%s\n' 'debootstrap have debootstrap' 'iproute2 have ip' ;;
    browser) printf '%s\n' 'chromium have chromium' 'fonts-liberation test -d /usr/share/fonts/truetype/liberation' ;;
    kerberos) printf '%s\n' 'krb5-kdc test -x /usr/sbin/krb5kdc' 'krb5-admin-server test -x /usr/sbin/kadmin.local' 'krb5-user have kinit' \
        'libsasl2-modules-gssapi-mit dpkg -s libsasl2-modules-gssapi-mit' 'libfaketime dpkg -s libfaketime' ;;
    zookeeper) echo "libzookeeper-java test -f /usr/share/java/zookeeper.jar" ;;
    disks) printf '%s\n' 'e2fsprogs have mkfs.ext4' 'xfsprogs have mkfs.xfs' 'btrfs-progs have mkfs.btrfs' 'mount have losetup' ;;
    faults) echo "libfuse3-dev module fuse3" ;;
    volume) printf '%s\n' 'gcc have gcc' 'libc6-dev header stdio.h' 'pkg-config have pkg-config' 'libfuse3-dev module fuse3' \
        'e2fsprogs have mkfs.ext4' 'xfsprogs have mkfs.xfs' 'mount have losetup' 'util-linux have unshare' ;;
    micro) echo "libbenchmark-dev test -f /usr/include/benchmark/benchmark.h" ;;
    *) die "no package group $1" ;;
    esac
}

# ruff is no Debian package: it is installed below build/, where tools/lint/lint finds it.
RUFF=0.17.5
has_ruff() { have ruff || [ -x "$BUILD/lint/bin/ruff" ]; }
need_ruff() {
    has_ruff && return
    say "installing: ruff $RUFF"
    python3 -m venv "$BUILD/lint"
    "$BUILD/lint/bin/pip" install -q --disable-pip-version-check "ruff==$RUFF" || die "pip could not install ruff $RUFF"
}

# Debian has neither Helm nor Kubernetes' servers. Without micromamba the tests that need them are listed as skipped.
need_kubernetes() {
    [ ! -x "$BUILD/kubernetes/bin/helm" ] && have micromamba || return 0
    say "installing: helm, kubernetes-server, etcd"
    micromamba create -y -q -p "$BUILD/kubernetes" -c conda-forge kubernetes-helm=4.2 kubernetes-server=1.34 etcd ||
        die "micromamba could not install them"
}

# The broker builds without these, more slowly, without zookeeper.connect or without sluice-decode. Tests and packages need them.
OPTIONAL=(ccache libzookeeper-st-dev libavro-dev libjansson-dev libprotoc-dev)

# need GROUP...: installs what is missing from the groups. Where it cannot, it ends with the command that does.
need() {
    (flock 9 && need_locked "$@" 9>&-) 9>"$BUILD/.lock-packages"
}
need_locked() {
    local group lines package probe missing=() spare=true
    lines=$(for group in "$@"; do packages_of "$group"; done)
    while read -r package probe; do
        $probe </dev/null >/dev/null 2>&1 && continue
        missing+=("$package")
        [ "$*" = build ] && [[ " ${OPTIONAL[*]} " == *" $package "* ]] || spare=false
    done < <(sort -u <<<"$lines")
    [ ${#missing[@]} -gt 0 ] || return 0
    if [ "$(id -u)" = 0 ] && have apt-get; then
        apt_install "${missing[@]}" || $spare || die "apt-get could not install: ${missing[*]}"
    elif $spare; then
        say "building without the optional ${missing[*]}"
    else
        die "packages are missing; $(how_to_install "${missing[@]}")"
    fi
}

apt_install() {
    say "installing: $*"
    export DEBIAN_FRONTEND=noninteractive
    local apt=(apt-get install -y -q --no-install-recommends)
    # Package lists may be absent or old: refresh them only when the first try fails.
    "${apt[@]}" "$@" >"$BUILD/apt.log" 2>&1 || { apt-get update -q && "${apt[@]}" "$@"; } >"$BUILD/apt.log" 2>&1 ||
        { tail -20 "$BUILD/apt.log" >&2; return 1; }
}

# The packages of the group build under other names: Debian's, dnf's, pacman's. '-': there is none.
other_names() {
    cat <<'END'
g++ gcc-c++ gcc
libc6-dev glibc-devel glibc
ninja-build ninja-build ninja
pkg-config pkgconf-pkg-config pkgconf
python3 python3 python
liburing-dev liburing-devel liburing
libzstd-dev libzstd-devel zstd
liblz4-dev lz4-devel lz4
libjemalloc-dev jemalloc-devel jemalloc
libsnappy-dev snappy-devel snappy
zlib1g-dev zlib-devel zlib
uthash-dev uthash-devel uthash
libre2-dev re2-devel re2
libssl-dev openssl-devel openssl
libcurl4-openssl-dev libcurl-devel curl
libexpat1-dev expat-devel expat
libxxhash-dev xxhash-devel xxhash
libzookeeper-st-dev - -
libavro-dev - -
libjansson-dev - -
libprotoc-dev - -
END
}

# renamed COLUMN PACKAGE...
renamed() {
    local column=$1
    shift
    other_names | awk -v c="$column" -v list="$*" '
        { name[$1] = $c }
        END { n = split(list, p); for (i = 1; i <= n; i++) { q = p[i] in name ? name[p[i]] : p[i]; if (q != "-" && !seen[q]++) printf " %s", q } }'
}

# how_to_install PACKAGE...: a sentence whose last line is the command for this machine's package manager.
how_to_install() {
    local sudo='sudo '
    [ "$(id -u)" != 0 ] || sudo=
    if have apt-get; then
        printf 'run this first:\n%s\n' "${sudo}apt-get update && ${sudo}apt-get install --no-install-recommends $*"
    elif have dnf; then
        printf 'run this first (RHEL and its relatives need the CRB and EPEL repositories):\n%s\n' "${sudo}dnf install$(renamed 2 "$@")"
    elif have pacman; then
        printf 'run this first:\n%s\n' "${sudo}pacman -S --needed$(renamed 3 "$@")"
    else
        printf 'install what Debian calls:\n%s\n' "$*"
    fi
}

# System packages: what is missing is installed with apt-get or dnf; what is there, from whatever source, is left alone.
# Sourced by common.sh. A minimal Fedora has neither awk nor find, so this file uses neither.
# shellcheck shell=bash

# The columns are: the groups that need a package; its names for apt, dnf and pacman; and a probe, whose success makes it unnecessary.
# '=' is apt's name, '-' means that there is none, and of 'A|B' the first that the system offers is installed.
package_table() {
    cat <<'END'
build,volume,rdkafka gcc                          =                      =                 version 11 gcc -dumpfullversion
build                g++                          gcc-c++                gcc               version 11 g++ -dumpfullversion
build,volume         libc6-dev                    glibc-devel            glibc             header stdio.h
build                cmake                        =                      =                 version 3.22 cmake --version
build                ninja-build                  =                      ninja             version 1.10 ninja --version
build                ccache                       =                      =                 have ccache
build,volume         pkg-config                   pkgconf-pkg-config     pkgconf           have pkg-config
build                python3                      =                      python            version 3.9 python3 --version
build,volume         util-linux                   =                      =                 have flock
build                findutils                    =                      =                 have xargs
build                liburing-dev                 liburing-devel         liburing          module liburing 2.3
build                libzstd-dev                  libzstd-devel          zstd              module libzstd
build                liblz4-dev                   lz4-devel              lz4               module liblz4
build                libjemalloc-dev              jemalloc-devel         jemalloc          module jemalloc
build                libsnappy-dev                snappy-devel           snappy            header snappy-c.h
build                zlib1g-dev                   zlib-devel             zlib              header zlib.h
build                uthash-dev                   uthash-devel           uthash            header uthash.h
build                libre2-dev                   re2-devel              re2               module re2
build                libssl-dev                   openssl-devel          openssl           module openssl 3.0
build                libcurl4-openssl-dev         libcurl-devel          curl              header curl/curl.h
build                libexpat1-dev                expat-devel            expat             header expat.h
build                ca-certificates              =                      =                 authorities
build                libxxhash-dev                xxhash-devel           xxhash            module libxxhash
build                libzookeeper-st-dev          -                      -                 header zookeeper/zookeeper.h
build                libprotoc-dev                protobuf-devel         protobuf          protobuf_parser
scripts              python3.11-venv|python3-venv python3.11|python3     python            tests_python
scripts              git                          =                      =                 have git
scripts              mawk                         gawk                   gawk              have awk
scripts              diffutils                    =                      =                 have cmp
scripts              tar                          =                      =                 have tar
test,cmocka          libcmocka-dev                libcmocka-devel        cmocka            module cmocka
test                 libasan8                     libasan                gcc               gcc_runtime asan
test                 libubsan1                    libubsan               gcc               gcc_runtime ubsan
tsan                 libtsan2                     libtsan                gcc               gcc_runtime tsan
micro                libbenchmark-dev             google-benchmark-devel benchmark         test -f /usr/include/benchmark/benchmark.h
fuzz                 clang                        =                      =                 have clang
fuzz                 libclang-rt-dev              compiler-rt            compiler-rt       clang_runtime
fuzz                 lld                          =                      =                 have ld.lld
lint                 mypy                         python3-mypy           =                 version 1.0 mypy --version
lint                 node-typescript              typescript             typescript        have tsc
lint                 shellcheck                   ShellCheck             =                 have shellcheck
clang-14             clang-format-14              -                      -                 have clang-format-14
clang-14             clang-tidy-14                -                      -                 have clang-tidy-14
llvm-libraries       libedit2                     -                      -                 installed libedit2
llvm-libraries       libffi8                      -                      -                 installed libffi8
llvm-libraries       libxml2                      -                      -                 installed libxml2
llvm-libraries       libz3-4                      -                      -                 installed libz3-4
clients,kafka        openjdk-17-jdk-headless|default-jdk-headless java-17-amazon-corretto-devel|java-17-openjdk-devel|java-devel - jdk17
clients,kafka        maven                        =                      =                 have mvn
clients              make                         =                      =                 have make
clients              npm                          =                      =                 have npm
clients              strace                       =                      =                 have strace
clients              openssl                      =                      =                 have openssl
clients              xz-utils                     xz                     xz                have xz
clients,network,kafka iproute2                    iproute                =                 have ip
clients              zsh                          =                      =                 have zsh
rdkafka              librdkafka-dev               librdkafka-devel       librdkafka        header librdkafka/rdkafka.h
kcat                 kcat                         =                      -                 have kcat
protoc               protobuf-compiler            =                      protobuf          have protoc
node,lint            nodejs                       =                      =                 version 16 node --version
addons               libnode-dev                  nodejs-devel           nodejs            node_headers
network              iproute2                     iproute-tc             =                 have tc
browser              chromium                     =                      =                 chromium_program
browser              fonts-liberation             liberation-sans-fonts  ttf-liberation    liberation_fonts
kerberos             krb5-kdc                     krb5-server            krb5              test -x /usr/sbin/krb5kdc
kerberos             krb5-admin-server            krb5-server            krb5              test -x /usr/sbin/kadmin.local
kerberos             krb5-user                    krb5-workstation       krb5              have kinit
kerberos             libsasl2-modules-gssapi-mit  cyrus-sasl-gssapi      cyrus-sasl-gssapi library sasl2/libgssapiv2.so
kerberos,faketime    libfaketime                  =                      =                 library faketime/libfaketime.so.1
zookeeper,containers libzookeeper-java            -                      -                 test -f /usr/share/java/zookeeper.jar
disks,volume,guest   e2fsprogs                    =                      =                 have mkfs.ext4
disks,volume         xfsprogs                     =                      =                 have mkfs.xfs
disks,volume         mount                        util-linux             util-linux        have losetup
btrfs                btrfs-progs                  =                      =                 have mkfs.btrfs
faults,volume        libfuse3-dev                 fuse3-devel            fuse3             module fuse3
containers           podman                       -                      -                 have podman
containers           runc                         -                      -                 have runc
containers           netavark                     -                      -                 test -x /usr/lib/podman/netavark
containers           aardvark-dns                 -                      -                 test -x /usr/lib/podman/aardvark-dns
containers           iptables                     -                      -                 have iptables
containers           podman-compose               -                      -                 have podman-compose
containers,packages  debootstrap                  -                      -                 have debootstrap
packages             iproute2                     -                      -                 have ip
deb                  binutils                     -                      -                 have readelf
deb                  file                         -                      -                 have file
rpm                  rpm                          -                      -                 have rpmbuild
cross                g++-aarch64-linux-gnu        -                      -                 have aarch64-linux-gnu-g++
cross                qemu-user                    -                      -                 have qemu-aarch64
guest                qemu-system-arm              -                      -                 have qemu-system-aarch64
guest                cpio                         -                      -                 have cpio
END
}

# The broker builds without these, at this cost. Releases need them all.
declare -A OPTIONAL=(
    [ccache]="later builds take longer"
    [liburing-dev]="the broker uses epoll and threads instead of io_uring, which costs more CPU"
    [libzookeeper-st-dev]="zookeeper.connect is refused, and nothing can be imported from a running ZooKeeper"
    [libprotoc-dev]="the schema registry accepts no new schema, and the tools neither decode nor encode records by a schema"
)

# ---- Probes. One that finds too old a version prints that.

# version MINIMUM COMMAND...: judges the first number that the command prints.
version() {
    [[ $("${@:2}" 2>/dev/null) =~ [0-9]+(\.[0-9]+)* ]] || return 1
    sort -C -V <<<"$1"$'\n'"${BASH_REMATCH[0]}" || { echo "found ${BASH_REMATCH[0]}, needs $1 or later"; return 1; }
}
module() { version "${2:-0}" pkg-config --modversion "$1"; }
header() { gcc -E -xc - <<<"#include <$1>" >/dev/null; }
matches() { compgen -G "$1" >/dev/null; }
library() { matches "/usr/lib*/$1" || matches "/usr/lib/*/$1"; }
protobuf_parser() { module protobuf 3.12 && [ -f "$(pkg-config --variable=includedir protobuf)/google/protobuf/compiler/parser.h" ]; }
jdk17() { version 17 javac -version; }
chromium_program() { have "${SLUICE_CHROMIUM:-chromium}" || { [ "$MANAGER" = dnf ] && have chromium-browser; }; } # Ubuntu's is a snap
liberation_fonts() { matches '/usr/share/fonts/liberation*' || matches '/usr/share/fonts/*/liberation'; }
# Node's headers, to compile a client's native part.
node_headers() { have node && [ -f "$(dirname "$(dirname "$(readlink -f "$(command -v node)")")")/include/node/node.h" ]; }
gcc_runtime() { gcc -shared -xc /dev/null "-l$1" -o "$BUILD/.probe.so"; }
# The sanitizers' and libFuzzer's archives.
clang_runtime() { have clang && matches "$(clang --print-resource-dir)/lib/*/libclang_rt.fuzzer*.a"; }
authorities() { [ -f /etc/ssl/certs/ca-certificates.crt ] || [ -f /etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem ]; }
# Prints the Python for the tests, whose clients need a newer one than the build.
tests_python() {
    local name
    for name in python3 python3.11; do
        "$name" -c 'import ensurepip, sys, venv; sys.exit(sys.version_info < (3, 11))' 2>/dev/null && echo "$name" && return
    done
    return 1
}

is_debian() { grep -qsx ID=debian /etc/os-release; }
debian_release() { sed -n 's/^VERSION_CODENAME=//p' /etc/os-release; }
# Other versions format and warn differently. Debian 13 has no clang 14, so need_clang_14 unpacks that of Debian 12.
packages_clang_14() { [ "$(debian_release)" != trixie ]; }

# ---- The package manager.

for MANAGER in apt-get dnf pacman ''; do ! have "$MANAGER" || break; done
DNF=(dnf)
PACKAGES_LOG=$BUILD/packages.log

can_install() { [ "$(id -u)" = 0 ] && [[ $MANAGER == apt-get || $MANAGER == dnf ]]; }

installed() {
    case $MANAGER in
    apt-get) [[ $(dpkg -s "$1" 2>/dev/null) == *"ok installed"* ]] ;;
    dnf) rpm -q --whatprovides "$1" >/dev/null 2>&1 ;;
    *) false ;;
    esac
}

# offered NAME...: prints those that the repositories have, and all if they cannot be asked: an outage must not look like an old system.
offered() {
    local name line
    if [ "$MANAGER" = dnf ]; then
        for name in "$@"; do
            line=$("${DNF[@]}" -q repoquery --whatprovides "$name" 2>/dev/null </dev/null) && [ -z "$line" ] || echo "$name"
        done
    elif [ "$MANAGER" = apt-get ] && [ -n "$(apt-get indextargets)" ]; then
        LC_ALL=C apt-cache policy "$@" | while IFS= read -r line; do
            [[ $line == " "* ]] || name=${line%:}
            [[ $line != "  Candidate: "[0-9]* ]] || echo "$name"
        done
    else
        printf '%s\n' "$@"
    fi
}

# choose NAMES...: prints the first that is offered of each 'A|B', once.
choose() {
    local names name available all
    IFS='| ' read -ra all <<<"$*"
    available=$(offered "${all[@]}")
    for names in "$@"; do
        for name in ${names//|/ }; do
            ! grep -qxF "$name" <<<"$available" || { echo "$name"; break; }
        done
    done | sort -u
}

# RHEL and its relatives keep many headers in the CRB repository, which is switched off. It is switched on only for these commands.
use_crb() {
    local id rest
    while read -r id rest; do
        [[ $id =~ ^(crb|ol[0-9]+_codeready_builder|codeready-builder-for-rhel-[0-9]+-[a-z0-9_]+-rpms)$ ]] || continue
        DNF=(dnf "--enablerepo=$id")
    done < <(dnf -q repolist --all 2>/dev/null </dev/null)
}

# The package that adds EPEL, or Amazon Linux's counterpart, where that is offered and not installed.
extra_repository() { [ "$MANAGER" != dnf ] || installed epel-release || installed spal-release || choose 'epel-release|spal-release'; }

install_command() {
    case $MANAGER in
    apt-get) echo apt-get install --no-install-recommends ;;
    dnf) echo "${DNF[@]}" install --setopt=install_weak_deps=False ;;
    pacman) echo pacman -S --needed ;;
    esac
}

install_packages() {
    [ $# -gt 0 ] || return 0
    say "installing: $*"
    DEBIAN_FRONTEND=noninteractive $(install_command) -y "$@" >>"$PACKAGES_LOG" 2>&1 ||
        { tail -20 "$PACKAGES_LOG" >&2; return 1; }
}

# how_to_install PACKAGE...: a sentence whose last line is the command for this machine's package manager.
how_to_install() {
    local sudo='sudo ' first=''
    [ "$(id -u)" != 0 ] || sudo=
    [ -n "$MANAGER" ] || { printf 'install what Debian calls:\n%s\n' "$*"; return; }
    [ "$MANAGER" != apt-get ] || first="${sudo}apt-get update && "
    printf 'run this, and then try again:\n%s\n' "$first$sudo$(install_command) $*"
}

# ---- Groups.

# packages_of GROUP...: lines of apt's name, this system's name and the probe.
packages_of() {
    local group groups apt dnf pacman probe name known
    for group in "$@"; do
        [ "$group" != clang-14 ] || packages_clang_14 || group=llvm-libraries
        known=false
        while read -r groups apt dnf pacman probe; do
            [[ ,$groups, == *",$group,"* ]] || continue
            case $MANAGER in dnf) name=$dnf ;; pacman) name=$pacman ;; *) name=$apt ;; esac
            echo "$apt ${name/#=/$apt} $probe"
            known=true
        done <<<"$(package_table)"
        $known || die "no package group $group"
    done
}

# survey GROUP...: runs the probes. LACKING maps apt's name of each package whose probe fails to a description. WANTED has this system's
# names of those that installing could help.
declare -A LACKING=()
survey() {
    local lines apt name probe why
    lines=$(packages_of "$@") || exit 1
    LACKING=() WANTED=()
    while read -r apt name probe; do
        why=$($probe </dev/null 2>/dev/null) && continue
        [ "$name" = - ] || installed "${name%%|*}" || WANTED+=("$name")
        [ "$name" != - ] || name=$apt why="$MANAGER has no such package"
        LACKING[$apt]=${name//|/ or }${why:+ ($why)}
    done < <(sort -u <<<"$lines")
}

# required PACKAGE...: describes, each behind a comma, those that are lacking and not optional.
required() {
    local package
    for package in "$@"; do
        [ -z "${LACKING[$package]:-}" ] || [ -n "${OPTIONAL[$package]:-}" ] || printf ', %s' "${LACKING[$package]}"
    done
}

# obtain GROUP...: installs what is missing and offered, and leaves the rest in LACKING. A user who cannot install gets the command
# that does, which ends the script unless only optional packages are missing.
obtain() {
    if have flock; then { flock 9 && obtain_locked "$@" 9>&-; } 9>"$BUILD/.lock-packages"; else obtain_locked "$@"; fi
}
obtain_locked() {
    local names extra='' complain=say
    survey "$@"
    [ ${#WANTED[@]} -gt 0 ] || return 0
    : >"$PACKAGES_LOG"
    [ "$MANAGER" != dnf ] || use_crb
    [ -z "$(required "${!LACKING[@]}")" ] || complain=die extra=$(extra_repository)
    if ! can_install; then
        mapfile -t names < <(choose "${WANTED[@]}" ${extra:+"$extra"})
        [ ${#names[@]} -eq 0 ] || $complain "packages are missing; $(how_to_install "${names[@]}")"
        return 0
    fi
    [ "$MANAGER" != apt-get ] || apt-get update -q >>"$PACKAGES_LOG" 2>&1 || true # one broken repository need not matter
    install_packages ${extra:+"$extra"} || die "dnf could not install $extra"
    mapfile -t names < <(choose "${WANTED[@]}")
    install_packages "${names[@]}" || $complain "$MANAGER could not install: ${names[*]}"
    hash -r
    survey "$@"
}

# need GROUP...: ends the script unless the groups are complete. The group `build` alone may lack its optional packages.
need() {
    local package absent hint=
    obtain "$@"
    absent=$(required "${!LACKING[@]}")
    [ "$*" = build ] || [ ${#LACKING[@]} -eq 0 ] || absent=$(printf ', %s' "${LACKING[@]}")
    [ "$MANAGER" != dnf ] || hint=' RHEL needs the EPEL repository.'
    [ -z "$absent" ] || die "this system lacks ${absent#, }.$hint See docs/INSTALL.md, which also has packages that need no build."
    for package in "${!LACKING[@]}"; do
        say "building without ${LACKING[$package]}: ${OPTIONAL[$package]}"
    done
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

# Shared by the scripts of this folder, Tests/run and Benchmarks/run. Sourced, never run.
# Everything that is kept lies in .conclave/ (or CONCLAVE_STATE_DIR):
#   .conclave/env                       what `source` needs, mode 0600
#   .conclave/<region>/env              the same, of one region
#   .conclave/<region>/node-N/pid,log,data
#   .conclave/<region>/node-N/listen,peer-listen,ops-listen   its addresses, kept for good
# shellcheck shell=bash

root="$(cd "$(dirname "${BASH_SOURCE[0]}")/.." && pwd)"
state="${CONCLAVE_STATE_DIR:-$root/.conclave}"
venv="${CONCLAVE_VENV:-$root/.venv}"
binary="${CONCLAVE_BINARY:-$root/.build/release/conclave}"
requirements="$root/Tests/Clients/requirements.txt"

# How long a node may take to finish its last request.
stop_deadline_seconds=40

# shellcheck source=Cluster/builds.sh
source "$root/Cluster/builds.sh"

# ---------------------------------------------------------------- words and times

fail() {
    echo "$(basename "$0"): $*" >&2
    exit 1
}

seconds_now() {
    date +%s.%N
}

# seconds_since START: one decimal.
seconds_since() {
    awk -v a="$1" -v b="$(seconds_now)" 'BEGIN { printf "%.1f", b - a }'
}

# begin "1/6" "System packages": opens a step. end "what happened": closes it with its time.
begin() {
    step_number="$1"
    step_name="$2"
    step_started="$(seconds_now)"
    echo "[$step_number] $step_name ..."
}

end() {
    echo "[$step_number] $step_name: $1 ($(seconds_since "$step_started") s)"
}

# ---------------------------------------------------------------- what the machine needs

need_swift() {
    [[ "$OSTYPE" == linux* ]] || fail "Conclave builds and runs on Linux only: use a Linux machine, virtual machine or container."
    command -v swift >/dev/null 2>&1 \
        || fail "the Swift toolchain is missing: install Swift 6.3 or later (swift.org/install) and put it on the PATH."
}

# as_root COMMAND...: as it is when we are root, else through sudo.
as_root() {
    if [[ "$(id -u)" == 0 ]]; then
        "$@"
    elif command -v sudo >/dev/null 2>&1; then
        sudo "$@"
    else
        return 1
    fi
}

# missing_packages: Debian names of what is not there yet, by what is really looked for.
missing_packages() {
    local include
    for include in "openssl/ssl.h libssl-dev" "lmdb.h liblmdb-dev" "zlib.h zlib1g-dev" "zstd.h libzstd-dev" "pcre2.h libpcre2-dev" \
        "yaml.h libyaml-dev"; do
        # shellcheck disable=SC2086 # two words on purpose: header, package
        set -- $include
        compgen -G "/usr/include/$1" >/dev/null || compgen -G "/usr/include/*/$1" >/dev/null \
            || compgen -G "/usr/local/include/$1" >/dev/null || echo "$2"
    done
    compgen -G '/usr/include/*/libpq-fe.h' >/dev/null || [[ -e /usr/include/libpq-fe.h ]] || echo libpq-dev
    compgen -G '/usr/include/*/mariadb_version.h' >/dev/null || echo libmariadb-dev
    # The runner's: its sandbox, and what unpacks a function.
    command -v bwrap >/dev/null 2>&1 || echo bubblewrap
    command -v unzip >/dev/null 2>&1 || echo unzip
    command -v curl >/dev/null 2>&1 || echo curl
    command -v openssl >/dev/null 2>&1 || echo openssl
    if ! command -v python3 >/dev/null 2>&1; then
        echo python3
        echo python3-venv
    elif ! python3 -c 'import ensurepip, venv' >/dev/null 2>&1; then
        echo python3-venv
    fi
    # pip compiles PyGreSQL.
    command -v gcc >/dev/null 2>&1 || echo gcc
    [[ -e "$(python3 -c 'import sysconfig; print(sysconfig.get_path("include"))' 2>/dev/null)/Python.h" ]] || echo python3-dev
}

# fault_packages: what the faults of ./Cluster/chaos need and is not there: namespaces and filters as root, file systems
# in files, and a clock that jumps.
fault_packages() {
    [[ "$(id -u)" == 0 ]] || return 0
    command -v ip >/dev/null 2>&1 || echo iproute2
    command -v nft >/dev/null 2>&1 || echo nftables
    command -v mkfs.ext4 >/dev/null 2>&1 || echo e2fsprogs
    compgen -G '/usr/lib/*/faketime/libfaketime.so.1' >/dev/null || echo faketime
}

# install_packages NAME...: with apt, and an index that is fetched only when the first try fails.
install_packages() {
    command -v apt-get >/dev/null 2>&1 \
        || fail "this system has no apt-get: please install by hand what these Debian packages hold: $*."
    DEBIAN_FRONTEND=noninteractive as_root apt-get install -y -q --no-install-recommends "$@" >/dev/null 2>&1 && return
    as_root apt-get update -q >/dev/null \
        || fail "cannot install $*: ask an administrator to run 'apt-get update && apt-get install $*'."
    DEBIAN_FRONTEND=noninteractive as_root apt-get install -y -q --no-install-recommends "$@" >/dev/null \
        || fail "apt-get could not install: $*."
}

# ensure_packages [MORE...]: what the build and the scripts need, and these. Sets `packages_result`.
# shellcheck disable=SC2034,SC2120 # read by the scripts that source this; the arguments are optional
ensure_packages() {
    local wanted=() name
    while read -r name; do
        [[ -z "$name" ]] || wanted+=("$name")
    done < <(missing_packages; printf '%s\n' "$@")
    if [[ ${#wanted[@]} == 0 ]]; then
        packages_result="all there"
        return
    fi
    install_packages "${wanted[@]}"
    packages_result="installed ${wanted[*]}"
}

# repair_aws_script: pip writes Python's path into the #! line of the AWS CLI, where it cannot have a space. The new second line starts
# Python in sh, and is a string in Python.
repair_aws_script() {
    # shellcheck disable=SC2016 # the script expands it
    [[ ! -e "$venv/bin/aws" ]] || sed -i '1s|^#!.*python.*|#!/bin/sh\n"""exec" "${0%/*}/python" "$0" "$@" #"""|' "$venv/bin/aws"
}

# ensure_venv SET PACKAGE...: a virtual environment with these packages, at the versions that
# requirements.txt pins. Sets `venv_result`. Nothing is asked of the index when the set is already there.
# shellcheck disable=SC2034 # read by the scripts that source this
ensure_venv() {
    local set_name="$1" stamp
    shift
    stamp="$venv/.installed-$set_name-$(cat "$requirements" "${more_requirements:-/dev/null}" | sha256sum | cut -c1-16)"
    if [[ -e "$stamp" && -x "$venv/bin/python" ]]; then
        venv_result="all there"
        return
    fi
    python3 -c 'import sys; sys.exit(sys.version_info < (3, 9))' \
        || fail "Python 3.9 or later is needed, and python3 is $(python3 --version 2>&1)."
    [[ -x "$venv/bin/python" ]] || python3 -m venv "$venv" \
        || fail "python3 -m venv does not work here: install Debian's python3-venv."
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --constraint "$requirements" "$@" \
        || fail "pip could not install: $*."
    [[ "$venv" != *[[:space:]]* ]] || repair_aws_script
    touch "$stamp"
    venv_result="installed $*"
}

# check_registry VARIABLE: it names a place in a registry.
check_registry() {
    [[ "${!1:-}" =~ ^[a-z0-9.-]+(:[0-9]+)?(/[a-z0-9._-]+)*$ ]] || fail "set $1 to a host and a path in lower case, like registry.example.org/team."
}

# ---------------------------------------------------------------- nodes

check_region() {
    [[ "$1" =~ ^([a-z]+-)+[0-9]+$ ]] || fail "'$1' is not a region name (like us-east-1)."
}

node_directory() { # REGION NUMBER
    echo "$state/$1/node-$2"
}

# node_pid DIRECTORY: the id of the node's process, if it runs. The file may hold what has become another program's, so the command line counts,
# which names the data, perhaps by the name that a folder above had before; that of a process that has ended is empty.
node_pid() {
    local pid word
    pid="$(cat "$1/pid" 2>/dev/null)" && [[ -n "$pid" ]] || return 1
    while IFS= read -r -d "" word; do
        if [[ "$word" == */"$(basename "$(dirname "$1")")/$(basename "$1")/data" || "$word" -ef "$1/data" ]]; then
            echo "$pid"
            return
        fi
    done 2>/dev/null <"/proc/$pid/cmdline"
    return 1
}

# region_nodes REGION: the folders of its nodes, by number.
region_nodes() {
    local number
    for ((number = 1; ; number++)); do
        [[ -d "$(node_directory "$1" "$number")" ]] || return 0
        node_directory "$1" "$number"
    done
}

# run_nodes REGION OPTION...: `conclave dev` for this tree; the nodes run on when it ends.
run_nodes() {
    local region="$1"
    shift
    [[ -x "$binary" ]] || fail "$binary is missing: run ./Cluster/up first."
    "$binary" dev --background --directory "$state" --region "$region" "$@"
}

# stop_node DIRECTORY SIGNAL: until the process is gone. Requests in flight finish on TERM.
stop_node() {
    local directory="$1" signal="$2" pid deadline=$((SECONDS + stop_deadline_seconds))
    pid="$(node_pid "$directory")" || {
        rm -f "$directory/pid"
        return 1
    }
    kill "-$signal" "$pid"
    while node_pid "$directory" >/dev/null; do
        if ((SECONDS >= deadline)); then
            echo "node $pid did not stop within $stop_deadline_seconds s: killed" >&2
            kill -KILL "$pid" 2>/dev/null || true
            deadline=$((SECONDS + 10))
        fi
        sleep 0.05
    done
    rm -f "$directory/pid"
}

# the_region [REGION]: the one given, or the only one that exists.
the_region() {
    if [[ -n "${1:-}" ]]; then
        echo "$1"
        return
    fi
    local found=("$state"/*/node-1)
    [[ -d "${found[0]}" ]] || fail "no cluster here: run ./Cluster/up first."
    [[ ${#found[@]} == 1 ]] || fail "more than one region here: say which with --region NAME."
    basename "$(dirname "${found[0]}")"
}

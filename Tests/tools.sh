# Installs the optional tools for ./Tests/run, which sources this file. If a tool cannot be installed, its tests are
# skipped with installation instructions. Tests fetch programs from conda-forge and unpack Debian's server packages
# themselves: see Clients/support/programs.py.
# shellcheck shell=bash

has_program() { PATH="$PATH:/usr/sbin:/sbin" command -v "$1" >/dev/null 2>&1; }
has_file() { compgen -G "$1" >/dev/null; }
has_postgresql() { has_file '/usr/lib/postgresql/*/bin/initdb' || has_program initdb; }

# Prints the Debian packages that the chosen parts need and that are not installed.
missing_tools() {
    if is_chosen clients compatibility; then
        has_file '/usr/lib/*/faketime/libfaketime.so.1' || echo faketime
        has_program swtpm || echo swtpm
        has_file '/usr/lib/*/ossl-modules/tpm2.so' || echo tpm2-openssl
        has_file '/usr/lib/*/libtss2-tcti-swtpm.so.0' || echo libtss2-tcti-swtpm0
    fi
    ! is_chosen clients || ! { is_about launcher || is_about audit; } || has_program jq || echo jq
    if is_chosen clients && is_about import && [[ -n "${CONCLAVE_LONG:-}$slice" ]]; then
        has_program jq || echo jq
        has_program kubectl || echo kubernetes-client
        has_program javac || echo default-jdk-headless
    fi
    if is_chosen clients && is_about rotation && [[ -n "${CONCLAVE_LONG:-}$slice" ]]; then
        has_program javac || echo default-jdk-headless
    fi
    if is_chosen clients compatibility console real deploy; then
        # These packages contain the server binaries, but start no service.
        has_program mariadbd || echo mariadb-server-core mariadb-client-core
        has_program redis-check-rdb || echo redis-tools
    fi
    ! is_chosen console || has_program chromium-headless-shell || echo chromium-headless-shell fonts-dejavu-core
    ! is_chosen console || [[ -z "${CONCLAVE_LONG:-}$slice" ]] || has_program node || echo nodejs
    ! is_chosen clients || [[ -z "${CONCLAVE_LONG:-}$slice" ]] || has_program systemd-socket-activate || echo systemd
    # Firefox's driver comes from conda-forge.
    ! is_chosen real || ! is_about console || ! has_program micromamba || has_program firefox-esr || echo firefox-esr
    ! is_chosen real || ! is_about agent || has_program javac || echo default-jdk-headless
    ! is_chosen deploy || has_program skopeo || echo skopeo
    if is_chosen deploy && [[ "$(uname -m)" == x86_64 ]]; then
        has_program qemu-aarch64 || echo qemu-user
        [[ -d /usr/lib/gcc-cross/aarch64-linux-gnu && -d /usr/aarch64-linux-gnu/include ]] || echo libc6-dev-arm64-cross libgcc-12-dev-arm64-cross
    fi
    # The remaining tools are usable only by root.
    [[ "$(id -u)" == 0 ]] || return 0
    ! is_chosen deploy || has_program debootstrap || echo debootstrap
    ! is_chosen deploy || has_program systemd-nspawn || echo systemd-container
    ! is_chosen real kubernetes || has_program iptables || echo iptables
    ! is_chosen clients compatibility real deploy kubernetes chaos || fault_packages
}

# Installs PostgreSQL with automatic cluster creation temporarily disabled, so that no server starts.
install_postgresql() (
    setting=/etc/postgresql-common/createcluster.d/conclave-tests.conf
    install_packages postgresql-common
    trap 'as_root rm -f "$setting"' EXIT
    echo 'create_main_cluster = false' | as_root install -D -m 644 /dev/stdin "$setting" && install_packages postgresql
)

install_tools() {
    local missing package without="The tests that need a missing package cannot run."
    missing="$(missing_tools | sort -u)"
    # shellcheck disable=SC2086 # several words
    if [[ -n "$missing" ]] && ! (install_packages $missing); then
        # Retry one by one, so that an unavailable package does not block the others.
        ! as_root true 2>/dev/null || for package in $missing; do (install_packages "$package") || true; done
        echo "$without"
    fi
    if is_chosen clients compatibility console real deploy chaos && ! has_postgresql; then
        install_postgresql || echo "$without"
    fi
    ensure_venv tests --requirement "$requirements"
}

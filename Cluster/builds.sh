# The two builds of a checkout: see docs/develop/testing.md#builds. Sourced by lib.sh.
#   .build/quick/       mostly unoptimized; shared by ./Cluster/up and the tests
#   .build/optimized/   what ships
#   .build/choice       "quick" or "optimized": the build that ./Cluster/up, ./Cluster/chaos and ./Tests/run use
#   .build/release      a link to the executables of that build
# shellcheck shell=bash

# Swift 6.4 defaults to another build system, which cannot link FoundationEssentials statically.
build_system=(--build-system native)

# Links Swift's runtime statically, so that the executable runs without Swift and calls the runtime directly. Strips the checkout's path from C
# code, for reproducible builds. Omits line tables, which take long to compile and which no package has.
release_build=(swift build "${build_system[@]}" -c release --static-swift-stdlib -debug-info-format none -Xcc "-ffile-prefix-map=$root=.")
archives="$root/.build/archives"
release_build+=(-Xlinker -L -Xlinker "$archives")

# The release configuration compiles each module in one job, and leaves out ArgumentParser's validation, which would
# slow every start. Package.swift optimizes a few modules in spite of -Onone.
quick_flags=(
    -c release --scratch-path "$root/.build/quick" -debug-info-format none -Xswiftc -Onone -Xswiftc -enable-testing
    -Xswiftc -no-emit-module-separately-wmo -Xswiftc -index-ignore-system-modules
)

# swift_quick build|test OPTION...
swift_quick() {
    CONCLAVE_QUICK_BUILD=1 swift "$1" "${build_system[@]}" --package-path "$root" "${quick_flags[@]}" "${@:2}"
}

# swift_build quick|optimized OPTION...
swift_build() {
    # Transparent huge pages save the compiler about a seventh of its time in a virtual machine. glibc before 2.35 ignores this.
    local -x GLIBC_TUNABLES="glibc.malloc.hugetlb=1${GLIBC_TUNABLES:+:$GLIBC_TUNABLES}"
    if [[ "$1" == quick ]]; then
        swift_quick build "${@:2}"
    else
        prefer_archives
        env --chdir="$root" --unset=CONCLAVE_QUICK_BUILD "${release_build[@]}" --scratch-path .build/optimized "${@:2}"
    fi
}

# products quick|optimized: prints the folder of that build's executables.
products() {
    echo "$root/.build/$1/release"
}

chosen_build() {
    grep -sx optimized "$root/.build/choice" || echo quick
}

# use_build quick|optimized: selects the build that `build_executables` makes and `binary` names.
use_build() {
    build_kind="$1"
    binary="${CONCLAVE_BINARY:-$(products "$1")/conclave}"
}

# link_build: points .build/release at the selected build if that is the checkout's choice, or if it leads to no executable.
link_build() {
    [[ "$build_kind" == "$(chosen_build)" || ! -x "$root/.build/release/conclave" ]] || return 0
    ln -sfT "$build_kind/release" "$root/.build/release"
}

# remember_build: makes the selected build the checkout's choice.
remember_build() {
    echo "$build_kind" >"$root/.build/choice"
    link_build
}

# quick_notice EXECUTABLE: prints the line in which a quick build identifies itself. Fails for other builds.
quick_notice() {
    "$1" --version 2>&1 >/dev/null | grep 'quick build'
}

# refuse_quick_build EXECUTABLE
refuse_quick_build() {
    ! quick_notice "$1" >/dev/null || fail "$1 is a quick build: unset CONCLAVE_BINARY, and this script makes the optimized one."
}

# prefer_archives: makes the linker take these libraries' static archives where the system has them, as Debian does.
# The executable then runs where the shared libraries are missing, or have another name, as LMDB's has on RHEL.
prefer_archives() {
    local name path
    mkdir -p "$archives"
    for name in lmdb pcre2-8 yaml z zstd; do
        path="$(clang -print-file-name="lib$name.a")"
        if [[ "$path" == /* ]]; then ln -sf "$path" "$archives"; else rm -f "$archives/lib$name.a"; fi
    done
}

# show_build_progress: reduces SwiftPM's output to one line, which a terminal redraws for each module. Prints nothing into a file or pipe.
show_build_progress() {
    local line started=$SECONDS
    while read -r line; do
        [[ -t 1 && "$line" =~ (Fetching|Compiling|Linking)\ ([^ ]+) ]] || continue
        printf '\r\033[K      %d:%02d  %s %.40s' $(((SECONDS - started) / 60)) $(((SECONDS - started) % 60)) "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]##*/}"
    done
    [[ ! -t 1 ]] || printf '\r\033[K'
}

# build_executables [OPTION...]: builds `conclave` and `conclave-database`, unless CONCLAVE_BINARY names one. All scripts build through this, so none repeats another's work.
# SwiftPM builds one product or everything, so Package.swift is told to leave out what does not ship.
# shellcheck disable=SC2120 # the options are optional
build_executables() {
    local log="$root/.build/release.log" minutes="10 to 20"
    [[ -z "${CONCLAVE_BINARY:-}" ]] || return 0
    need_swift
    mkdir -p "$root/.build"
    [[ "$build_kind" != quick ]] || log="$root/.build/quick.log" minutes="3 to 9"
    [[ -x "$binary" ]] || echo "      The first $build_kind build takes $minutes minutes on two cores. The compiler writes to $log"
    if ! CONCLAVE_PRODUCTS_ONLY=1 swift_build "$build_kind" "$@" 2>&1 | tee "$log" | show_build_progress; then
        grep -m 20 'error:' "$log" >&2 || tail -n 20 "$log" >&2
        echo "The build failed. Its whole output is in $log" >&2
        return 1
    fi
    link_build
}

# build_client: builds the static `conclave-client` beside them, from the same object files. glibc crashes at the start of a
# static executable that has a search path for libraries, which SwiftPM adds by default.
build_client() {
    CONCLAVE_STATIC_CLIENT=1 build_executables --product conclave-client --disable-local-rpath
}

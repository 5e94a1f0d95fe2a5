name: Prepare
description: Prepares the container of a job for ./Tests/run.
runs:
  using: composite
  steps:
    - name: Trust the checkout, which belongs to another user
      shell: bash
      run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
    # Ubuntu forbids them by default, and a test starts the runner's sandbox as an ordinary user.
    - name: Allow user namespaces
      shell: bash
      run: |
        setting=/proc/sys/kernel/apparmor_restrict_unprivileged_userns
        [[ ! -e "$setting" ]] || echo 0 >"$setting"
    # The image has no package lists, which tests need to download programs. tar needs xz for the samples of releases.
    - name: Update the package lists, and install xz
      shell: bash
      run: apt-get update -q && apt-get install -q --yes xz-utils
    - name: Cache the executables of the last release
      uses: actions/cache@v5
      with:
        path: .conclave/previous
        key: releases-${{ runner.arch }}-${{ hashFiles('Cluster/previous') }}

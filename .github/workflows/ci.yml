# Each push and pull request runs .ci/run. Each night runs the suite `full` in four shards. A tag vVERSION is tested, and then released.
name: CI

on:
  push:
    branches: [main]
    tags: ["v*"]
  pull_request:
  schedule:
    - cron: "17 2 * * *"

permissions:
  contents: read

defaults:
  run:
    shell: bash

jobs:
  test:
    runs-on: ubuntu-24.04
    # The tests make namespaces, mounts and control groups.
    container:
      image: debian:12
      options: --privileged --cgroupns=host --init
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        shard: ${{ fromJSON(github.event_name == 'schedule' && '["1/4", "2/4", "3/4", "4/4"]' || '["ci"]') }}
    env:
      CCACHE_DIR: /var/cache/ccache
      COMPILED: |
        /var/cache/ccache
        ~/.cache/pgherd/clang-tidy
    steps:
      - run: |
          apt-get update && apt-get install --yes --no-install-recommends ca-certificates git zstd
          git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the static checks and --changed read the history
          persist-credentials: false
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache/restore@v4
        id: cache
        with:
          path: ${{ env.COMPILED }}
          key: compiled-${{ matrix.shard }}-${{ github.sha }}
          restore-keys: |
            compiled-${{ matrix.shard }}-
            compiled-
      - if: matrix.shard == 'ci'
        run: .ci/run
        env:
          CI_BASE: ${{ github.event.pull_request.base.sha || github.event.before }}
      - if: matrix.shard != 'ci'
        run: ./dev test full --shard ${{ matrix.shard }}
      - if: always() && steps.cache.outcome == 'success' && steps.cache.outputs.cache-hit != 'true'
        uses: actions/cache/save@v4
        with:
          path: ${{ env.COMPILED }}
          key: ${{ steps.cache.outputs.cache-primary-key }}
      - if: failure() || cancelled()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ strategy.job-index }}
          path: build/logs

  release:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    # mmdebstrap mounts file systems while it builds the image.
    container:
      image: debian:12
      options: --privileged --init
    timeout-minutes: 90
    permissions:
      contents: write
      packages: write
    steps:
      - run: |
          apt-get update && apt-get install --yes --no-install-recommends ca-certificates gh git skopeo
          git config --system safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - name: Check that the tag is the version
        run: grep -F "project(pgherd VERSION ${GITHUB_REF_NAME#v} " CMakeLists.txt
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - name: Fetch Helm
        run: ./dev python -c 'import os; from herdtest import helm; print(os.path.dirname(helm.program()))' >>"$GITHUB_PATH"
      - name: Log in to the registry
        run: |
          skopeo login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
          helm registry login --username "$GITHUB_ACTOR" --password-stdin ghcr.io <<<"$TOKEN"
        env:
          TOKEN: ${{ github.token }}
      - run: ./dev release --registry "ghcr.io/${GITHUB_REPOSITORY_OWNER,,}"
      - run: gh release create "$GITHUB_REF_NAME" --repo "$GITHUB_REPOSITORY" --notes 'CHANGELOG.md lists the changes.' build/dist/*
        env:
          GH_TOKEN: ${{ github.token }}

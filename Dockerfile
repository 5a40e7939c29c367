# The workload image. It compiles pgherd, so it needs nothing but Docker or Buildah; docs/install/images.md has all arguments.
#   docker build -t pgherd:dev .
#   docker build --build-arg BASE=postgis/postgis:18-3.6 --build-arg OLDEST=17 -t pgherd:postgis .
ARG BASE

FROM docker.io/mambaorg/micromamba:2 AS micromamba

FROM debian:trixie-slim AS system
COPY deploy/image/packages deploy/image/before deploy/image/after /recipe/
RUN set -eu; \
    export DEBIAN_FRONTEND=noninteractive; \
    /recipe/before /; \
    apt-get update; \
    apt-get install -y --no-install-recommends $(sed 's/#.*//' /recipe/packages); \
    /recipe/after /; \
    rm -r /recipe

FROM system AS workshop
RUN cp /var/lib/dpkg/status /status && mkdir -p /usr/share/man/man1 && apt-get update && \
    apt-get install -y --no-install-recommends binutils ca-certificates clang-22 lld-22 make python3
ARG POSTGRES
ARG OLDEST
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY deploy/image/*.py /usr/local/bin/
RUN /usr/local/bin/servers.py ${POSTGRES:+--postgres "$POSTGRES"} ${OLDEST:+--from "$OLDEST"} /status /servers

FROM system AS postgres
ARG POSTGRES
COPY --from=workshop /servers /
ENV PATH=/usr/lib/postgresql/${POSTGRES:-17}/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    PG_MAJOR=${POSTGRES:-17}
LABEL dev.pgherd.postgres=${POSTGRES:-17}

FROM ${BASE:-scratch} AS base

# Only the base's files are taken. Its VOLUME would hide the data directory behind a volume that is lost with the container.
FROM scratch AS postgres-on-base
COPY --from=base / /
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    PG_MAJOR=newest
ARG OLDEST
COPY deploy/image/packages deploy/image/before deploy/image/after deploy/image/adapt /recipe/
RUN /recipe/adapt "$OLDEST" && rm -r /recipe

# What is compiled on Debian 12 also runs on later releases. This stage comes late, so that an unsuitable base is refused before it.
FROM debian:bookworm-slim AS compiler
WORKDIR /source
COPY --from=micromamba /bin/micromamba /usr/local/bin/
COPY tools/install tools/apt-packages.txt tools/toolchain tools/
RUN tools/install build libraries ca-certificates && tools/toolchain c++
COPY . .
ARG JOBS
RUN CCACHE_DISABLE=1 DEV_JOBS=$JOBS ./dev build release pgherd && strip -o /pgherd build/release/pgherd

FROM postgres${BASE:+-on-base}
COPY --from=compiler /pgherd /usr/bin/pgherd
COPY deploy/image/check-upgrades /usr/share/pgherd/
COPY deploy/debian/copyright /usr/share/doc/pgherd/
RUN for name in patronictl pebble prometheus-pgbouncer-exporter; do ln -sf pgherd "/usr/bin/$name"; done
USER 999:999
ARG BASE
ARG POSTGRES
# As with ./dev image, conda-forge's 16 and 18 need not be able to upgrade the older versions.
RUN pgherd --version && { /usr/share/pgherd/check-upgrades || [ "$BASE$POSTGRES" = 16 ] || [ "$BASE$POSTGRES" = 18 ]; }

ENV LANG=C.UTF-8 \
    PGHOST=/run/postgresql \
    PEBBLE=/run/pgherd \
    PATRONICTL_CONFIG_FILE=/run/pgherd/agent.d
LABEL org.opencontainers.image.title=pgherd org.opencontainers.image.licenses=Apache-2.0 \
    org.opencontainers.image.description="PostgreSQL with PgBouncer, pgBackRest and Prometheus exporters, run by pgherd"
WORKDIR /var/lib/postgresql
VOLUME /var/lib/postgresql
EXPOSE 5432 6432 6433 7432 7433 8008 9127 9187
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/pgherd", "container"]

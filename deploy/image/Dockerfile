# The workload image for those who have Docker; ./dev image builds the same without. Build from the root of the checkout:
#   ./dev build release pgherd && docker build -f deploy/image/Dockerfile --build-arg POSTGRES=15 -t pgherd:dev .
# buildah takes it too: buildah bud --isolation chroot -f deploy/image/Dockerfile .
# OLDEST is what --from is to ./dev image. For 14, 16 and 18, copy the program micromamba into build/ first.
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
    apt-get install -y --no-install-recommends binutils clang-19 lld-19 make python3
ARG POSTGRES=15
ARG OLDEST
COPY deploy/image/*.py build/micromamb[a] /usr/local/bin/
RUN /usr/local/bin/servers.py --postgres "$POSTGRES" ${OLDEST:+--from "$OLDEST"} /status /servers
COPY build/release/pgherd /pgherd
RUN strip /pgherd

FROM system
ARG POSTGRES=15
COPY --from=workshop /servers /
COPY --from=workshop /pgherd /usr/bin/pgherd
RUN for name in patronictl pebble prometheus-pgbouncer-exporter; do ln -s pgherd "/usr/bin/$name"; done

ENV PATH=/usr/lib/postgresql/$POSTGRES/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin \
    LANG=C.UTF-8 \
    PG_MAJOR=$POSTGRES \
    PGHOST=/run/postgresql \
    PEBBLE=/run/pgherd \
    PATRONICTL_CONFIG_FILE=/run/pgherd/agent.d
LABEL org.opencontainers.image.title=pgherd org.opencontainers.image.licenses=Apache-2.0 dev.pgherd.postgres=$POSTGRES \
    org.opencontainers.image.description="PostgreSQL $POSTGRES with PgBouncer, pgBackRest and Prometheus exporters, run by pgherd"
USER 999:999
WORKDIR /var/lib/postgresql
VOLUME /var/lib/postgresql
EXPOSE 5432 6432 6433 8008 9127 9187
STOPSIGNAL SIGTERM
ENTRYPOINT ["/usr/bin/pgherd", "container"]

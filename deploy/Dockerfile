# Build from the root of a clone, an unpacked archive or the installed package:
#   docker build -f deploy/Dockerfile -t metastore .
#   docker run -p 127.0.0.1:2379:2379 -v metastore:/data metastore

FROM node:26-bookworm-slim AS build
WORKDIR /build
COPY . .
# An installed package or an unpacked archive has no build scripts, so it is given the archive's layout here.
# Packing it leaves out all other files, even if the builder does not read Dockerfile.dockerignore.
# npm installs the AWS SDK once it is no longer an optional peer.
RUN if [ -d src ]; then \
    npm ci && npm run build:archive -- /archive && mkdir /opt/metastore \
    && tar -xzf /archive/*.tar.gz -C /opt/metastore --strip-components=1; \
  else \
    npm pkg delete scripts.prepare devDependencies 'peerDependenciesMeta.@aws-sdk/client-s3' \
    && mkdir /archive /opt/metastore && npm pack --silent --pack-destination /archive \
    && tar -xzf /archive/*.tgz -C /opt/metastore --strip-components=1 \
    && if [ -f THIRD-PARTY.md ]; then cp THIRD-PARTY.md /opt/metastore; fi \
    && cd /opt/metastore && npm install --omit=dev \
    && install -D deploy/launcher.sh bin/metastore && install -D /usr/local/bin/node runtime/bin/node \
    && cp /usr/local/LICENSE runtime/ && chmod -R a+rX /opt/metastore; \
  fi
# Node needs this library, which slim images lack. It travels with /opt/metastore into application images.
RUN install -D -m 644 /usr/lib/*-linux-gnu*/libatomic.so.1 /opt/metastore/runtime/fallback/libatomic.so.1 \
  && cat /usr/share/doc/gcc-*-base/copyright /usr/share/common-licenses/GPL-3 > /opt/metastore/runtime/fallback/LICENSE

FROM debian:bookworm-slim
# The launcher loads jemalloc for a member. It only saves memory, so a build without a Debian mirror continues.
RUN apt-get update && apt-get install --yes --no-install-recommends libjemalloc2 \
  || echo 'warning: jemalloc is not installed, so members will use more memory' >&2; \
  rm -rf /var/lib/apt/lists/*
# For the `node` command, which does not go through the launcher.
COPY --from=build /opt/metastore/runtime/fallback/libatomic.so.1 /usr/lib/
COPY --from=build /opt/metastore /opt/metastore
# The user and the `node` command are those of the Node images, for existing volumes and health checks.
RUN ln -s /opt/metastore/bin/metastore /opt/metastore/runtime/bin/node /usr/local/bin/ \
  && useradd --uid 1000 --user-group --create-home node && install -d -o node /data
# A number, because Kubernetes cannot check a name for runAsNonRoot. This is the user `node`.
USER 1000
# Fills the compile cache, which a read-only container cannot do. It only saves time, so a failure is ignored.
RUN mkdir -m 700 /home/node/.cache \
  && timeout 5 metastore --data-dir /tmp/first-start --listen-client-urls http://127.0.0.1:0 --listen-peer-urls http://127.0.0.1:0; \
  rm -rf /tmp/first-start
# Makes glibc return freed buffers to the system: see docs/operations/deploy.md.
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=8388608
# Variables rather than flags, so that both can override them.
ENV ETCD_DATA_DIR=/data ETCD_LISTEN_CLIENT_URLS=http://0.0.0.0:2379
# Applies only to a single member that starts empty, so existing history is never compacted unasked.
ENV ETCD_INITIAL_AUTO_COMPACTION_RETENTION=168h
VOLUME /data
EXPOSE 2379 2380
HEALTHCHECK CMD ["metastore", "healthcheck"]
ENTRYPOINT ["metastore"]

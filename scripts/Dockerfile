# Deprecated: use deploy/Dockerfile, in which variables can override the data directory and client URLs.
# Image for a single member. Build and run it from the repository root:
#   docker build -f scripts/Dockerfile -t metastore .
#   docker run -p 2379:2379 -v metastore:/data metastore

FROM node:24-slim AS build
WORKDIR /build
COPY . .
RUN npm ci && mkdir /package && npm pack --pack-destination /package

FROM node:24-slim
COPY --from=build /package /package
RUN npm install --global /package/*.tgz && rm -r /package && install -d -o node /data
# Makes glibc return freed buffers to the system: see docs/operations/deploy.md.
ENV MALLOC_ARENA_MAX=2 MALLOC_MMAP_THRESHOLD_=1048576 MALLOC_TRIM_THRESHOLD_=8388608
# A number, because Kubernetes cannot check a name for runAsNonRoot. This is the user `node`.
USER 1000
VOLUME /data
EXPOSE 2379 2380
HEALTHCHECK CMD ["node", "-e", "fetch('http://localhost:2379/health').then(({ ok }) => process.exit(ok ? 0 : 1))"]
ENTRYPOINT ["metastore", "--data-dir", "/data", "--listen-client-urls", "http://0.0.0.0:2379"]

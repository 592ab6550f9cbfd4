# The image holds one static binary, an empty data directory and the authorities that https goes by.
#
#   docker build -t pando .
#   docker run -p 127.0.0.1:2379:2379 -v pando-data:/data pando
#   docker exec CONTAINER pando set /greeting hello
#
# Flags, PANDO_ and ETCD_ variables and a configuration file all outrank the defaults below.
# `make image` gives the version of Go and the commit, so that the binary is the release's, byte for byte.
ARG GO=1.27
FROM docker.io/library/golang:${GO}-bookworm AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG ALLOW_OLD_GO
ARG COMMIT
# For packaging/publish-registry.sh, which cross-compiles.
ARG GOARCH
RUN packaging/with-safe-go.sh make build OUT=/out/pando COMMIT="${COMMIT}" && \
    mkdir /out/data && chown 65532:65532 /out/data && chmod 700 /out/data
RUN mkdir /out/bin && for name in pando etcd etcdctl; do ln -s /pando /out/bin/$name; done

FROM scratch
COPY --from=build /out/pando /pando
COPY --from=build /out/bin /usr/local/bin
COPY --from=build --chown=65532:65532 /out/data /data
# For --discovery https://...; the time zones that TZ names are in the binary.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
USER 65532:65532
VOLUME /data
# Clients, then other members. 4001 and 7001 are etcd's old ports, which Pando takes too when it listens by default.
EXPOSE 2379 2380 4001 7001
# A container's localhost is nobody's; the advertised URL has to be what clients can reach.
# Both URLs become https when a certificate is given.
ENV PANDO_DEFAULT_DATA_DIR=/data \
    PANDO_DEFAULT_LISTEN_CLIENT_URLS=http://0.0.0.0:2379 \
    PANDO_DEFAULT_ADVERTISE_CLIENT_URLS=http://localhost:2379
# There is no shell and no curl in here. The check reads the variables, and the server's flags if the server is process 1.
HEALTHCHECK --interval=10s --timeout=6s --start-period=30s CMD ["/pando", "health"]
ENTRYPOINT ["/pando"]

# Image of sluice: one static binary on nothing.
#
#   docker build -f deploy/Dockerfile -t sluice .
#   docker run -p 5672:5672 sluice
#   docker run -v $PWD/sluice.conf:/etc/sluice/sluice.conf sluice run -c /etc/sluice/sluice.conf
#
# The memory limit of the container is respected without further settings.

FROM golang:1.26 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
# Without a VERSION, the binary reports that of the source.
ARG VERSION=
RUN CGO_ENABLED=0 go build -trimpath -ldflags "-s -w -X main.version=$VERSION" -o /sluice ./cmd/sluice
RUN mkdir -p /writable/crash && chmod 1777 /writable/crash

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /sluice /sluice
# For "docker exec" and "kubectl exec". The usual directories stay, for images that are built on this one.
ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/
# Crash reports outlast a restart of the container, whichever user it runs as.
COPY --from=build /writable /var
ENV SLUICE_CRASH_DIR=/var/crash/sluice
USER 65532:65532
EXPOSE 5672 8672
ENTRYPOINT ["/sluice"]
# The default configuration listens on loopback, which nobody reaches in a
# container: listen everywhere, and say so.
CMD ["run", "--listen", "0.0.0.0:5672", "--http", "0.0.0.0:8672"]

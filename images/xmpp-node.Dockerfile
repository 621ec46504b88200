# Server, command lines and callbridge: static programs and the web client, run as nobody in particular.
#   docker build -f images/xmpp-node.Dockerfile --build-arg XMPP_COMMIT=$(git rev-parse --short=7 HEAD) -t xmpp-node .
# `scripts/package/images` reads the last stage to make the same image without Docker: it understands these instructions only.
FROM docker.io/library/rust:1.100.1-bookworm AS build
WORKDIR /src
COPY . .
ENV CARGO_TARGET_DIR=/cache CARGO_HOME=/cargo
ARG XMPP_COMMIT
# release, quick or dist. The mounts need BuildKit.
ARG XMPP_PROFILE=release
RUN --mount=type=cache,target=/cache --mount=type=cache,target=/cargo/registry \
    built=$(scripts/build/static) && mkdir /out && find "$built" -maxdepth 1 -type f -executable -exec cp {} /out ';'

FROM docker.io/library/node:26-bookworm-slim AS web-client
COPY Cargo.toml /src/
COPY scripts/setup/retry /src/scripts/setup/
COPY scripts/build/web-sources /src/scripts/build/
COPY scripts/web-client /src/scripts/
COPY web-client /src/web-client
# yes, omemo (adds a library under the GPL) or no.
ARG XMPP_WEB_CLIENT=yes
RUN /src/scripts/web-client /web-client

FROM scratch
COPY --from=build /out/xmpp-node /out/xmpp /out/pki /out/callbridge /bin/
COPY --from=web-client /web-client /usr/share/xmpp-node/web-client
# For side-cars of clusters whose certificate is from a public CA.
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/ca-certificates.crt
ENV PATH=/bin
USER 65532
ENTRYPOINT ["/bin/xmpp-node"]

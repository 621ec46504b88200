# The operator: one static program and nothing else, run as nobody in particular.
#   docker build -f images/xmpp-operator.Dockerfile --build-arg XMPP_COMMIT=$(git rev-parse --short=7 HEAD) -t xmpp-operator .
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

FROM scratch
COPY --from=build /out/xmpp-operator /bin/
ENV PATH=/bin
USER 65532
ENTRYPOINT ["/bin/xmpp-operator"]

# Builds the image for this machine's architecture, with nothing but a container engine:
#
#   docker build --tag martlet .
#
# The result has the contents of the image that `make package` builds.
ARG SWIFT_IMAGE=docker.io/library/swift:6.3-bookworm

FROM $SWIFT_IMAGE AS build
RUN apt-get update && apt-get install --yes --no-install-recommends \
    binutils ca-certificates gcc make python3
WORKDIR /martlet
COPY . .
RUN make build
RUN scripts/package --root /image

FROM scratch
COPY --from=build /image/ /
LABEL org.opencontainers.image.title=Martlet org.opencontainers.image.licenses=Apache-2.0
ENV PATH=/usr/bin:/bin
USER 10001:10001
WORKDIR /var/lib/martlet
VOLUME /var/lib/martlet
EXPOSE 9092 9093
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=2s CMD ["/usr/bin/martlet-healthcheck"]
ENTRYPOINT ["/usr/bin/martlet-entrypoint"]
CMD ["server"]

# The daemon as an image, from the tarball of `npm run package`:
#
#   docker build -f deploy/Dockerfile -t shoal dist/package
#
# BASE is any image with glibc 2.28 or newer, and with libatomic or apt; no registry is needed when it is made locally (docs/reference/installation.md).
ARG BASE=debian:bookworm-slim
FROM ${BASE}
# Node.js needs libatomic, and networks between nodes are made with the tools; a base that has them already (deploy/make-base-image) is left as it is.
RUN if command -v apt-get >/dev/null && { ! command -v nft || ! command -v conntrack || ! command -v wg || ! ldconfig -p | grep libatomic; } >/dev/null; then \
      apt-get update && apt-get install -y --no-install-recommends libatomic1 iproute2 nftables iptables conntrack wireguard-tools git openssh-client ca-certificates && rm -rf /var/lib/apt/lists/*; fi
# The daemon flushes images with sync, which a base from deploy/make-base-image has only as part of BusyBox.
RUN [ -e /bin/sync ] || [ ! -e /bin/busybox ] || busybox ln -s busybox /bin/sync
ARG TARGETARCH
ADD shoal-*-linux-${TARGETARCH:-amd64}.tar.gz /usr/local/
# For `shoal upgrade --all`, which would take this for an installation from the tarball.
ENV SHOAL_IN_IMAGE=yes
VOLUME /var/lib/shoal
EXPOSE 2377
ENTRYPOINT ["/usr/local/bin/shoal"]
CMD ["daemon"]

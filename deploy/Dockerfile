# The server with its page, built from the sources: docker build -t otterkeeper -f deploy/Dockerfile .
FROM rust:1.95-bookworm AS build
WORKDIR /otterkeeper
COPY . .
RUN cargo xtask dist

FROM debian:bookworm-slim
RUN groupadd --gid 10001 otterkeeper && useradd --uid 10001 --gid 10001 --create-home --home-dir /data otterkeeper
COPY --from=build /otterkeeper/target/dist/root/usr/bin/otterkeeper /usr/bin/otterkeeper
COPY --from=build /otterkeeper/target/dist/root/usr/share/otterkeeper /usr/share/otterkeeper
COPY --from=build /otterkeeper/LICENSE /otterkeeper/target/dist/root/usr/share/doc/otterkeeper/THIRD-PARTY-NOTICES.txt /usr/share/doc/otterkeeper/
# With zkServer.sh, the data directory and ports come from zoo.cfg, not from the defaults below.
RUN printf '%s\n' '#!/bin/sh' 'unset OTTERKEEPER_DATA OTTERKEEPER_LISTEN OTTERKEEPER_ZK_LISTEN' \
    'exec /usr/share/otterkeeper/bin/zkServer.sh "$@"' > /usr/local/bin/zkServer.sh && chmod 755 /usr/local/bin/zkServer.sh
USER 10001
VOLUME /data
EXPOSE 8080 2181
# The server does not start without a token for administrators: set this variable, or mount the token at this path.
ENV OTTERKEEPER_ADMIN_TOKEN=@/run/secrets/otterkeeper-admin-token
ENV OTTERKEEPER_DATA=/data/member OTTERKEEPER_LISTEN=0.0.0.0:8080 OTTERKEEPER_ZK_LISTEN=0.0.0.0:2181
ENTRYPOINT ["otterkeeper"]
CMD ["serve", "--id", "1"]

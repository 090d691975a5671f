# An image that takes the place of cp-kafka, apache/kafka or bitnami/kafka in a compose file: the same variables, paths and tools.
#   docker build -t sluice .
# docs/OPERATIONS.md, "Containers", tells how to run it.
ARG BASE=debian:12
ARG SLIM=debian:12-slim

FROM ${BASE} AS build
WORKDIR /src
COPY . .
# A base that has /out already brings the programs along, as that of the tests does.
RUN [ -d /out ] || { bash -c '. tools/lib/common.sh && need build && build release sluiced sluice' && packaging/image/tree build /out; }

FROM ${SLIM}
COPY --from=build /out/ /
# Any user id will do, with group 0, as OpenShift starts containers.
RUN ldconfig \
    && echo 'kafka:x:1000:0::/:/bin/sh' >>/etc/passwd \
    && mkdir -p /var/lib/kafka/data /bitnami/kafka/data /etc/kafka/secrets /mnt/shared/config \
    && chown -R 1000:0 /var/lib/kafka /bitnami /etc/kafka /etc/confluent \
    && chmod -R g=u /var/lib/kafka /bitnami /etc/kafka /etc/confluent
USER 1000:0
EXPOSE 9092
VOLUME /var/lib/kafka/data
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["sluice", "ready", "--from-env", "--quiet"]
CMD ["/etc/kafka/docker/run"]

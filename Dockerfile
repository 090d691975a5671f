# An image that takes the place of cp-kafka, apache/kafka or bitnami/kafka in a compose file: the same variables, paths and tools.
#   docker build -t sluice .
# docs/CONTAINERS.md tells how to run it. Nothing here depends on the processor. This makes the packages in place of the image:
#   docker build --target packages --output build/packages .
ARG BASE=debian:12
ARG SLIM=debian:12-slim

# A base that has /out already brings the programs along, as that of the tests does.
FROM ${BASE} AS build
WORKDIR /src
COPY tools/lib/common.sh tools/lib/packages.sh tools/lib/
RUN [ -d /out ] || bash -c '. tools/lib/common.sh && need build deb'
# Without the manual, so that an edit of a page leaves the compiled layer in the cache.
COPY CMakeLists.txt CMakePresets.json LICENSE ./
COPY bench bench
COPY engine engine
COPY net net
COPY packaging packaging
COPY proto proto
COPY tests tests
COPY tools tools
# What `sluice version` reports. The build cannot ask git.
ARG SLUICE_COMMIT
RUN [ -d /out ] || { cmake --preset release -DSLUICE_LTO=ON \
    && bash -c '. tools/lib/common.sh && SHOW_PROGRESS=1 build release sluiced sluice' && packaging/image/tree build /out; }

FROM build AS packager
ARG SLUICE_COMMIT
COPY README.md compose.yaml ./
COPY docs docs
RUN tools/package

FROM scratch AS packages
COPY --from=packager /src/build/packages/ /

FROM ${SLIM}
# The libraries come as Debian's packages, so that scanners find their versions and their licences are included. A base without apt
# has to bring them along.
COPY --from=build /out/usr/share/sluice/packages /usr/share/sluice/
RUN ! command -v apt-get >/dev/null || { \
    apt-get update -q \
    && DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $(cat /usr/share/sluice/packages) \
    && rm -rf /var/lib/apt/lists/* /var/cache/apt/archives/*.deb; }
COPY --from=build /out/ /
# Any user id will do, with group 0, as OpenShift starts containers.
RUN echo 'kafka:x:1000:0::/home/kafka:/bin/sh' >>/etc/passwd \
    && mkdir -p /home/kafka /var/lib/kafka/data /bitnami/kafka/data /etc/kafka/secrets /mnt/shared/config \
    && chown -R 1000:0 /home/kafka /var/lib/kafka /bitnami /etc/kafka /etc/confluent \
    && chmod -R g=u /home/kafka /var/lib/kafka /bitnami /etc/kafka /etc/confluent
ENV HOME=/home/kafka
USER 1000:0
EXPOSE 9092
VOLUME /var/lib/kafka/data
HEALTHCHECK --interval=10s --timeout=5s --start-period=60s CMD ["sluice", "ready", "--from-env", "--quiet"]
CMD ["/etc/kafka/docker/run"]

# The image of docs/containers.md. "make dist" builds an equivalent one without a container engine.
FROM golang:1.27 AS build
WORKDIR /src
COPY . .
ARG VERSION
RUN make build BIN=/usr/bin \
 && qmgrd links /image/usr/bin \
 && cp --remove-destination /usr/bin/qmgrd /usr/bin/runmqsc /image/usr/bin/ \
 && cp LICENSE /image/ \
 && packaging/notices >/image/THIRD-PARTY-NOTICES \
 && mkdir -p /image/etc/mqm /image/mnt/mqm /image/opt/mqm/samp /image/run /image/var \
 && ln -s ../run /image/var/run \
 && chmod 1777 /image/mnt/mqm \
 && cp cmd/qmgrd/setmqenv.sh /image/usr/bin/setmqenv \
 && ln -s ../bin /image/opt/mqm/samp/bin \
 && ln -s /usr/bin /image/opt/mqm/bin

FROM scratch
COPY --from=build /image/ /
ENV PATH=/usr/bin QMGRD_DATA=/mnt/mqm MQ_QMGR_NAME=QM1 MQ_ENABLE_EMBEDDED_WEB_SERVER=true
USER 1001:0
VOLUME /mnt/mqm
EXPOSE 1414/tcp 9157/tcp 9443/tcp
HEALTHCHECK --interval=5s --start-period=5m CMD ["chkmqhealthy"]
ENTRYPOINT ["qmgrd"]
CMD ["start", "--dev"]

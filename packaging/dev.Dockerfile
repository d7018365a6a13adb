# The developer image of docs/testing.md: the image of the Dockerfile, with sh, bash and the usual tools.
#   docker build -t qmgrd:dev - <packaging/dev.Dockerfile
# Debian is copied on top, so that the user, the environment and the command stay those of the base. Nothing runs during the build,
# so any machine can build it for any architecture.
ARG BASE=qmgrd
ARG TOOLS=docker.io/library/debian:13-slim
FROM ${TOOLS} AS tools

FROM ${BASE}
COPY --from=tools / /

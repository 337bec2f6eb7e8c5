# The broker in a container. From the repository's root:
#
#   docker build -f deploy/compose/Dockerfile -t chronik .
#   docker run -p 127.0.0.1:9092:9092 -p 127.0.0.1:9644:9644 -v chronik:/data chronik
#
# Until you turn on logins, everybody who reaches these ports can read all records and remove brokers: publish them on 127.0.0.1 only.
# Port 8081 is for the schema registry, which is off by default (docs/operate/docker.md).
FROM mcr.microsoft.com/dotnet/sdk:11.0 AS build
WORKDIR /source
COPY . .
RUN dotnet publish -c Release -v q --nologo -o /opt/chronik src/Chronik.Server

FROM mcr.microsoft.com/dotnet/aspnet:11.0
COPY --from=build /opt/chronik /opt/chronik
COPY hocon/container.conf /opt/chronik/container.conf
COPY deploy/compose/health /opt/chronik/health
ENV PATH=/opt/chronik:$PATH
# A new volume gets the owner of the folder at which it is mounted.
RUN mkdir /data /backup && chown "$APP_UID" /data /backup
USER $APP_UID
VOLUME /data
STOPSIGNAL SIGTERM
EXPOSE 8081 9092 9644
HEALTHCHECK --interval=5s --timeout=5s --start-period=2m CMD ["bash", "/opt/chronik/health"]
ENTRYPOINT ["/opt/chronik/chronik", "--config", "/opt/chronik/container.conf"]

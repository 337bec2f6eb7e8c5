# Adds the schema registry to compose.yaml, at localhost:18081, localhost:18082 and localhost:18083.
services:
  chronik-1:
    ports: ["127.0.0.1:18081:18081"]
    environment:
      CHRONIK_REGISTRY_LISTENER: "0.0.0.0:18081"

  chronik-2:
    ports: ["127.0.0.1:18082:18082"]
    environment:
      CHRONIK_REGISTRY_LISTENER: "0.0.0.0:18082"

  chronik-3:
    ports: ["127.0.0.1:18083:18083"]
    environment:
      CHRONIK_REGISTRY_LISTENER: "0.0.0.0:18083"

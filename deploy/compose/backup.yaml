# Adds a backup of all topics to compose.yaml. It goes to the volume chronik-backup, unless CHRONIK_BACKUP_STORE names a bucket.
services:
  chronik-1: &backup
    volumes: ["chronik-backup:/backup"]
    environment:
      CHRONIK_BACKUP_STORE: "${CHRONIK_BACKUP_STORE:-/backup}"
      # Variables without a value come from your shell, if it has them.
      AWS_ACCESS_KEY_ID:
      AWS_SECRET_ACCESS_KEY:
      AWS_SESSION_TOKEN:
      AWS_REGION:
      AWS_ENDPOINT_URL_S3:
  chronik-2: *backup
  chronik-3: *backup

volumes:
  # `docker compose down -v` keeps an external volume. Create it with `docker volume create chronik-backup`.
  chronik-backup:
    external: true

services:
  worker:
    build: .
    environment:
      ALKSTORE_URL: ${ALKSTORE_URL:?}
    restart: unless-stopped
    stop_grace_period: 60s

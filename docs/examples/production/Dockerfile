FROM python:3.13-slim
WORKDIR /srv/shop
COPY dist/ dist/
RUN pip install --no-cache-dir "$(echo dist/alkstore_core-*.whl)[cli,prometheus]" dist/alkstore_postgres-*.whl
COPY jobs.py json_logs.py ./
USER 10001
HEALTHCHECK --start-period=90s CMD ["python", "-c", "import urllib.request as r; r.urlopen('http://127.0.0.1:8081/live')"]
CMD ["alkstore", "worker", "jobs:app", "--processes", "2", "--max-memory", "512M", "--health-port", "8081", "--health-host", "0.0.0.0"]

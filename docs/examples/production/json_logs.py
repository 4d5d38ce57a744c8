"""Write each log record as one line of JSON."""

import json
import logging
from datetime import UTC, datetime

BUILT_IN = vars(logging.makeLogRecord({})).keys()


class JsonFormatter(logging.Formatter):
    """Includes a record's extra fields, such as `event_name` and `job_id`."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the line."""
        fields = {
            "time": datetime.fromtimestamp(record.created, UTC).isoformat(),
            "level": record.levelname,
            "logger": record.name,
            "process": record.process,
            "message": record.getMessage(),
            **{key: value for key, value in vars(record).items() if key not in BUILT_IN},
        }
        if record.exc_info:
            fields["exception"] = self.formatException(record.exc_info)
        return json.dumps(fields, default=str)


def configure() -> None:
    """Log to standard error, where systemd and container runtimes collect it."""
    handler = logging.StreamHandler()
    handler.setFormatter(JsonFormatter())
    logging.basicConfig(level=logging.INFO, handlers=[handler])

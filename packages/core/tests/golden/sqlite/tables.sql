CREATE TABLE __alkstore_channels (
	seq INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT,
	channel TEXT NOT NULL,
	notified_at INTEGER NOT NULL,
	UNIQUE (channel)
);

CREATE TABLE __alkstore_consumers (
	stream TEXT NOT NULL,
	consumer TEXT NOT NULL,
	"offset" INTEGER NOT NULL,
	PRIMARY KEY (stream, consumer)
)
 WITHOUT ROWID;

CREATE TABLE __alkstore_dead_jobs (
	id INTEGER NOT NULL,
	queue TEXT NOT NULL,
	payload BLOB NOT NULL,
	headers TEXT,
	state TEXT NOT NULL,
	priority INTEGER NOT NULL,
	run_at INTEGER NOT NULL,
	created_at INTEGER NOT NULL,
	expires_at INTEGER,
	attempts INTEGER NOT NULL,
	max_attempts INTEGER NOT NULL,
	visibility_timeout_s INTEGER NOT NULL,
	backoff_base_s INTEGER NOT NULL,
	dead_letter_retention_s INTEGER,
	worker_id TEXT,
	claimed_at INTEGER,
	claim_expires_at INTEGER,
	last_error TEXT,
	died_at INTEGER NOT NULL,
	retained_until INTEGER,
	PRIMARY KEY (id)
);
CREATE INDEX __alkstore_dead_jobs_queue ON __alkstore_dead_jobs (queue, id);
CREATE INDEX __alkstore_dead_jobs_ref ON __alkstore_dead_jobs ((headers)) WHERE +headers > '{"alkstore-ref":"' AND +headers < '{"alkstore-ref":#';
CREATE INDEX __alkstore_dead_jobs_retention ON __alkstore_dead_jobs (queue, retained_until) WHERE retained_until IS NOT NULL;

CREATE TABLE __alkstore_events (
	"offset" INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT,
	stream TEXT NOT NULL,
	"key" TEXT,
	payload BLOB NOT NULL,
	headers TEXT,
	created_at INTEGER NOT NULL
);
CREATE INDEX __alkstore_events_stream ON __alkstore_events (stream, "offset");

CREATE TABLE __alkstore_finished_jobs (
	ref TEXT NOT NULL,
	job_id INTEGER NOT NULL,
	task TEXT NOT NULL,
	queue TEXT,
	state TEXT NOT NULL,
	arguments TEXT NOT NULL,
	headers TEXT NOT NULL,
	priority INTEGER NOT NULL,
	attempts INTEGER NOT NULL,
	worker TEXT,
	error TEXT,
	enqueued_at INTEGER NOT NULL,
	started_at DOUBLE,
	finished_at DOUBLE NOT NULL,
	keep_until INTEGER NOT NULL,
	details TEXT,
	PRIMARY KEY (ref)
);
CREATE INDEX __alkstore_finished_jobs_expiry ON __alkstore_finished_jobs (keep_until);
CREATE INDEX __alkstore_finished_jobs_late ON __alkstore_finished_jobs (enqueued_at, job_id) WHERE finished_at - enqueued_at > 3600;
CREATE INDEX __alkstore_finished_jobs_task ON __alkstore_finished_jobs (task, enqueued_at, job_id);
CREATE INDEX __alkstore_finished_jobs_time ON __alkstore_finished_jobs (enqueued_at, job_id);

CREATE TABLE __alkstore_jobs (
	id INTEGER NOT NULL PRIMARY KEY AUTOINCREMENT,
	queue TEXT NOT NULL,
	payload BLOB NOT NULL,
	headers TEXT,
	state TEXT NOT NULL,
	priority INTEGER NOT NULL,
	run_at INTEGER NOT NULL,
	created_at INTEGER NOT NULL,
	expires_at INTEGER,
	attempts INTEGER NOT NULL,
	max_attempts INTEGER NOT NULL,
	visibility_timeout_s INTEGER NOT NULL,
	backoff_base_s INTEGER NOT NULL,
	dead_letter_retention_s INTEGER,
	worker_id TEXT,
	claimed_at INTEGER,
	claim_expires_at INTEGER,
	last_error TEXT
);
CREATE INDEX __alkstore_jobs_delayed ON __alkstore_jobs (queue, run_at, priority, expires_at) WHERE state = 'delayed';
CREATE INDEX __alkstore_jobs_expiry ON __alkstore_jobs (queue, state, expires_at) WHERE expires_at IS NOT NULL;
CREATE INDEX __alkstore_jobs_processing ON __alkstore_jobs (queue, claim_expires_at) WHERE state = 'processing';
CREATE INDEX __alkstore_jobs_ready ON __alkstore_jobs (queue, priority DESC, run_at, id, expires_at) WHERE state = 'ready';
CREATE INDEX __alkstore_jobs_ref ON __alkstore_jobs ((headers)) WHERE +headers > '{"alkstore-ref":"' AND +headers < '{"alkstore-ref":#';

CREATE TABLE __alkstore_locks (
	name TEXT NOT NULL,
	owner TEXT NOT NULL,
	token INTEGER NOT NULL,
	expires_at INTEGER NOT NULL,
	PRIMARY KEY (name)
)
 WITHOUT ROWID;

CREATE TABLE __alkstore_meta (
	"key" TEXT NOT NULL,
	value TEXT NOT NULL,
	PRIMARY KEY ("key")
);

CREATE TABLE __alkstore_records (
	"key" TEXT NOT NULL,
	value TEXT NOT NULL,
	version TEXT NOT NULL,
	expires_at INTEGER,
	owner TEXT,
	PRIMARY KEY ("key")
);
CREATE INDEX __alkstore_records_expiry ON __alkstore_records (expires_at) WHERE expires_at IS NOT NULL;

CREATE TABLE __alkstore_schedules (
	name TEXT NOT NULL,
	spec TEXT NOT NULL,
	queue TEXT NOT NULL,
	payload BLOB NOT NULL,
	priority INTEGER NOT NULL,
	max_attempts INTEGER,
	expires INTEGER,
	headers TEXT,
	next_fire_at INTEGER NOT NULL,
	PRIMARY KEY (name)
);

CREATE TABLE __alkstore_sequences (
	name TEXT NOT NULL,
	value INTEGER NOT NULL,
	PRIMARY KEY (name)
)
 WITHOUT ROWID;

ALTER TABLE __alkstore_jobs ADD COLUMN wait_reason TEXT;
ALTER TABLE __alkstore_jobs ADD COLUMN wait_since INTEGER;
ALTER TABLE __alkstore_jobs ADD COLUMN wait_until INTEGER;
ALTER TABLE __alkstore_jobs ADD COLUMN pinned_ref TEXT;
ALTER TABLE __alkstore_dead_jobs ADD COLUMN pinned_ref TEXT;
ALTER TABLE __alkstore_dead_jobs ADD COLUMN reported INTEGER;

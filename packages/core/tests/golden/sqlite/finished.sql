-- KEEP_TWO
INSERT INTO __alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) VALUES (:ref_0, :job_id_0, :task_0, :queue_0, :state_0, (:arguments_0), (:headers_0), :priority_0, :attempts_0, :worker_0, :error_0, :enqueued_at_0, :started_at_0, :finished_at_0, :keep_until_0, (:details_0)), (:ref_1, :job_id_1, :task_1, :queue_1, :state_1, (:arguments_1), (:headers_1), :priority_1, :attempts_1, :worker_1, :error_1, :enqueued_at_1, :started_at_1, :finished_at_1, :keep_until_1, (:details_1)) ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

-- GET
SELECT __alkstore_finished_jobs.ref, __alkstore_finished_jobs.job_id, __alkstore_finished_jobs.task, __alkstore_finished_jobs.queue, __alkstore_finished_jobs.state, (__alkstore_finished_jobs.arguments) AS arguments, (__alkstore_finished_jobs.headers) AS headers, __alkstore_finished_jobs.priority, __alkstore_finished_jobs.attempts, __alkstore_finished_jobs.worker, __alkstore_finished_jobs.error, __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.started_at, __alkstore_finished_jobs.finished_at, __alkstore_finished_jobs.keep_until, (__alkstore_finished_jobs.details) AS details
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.ref IN (SELECT refs.value AS value_1
FROM json_each(:refs) AS refs) AND __alkstore_finished_jobs.keep_until + 0 > :now;

-- GET_BRIEF
SELECT __alkstore_finished_jobs.ref, __alkstore_finished_jobs.job_id, __alkstore_finished_jobs.task, __alkstore_finished_jobs.queue, __alkstore_finished_jobs.state, 'null', (__alkstore_finished_jobs.headers) AS headers, __alkstore_finished_jobs.priority, __alkstore_finished_jobs.attempts, __alkstore_finished_jobs.worker, __alkstore_finished_jobs.error, __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.started_at, __alkstore_finished_jobs.finished_at, __alkstore_finished_jobs.keep_until, NULL AS anon_1
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.ref IN (SELECT refs.value AS value_1
FROM json_each(:refs) AS refs) AND __alkstore_finished_jobs.keep_until + 0 > :now;

-- FORGET
DELETE FROM __alkstore_finished_jobs WHERE __alkstore_finished_jobs.ref IN (SELECT refs.value AS value_1
FROM json_each(:refs) AS refs);

-- SCAN
SELECT __alkstore_finished_jobs.ref, CAST(coalesce((length(CAST(__alkstore_finished_jobs.arguments AS BLOB))), 0) AS BIGINT) + CAST(coalesce((length(CAST(__alkstore_finished_jobs.details AS BLOB))), 0) AS BIGINT) AS anon_1
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.ref > :after AND __alkstore_finished_jobs.keep_until + 0 > :now ORDER BY __alkstore_finished_jobs.ref
 LIMIT :limit OFFSET 0;

-- FIND_OLD
SELECT __alkstore_finished_jobs.ref, (CAST(coalesce((length(CAST(__alkstore_finished_jobs.arguments AS BLOB))), 0) AS BIGINT) + CAST(coalesce((length(CAST(__alkstore_finished_jobs.details AS BLOB))), 0) AS BIGINT)) AS anon_1
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.keep_until <= :now ORDER BY __alkstore_finished_jobs.keep_until
 LIMIT :limit OFFSET 0;

-- PRUNE
DELETE FROM __alkstore_finished_jobs WHERE __alkstore_finished_jobs.ref IN (SELECT __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.keep_until <= :now ORDER BY __alkstore_finished_jobs.keep_until
 LIMIT :limit OFFSET 0);

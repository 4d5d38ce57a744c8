-- KEEP
INSERT INTO __alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT (json_extract(jobs.value, '$[0]')) AS anon_1, (json_extract(jobs.value, '$[1]')) AS anon_2, (json_extract(jobs.value, '$[2]')) AS anon_3, (json_extract(jobs.value, '$[3]')) AS anon_4, (json_extract(jobs.value, '$[4]')) AS anon_5, (json_extract(jobs.value, '$[5]')) AS anon_6, (json_extract(jobs.value, '$[6]')) AS anon_7, (json_extract(jobs.value, '$[7]')) AS anon_8, (json_extract(jobs.value, '$[8]')) AS anon_9, (json_extract(jobs.value, '$[9]')) AS anon_10, (json_extract(jobs.value, '$[10]')) AS anon_11, (json_extract(jobs.value, '$[11]')) AS anon_12, (json_extract(jobs.value, '$[12]')) AS anon_13, (json_extract(jobs.value, '$[13]')) AS anon_14, (json_extract(jobs.value, '$[14]')) AS anon_15, (json_extract(jobs.value, '$[15]')) AS anon_16
FROM json_each(:jobs) AS jobs
WHERE 1 = 1 ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

-- KEEP_ONE
INSERT INTO __alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT (:ref) AS anon_1, (:job_id) AS anon_2, (:task) AS anon_3, (:queue) AS anon_4, (:state) AS anon_5, (:arguments) AS anon_6, (:headers) AS anon_7, (:priority) AS anon_8, (:attempts) AS anon_9, (:worker) AS anon_10, (:error) AS anon_11, (:enqueued_at) AS anon_12, (:started_at) AS anon_13, (:finished_at) AS anon_14, (:keep_until) AS anon_15, (:details) AS anon_16
WHERE 1 = 1 ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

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
SELECT __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.keep_until <= :now ORDER BY __alkstore_finished_jobs.keep_until
 LIMIT :limit OFFSET 0;

-- PRUNE
DELETE FROM __alkstore_finished_jobs WHERE __alkstore_finished_jobs.ref IN (SELECT __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.keep_until <= :now ORDER BY __alkstore_finished_jobs.keep_until
 LIMIT :limit OFFSET 0);

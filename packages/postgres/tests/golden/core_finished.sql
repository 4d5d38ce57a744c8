-- KEEP
INSERT INTO alkstore.__alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT (CAST((jobs.value ->> 0) AS TEXT)) AS anon_1, (CAST((jobs.value ->> 1) AS BIGINT)) AS anon_2, (CAST((jobs.value ->> 2) AS TEXT)) AS anon_3, (CAST((jobs.value ->> 3) AS TEXT)) AS anon_4, (CAST((jobs.value ->> 4) AS TEXT)) AS anon_5, (CAST((jobs.value ->> 5) AS JSON)) AS anon_6, (CAST((jobs.value ->> 6) AS JSON)) AS anon_7, (CAST((jobs.value ->> 7) AS BIGINT)) AS anon_8, (CAST((jobs.value ->> 8) AS BIGINT)) AS anon_9, (CAST((jobs.value ->> 9) AS TEXT)) AS anon_10, (CAST((jobs.value ->> 10) AS TEXT)) AS anon_11, (CAST((jobs.value ->> 11) AS BIGINT)) AS anon_12, (CAST((jobs.value ->> 12) AS DOUBLE PRECISION)) AS anon_13, (CAST((jobs.value ->> 13) AS DOUBLE PRECISION)) AS anon_14, (CAST((jobs.value ->> 14) AS BIGINT)) AS anon_15, (CAST((jobs.value ->> 15) AS JSON)) AS anon_16
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS jobs
WHERE true ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

-- KEEP_ONE
INSERT INTO alkstore.__alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT (CAST($1::VARCHAR AS TEXT)) AS anon_1, (CAST($2::BIGINT AS BIGINT)) AS anon_2, (CAST($3::VARCHAR AS TEXT)) AS anon_3, (CAST($4::VARCHAR AS TEXT)) AS anon_4, (CAST($5::VARCHAR AS TEXT)) AS anon_5, (CAST($6::VARCHAR AS JSON)) AS anon_6, (CAST($7::VARCHAR AS JSON)) AS anon_7, (CAST($8::BIGINT AS BIGINT)) AS anon_8, (CAST($9::BIGINT AS BIGINT)) AS anon_9, (CAST($10::VARCHAR AS TEXT)) AS anon_10, (CAST($11::VARCHAR AS TEXT)) AS anon_11, (CAST($12::BIGINT AS BIGINT)) AS anon_12, (CAST($13::FLOAT AS DOUBLE PRECISION)) AS anon_13, (CAST($14::FLOAT AS DOUBLE PRECISION)) AS anon_14, (CAST($15::BIGINT AS BIGINT)) AS anon_15, (CAST($16::VARCHAR AS JSON)) AS anon_16
WHERE true ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

-- GET
SELECT alkstore.__alkstore_finished_jobs.ref, alkstore.__alkstore_finished_jobs.job_id, alkstore.__alkstore_finished_jobs.task, alkstore.__alkstore_finished_jobs.queue, alkstore.__alkstore_finished_jobs.state, (CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT)) AS arguments, (CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT)) AS headers, alkstore.__alkstore_finished_jobs.priority, alkstore.__alkstore_finished_jobs.attempts, alkstore.__alkstore_finished_jobs.worker, alkstore.__alkstore_finished_jobs.error, alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.started_at, alkstore.__alkstore_finished_jobs.finished_at, alkstore.__alkstore_finished_jobs.keep_until, (CAST(alkstore.__alkstore_finished_jobs.details AS TEXT)) AS details
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.ref = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)) AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- GET_BRIEF
SELECT alkstore.__alkstore_finished_jobs.ref, alkstore.__alkstore_finished_jobs.job_id, alkstore.__alkstore_finished_jobs.task, alkstore.__alkstore_finished_jobs.queue, alkstore.__alkstore_finished_jobs.state, 'null', (CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT)) AS headers, alkstore.__alkstore_finished_jobs.priority, alkstore.__alkstore_finished_jobs.attempts, alkstore.__alkstore_finished_jobs.worker, alkstore.__alkstore_finished_jobs.error, alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.started_at, alkstore.__alkstore_finished_jobs.finished_at, alkstore.__alkstore_finished_jobs.keep_until, NULL AS anon_1
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.ref = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)) AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- FORGET
DELETE FROM alkstore.__alkstore_finished_jobs WHERE alkstore.__alkstore_finished_jobs.ref = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs));

-- SCAN
SELECT alkstore.__alkstore_finished_jobs.ref, CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT)))), 0) AS BIGINT) + CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.details AS TEXT)))), 0) AS BIGINT) AS anon_1
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.ref > $1::VARCHAR AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_finished_jobs.ref
 LIMIT $3::BIGINT OFFSET 0;

-- FIND_OLD
SELECT alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.keep_until <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_finished_jobs.keep_until
 LIMIT $2::BIGINT OFFSET 0;

-- PRUNE
DELETE FROM alkstore.__alkstore_finished_jobs WHERE alkstore.__alkstore_finished_jobs.ref = ANY (ARRAY(SELECT alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.keep_until <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_finished_jobs.keep_until
 LIMIT $2::BIGINT OFFSET 0 FOR UPDATE SKIP LOCKED));

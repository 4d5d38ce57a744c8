-- KEEP_TWO
INSERT INTO alkstore.__alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) VALUES ($1::VARCHAR, $2::BIGINT, $3::VARCHAR, $4::VARCHAR, $5::VARCHAR, (CAST($6::VARCHAR AS JSON)), (CAST($7::VARCHAR AS JSON)), $8::BIGINT, $9::BIGINT, $10::VARCHAR, $11::VARCHAR, $12::BIGINT, $13::FLOAT, $14::FLOAT, $15::BIGINT, (CAST($16::VARCHAR AS JSON))), ($17::VARCHAR, $18::BIGINT, $19::VARCHAR, $20::VARCHAR, $21::VARCHAR, (CAST($22::VARCHAR AS JSON)), (CAST($23::VARCHAR AS JSON)), $24::BIGINT, $25::BIGINT, $26::VARCHAR, $27::VARCHAR, $28::BIGINT, $29::FLOAT, $30::FLOAT, $31::BIGINT, (CAST($32::VARCHAR AS JSON))) ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details;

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
SELECT alkstore.__alkstore_finished_jobs.ref, (pg_column_size(alkstore.__alkstore_finished_jobs.arguments) + coalesce(pg_column_size(alkstore.__alkstore_finished_jobs.details), 0)) AS anon_1
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.keep_until <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_finished_jobs.keep_until
 LIMIT $2::BIGINT OFFSET 0;

-- PRUNE
DELETE FROM alkstore.__alkstore_finished_jobs WHERE alkstore.__alkstore_finished_jobs.ref = ANY (ARRAY(SELECT alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.keep_until <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_finished_jobs.keep_until
 LIMIT $2::BIGINT OFFSET 0 FOR UPDATE SKIP LOCKED));

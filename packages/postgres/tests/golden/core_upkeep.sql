-- TO_SWEEP
SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues
WHERE (SELECT alkstore.__alkstore_jobs.expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_dead_jobs.retained_until
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_dead_jobs.retained_until < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_dead_jobs.retained_until
 LIMIT 1 OFFSET 0) IS NOT NULL;

-- COUNT_READY
SELECT alkstore.__alkstore_jobs.queue, count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) GROUP BY alkstore.__alkstore_jobs.queue;

-- WITH_DUE_JOBS
WITH RECURSIVE delayed(name) AS
(SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.queue > delayed.name ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_1
FROM delayed
WHERE delayed.name IS NOT NULL)
 SELECT queues.name
FROM (SELECT delayed.name AS name
FROM delayed
WHERE delayed.name IS NOT NULL) AS queues
WHERE (SELECT alkstore.__alkstore_jobs.run_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = queues.name AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL;

-- COUNT_DUE
SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.queue = $2::VARCHAR AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)));

-- UNREPORTED
SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, (''::bytea) AS payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_dead_jobs.died_at >= $2::BIGINT AND alkstore.__alkstore_dead_jobs.reported IS NULL
 LIMIT $3::BIGINT OFFSET 0;

-- MARK_REPORTED
UPDATE alkstore.__alkstore_dead_jobs SET reported=1 WHERE alkstore.__alkstore_dead_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_dead_jobs.id
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id = ANY (ARRAY(SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids)) FOR UPDATE SKIP LOCKED));

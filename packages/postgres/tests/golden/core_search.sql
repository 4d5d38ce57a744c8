-- COUNT
SELECT count(*) AS count_1
FROM (SELECT ids.id AS id
FROM (SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $2::BIGINT = 1 AND alkstore.__alkstore_jobs.state = 'ready' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $3::BIGINT = 1 AND alkstore.__alkstore_jobs.state = 'delayed' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.state = 'processing' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $4::BIGINT = 1 AND alkstore.__alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) UNION ALL SELECT alkstore.__alkstore_dead_jobs.id AS id
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_dead_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $4::BIGINT = 1) AS ids
 LIMIT $6::BIGINT OFFSET 0) AS few;

-- OF_QUEUES
SELECT newest_jobs.created_at, newest_jobs.id, newest_jobs.size
FROM (SELECT alkstore.__alkstore_jobs.created_at AS created_at, alkstore.__alkstore_jobs.id AS id, length(alkstore.__alkstore_jobs.payload) AS size
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id + 0 < $1::BIGINT AND alkstore.__alkstore_jobs.created_at < $2::BIGINT AND ((alkstore.__alkstore_jobs.state || '') = 'processing' OR alkstore.__alkstore_jobs.created_at >= $3::BIGINT OR alkstore.__alkstore_jobs.expires_at + 0 <= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_jobs.attempts > 0 AND alkstore.__alkstore_jobs.run_at + 0 >= $3::BIGINT) AND alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT live.id
FROM (SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $6::BIGINT = 1 AND alkstore.__alkstore_jobs.state = 'ready' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $7::BIGINT = 1 AND alkstore.__alkstore_jobs.state = 'delayed' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.state = 'processing' UNION ALL SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $8::BIGINT = 1 AND alkstore.__alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS live)) AND ($6::BIGINT = 1 OR $7::BIGINT = 1 AND (alkstore.__alkstore_jobs.state || '') = 'delayed' OR (alkstore.__alkstore_jobs.state || '') = 'processing' OR alkstore.__alkstore_jobs.expires_at + 0 <= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AND (length(alkstore.__alkstore_jobs.payload) > 65536 OR ($9::VARCHAR IS NULL OR lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")) LIKE $9::VARCHAR) AND ($10::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $10::VARCHAR) AND ($11::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $11::VARCHAR) AND ($12::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $12::VARCHAR) OR $13::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_jobs.payload, 'escape')) LIKE $13::VARCHAR OR $14::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_jobs.payload, 'escape')) LIKE $14::VARCHAR) ORDER BY (alkstore.__alkstore_jobs.id + 0) DESC
 LIMIT $15::BIGINT OFFSET 0) AS newest_jobs UNION ALL SELECT newest_dead_jobs.created_at, newest_dead_jobs.id, newest_dead_jobs.size
FROM (SELECT alkstore.__alkstore_dead_jobs.created_at AS created_at, alkstore.__alkstore_dead_jobs.id AS id, length(alkstore.__alkstore_dead_jobs.payload) AS size
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id + 0 < $1::BIGINT AND alkstore.__alkstore_dead_jobs.created_at < $2::BIGINT AND alkstore.__alkstore_dead_jobs.died_at + 0 >= $3::BIGINT AND alkstore.__alkstore_dead_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_dead_jobs.id
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_dead_jobs.queue BETWEEN (SELECT min((queues.value #>> '{}')) AS min_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues) AND (SELECT max((queues.value #>> '{}')) AS max_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($5::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND $8::BIGINT = 1)) AND $8::BIGINT = 1 AND (length(alkstore.__alkstore_dead_jobs.payload) > 65536 OR ($9::VARCHAR IS NULL OR lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")) LIKE $9::VARCHAR) AND ($10::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $10::VARCHAR) AND ($11::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $11::VARCHAR) AND ($12::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $12::VARCHAR) OR $13::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) LIKE $13::VARCHAR OR $14::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) LIKE $14::VARCHAR) ORDER BY (alkstore.__alkstore_dead_jobs.id + 0) DESC
 LIMIT $15::BIGINT OFFSET 0) AS newest_dead_jobs;

-- EDGES
SELECT alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id < $1::BIGINT ORDER BY alkstore.__alkstore_jobs.id DESC
 LIMIT 1 OFFSET $2::BIGINT) UNION ALL SELECT alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.id
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id = (SELECT alkstore.__alkstore_dead_jobs.id
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id < $1::BIGINT ORDER BY alkstore.__alkstore_dead_jobs.id DESC
 LIMIT 1 OFFSET $2::BIGINT) AND $3::BIGINT = 1;

-- IN_WINDOW
SELECT newest_jobs.created_at, newest_jobs.id, newest_jobs.size
FROM (SELECT alkstore.__alkstore_jobs.created_at AS created_at, alkstore.__alkstore_jobs.id AS id, length(alkstore.__alkstore_jobs.payload) AS size
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id < $1::BIGINT AND alkstore.__alkstore_jobs.created_at < $2::BIGINT AND ((alkstore.__alkstore_jobs.state || '') = 'processing' OR alkstore.__alkstore_jobs.created_at >= $3::BIGINT OR alkstore.__alkstore_jobs.expires_at + 0 <= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_jobs.attempts > 0 AND alkstore.__alkstore_jobs.run_at + 0 >= $3::BIGINT) AND alkstore.__alkstore_jobs.id >= $5::BIGINT AND ((alkstore.__alkstore_jobs.queue || '') IN (SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($6::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) IS TRUE AND ($7::BIGINT = 1 OR $8::BIGINT = 1 AND (alkstore.__alkstore_jobs.state || '') = 'delayed' OR (alkstore.__alkstore_jobs.state || '') = 'processing' OR alkstore.__alkstore_jobs.expires_at + 0 <= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AND (length(alkstore.__alkstore_jobs.payload) > 65536 OR ($9::VARCHAR IS NULL OR lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")) LIKE $9::VARCHAR) AND ($10::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $10::VARCHAR) AND ($11::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $11::VARCHAR) AND ($12::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_jobs.headers, '')) || coalesce(alkstore.__alkstore_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $12::VARCHAR) OR $13::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_jobs.payload, 'escape')) LIKE $13::VARCHAR OR $14::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_jobs.payload, 'escape')) LIKE $14::VARCHAR) ORDER BY (alkstore.__alkstore_jobs.id) DESC
 LIMIT $15::BIGINT OFFSET 0) AS newest_jobs UNION ALL SELECT newest_dead_jobs.created_at, newest_dead_jobs.id, newest_dead_jobs.size
FROM (SELECT alkstore.__alkstore_dead_jobs.created_at AS created_at, alkstore.__alkstore_dead_jobs.id AS id, length(alkstore.__alkstore_dead_jobs.payload) AS size
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id < $1::BIGINT AND alkstore.__alkstore_dead_jobs.created_at < $2::BIGINT AND alkstore.__alkstore_dead_jobs.died_at + 0 >= $3::BIGINT AND alkstore.__alkstore_dead_jobs.id >= $5::BIGINT AND ((alkstore.__alkstore_dead_jobs.queue || '') IN (SELECT (queues.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($6::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) IS TRUE AND $16::BIGINT = 1 AND (length(alkstore.__alkstore_dead_jobs.payload) > 65536 OR ($9::VARCHAR IS NULL OR lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")) LIKE $9::VARCHAR) AND ($10::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $10::VARCHAR) AND ($11::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $11::VARCHAR) AND ($12::VARCHAR IS NULL OR replace(replace(replace(replace(lower(((((encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) || coalesce(alkstore.__alkstore_dead_jobs.headers, '')) || coalesce(alkstore.__alkstore_dead_jobs.last_error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $12::VARCHAR) OR $13::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) LIKE $13::VARCHAR OR $14::VARCHAR IS NOT NULL AND (encode(alkstore.__alkstore_dead_jobs.payload, 'escape')) LIKE $14::VARCHAR) ORDER BY (alkstore.__alkstore_dead_jobs.id) DESC
 LIMIT $15::BIGINT OFFSET 0) AS newest_dead_jobs;

-- LOAD
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CAST(NULL AS BIGINT) AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids)) UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, alkstore.__alkstore_dead_jobs.payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id = ANY (ARRAY(SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids));

-- SAMPLES
SELECT (queues.value #>> '{}') AS value_1, coalesce((SELECT CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'ready' ORDER BY alkstore.__alkstore_jobs.priority DESC
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'delayed' ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND alkstore.__alkstore_jobs.state = 'processing' ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(alkstore.__alkstore_dead_jobs.payload) <= 16777216) THEN alkstore.__alkstore_dead_jobs.payload END AS payload
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY[(queues.value #>> '{}')])) ORDER BY (alkstore.__alkstore_dead_jobs.queue), alkstore.__alkstore_dead_jobs.id
 LIMIT 1 OFFSET 0)) AS coalesce_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues;

-- TASKS
WITH RECURSIVE tasks(name) AS
(SELECT (SELECT alkstore.__alkstore_finished_jobs.task
FROM alkstore.__alkstore_finished_jobs ORDER BY alkstore.__alkstore_finished_jobs.task
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_finished_jobs.task
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.task > tasks.name ORDER BY alkstore.__alkstore_finished_jobs.task
 LIMIT 1 OFFSET 0) AS anon_1
FROM tasks
WHERE tasks.name IS NOT NULL)
 SELECT tasks.name
FROM tasks
WHERE tasks.name IS NOT NULL;

-- ALL_EDGE
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id
FROM alkstore.__alkstore_finished_jobs
WHERE (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($1::BIGINT, $2::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($3::BIGINT, $4::BIGINT) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET $5::BIGINT;

-- ALL_FINISHED
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id, CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT)))), 0) AS BIGINT) + CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.details AS TEXT)))), 0) AS BIGINT) AS anon_1, alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($1::BIGINT, $2::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($3::BIGINT, $4::BIGINT) AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_finished_jobs.finished_at >= $6::BIGINT AND ($7::BIGINT IS NULL OR alkstore.__alkstore_finished_jobs.job_id + 0 = $7::BIGINT) AND ($8::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'succeeded' OR $9::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'failed' OR $10::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'cancelled') AND ($11::VARCHAR IS NULL OR (alkstore.__alkstore_finished_jobs.task || '') = $11::VARCHAR) AND ($12::VARCHAR IS NULL OR alkstore.__alkstore_finished_jobs.queue = $12::VARCHAR OR coalesce(alkstore.__alkstore_finished_jobs.task || '@' || alkstore.__alkstore_finished_jobs.queue, alkstore.__alkstore_finished_jobs.task) = $12::VARCHAR) AND ($13::VARCHAR IS NULL OR lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")) LIKE $13::VARCHAR) AND ($14::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $14::VARCHAR) AND ($15::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $15::VARCHAR) AND ($16::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $16::VARCHAR) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT $17::BIGINT OFFSET 0;

-- TASK_EDGE
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.task = $1::VARCHAR AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($2::BIGINT, $3::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($4::BIGINT, $5::BIGINT) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET $6::BIGINT;

-- TASK_FINISHED
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id, CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT)))), 0) AS BIGINT) + CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.details AS TEXT)))), 0) AS BIGINT) AS anon_1, alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.task = $1::VARCHAR AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($2::BIGINT, $3::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($4::BIGINT, $5::BIGINT) AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_finished_jobs.finished_at >= $7::BIGINT AND ($8::BIGINT IS NULL OR alkstore.__alkstore_finished_jobs.job_id + 0 = $8::BIGINT) AND ($9::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'succeeded' OR $10::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'failed' OR $11::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'cancelled') AND ($1::VARCHAR IS NULL OR (alkstore.__alkstore_finished_jobs.task || '') = $1::VARCHAR) AND ($12::VARCHAR IS NULL OR alkstore.__alkstore_finished_jobs.queue = $12::VARCHAR OR coalesce(alkstore.__alkstore_finished_jobs.task || '@' || alkstore.__alkstore_finished_jobs.queue, alkstore.__alkstore_finished_jobs.task) = $12::VARCHAR) AND ($13::VARCHAR IS NULL OR lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")) LIKE $13::VARCHAR) AND ($14::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $14::VARCHAR) AND ($15::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $15::VARCHAR) AND ($16::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $16::VARCHAR) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT $17::BIGINT OFFSET 0;

-- LONG_EDGE
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.finished_at - alkstore.__alkstore_finished_jobs.enqueued_at > 3600 AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($1::BIGINT, $2::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($3::BIGINT, $4::BIGINT) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET $5::BIGINT;

-- LONG_FINISHED
SELECT alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id, CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT)))), 0) AS BIGINT) + CAST(coalesce((octet_length((CAST(alkstore.__alkstore_finished_jobs.details AS TEXT)))), 0) AS BIGINT) AS anon_1, alkstore.__alkstore_finished_jobs.ref
FROM alkstore.__alkstore_finished_jobs
WHERE alkstore.__alkstore_finished_jobs.finished_at - alkstore.__alkstore_finished_jobs.enqueued_at > 3600 AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) < ($1::BIGINT, $2::BIGINT) AND (alkstore.__alkstore_finished_jobs.enqueued_at, alkstore.__alkstore_finished_jobs.job_id) >= ($3::BIGINT, $4::BIGINT) AND alkstore.__alkstore_finished_jobs.keep_until + 0 > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_finished_jobs.finished_at >= $6::BIGINT AND ($7::BIGINT IS NULL OR alkstore.__alkstore_finished_jobs.job_id + 0 = $7::BIGINT) AND ($8::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'succeeded' OR $9::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'failed' OR $10::BIGINT = 1 AND alkstore.__alkstore_finished_jobs.state = 'cancelled') AND ($11::VARCHAR IS NULL OR (alkstore.__alkstore_finished_jobs.task || '') = $11::VARCHAR) AND ($12::VARCHAR IS NULL OR alkstore.__alkstore_finished_jobs.queue = $12::VARCHAR OR coalesce(alkstore.__alkstore_finished_jobs.task || '@' || alkstore.__alkstore_finished_jobs.queue, alkstore.__alkstore_finished_jobs.task) = $12::VARCHAR) AND ($13::VARCHAR IS NULL OR lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")) LIKE $13::VARCHAR) AND ($14::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $14::VARCHAR) AND ($15::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $15::VARCHAR) AND ($16::VARCHAR IS NULL OR replace(replace(replace(replace(lower((((CAST(alkstore.__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(alkstore.__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(alkstore.__alkstore_finished_jobs.error, '')) COLLATE "C")), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE $16::VARCHAR) ORDER BY alkstore.__alkstore_finished_jobs.enqueued_at DESC, alkstore.__alkstore_finished_jobs.job_id DESC
 LIMIT $17::BIGINT OFFSET 0;

-- INSERT_JOB
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s) VALUES ($1::VARCHAR, $2::BYTEA, $3::VARCHAR, CASE WHEN ($4::BIGINT > 0) THEN 'delayed' WHEN ($5::BIGINT > (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, $7::BIGINT, coalesce(CASE WHEN ($4::BIGINT > 9223372036854775807 - (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $4::BIGINT END, $5::BIGINT, (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))), (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), CASE WHEN ($8::BIGINT > 9223372036854775807 - (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($6::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $8::BIGINT END, 0, $9::BIGINT, $10::BIGINT, $11::BIGINT, $12::BIGINT) RETURNING alkstore.__alkstore_jobs.id;

-- INSERT_JOB_AT_ONCE
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, state, priority, run_at, created_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s) VALUES ($1::VARCHAR, $2::BYTEA, $3::VARCHAR, 'ready', $4::BIGINT, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), 0, $6::BIGINT, $7::BIGINT, $8::BIGINT, $9::BIGINT) RETURNING alkstore.__alkstore_jobs.id;

-- INSERT_JOBS
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s) SELECT $1::VARCHAR AS anon_1, convert_to((payloads.value #>> '{}'), 'UTF8') AS anon_2, $2::VARCHAR AS anon_3, CASE WHEN ($3::BIGINT > 0) THEN 'delayed' WHEN ($4::BIGINT > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_4, $6::BIGINT AS anon_5, coalesce(CASE WHEN ($3::BIGINT > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $3::BIGINT END, $4::BIGINT, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_6, CASE WHEN ($7::BIGINT > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $7::BIGINT END AS anon_7, 0, $8::BIGINT AS anon_8, $9::BIGINT AS anon_9, $10::BIGINT AS anon_10, $11::BIGINT AS anon_11
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($12::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS payloads ORDER BY payloads.key RETURNING alkstore.__alkstore_jobs.id;

-- ACK
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.attempts = $2::BIGINT AND alkstore.__alkstore_jobs.queue = $3::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- ACK_MANY
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id IN (SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids) AND alkstore.__alkstore_jobs.queue = $2::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.attempts = $4::BIGINT;

-- ACK_IDS
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id IN (SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids) AND alkstore.__alkstore_jobs.queue = $2::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.worker_id = $4::VARCHAR;

-- EXTEND
UPDATE alkstore.__alkstore_jobs SET claim_expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_jobs.id = $3::BIGINT AND alkstore.__alkstore_jobs.attempts = $4::BIGINT AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- EXTEND_MANY
UPDATE alkstore.__alkstore_jobs SET claim_expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_jobs.id IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1, (claims.value ->> 1)::bigint AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) RETURNING alkstore.__alkstore_jobs.id;

-- REQUEUE
UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN ($1::BIGINT > 0) THEN 'delayed' ELSE 'ready' END, run_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END, worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=$3::VARCHAR WHERE alkstore.__alkstore_jobs.id = $4::BIGINT AND alkstore.__alkstore_jobs.attempts = $5::BIGINT AND alkstore.__alkstore_jobs.queue = $6::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- RELEASE_UNSEEN
UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1, (claims.value ->> 1)::bigint AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND alkstore.__alkstore_jobs.queue = $3::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing';

-- RELEASE
UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1, (claims.value ->> 1)::bigint AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND alkstore.__alkstore_jobs.queue = $3::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- DELETE_JOB
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.queue = $2::VARCHAR;

-- PURGE_READY
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.headers IS NULL
 LIMIT $2::BIGINT OFFSET 0 FOR UPDATE SKIP LOCKED));

-- PURGE_DELAYED
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.headers IS NULL
 LIMIT $2::BIGINT OFFSET 0 FOR UPDATE SKIP LOCKED));

-- GET_JOB
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.queue = $2::VARCHAR UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, alkstore.__alkstore_dead_jobs.payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id = $1::BIGINT AND alkstore.__alkstore_dead_jobs.queue = $2::VARCHAR;

-- FIND_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, alkstore.__alkstore_dead_jobs.payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)));

-- LOCATE_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, (''::bytea) AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, (''::bytea) AS payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)));

-- ENDED_REFS
SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs
WHERE (SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ((refs.value #>> '{}') || '')) AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true)) = 0;

-- CLAIMED_REFS
SELECT alkstore.__alkstore_jobs.id, CASE WHEN (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"') THEN substr(alkstore.__alkstore_jobs.headers, 18, 32) END AS ref
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id, CASE WHEN (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"') THEN substr(alkstore.__alkstore_jobs.headers, 18, 32) END AS ref
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue = ANY (ARRAY(SELECT (queues.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues)) AND alkstore.__alkstore_jobs.claim_expires_at >= $2::BIGINT;

-- SNOOZE
UPDATE alkstore.__alkstore_jobs SET state='delayed', run_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT (claims.value ->> 0)::bigint AS json_extract_1, (claims.value ->> 1)::bigint AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS claims) AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- PROMOTE
UPDATE alkstore.__alkstore_jobs SET state='ready', run_at=(SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) WHERE alkstore.__alkstore_jobs.id = $2::BIGINT AND alkstore.__alkstore_jobs.queue = $3::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- PROMOTE_TO
UPDATE alkstore.__alkstore_jobs SET state='ready', run_at=CASE WHEN ($1::BIGINT < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN $1::BIGINT ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) END WHERE alkstore.__alkstore_jobs.id = $3::BIGINT AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint));

-- PROMOTE_MANY
UPDATE alkstore.__alkstore_jobs SET state='ready', run_at=(SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (jobs.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS jobs)) AND (((alkstore.__alkstore_jobs.queue || ''), alkstore.__alkstore_jobs.id) IN (SELECT (jobs.value ->> 0) AS json_extract_2, (jobs.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS jobs)) IS TRUE AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE));

-- DELETE_UNCLAIMED
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.queue = $2::VARCHAR AND (alkstore.__alkstore_jobs.state != 'processing' OR alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)));

-- DELETE_UNCLAIMED_MANY
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (jobs.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS jobs)) AND (((alkstore.__alkstore_jobs.queue || ''), alkstore.__alkstore_jobs.id) IN (SELECT (jobs.value ->> 0) AS json_extract_2, (jobs.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS jobs)) IS TRUE AND (alkstore.__alkstore_jobs.state != 'processing' OR alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE)) RETURNING alkstore.__alkstore_jobs.id;

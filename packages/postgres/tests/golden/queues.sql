-- ACK
DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.attempts = $2::BIGINT AND alkstore.__alkstore_jobs.queue = $3::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.claimed_at = $5::BIGINT OR $5::BIGINT IS NULL);

-- EXTEND
UPDATE alkstore.__alkstore_jobs SET claim_expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_jobs.id = $3::BIGINT AND alkstore.__alkstore_jobs.attempts = $4::BIGINT AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.claimed_at = $6::BIGINT OR $6::BIGINT IS NULL);

-- REQUEUE
UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN ($1::BIGINT > 0) THEN 'delayed' ELSE 'ready' END, run_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END, worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=$3::VARCHAR WHERE alkstore.__alkstore_jobs.id = $4::BIGINT AND alkstore.__alkstore_jobs.attempts = $5::BIGINT AND alkstore.__alkstore_jobs.queue = $6::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.claimed_at = $7::BIGINT OR $7::BIGINT IS NULL);

-- ACK_MANY
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($1::BIGINT[], $2::BIGINT[], $3::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($1::BIGINT[], $2::BIGINT[], $3::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- ACK_EACH
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($1::BIGINT[], $2::BIGINT[], $3::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($1::BIGINT[], $2::BIGINT[], $3::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at;

-- ACK_IDS
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids))) AND alkstore.__alkstore_jobs.queue = $2::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.worker_id = $4::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- EXTEND_MANY
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($3::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($3::BIGINT[], $4::BIGINT[], $5::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($3::BIGINT[], $4::BIGINT[], $5::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $6::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 UPDATE alkstore.__alkstore_jobs SET claim_expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id;

-- RELEASE
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($2::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- RELEASE_UNSEEN
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($2::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($2::BIGINT[], $3::BIGINT[], $4::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- SNOOZE
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($3::BIGINT[]) AND ((alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.claimed_at) IN (SELECT given.id, given.attempt, given.time
FROM unnest($3::BIGINT[], $4::BIGINT[], $5::BIGINT[]) AS given(id, attempt, time)) OR (alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.attempts) IN (SELECT given.id, given.attempt
FROM unnest($3::BIGINT[], $4::BIGINT[], $5::BIGINT[]) AS given(id, attempt, time)
WHERE given.time IS NULL)) AND alkstore.__alkstore_jobs.queue = $6::VARCHAR AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 UPDATE alkstore.__alkstore_jobs SET state='delayed', run_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- INSERT_MIXED
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT given.queue, given.payload, given.headers, given.priority, given.max_attempts, given.visibility_timeout_s, given.backoff_base_s, given.dead_letter_retention_s, CASE WHEN (given.delay > 0) THEN 'delayed' WHEN (given.run_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_1, coalesce(CASE WHEN (given.delay > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given.delay END, given.run_at, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2, CASE WHEN (given.expires > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given.expires END AS anon_3, 0
FROM unnest($2::TEXT[], $3::BYTEA[], $4::TEXT[], $5::BIGINT[], $6::BIGINT[], $7::BIGINT[], $8::BIGINT[], $9::BIGINT[], $10::BIGINT[], $11::BIGINT[], $12::BIGINT[]) WITH ORDINALITY AS given(queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, delay, run_at, expires, ordinal) ORDER BY given.ordinal RETURNING alkstore.__alkstore_jobs.id;

-- INSERT_ALIKE
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT $1::VARCHAR AS anon_1, unnest($2::BYTEA[]) AS unnest_1, $3::VARCHAR AS anon_2, $4::BIGINT AS anon_3, $5::BIGINT AS anon_4, $6::BIGINT AS anon_5, $7::BIGINT AS anon_6, $8::BIGINT AS anon_7, CASE WHEN ($9::BIGINT > 0) THEN 'delayed' WHEN ($10::BIGINT > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_8, coalesce(CASE WHEN ($9::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $9::BIGINT END, $10::BIGINT, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_9, CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END AS anon_10, 0 RETURNING alkstore.__alkstore_jobs.id;

-- INSERT_ALIKE_BUT_HEADERS
INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT $1::VARCHAR AS anon_1, unnest($2::BYTEA[]) AS unnest_1, unnest($3::TEXT[]) AS unnest_2, $4::BIGINT AS anon_2, $5::BIGINT AS anon_3, $6::BIGINT AS anon_4, $7::BIGINT AS anon_5, $8::BIGINT AS anon_6, CASE WHEN ($9::BIGINT > 0) THEN 'delayed' WHEN ($10::BIGINT > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_7, coalesce(CASE WHEN ($9::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $9::BIGINT END, $10::BIGINT, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_8, CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END AS anon_9, 0 RETURNING alkstore.__alkstore_jobs.id;

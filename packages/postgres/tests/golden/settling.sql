-- NOTIFY_ALL
SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels;

-- TRY_NOTIFY_ALL
SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_1;

-- EXTEND
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])) AND alkstore.__alkstore_jobs.attempts = (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_2) AS BIGINT[]))[width_bucket(alkstore.__alkstore_jobs.id, CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_3) AS BIGINT[]))] AND alkstore.__alkstore_jobs.claimed_at = coalesce((CAST((SELECT CAST($5::VARCHAR AS BIGINT[]) AS anon_4) AS BIGINT[]))[width_bucket(alkstore.__alkstore_jobs.id, CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_5) AS BIGINT[]))], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = (CAST((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_6) AS TEXT[]))[width_bucket(alkstore.__alkstore_jobs.id, CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_7) AS BIGINT[]))] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 UPDATE alkstore.__alkstore_jobs SET claim_expires_at=CASE WHEN ($1::BIGINT > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $1::BIGINT END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id;

-- ACK
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs)
 DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- ACK_AND_PUT
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)))),
put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT given_record.key AS key, given_record.value AS value, given_record.version AS version, CASE WHEN (given_record.ttl > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_record.ttl END AS anon_1, given_record.owner AS owner
FROM (SELECT unnest($7::TEXT[]) AS key, unnest($8::TEXT[]) AS value, unnest($9::TEXT[]) AS version, unnest($10::BIGINT[]) AS ttl, unnest($11::TEXT[]) AS owner, unnest($12::BIGINT[]) AS job) AS given_record
WHERE given_record.job = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner)
 SELECT count(*) AS count_1, CASE WHEN (count(*) > 0) THEN (SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($13::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) END AS anon_2
FROM locked;

-- ACK_AND_DELETE
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)))),
unwanted AS MATERIALIZED
(SELECT alkstore.__alkstore_records.key AS key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY ($7::TEXT[]) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT given_deletion.key, given_deletion.version
FROM (SELECT unnest($7::TEXT[]) AS key, unnest($8::TEXT[]) AS version, unnest($9::BIGINT[]) AS job) AS given_deletion
WHERE given_deletion.job = ANY (array((SELECT locked.id
FROM locked))))) IS true ORDER BY alkstore.__alkstore_records.key FOR UPDATE),
deleted AS
(DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (array((SELECT unwanted.key
FROM unwanted))))
 SELECT count(*) AS count_1, 0
FROM locked;

-- ACK_AND_RESUME
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)))),
put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT given_record.key AS key, given_record.value AS value, given_record.version AS version, CASE WHEN (given_record.ttl > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_record.ttl END AS anon_1, given_record.owner AS owner
FROM (SELECT unnest($7::TEXT[]) AS key, unnest($8::TEXT[]) AS value, unnest($9::TEXT[]) AS version, unnest($10::BIGINT[]) AS ttl, unnest($11::TEXT[]) AS owner, unnest($12::BIGINT[]) AS job) AS given_record
WHERE given_record.job = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner),
unwanted AS MATERIALIZED
(SELECT alkstore.__alkstore_records.key AS key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY ($13::TEXT[]) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT given_deletion.key, given_deletion.version
FROM (SELECT unnest($13::TEXT[]) AS key, unnest($14::TEXT[]) AS version, unnest($15::BIGINT[]) AS job) AS given_deletion
WHERE given_deletion.job = ANY (array((SELECT locked.id
FROM locked))))) IS true ORDER BY alkstore.__alkstore_records.key FOR UPDATE),
deleted AS
(DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (array((SELECT unwanted.key
FROM unwanted)))),
resumed AS
(UPDATE alkstore.__alkstore_jobs SET state='ready', run_at=CASE WHEN ((CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_2) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) < (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN (CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_2) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) END, wait_until=NULL WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (ends.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) AND (((alkstore.__alkstore_jobs.queue || ''), alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.run_at) IN (SELECT (ends.value ->> 0) AS json_extract_2, (ends.value ->> 1)::bigint AS json_extract_1, (ends.value ->> 2)::bigint AS json_extract_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) IS TRUE AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.id IN (SELECT given_resumed.id
FROM (SELECT unnest($18::BIGINT[]) AS id, unnest($19::BIGINT[]) AS job) AS given_resumed
WHERE given_resumed.job = ANY (array((SELECT locked.id
FROM locked))))) IS TRUE FOR UPDATE SKIP LOCKED)))
 SELECT count(*) AS count_1, 0
FROM locked;

-- ACK_AND_CLAIM
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)))),
put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT given_record.key AS key, given_record.value AS value, given_record.version AS version, CASE WHEN (given_record.ttl > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_record.ttl END AS anon_1, given_record.owner AS owner
FROM (SELECT unnest($7::TEXT[]) AS key, unnest($8::TEXT[]) AS value, unnest($9::TEXT[]) AS version, unnest($10::BIGINT[]) AS ttl, unnest($11::TEXT[]) AS owner, unnest($12::BIGINT[]) AS job) AS given_record
WHERE given_record.job = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner),
unwanted AS MATERIALIZED
(SELECT alkstore.__alkstore_records.key AS key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY ($13::TEXT[]) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT given_deletion.key, given_deletion.version
FROM (SELECT unnest($13::TEXT[]) AS key, unnest($14::TEXT[]) AS version, unnest($15::BIGINT[]) AS job) AS given_deletion
WHERE given_deletion.job = ANY (array((SELECT locked.id
FROM locked))))) IS true ORDER BY alkstore.__alkstore_records.key FOR UPDATE),
deleted AS
(DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (array((SELECT unwanted.key
FROM unwanted)))),
resumed AS
(UPDATE alkstore.__alkstore_jobs SET state='ready', run_at=CASE WHEN ((CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_2) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) < (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN (CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_2) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) END, wait_until=NULL WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (ends.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) AND (((alkstore.__alkstore_jobs.queue || ''), alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.run_at) IN (SELECT (ends.value ->> 0) AS json_extract_2, (ends.value ->> 1)::bigint AS json_extract_1, (ends.value ->> 2)::bigint AS json_extract_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) IS TRUE AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.id IN (SELECT given_resumed.id
FROM (SELECT unnest($18::BIGINT[]) AS id, unnest($19::BIGINT[]) AS job) AS given_resumed
WHERE given_resumed.job = ANY (array((SELECT locked.id
FROM locked))))) IS TRUE AND NOT (alkstore.__alkstore_jobs.attempts < 1 AND alkstore.__alkstore_jobs.max_attempts >= 3 AND alkstore.__alkstore_jobs.expires_at IS NULL AND octet_length(alkstore.__alkstore_jobs.payload) <= $20::BIGINT) FOR UPDATE SKIP LOCKED))),
next AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', run_at=CASE WHEN ((CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_3) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) < (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN (CAST((SELECT CAST($16::VARCHAR AS JSONB) AS anon_3) ->> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS BIGINT)) ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) END, attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $21::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$22::VARCHAR, claimed_at=(SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END, wait_until=NULL WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (ends.value ->> 1)::bigint AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) AND (((alkstore.__alkstore_jobs.queue || ''), alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.run_at) IN (SELECT (ends.value ->> 0) AS json_extract_2, (ends.value ->> 1)::bigint AS json_extract_1, (ends.value ->> 2)::bigint AS json_extract_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($17::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ends)) IS TRUE AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.id IN (SELECT given_resumed.id
FROM (SELECT unnest($18::BIGINT[]) AS id, unnest($19::BIGINT[]) AS job) AS given_resumed
WHERE given_resumed.job = ANY (array((SELECT locked.id
FROM locked))))) IS TRUE AND alkstore.__alkstore_jobs.attempts < 1 AND alkstore.__alkstore_jobs.max_attempts >= 3 AND alkstore.__alkstore_jobs.expires_at IS NULL AND octet_length(alkstore.__alkstore_jobs.payload) <= $20::BIGINT FOR UPDATE SKIP LOCKED)) RETURNING alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error)
 SELECT saved.count_1, saved.woken, next.queue, next.id, next.payload, next.headers, next.priority, next.run_at, next.created_at, next.expires_at, next.attempts, next.max_attempts, next.visibility_timeout_s, next.backoff_base_s, next.dead_letter_retention_s, next.claimed_at, next.claim_expires_at, next.last_error
FROM (SELECT count(*) AS count_1, 0 AS woken
FROM locked) AS saved LEFT OUTER JOIN next ON true;

-- ACK_AND_KEEP
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($17::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($18::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $17::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($19::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $17::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($20::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $17::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($21::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $22::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
kept AS
(INSERT INTO alkstore.__alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT given_finished.ref AS ref, given_finished.job_id AS job_id, given_finished.task AS task, given_finished.queue AS queue, given_finished.state AS state, (CAST(given_finished.arguments AS JSON)) AS anon_1, (CAST(given_finished.headers AS JSON)) AS anon_2, given_finished.priority AS priority, given_finished.attempts AS attempts, given_finished.worker AS worker, given_finished.error AS error, given_finished.enqueued_at AS enqueued_at, given_finished.started_at AS started_at, given_finished.finished_at AS finished_at, given_finished.keep_until AS keep_until, (CAST(given_finished.details AS JSON)) AS anon_3
FROM (SELECT unnest($1::TEXT[]) AS ref, unnest($2::BIGINT[]) AS job_id, unnest($3::TEXT[]) AS task, unnest($4::TEXT[]) AS queue, unnest($5::TEXT[]) AS state, unnest($6::TEXT[]) AS arguments, unnest($7::TEXT[]) AS headers, unnest($8::BIGINT[]) AS priority, unnest($9::BIGINT[]) AS attempts, unnest($10::TEXT[]) AS worker, unnest($11::TEXT[]) AS error, unnest($12::BIGINT[]) AS enqueued_at, unnest($13::DOUBLE PRECISION[]) AS started_at, unnest($14::DOUBLE PRECISION[]) AS finished_at, unnest($15::BIGINT[]) AS keep_until, unnest($16::TEXT[]) AS details) AS given_finished
WHERE given_finished.job_id = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, (SELECT CAST($23::VARCHAR AS JSONB) AS anon_12) -> CAST(alkstore.__alkstore_jobs.id AS TEXT) AS sent),
copied AS
(INSERT INTO alkstore.__alkstore_finished_jobs (ref, job_id, task, queue, state, arguments, headers, priority, attempts, worker, error, enqueued_at, started_at, finished_at, keep_until, details) SELECT substr(acked.headers, 18, 32) AS substr_1, acked.id AS id, CAST(acked.sent ->> 2 AS TEXT) AS anon_4, CAST(acked.sent ->> 3 AS TEXT) AS anon_5, 'succeeded', (CAST((convert_from(acked.payload, 'UTF8')) AS JSON)) AS anon_6, (CAST('{}' AS JSON)) AS anon_7, acked.priority AS priority, acked.attempts AS attempts, acked.worker_id AS worker_id, acked.last_error AS last_error, acked.created_at AS created_at, CAST(acked.sent ->> 0 AS DOUBLE PRECISION) AS anon_8, CAST(acked.sent ->> 1 AS DOUBLE PRECISION) AS anon_9, CAST(acked.sent ->> 4 AS BIGINT) AS anon_10, (CAST(CAST(acked.sent ->> 5 AS TEXT) AS JSON)) AS anon_11
FROM acked
WHERE acked.sent IS NOT NULL ON CONFLICT (ref) DO UPDATE SET job_id = excluded.job_id, task = excluded.task, queue = excluded.queue, state = excluded.state, arguments = excluded.arguments, headers = excluded.headers, priority = excluded.priority, attempts = excluded.attempts, worker = excluded.worker, error = excluded.error, enqueued_at = excluded.enqueued_at, started_at = excluded.started_at, finished_at = excluded.finished_at, keep_until = excluded.keep_until, details = excluded.details)
 SELECT count(*) AS count_1, 0
FROM locked;

-- WAIT
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'ack'),
gone AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'dead' RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error),
buried AS
(INSERT INTO alkstore.__alkstore_dead_jobs (id, queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, worker_id, claimed_at, claim_expires_at, last_error, died_at, retained_until) SELECT gone.id AS id, gone.queue AS queue, gone.payload AS payload, gone.headers AS headers, 'dead', gone.priority AS priority, gone.run_at AS run_at, gone.created_at AS created_at, gone.expires_at AS expires_at, gone.attempts AS attempts, gone.max_attempts AS max_attempts, gone.visibility_timeout_s AS visibility_timeout_s, gone.backoff_base_s AS backoff_base_s, gone.dead_letter_retention_s AS dead_letter_retention_s, gone.worker_id AS worker_id, gone.claimed_at AS claimed_at, gone.claim_expires_at AS claim_expires_at, ($8::TEXT[])[width_bucket(gone.id, $1::BIGINT[])] AS anon_1, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2, CASE WHEN (gone.dead_letter_retention_s > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN NULL ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + gone.dead_letter_retention_s END AS anon_3
FROM gone),
changed AS
(UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN 'processing' WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 0 OR ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'retry' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, run_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry' OR ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'refund' AND ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 0) THEN CASE WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] END ELSE alkstore.__alkstore_jobs.run_at END, attempts=(alkstore.__alkstore_jobs.attempts - CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry') THEN 0 ELSE 1 END), worker_id=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.worker_id ELSE NULL END, claimed_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.claimed_at ELSE NULL END, claim_expires_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.claim_expires_at ELSE NULL END, last_error=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry') THEN ($8::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] ELSE coalesce(($8::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.last_error) END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'ack' AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'dead' AND ($10::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] IS NULL),
clock AS MATERIALIZED
(SELECT (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS time),
waiting AS
(UPDATE alkstore.__alkstore_jobs SET state='delayed', run_at=CASE WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 9223372036854775807 - ((SELECT clock.time
FROM clock))) THEN 9223372036854775807 ELSE ((SELECT clock.time
FROM clock)) + ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] END, attempts=(alkstore.__alkstore_jobs.attempts - 1), worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL, last_error=coalesce(($8::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.last_error), wait_reason=(($10::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])]), wait_since=coalesce(($11::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], ((SELECT clock.time
FROM clock))), wait_until=CASE WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 9223372036854775807 - ((SELECT clock.time
FROM clock))) THEN 9223372036854775807 ELSE ((SELECT clock.time
FROM clock)) + ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($10::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] IS NOT NULL),
put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT given_record.key AS key, given_record.value AS value, given_record.version AS version, CASE WHEN (given_record.ttl > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_record.ttl END AS anon_4, given_record.owner AS owner
FROM (SELECT unnest($12::TEXT[]) AS key, unnest($13::TEXT[]) AS value, unnest($14::TEXT[]) AS version, unnest($15::BIGINT[]) AS ttl, unnest($16::TEXT[]) AS owner, unnest($17::BIGINT[]) AS job) AS given_record
WHERE given_record.job = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner)
 SELECT count(*) AS count_1, CASE WHEN (count(*) > 0) THEN (SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($18::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_6) END AS anon_5
FROM locked;

-- SETTLE
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY ($1::BIGINT[]) AND alkstore.__alkstore_jobs.attempts = ($2::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND alkstore.__alkstore_jobs.claimed_at = coalesce(($3::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.claimed_at) AND (alkstore.__alkstore_jobs.queue || '') = ($4::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $6::VARCHAR ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
acked AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'ack'),
gone AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'dead' RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error),
buried AS
(INSERT INTO alkstore.__alkstore_dead_jobs (id, queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, worker_id, claimed_at, claim_expires_at, last_error, died_at, retained_until) SELECT gone.id AS id, gone.queue AS queue, gone.payload AS payload, gone.headers AS headers, 'dead', gone.priority AS priority, gone.run_at AS run_at, gone.created_at AS created_at, gone.expires_at AS expires_at, gone.attempts AS attempts, gone.max_attempts AS max_attempts, gone.visibility_timeout_s AS visibility_timeout_s, gone.backoff_base_s AS backoff_base_s, gone.dead_letter_retention_s AS dead_letter_retention_s, gone.worker_id AS worker_id, gone.claimed_at AS claimed_at, gone.claim_expires_at AS claim_expires_at, ($8::TEXT[])[width_bucket(gone.id, $1::BIGINT[])] AS anon_1, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2, CASE WHEN (gone.dead_letter_retention_s > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN NULL ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + gone.dead_letter_retention_s END AS anon_3
FROM gone),
changed AS
(UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN 'processing' WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 0 OR ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'retry' AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, run_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry' OR ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'refund' AND ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 0) THEN CASE WHEN (($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + ($9::BIGINT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] END ELSE alkstore.__alkstore_jobs.run_at END, attempts=(alkstore.__alkstore_jobs.attempts - CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry') THEN 0 ELSE 1 END), worker_id=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.worker_id ELSE NULL END, claimed_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.claimed_at ELSE NULL END, claim_expires_at=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'refund') THEN alkstore.__alkstore_jobs.claim_expires_at ELSE NULL END, last_error=CASE WHEN (($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] = 'retry') THEN ($8::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] ELSE coalesce(($8::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])], alkstore.__alkstore_jobs.last_error) END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'ack' AND ($7::TEXT[])[width_bucket(alkstore.__alkstore_jobs.id, $1::BIGINT[])] != 'dead'),
put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT given_record.key AS key, given_record.value AS value, given_record.version AS version, CASE WHEN (given_record.ttl > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_record.ttl END AS anon_4, given_record.owner AS owner
FROM (SELECT unnest($10::TEXT[]) AS key, unnest($11::TEXT[]) AS value, unnest($12::TEXT[]) AS version, unnest($13::BIGINT[]) AS ttl, unnest($14::TEXT[]) AS owner, unnest($15::BIGINT[]) AS job) AS given_record
WHERE given_record.job = ANY (array((SELECT locked.id
FROM locked))) ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner),
unwanted AS MATERIALIZED
(SELECT alkstore.__alkstore_records.key AS key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY ($16::TEXT[]) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT given_deletion.key, given_deletion.version
FROM (SELECT unnest($16::TEXT[]) AS key, unnest($17::TEXT[]) AS version, unnest($18::BIGINT[]) AS job) AS given_deletion
WHERE given_deletion.job = ANY (array((SELECT locked.id
FROM locked))))) IS true ORDER BY alkstore.__alkstore_records.key FOR UPDATE),
deleted AS
(DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (array((SELECT unwanted.key
FROM unwanted)))),
enqueued AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT given_follow_up.queue AS queue, given_follow_up.payload AS payload, given_follow_up.headers AS headers, given_follow_up.priority AS priority, given_follow_up.max_attempts AS max_attempts, given_follow_up.visibility_timeout_s AS visibility_timeout_s, given_follow_up.backoff_base_s AS backoff_base_s, given_follow_up.dead_letter_retention_s AS dead_letter_retention_s, CASE WHEN (given_follow_up.delay > 0) THEN 'delayed' WHEN (given_follow_up.run_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_5, coalesce(CASE WHEN (given_follow_up.delay > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_follow_up.delay END, given_follow_up.run_at, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2, CASE WHEN (given_follow_up.expires > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + given_follow_up.expires END AS anon_6, 0
FROM (SELECT unnest($19::TEXT[]) AS queue, unnest($20::BYTEA[]) AS payload, unnest($21::TEXT[]) AS headers, unnest($22::BIGINT[]) AS priority, unnest($23::BIGINT[]) AS max_attempts, unnest($24::BIGINT[]) AS visibility_timeout_s, unnest($25::BIGINT[]) AS backoff_base_s, unnest($26::BIGINT[]) AS dead_letter_retention_s, unnest($27::BIGINT[]) AS delay, unnest($28::BIGINT[]) AS run_at, unnest($29::BIGINT[]) AS expires, unnest($30::BIGINT[]) AS job) AS given_follow_up
WHERE given_follow_up.job = ANY (array((SELECT locked.id
FROM locked))))
 SELECT count(*) AS count_1, CASE WHEN (count(*) > 0) THEN (SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($31::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_8) END AS anon_7
FROM locked;

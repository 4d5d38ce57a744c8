-- NOTIFY_ALL
SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels;

-- TRY_NOTIFY_ALL
SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_1;

-- IN_LINE
WITH clock AS MATERIALIZED
(SELECT (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS time),
job AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, wait_reason, wait_since, wait_until) VALUES ($6::VARCHAR, $7::BYTEA, $8::VARCHAR, 'delayed', $9::BIGINT, CASE WHEN ($10::BIGINT > 9223372036854775807 - ((SELECT clock.time
FROM clock))) THEN 9223372036854775807 ELSE ((SELECT clock.time
FROM clock)) + $10::BIGINT END, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END, 0, $13::BIGINT, $14::BIGINT, $15::BIGINT, $16::BIGINT, $17::VARCHAR, coalesce($18::BIGINT, ((SELECT clock.time
FROM clock))), CASE WHEN ($10::BIGINT > 9223372036854775807 - ((SELECT clock.time
FROM clock))) THEN 9223372036854775807 ELSE ((SELECT clock.time
FROM clock)) + $10::BIGINT END) RETURNING alkstore.__alkstore_jobs.id)
 INSERT INTO alkstore.__alkstore_records (key, value, version, owner) SELECT $2::VARCHAR || lpad(CAST(job.id AS TEXT), 19, '0') AS anon_2, $3::VARCHAR AS anon_3, $4::VARCHAR AS anon_4, $5::VARCHAR AS anon_5
FROM job UNION ALL SELECT $19::VARCHAR AS anon_6, $20::VARCHAR AS anon_7, $21::VARCHAR AS anon_8, $22::VARCHAR AS anon_9 RETURNING (SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) AS anon_1;

-- UNIQUE
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) VALUES ($10::VARCHAR, $11::VARCHAR, $12::VARCHAR, ((SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $13::BIGINT), $14::VARCHAR) ON CONFLICT DO NOTHING RETURNING 1),
found AS MATERIALIZED
(SELECT alkstore.__alkstore_records.version AS version
FROM alkstore.__alkstore_records
WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $10::VARCHAR ORDER BY alkstore.__alkstore_records.version DESC
 LIMIT 1),
replaced AS
(UPDATE alkstore.__alkstore_records SET key=$10::VARCHAR, value=$11::VARCHAR, version=$12::VARCHAR, expires_at=((SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $13::BIGINT), owner=$14::VARCHAR WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $10::VARCHAR AND alkstore.__alkstore_records.version = (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || ''))) + (SELECT count(*) AS count_2
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = (found.version || ''))) = 0) RETURNING 1),
job AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, attempts) SELECT $1::VARCHAR AS anon_2, $2::BYTEA AS anon_3, $3::VARCHAR AS anon_4, $4::BIGINT AS anon_5, $5::BIGINT AS anon_6, $6::BIGINT AS anon_7, $7::BIGINT AS anon_8, $8::BIGINT AS anon_9, 'ready', (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_10, (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon__1, 0
WHERE (EXISTS (SELECT *
FROM added)) OR (EXISTS (SELECT *
FROM replaced)) RETURNING 1)
 SELECT CASE WHEN (EXISTS (SELECT *
FROM job)) THEN $12::VARCHAR ELSE (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_3
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || '')) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND strpos(alkstore.__alkstore_jobs.headers, '"alkstore-inbox"') = 0 AND NOT (current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND (xmax <> '0' AND xmax <> xmin))) > 0 AND (SELECT count(*) AS count_4
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ('cancel/' || found.version)) = 0) END AS anon_1, CASE WHEN (EXISTS (SELECT *
FROM job)) THEN (SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($15::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_12) END AS anon_11;

-- ONCE
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) VALUES ($10::VARCHAR, $11::VARCHAR, $12::VARCHAR, ((SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $13::BIGINT), $14::VARCHAR) ON CONFLICT DO NOTHING RETURNING 1),
job AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, attempts) SELECT $1::VARCHAR AS anon_2, $2::BYTEA AS anon_3, $3::VARCHAR AS anon_4, $4::BIGINT AS anon_5, $5::BIGINT AS anon_6, $6::BIGINT AS anon_7, $7::BIGINT AS anon_8, $8::BIGINT AS anon_9, 'ready', (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_10, (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon__1, 0
WHERE EXISTS (SELECT *
FROM added) RETURNING 1)
 SELECT CASE WHEN (EXISTS (SELECT *
FROM job)) THEN $12::VARCHAR ELSE (SELECT alkstore.__alkstore_records.version
FROM alkstore.__alkstore_records
WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $10::VARCHAR AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($9::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL)
 LIMIT 1) END AS anon_1, CASE WHEN (EXISTS (SELECT *
FROM job)) THEN (SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($15::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_12) END AS anon_11;

-- UNIQUE_LOCKING
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) VALUES ($13::VARCHAR, $14::VARCHAR, $15::VARCHAR, ((SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $16::BIGINT), $17::VARCHAR) ON CONFLICT DO NOTHING RETURNING 1),
found AS MATERIALIZED
(SELECT alkstore.__alkstore_records.version AS version
FROM alkstore.__alkstore_records
WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $13::VARCHAR ORDER BY alkstore.__alkstore_records.version DESC
 LIMIT 1),
replaced AS
(UPDATE alkstore.__alkstore_records SET key=$13::VARCHAR, value=$14::VARCHAR, version=$15::VARCHAR, expires_at=((SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $16::BIGINT), owner=$17::VARCHAR WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $13::VARCHAR AND alkstore.__alkstore_records.version = (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || ''))) + (SELECT count(*) AS count_2
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = (found.version || ''))) = 0) RETURNING 1),
job AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT $1::VARCHAR AS anon_2, $2::BYTEA AS anon_3, $3::VARCHAR AS anon_4, $4::BIGINT AS anon_5, $5::BIGINT AS anon_6, $6::BIGINT AS anon_7, $7::BIGINT AS anon_8, $8::BIGINT AS anon_9, CASE WHEN ($9::BIGINT > 0) THEN 'delayed' WHEN ($10::BIGINT > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_10, coalesce(CASE WHEN ($9::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $9::BIGINT END, $10::BIGINT, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_11, CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END AS anon_12, 0
WHERE (EXISTS (SELECT *
FROM added)) OR (EXISTS (SELECT *
FROM replaced)) RETURNING 1)
 SELECT CASE WHEN (EXISTS (SELECT *
FROM job)) THEN $15::VARCHAR ELSE (SELECT alkstore.__alkstore_records.version
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = $13::VARCHAR AND alkstore.__alkstore_records.version = (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_3
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || '')) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND strpos(alkstore.__alkstore_jobs.headers, '"alkstore-inbox"') = 0 AND NOT (current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND (xmax <> '0' AND xmax <> xmin))) > 0 AND (SELECT count(*) AS count_4
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ('cancel/' || found.version)) = 0) FOR UPDATE) END AS anon_1, CASE WHEN (EXISTS (SELECT *
FROM job)) THEN (SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($18::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) END AS anon_13;

-- UNIQUE_REPLACING
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) VALUES ($13::VARCHAR, $14::VARCHAR, $15::VARCHAR, ((SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $16::BIGINT), $17::VARCHAR) ON CONFLICT DO NOTHING RETURNING 1),
found AS MATERIALIZED
(SELECT alkstore.__alkstore_records.version AS version
FROM alkstore.__alkstore_records
WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $13::VARCHAR ORDER BY alkstore.__alkstore_records.version DESC
 LIMIT 1),
replaced AS
(UPDATE alkstore.__alkstore_records SET key=$13::VARCHAR, value=$14::VARCHAR, version=$15::VARCHAR, expires_at=((SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $16::BIGINT), owner=$17::VARCHAR WHERE NOT (EXISTS (SELECT *
FROM added)) AND alkstore.__alkstore_records.key = $13::VARCHAR AND alkstore.__alkstore_records.version = (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || ''))) + (SELECT count(*) AS count_2
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = (found.version || ''))) = 0) RETURNING 1),
job AS
(INSERT INTO alkstore.__alkstore_jobs (queue, payload, headers, priority, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, state, run_at, created_at, expires_at, attempts) SELECT $1::VARCHAR AS anon_2, $2::BYTEA AS anon_3, $3::VARCHAR AS anon_4, $4::BIGINT AS anon_5, $5::BIGINT AS anon_6, $6::BIGINT AS anon_7, $7::BIGINT AS anon_8, $8::BIGINT AS anon_9, CASE WHEN ($9::BIGINT > 0) THEN 'delayed' WHEN ($10::BIGINT > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END AS anon_10, coalesce(CASE WHEN ($9::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $9::BIGINT END, $10::BIGINT, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS coalesce_1, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_11, CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END AS anon_12, 0
WHERE (EXISTS (SELECT *
FROM added)) OR (EXISTS (SELECT *
FROM replaced)) RETURNING 1),
holder AS MATERIALIZED
(SELECT alkstore.__alkstore_records.version AS version
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = $13::VARCHAR AND alkstore.__alkstore_records.version = (SELECT found.version
FROM found
WHERE (SELECT count(*) AS count_3
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (found.version || '')) AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND strpos(alkstore.__alkstore_jobs.headers, '"alkstore-inbox"') = 0 AND NOT (current_setting('transaction_isolation') IN ('repeatable read', 'serializable') AND (xmax <> '0' AND xmax <> xmin))) > 0 AND (SELECT count(*) AS count_4
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ('cancel/' || found.version)) = 0) FOR UPDATE),
overwritten AS
(UPDATE alkstore.__alkstore_jobs SET queue=$1::VARCHAR, payload=$2::BYTEA, state=CASE WHEN ($9::BIGINT > 0) THEN 'delayed' WHEN ($10::BIGINT > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'delayed' ELSE 'ready' END, priority=$4::BIGINT, run_at=coalesce(nullif(coalesce(CASE WHEN ($9::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $9::BIGINT END, $10::BIGINT, (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))), alkstore.__alkstore_jobs.wait_until), alkstore.__alkstore_jobs.wait_until + 1), expires_at=CASE WHEN ($12::BIGINT > 9223372036854775807 - (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $12::BIGINT END, attempts=0, max_attempts=$5::BIGINT, visibility_timeout_s=$6::BIGINT, backoff_base_s=$7::BIGINT, dead_letter_retention_s=$8::BIGINT WHERE alkstore.__alkstore_jobs.id = (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ((SELECT holder.version
FROM holder) || '')) AND substr(alkstore.__alkstore_jobs.headers, 50) = substr($3::VARCHAR, 50) AND alkstore.__alkstore_jobs.wait_reason IS NULL AND NOT ($18::BOOLEAN AND (xmax <> '0' AND xmax <> xmin)) AND (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND NOT (EXISTS (SELECT *
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (unless.value #>> '{}') || (SELECT holder.version
FROM holder) AS anon_13
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($19::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS unless)))) AND (alkstore.__alkstore_jobs.state || '') IN ('ready', 'delayed') AND alkstore.__alkstore_jobs.attempts = 0 AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($11::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) FOR UPDATE SKIP LOCKED) RETURNING substr(alkstore.__alkstore_jobs.headers, 18, 32) AS ref)
 SELECT CASE WHEN (EXISTS (SELECT *
FROM job)) THEN $15::VARCHAR ELSE (SELECT overwritten.ref
FROM overwritten) END AS anon_1, CASE WHEN ((EXISTS (SELECT *
FROM job)) OR (SELECT overwritten.ref
FROM overwritten) IS NOT NULL) THEN (SELECT CASE WHEN pg_try_advisory_xact_lock(7020103762184334181) THEN CASE WHEN ((SELECT count(pg_notify((channels.value #>> '{}'), '')) AS count_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($20::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS channels) IS NOT NULL) THEN 0 END ELSE CAST(CAST(pg_current_xact_id() AS text) AS bigint) END AS anon_15) END AS anon_14
WHERE set_config('lock_timeout', $21::VARCHAR, true) IS NOT NULL;

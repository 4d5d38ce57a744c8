-- READ
SELECT (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) AS epoch;

-- ACCESS
SELECT has_function_privilege(current_user, to_regprocedure('pg_stat_get_bgwriter_stat_reset_time()'), 'EXECUTE'), has_function_privilege('public', to_regprocedure('pg_stat_get_bgwriter_stat_reset_time()'), 'EXECUTE'), has_function_privilege('public', to_regprocedure('set_' || 'config(text, text, boolean)'), 'EXECUTE');

-- ADD_ONE
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT $1::VARCHAR AS anon_2, $2::VARCHAR AS anon_3, $3::VARCHAR AS anon_4, CASE WHEN ($4::BIGINT > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $4::BIGINT END AS anon_5, $6::VARCHAR AS anon_6
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $7::VARCHAR ON CONFLICT DO NOTHING RETURNING 1),
replaced AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT $1::VARCHAR AS anon_2, $2::VARCHAR AS anon_3, $3::VARCHAR AS anon_4, CASE WHEN ($4::BIGINT > 9223372036854775807 - (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $4::BIGINT END AS anon_5, $6::VARCHAR AS anon_6
WHERE CASE WHEN (EXISTS (SELECT *
FROM added)) THEN false WHEN ((SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) != $7::VARCHAR) THEN false ELSE NOT (EXISTS (SELECT *
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = $1::VARCHAR AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL))) END ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) RETURNING 1)
 SELECT (EXISTS (SELECT *
FROM added)) OR (EXISTS (SELECT *
FROM replaced)) AS anon_1
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $7::VARCHAR;

-- ADD
WITH added AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_2, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE (SELECT 1
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = (writes.value ->> 0) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL)) IS NULL AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) RETURNING 1)
 SELECT (SELECT count(*) AS count_1
FROM added) AS anon_1
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR;

-- PUT
WITH put AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner)
 SELECT (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR AS anon_2;

-- SWAP_ONE
WITH matching AS MATERIALIZED
(SELECT latest.place AS place
FROM (SELECT __alkstore_records.ctid AS place, alkstore.__alkstore_records.version AS version, alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL AS present
FROM alkstore.__alkstore_records JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_records.key >= $2::VARCHAR AND alkstore.__alkstore_records.key <= $2::VARCHAR ORDER BY alkstore.__alkstore_records.key DESC
 LIMIT 1) AS latest
WHERE latest.present AND latest.version = $3::VARCHAR AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $4::VARCHAR),
swapped AS
(UPDATE alkstore.__alkstore_records SET value=$5::VARCHAR, version=$6::VARCHAR, expires_at=CASE WHEN ($7::BIGINT > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $7::BIGINT END, owner=$8::VARCHAR WHERE (__alkstore_records.ctid = (SELECT matching.place
FROM matching)) AND alkstore.__alkstore_records.version = $3::VARCHAR AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) RETURNING 1)
 SELECT EXISTS (SELECT *
FROM matching) AS anon_1, EXISTS (SELECT *
FROM swapped) AS anon_2
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $4::VARCHAR;

-- SWAP
WITH swapped AS
(INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE ((writes.value ->> 0) IN (SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (versions.value ->> 0) AS json_extract_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT (versions.value ->> 0) AS json_extract_5, (versions.value ->> 1) AS json_extract_6
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) IS TRUE AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $4::VARCHAR ORDER BY alkstore.__alkstore_records.key FOR UPDATE)) IS TRUE ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner RETURNING alkstore.__alkstore_records.key)
 SELECT swapped.key
FROM swapped UNION ALL SELECT NULL AS anon_2
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) != $4::VARCHAR;

-- DISCARD
WITH free AS MATERIALIZED
(SELECT alkstore.__alkstore_records.key AS key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (versions.value ->> 0) AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT (versions.value ->> 0) AS json_extract_1, (versions.value ->> 1) AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) IS TRUE AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) AND (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR FOR UPDATE SKIP LOCKED),
gone AS
(DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT free.key
FROM free)) RETURNING alkstore.__alkstore_records.key)
 SELECT (SELECT count(*) AS count_1
FROM gone) AS anon_1
WHERE (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) = $3::VARCHAR;

-- CLAIM
WITH checked AS MATERIALIZED
(SELECT (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AS clear),
best AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT checked.clear
FROM checked) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $5::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $6::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CASE WHEN (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $7::FLOAT AS anon_1) THEN CASE WHEN pg_visible_in_snapshot(CAST(CAST(made_ready AS text) AS xid8), pg_current_snapshot()) THEN CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint) END END AS cursor_xmin)
 SELECT *, (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) AS epoch
FROM (SELECT taken.id AS id, taken.payload AS payload, taken.headers AS headers, taken.priority AS priority, taken.run_at AS run_at, taken.created_at AS created_at, taken.expires_at AS expires_at, taken.attempts AS attempts, taken.max_attempts AS max_attempts, taken.visibility_timeout_s AS visibility_timeout_s, taken.backoff_base_s AS backoff_base_s, taken.dead_letter_retention_s AS dead_letter_retention_s, taken.claimed_at AS claimed_at, taken.claim_expires_at AS claim_expires_at, taken.last_error AS last_error, taken.cursor_xmin AS cursor_xmin
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, NULL AS no_15
FROM checked
WHERE NOT checked.clear) AS claimed;

-- CLAIM_ANYWAY
WITH best AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $5::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $6::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS cursor_xmin, (SELECT concat(extract(epoch FROM pg_postmaster_start_time()), '/', extract(epoch FROM pg_stat_get_bgwriter_stat_reset_time()))) AS epoch;

-- EXPIRED
SELECT alkstore.__alkstore_records.key, (octet_length(alkstore.__alkstore_records.value)) AS anon_1
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_records.expires_at
 LIMIT $2::BIGINT OFFSET 0;

-- DELETE_ORPHANS
DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) AND coalesce(alkstore.__alkstore_records.expires_at, 9223372036854775807) <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) FOR UPDATE SKIP LOCKED)) AND NOT ((SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = (alkstore.__alkstore_records.owner || ''))) > 0 OR (SELECT count(*) AS count_2
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = (alkstore.__alkstore_records.owner || ''))) > 0);

-- KEEP_OWNED
UPDATE alkstore.__alkstore_records SET expires_at=CASE WHEN (3600 > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + 3600 END WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) AND coalesce(alkstore.__alkstore_records.expires_at, 9223372036854775807) <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) FOR UPDATE SKIP LOCKED)) AND alkstore.__alkstore_records.owner IS NOT NULL;

-- OWNERS
SELECT DISTINCT alkstore.__alkstore_records.owner
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) AND alkstore.__alkstore_records.owner IS NOT NULL;

-- FLAG_SLEEPING
UPDATE alkstore.__alkstore_jobs SET pinned_ref=substr(alkstore.__alkstore_jobs.headers, 18, 32) WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.run_at > CASE WHEN (3600 > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + 3600 END FOR UPDATE SKIP LOCKED)) RETURNING alkstore.__alkstore_jobs.pinned_ref;

-- FLAG_DEAD
UPDATE alkstore.__alkstore_dead_jobs SET pinned_ref=substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) WHERE alkstore.__alkstore_dead_jobs.id = ANY (ARRAY(SELECT alkstore.__alkstore_dead_jobs.id
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs))) FOR UPDATE SKIP LOCKED)) RETURNING alkstore.__alkstore_dead_jobs.pinned_ref;

-- PIN
UPDATE alkstore.__alkstore_records SET expires_at=9223372036854775806 WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) AND coalesce(alkstore.__alkstore_records.expires_at, 9223372036854775807) <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) FOR UPDATE SKIP LOCKED)) AND (alkstore.__alkstore_records.owner || '') IN (SELECT (refs.value #>> '{}') AS value_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs);

-- UNPIN
UPDATE alkstore.__alkstore_records SET expires_at=(SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE expires_at - 9223372036854775806 = 0 AND alkstore.__alkstore_records.owner = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs)) FOR UPDATE SKIP LOCKED));

-- STILL_PINNED
SELECT alkstore.__alkstore_records.owner
FROM alkstore.__alkstore_records
WHERE expires_at - 9223372036854775806 = 0 AND alkstore.__alkstore_records.owner = ANY (ARRAY(SELECT (refs.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS refs));

-- DELETE_GONE
DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) FOR UPDATE SKIP LOCKED));

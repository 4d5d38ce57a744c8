-- DATABASE
SELECT current_database()::text, (extract(epoch FROM pg_postmaster_start_time()) * 1000000)::bigint;

-- RIGHTS
SELECT has_sequence_privilege(to_regclass($1::VARCHAR), 'SELECT') AND has_table_privilege(to_regclass($2::VARCHAR), 'SELECT') AND has_table_privilege(to_regclass($3::VARCHAR), 'SELECT') AS anon_1, has_sequence_privilege(to_regclass($1::VARCHAR), 'USAGE, UPDATE') AS has_sequence_privilege_1, has_sequence_privilege(to_regclass($1::VARCHAR), 'UPDATE') AS has_sequence_privilege_2;

-- COMPARE_OFFSETS
SELECT alkstore.__alkstore_events_offset_seq.last_value, alkstore.__alkstore_events_offset_seq.is_called, greatest(0, (SELECT max(alkstore.__alkstore_events."offset") AS max_1
FROM alkstore.__alkstore_events
WHERE alkstore.__alkstore_events."offset" < 4611686018427387904), (SELECT max(alkstore.__alkstore_consumers."offset") AS max_2
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers."offset" < 4611686018427387904)) AS greatest_1
FROM alkstore.__alkstore_events_offset_seq;

-- COMPARE_IDS
SELECT alkstore.__alkstore_jobs_id_seq.last_value, alkstore.__alkstore_jobs_id_seq.is_called, greatest(0, (SELECT max(alkstore.__alkstore_jobs.id) AS max_1
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id < 4611686018427387904), (SELECT max(alkstore.__alkstore_dead_jobs.id) AS max_2
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id < 4611686018427387904)) AS greatest_1
FROM alkstore.__alkstore_jobs_id_seq;

-- JUMP_OFFSETS
WITH locked AS MATERIALIZED
(SELECT pg_advisory_xact_lock(7020103976865853811) AS pg_advisory_xact_lock_1)
 SELECT CASE WHEN ($1::BIGINT - (SELECT alkstore.__alkstore_events_offset_seq.last_value
FROM alkstore.__alkstore_events_offset_seq) > 100000) THEN setval(to_regclass($2::VARCHAR), $1::BIGINT) END AS anon_1
FROM locked;

-- JUMP_IDS
WITH locked AS MATERIALIZED
(SELECT pg_advisory_xact_lock(7020103976865853811) AS pg_advisory_xact_lock_1)
 SELECT CASE WHEN ($1::BIGINT - (SELECT alkstore.__alkstore_jobs_id_seq.last_value
FROM alkstore.__alkstore_jobs_id_seq) > 100000) THEN setval(to_regclass($2::VARCHAR), $1::BIGINT) END AS anon_1
FROM locked;

-- DRAW
SELECT count(nextval((SELECT to_regclass($1::VARCHAR) AS to_regclass_1))) AS count_1
FROM generate_series(1, $2::BIGINT);

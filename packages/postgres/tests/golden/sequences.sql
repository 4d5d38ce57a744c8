-- COMPARE_OFFSETS
SELECT CASE WHEN alkstore.__alkstore_events_offset_seq.is_called THEN alkstore.__alkstore_events_offset_seq.last_value ELSE 0 END AS anon_1, greatest(0, (SELECT max(alkstore.__alkstore_events."offset") AS max_1
FROM alkstore.__alkstore_events)) AS greatest_1
FROM alkstore.__alkstore_events_offset_seq;

-- COMPARE_IDS
SELECT CASE WHEN alkstore.__alkstore_jobs_id_seq.is_called THEN alkstore.__alkstore_jobs_id_seq.last_value ELSE 0 END AS anon_1, greatest(0, (SELECT max(alkstore.__alkstore_jobs.id) AS max_1
FROM alkstore.__alkstore_jobs), (SELECT max(alkstore.__alkstore_dead_jobs.id) AS max_2
FROM alkstore.__alkstore_dead_jobs)) AS greatest_1
FROM alkstore.__alkstore_jobs_id_seq;

-- FURTHEST_CONSUMER
SELECT alkstore.__alkstore_consumers."offset", alkstore.__alkstore_consumers.consumer, alkstore.__alkstore_consumers.stream
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers."offset" < 4611686018427387904 ORDER BY alkstore.__alkstore_consumers."offset" DESC
 LIMIT 1;

-- MAY_READ
SELECT has_sequence_privilege($1::VARCHAR, 'SELECT') AS has_sequence_privilege_1;

-- MAY_READ_CACHES
SELECT has_table_privilege('pg_catalog.pg_sequence', 'SELECT');

-- CACHE_SIZE
SELECT pg_catalog.pg_sequence.seqcache
FROM pg_catalog.pg_sequence
WHERE pg_catalog.pg_sequence.seqrelid = to_regclass($1::VARCHAR) AND pg_catalog.pg_sequence.seqcache > 1;

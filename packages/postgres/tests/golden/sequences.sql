-- COMPARE_OFFSETS
SELECT CASE WHEN alkstore.__alkstore_events_offset_seq.is_called THEN alkstore.__alkstore_events_offset_seq.last_value ELSE 0 END AS anon_1, greatest((SELECT max(alkstore.__alkstore_events."offset") AS max_1
FROM alkstore.__alkstore_events), (SELECT max(alkstore.__alkstore_consumers."offset") AS max_2
FROM alkstore.__alkstore_consumers)) AS greatest_1
FROM alkstore.__alkstore_events_offset_seq;

-- COMPARE_IDS
SELECT CASE WHEN alkstore.__alkstore_jobs_id_seq.is_called THEN alkstore.__alkstore_jobs_id_seq.last_value ELSE 0 END AS anon_1, greatest((SELECT max(alkstore.__alkstore_jobs.id) AS max_1
FROM alkstore.__alkstore_jobs), (SELECT max(alkstore.__alkstore_dead_jobs.id) AS max_2
FROM alkstore.__alkstore_dead_jobs)) AS greatest_1
FROM alkstore.__alkstore_jobs_id_seq;

-- MAY_READ
SELECT has_sequence_privilege($1::VARCHAR, 'SELECT') AS has_sequence_privilege_1;

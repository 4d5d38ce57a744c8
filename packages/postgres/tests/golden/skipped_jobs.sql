-- NEXT_DUE
SELECT times.queue, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1, times.run_at, times.deadline, NULL AS anon_2
FROM (SELECT (queues.value #>> '{}') AS queue, (SELECT alkstore.__alkstore_jobs.run_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) AS run_at, (SELECT alkstore.__alkstore_jobs.claim_expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) AS deadline
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues
 LIMIT 9223372036854775807 OFFSET 0) AS times
WHERE times.run_at IS NOT NULL OR times.deadline IS NOT NULL UNION ALL SELECT (unchecked.value #>> '{}') AS value_1, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1, NULL AS anon_2, NULL AS anon__1, (SELECT CASE WHEN (xmax <> '0' AND xmax <> xmin) THEN alkstore.__alkstore_jobs.run_at END AS anon_4
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = (unchecked.value #>> '{}') AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) AS anon_3
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS unchecked;

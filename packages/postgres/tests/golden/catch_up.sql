-- SNAPSHOT
SELECT CAST(pg_current_snapshot() AS text);

-- NEWLY_READY
SELECT DISTINCT recent.queue
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ranges, LATERAL (SELECT alkstore.__alkstore_jobs.queue AS queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND made_ready BETWEEN (ranges.value ->> 0)::bigint AND (ranges.value ->> 1)::bigint ORDER BY made_ready) AS recent;

-- LAST_OFFSETS
SELECT (streams.value #>> '{}') AS value_1, (SELECT alkstore.__alkstore_events."offset"
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ((streams.value #>> '{}'), 0) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ((streams.value #>> '{}'), 9223372036854775807) ORDER BY alkstore.__alkstore_events.stream DESC, alkstore.__alkstore_events."offset" DESC
 LIMIT 1 OFFSET 0) AS anon_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams;

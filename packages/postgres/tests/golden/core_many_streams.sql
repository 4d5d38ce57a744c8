-- BOUNDS_MANY
SELECT alkstore.__alkstore_events.stream, min(alkstore.__alkstore_events."offset") AS min_1, max(alkstore.__alkstore_events."offset") AS max_1, count(*) AS count_1
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream = ANY (ARRAY(SELECT (streams.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams)) AND alkstore.__alkstore_events.stream BETWEEN (SELECT min((streams.value #>> '{}')) AS min_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams) AND (SELECT max((streams.value #>> '{}')) AS max_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams)) GROUP BY alkstore.__alkstore_events.stream;

-- LIST_CONSUMERS_MANY
SELECT alkstore.__alkstore_consumers.stream, alkstore.__alkstore_consumers.consumer, alkstore.__alkstore_consumers."offset"
FROM alkstore.__alkstore_consumers
WHERE (alkstore.__alkstore_consumers.stream = ANY (ARRAY(SELECT (streams.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams)) AND alkstore.__alkstore_consumers.stream BETWEEN (SELECT min((streams.value #>> '{}')) AS min_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams) AND (SELECT max((streams.value #>> '{}')) AS max_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS streams)) ORDER BY alkstore.__alkstore_consumers.stream, alkstore.__alkstore_consumers.consumer;

-- COUNT_EVENTS_MANY
SELECT (SELECT count(*) AS count_1
FROM (SELECT alkstore.__alkstore_events."offset" AS "offset"
FROM alkstore.__alkstore_events
WHERE ((alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ((ranges.value ->> 0), (ranges.value ->> 1)::bigint) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ((ranges.value ->> 0), (ranges.value ->> 2)::bigint)) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $1::BIGINT OFFSET 0) AS counted) AS anon_1, (SELECT alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE ((alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ((ranges.value ->> 0), (ranges.value ->> 1)::bigint) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ((ranges.value ->> 0), (ranges.value ->> 2)::bigint)) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT 1 OFFSET 0) AS anon_2, ranges.key
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ranges;

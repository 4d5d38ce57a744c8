-- BOUNDS_MANY
SELECT __alkstore_events.stream, min(__alkstore_events."offset") AS min_1, max(__alkstore_events."offset") AS max_1, count(*) AS count_1
FROM __alkstore_events
WHERE (__alkstore_events.stream IN (SELECT streams.value AS value_1
FROM json_each(:streams) AS streams)) GROUP BY __alkstore_events.stream;

-- LIST_CONSUMERS_MANY
SELECT __alkstore_consumers.stream, __alkstore_consumers.consumer, __alkstore_consumers."offset"
FROM __alkstore_consumers
WHERE (__alkstore_consumers.stream IN (SELECT streams.value AS value_1
FROM json_each(:streams) AS streams)) ORDER BY __alkstore_consumers.stream, __alkstore_consumers.consumer;

-- COUNT_EVENTS_MANY
SELECT (SELECT count(*) AS count_1
FROM (SELECT __alkstore_events."offset" AS "offset"
FROM __alkstore_events
WHERE (__alkstore_events.stream = json_extract(ranges.value, '$[0]') AND __alkstore_events."offset" > json_extract(ranges.value, '$[1]') AND __alkstore_events."offset" <= json_extract(ranges.value, '$[2]')) ORDER BY __alkstore_events.stream, __alkstore_events."offset"
 LIMIT :limit OFFSET 0) AS counted) AS anon_1, (SELECT __alkstore_events.created_at
FROM __alkstore_events
WHERE (__alkstore_events.stream = json_extract(ranges.value, '$[0]') AND __alkstore_events."offset" > json_extract(ranges.value, '$[1]') AND __alkstore_events."offset" <= json_extract(ranges.value, '$[2]')) ORDER BY __alkstore_events.stream, __alkstore_events."offset"
 LIMIT 1 OFFSET 0) AS anon_2, ranges."key"
FROM json_each(:ranges) AS ranges;

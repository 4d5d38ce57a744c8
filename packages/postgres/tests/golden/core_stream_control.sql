-- COUNT_EVENTS
SELECT (SELECT count(*) AS count_1
FROM (SELECT alkstore.__alkstore_events."offset" AS "offset"
FROM alkstore.__alkstore_events
WHERE ((alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT)) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0) AS counted) AS anon_1, (SELECT alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE ((alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT)) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT 1 OFFSET 0) AS anon_2;

-- FIRST_SINCE
SELECT alkstore.__alkstore_events."offset"
FROM alkstore.__alkstore_events
WHERE ((alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT)) AND alkstore.__alkstore_events.created_at >= $4::BIGINT ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT 1 OFFSET 0;

-- SET_OFFSET
INSERT INTO alkstore.__alkstore_consumers (stream, consumer, "offset") VALUES ($1::VARCHAR, $2::VARCHAR, $3::BIGINT) ON CONFLICT (stream, consumer) DO UPDATE SET "offset" = excluded."offset";

-- DELETE_CONSUMER
DELETE FROM alkstore.__alkstore_consumers WHERE alkstore.__alkstore_consumers.stream = $1::VARCHAR AND alkstore.__alkstore_consumers.consumer = $2::VARCHAR;

-- LAST_ISSUED
SELECT sqlite_sequence.seq
FROM sqlite_sequence
WHERE sqlite_sequence.name = $1::VARCHAR;

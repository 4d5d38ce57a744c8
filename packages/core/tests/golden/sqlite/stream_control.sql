-- COUNT_EVENTS
SELECT (SELECT count(*) AS count_1
FROM (SELECT __alkstore_events."offset" AS "offset"
FROM __alkstore_events
WHERE (__alkstore_events.stream = :stream AND __alkstore_events."offset" > :after AND __alkstore_events."offset" <= :until) ORDER BY __alkstore_events.stream, __alkstore_events."offset"
 LIMIT :limit OFFSET 0) AS counted) AS anon_1, (SELECT __alkstore_events.created_at
FROM __alkstore_events
WHERE (__alkstore_events.stream = :stream AND __alkstore_events."offset" > :after AND __alkstore_events."offset" <= :until) ORDER BY __alkstore_events.stream, __alkstore_events."offset"
 LIMIT 1 OFFSET 0) AS anon_2;

-- FIRST_SINCE
SELECT __alkstore_events."offset"
FROM __alkstore_events
WHERE (__alkstore_events.stream = :stream AND __alkstore_events."offset" > :after AND __alkstore_events."offset" <= :until) AND __alkstore_events.created_at >= :since ORDER BY __alkstore_events.stream, __alkstore_events."offset"
 LIMIT 1 OFFSET 0;

-- SET_OFFSET
INSERT INTO __alkstore_consumers (stream, consumer, "offset") VALUES (:stream, :consumer, :offset) ON CONFLICT (stream, consumer) DO UPDATE SET "offset" = excluded."offset";

-- DELETE_CONSUMER
DELETE FROM __alkstore_consumers WHERE __alkstore_consumers.stream = :of_stream AND __alkstore_consumers.consumer = :name;

-- LAST_ISSUED
SELECT sqlite_sequence.seq
FROM sqlite_sequence
WHERE sqlite_sequence.name = :table;

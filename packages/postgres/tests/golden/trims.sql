-- TRY_LOCK
SELECT pg_try_advisory_xact_lock($1::BIGINT) AS pg_try_advisory_xact_lock_1
WHERE (SELECT alkstore.__alkstore_events."offset"
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($2::VARCHAR, -9223372036854775807) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($2::VARCHAR, $3::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0) IS NOT NULL;

-- TRIM
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_events."offset" AS "offset"
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, -9223372036854775807) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $2::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_events."offset" AS "offset"
FROM alkstore.__alkstore_events
WHERE alkstore.__alkstore_events."offset" = ANY (array((SELECT chosen."offset"
FROM chosen))) ORDER BY alkstore.__alkstore_events."offset" FOR UPDATE OF __alkstore_events SKIP LOCKED)
 DELETE FROM alkstore.__alkstore_events WHERE alkstore.__alkstore_events."offset" = ANY (array((SELECT locked."offset"
FROM locked)));

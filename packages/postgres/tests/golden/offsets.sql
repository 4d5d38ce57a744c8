-- LOCK_CONSUMER
SELECT pg_advisory_xact_lock($1::BIGINT) AS pg_advisory_xact_lock_1
WHERE current_setting('transaction_read_only') = 'off';

-- LOCK_ROW
INSERT INTO alkstore.__alkstore_consumers (stream, consumer, "offset") VALUES ($1::VARCHAR, $2::VARCHAR, 0) ON CONFLICT (stream, consumer) DO UPDATE SET "offset" = alkstore.__alkstore_consumers."offset" RETURNING alkstore.__alkstore_consumers."offset";

-- INTACT
SELECT coalesce((SELECT alkstore.__alkstore_consumers."offset"
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers.stream = $1::VARCHAR AND alkstore.__alkstore_consumers.consumer = $2::VARCHAR), 0) >= $3::BIGINT AND ((EXISTS (SELECT *
FROM alkstore.__alkstore_events
WHERE alkstore.__alkstore_events."offset" = $4::BIGINT AND alkstore.__alkstore_events.stream = $1::VARCHAR AND alkstore.__alkstore_events.created_at = $5::BIGINT AND alkstore.__alkstore_events.key IS NOT DISTINCT FROM $6::VARCHAR AND substr(alkstore.__alkstore_events.payload, 1, 1024) = $7::BYTEA)) OR (SELECT alkstore.__alkstore_events."offset"
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, -9223372036854775807) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $4::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $8::BIGINT OFFSET 0) IS NULL AND (SELECT coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS coalesce_1
FROM alkstore.__alkstore_events_offset_seq) >= $4::BIGINT) AS intact;

-- SAVE_IF_INTACT
WITH checked AS MATERIALIZED
(SELECT coalesce((SELECT alkstore.__alkstore_consumers."offset"
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers.stream = $1::VARCHAR AND alkstore.__alkstore_consumers.consumer = $2::VARCHAR), 0) >= $4::BIGINT AND ((EXISTS (SELECT *
FROM alkstore.__alkstore_events
WHERE alkstore.__alkstore_events."offset" = $5::BIGINT AND alkstore.__alkstore_events.stream = $1::VARCHAR AND alkstore.__alkstore_events.created_at = $6::BIGINT AND alkstore.__alkstore_events.key IS NOT DISTINCT FROM $7::VARCHAR AND substr(alkstore.__alkstore_events.payload, 1, 1024) = $8::BYTEA)) OR (SELECT alkstore.__alkstore_events."offset"
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, -9223372036854775807) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $5::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $9::BIGINT OFFSET 0) IS NULL AND (SELECT coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS coalesce_1
FROM alkstore.__alkstore_events_offset_seq) >= $5::BIGINT) AS intact),
saved AS
(INSERT INTO alkstore.__alkstore_consumers (stream, consumer, "offset") SELECT $1::VARCHAR AS anon_1, $2::VARCHAR AS anon_2, $3::BIGINT AS anon_3
FROM checked
WHERE checked.intact ON CONFLICT (stream, consumer) DO UPDATE SET "offset" = excluded."offset" WHERE alkstore.__alkstore_consumers."offset" < excluded."offset")
 SELECT checked.intact
FROM checked;

-- LAST_ISSUED
SELECT coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS coalesce_1
FROM alkstore.__alkstore_events_offset_seq;

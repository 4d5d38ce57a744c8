-- APPEND
WITH noted AS MATERIALIZED
(SELECT CAST(nullif(split_part(split_part(current_setting($7::VARCHAR, true), $8::VARCHAR, 2), ';', 1), '') AS BIGINT) AS own, coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS tail
FROM alkstore.__alkstore_events_offset_seq),
held AS MATERIALIZED
(SELECT pg_advisory_xact_lock_shared($6::INTEGER, CAST(coalesce(noted.own, noted.tail) % 2147483648 AS INTEGER)) AS pg_advisory_xact_lock_shared_1, CASE WHEN (noted.own IS NULL) THEN set_config($7::VARCHAR, concat(current_setting($7::VARCHAR, true), $8::VARCHAR, noted.tail, ';'), true) END AS recorded
FROM noted)
 INSERT INTO alkstore.__alkstore_events (stream, key, payload, headers, created_at) SELECT $1::VARCHAR AS anon_1, $2::VARCHAR AS anon_2, $3::BYTEA AS anon_3, $4::VARCHAR AS anon_4, (SELECT coalesce($5::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_5
FROM held RETURNING alkstore.__alkstore_events."offset";

-- APPEND_MANY
WITH noted AS MATERIALIZED
(SELECT CAST(nullif(split_part(split_part(current_setting($4::VARCHAR, true), $5::VARCHAR, 2), ';', 1), '') AS BIGINT) AS own, coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS tail
FROM alkstore.__alkstore_events_offset_seq),
held AS MATERIALIZED
(SELECT pg_advisory_xact_lock_shared($3::INTEGER, CAST(coalesce(noted.own, noted.tail) % 2147483648 AS INTEGER)) AS pg_advisory_xact_lock_shared_1, CASE WHEN (noted.own IS NULL) THEN set_config($4::VARCHAR, concat(current_setting($4::VARCHAR, true), $5::VARCHAR, noted.tail, ';'), true) END AS recorded
FROM noted)
 INSERT INTO alkstore.__alkstore_events (stream, key, payload, headers, created_at) SELECT $1::VARCHAR AS anon_1, (entries.value ->> 1) AS json_extract_1, convert_to((entries.value ->> 0), 'UTF8') AS anon_2, (entries.value ->> 2) AS json_extract_2, (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_3
FROM held, (SELECT each.value, each.key FROM json_array_elements(CAST($6::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS entries ORDER BY entries.key RETURNING alkstore.__alkstore_events."offset";

-- TAIL
SELECT coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS coalesce_1, CAST(nullif(split_part(split_part(current_setting($1::VARCHAR, true), $2::VARCHAR, 2), ';', 1), '') AS BIGINT) AS nullif_1, current_setting('transaction_isolation') AS current_setting_1, pg_is_in_recovery() AS pg_is_in_recovery_1
FROM alkstore.__alkstore_events_offset_seq;

-- HORIZON
SELECT $1::BIGINT + min((((CAST(pg_locks.objid AS BIGINT) - $1::BIGINT) + (2147483648 - 1048576)) % 2147483648 + 2147483648) % 2147483648 - (2147483648 - 1048576)) AS anon_1
FROM pg_locks
WHERE pg_locks.locktype = 'advisory' AND pg_locks.database = (SELECT pg_database.oid
FROM pg_database
WHERE pg_database.datname = current_database()) AND pg_locks.objsubid = 2 AND CAST(pg_locks.classid AS BIGINT) = $2::BIGINT AND pg_locks.pid IS DISTINCT FROM pg_backend_pid();

-- TAIL_AND_SAVED
SELECT coalesce(pg_sequence_last_value(alkstore.__alkstore_events_offset_seq.tableoid), 0) AS coalesce_1, CAST(nullif(split_part(split_part(current_setting($1::VARCHAR, true), $2::VARCHAR, 2), ';', 1), '') AS BIGINT) AS nullif_1, current_setting('transaction_isolation') AS current_setting_1, pg_is_in_recovery() AS pg_is_in_recovery_1, coalesce((SELECT alkstore.__alkstore_consumers."offset"
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers.stream = $3::VARCHAR AND alkstore.__alkstore_consumers.consumer = $4::VARCHAR), 0) AS coalesce_2
FROM alkstore.__alkstore_events_offset_seq;

-- READ
SELECT alkstore.__alkstore_events."offset", alkstore.__alkstore_events.stream, alkstore.__alkstore_events.key, alkstore.__alkstore_events.payload, alkstore.__alkstore_events.headers, alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0;

-- READ_PAGE
SELECT alkstore.__alkstore_events."offset", alkstore.__alkstore_events.stream, alkstore.__alkstore_events.key, alkstore.__alkstore_events.payload, alkstore.__alkstore_events.headers, alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, coalesce((SELECT max(totals."offset") AS max_1
FROM (SELECT sizes."offset" AS "offset", sum(sizes.size) OVER (ORDER BY sizes."offset") - sizes.size AS bytes_before
FROM (SELECT alkstore.__alkstore_events."offset" AS "offset", length(alkstore.__alkstore_events.payload) AS size
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0) AS sizes) AS totals
WHERE totals.bytes_before < $5::BIGINT), $2::BIGINT)) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0;

-- READ_FROM
SELECT alkstore.__alkstore_events."offset", alkstore.__alkstore_events.stream, alkstore.__alkstore_events.key, alkstore.__alkstore_events.payload, alkstore.__alkstore_events.headers, alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, coalesce((SELECT alkstore.__alkstore_consumers."offset"
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers.stream = $1::VARCHAR AND alkstore.__alkstore_consumers.consumer = $2::VARCHAR), 0)) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $4::BIGINT OFFSET 0;

-- READ_WITH_OWN
SELECT alkstore.__alkstore_events."offset", alkstore.__alkstore_events.stream, alkstore.__alkstore_events.key, alkstore.__alkstore_events.payload, alkstore.__alkstore_events.headers, alkstore.__alkstore_events.created_at
FROM alkstore.__alkstore_events
WHERE (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") > ($1::VARCHAR, $2::BIGINT) AND (alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset") <= ($1::VARCHAR, $3::BIGINT) AND (alkstore.__alkstore_events."offset" <= $4::BIGINT OR CASE WHEN (alkstore.__alkstore_events."offset" > $5::BIGINT AND (CAST(CAST(xmin AS TEXT) AS BIGINT) - CAST(CAST(pg_current_xact_id_if_assigned() AS TEXT) AS BIGINT)) & 4294967295 < 2147483648) THEN pg_xact_status(xid8(CAST(CAST(CAST(pg_current_xact_id_if_assigned() AS TEXT) AS BIGINT) + ((CAST(CAST(xmin AS TEXT) AS BIGINT) - CAST(CAST(pg_current_xact_id_if_assigned() AS TEXT) AS BIGINT)) & 4294967295) AS TEXT))) = 'in progress' END) ORDER BY alkstore.__alkstore_events.stream, alkstore.__alkstore_events."offset"
 LIMIT $6::BIGINT OFFSET 0;

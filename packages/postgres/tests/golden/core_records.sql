-- GET
SELECT alkstore.__alkstore_records.key, alkstore.__alkstore_records.value, alkstore.__alkstore_records.version, alkstore.__alkstore_records.expires_at, alkstore.__alkstore_records.owner, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1
FROM alkstore.__alkstore_records
WHERE (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) AND alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (keys.value #>> '{}') AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys)) ORDER BY alkstore.__alkstore_records.key;

-- SCAN
SELECT alkstore.__alkstore_records.key, alkstore.__alkstore_records.value, alkstore.__alkstore_records.version, alkstore.__alkstore_records.expires_at, alkstore.__alkstore_records.owner, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1
FROM alkstore.__alkstore_records
WHERE (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) AND alkstore.__alkstore_records.key >= $2::VARCHAR AND alkstore.__alkstore_records.key < $3::VARCHAR ORDER BY alkstore.__alkstore_records.key
 LIMIT $4::BIGINT OFFSET 0;

-- PUT
INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE true ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner;

-- ADD
INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE (SELECT 1
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = (writes.value ->> 0) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL)) IS NULL ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL);

-- ADD_OR_LOCK
INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE true ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) RETURNING alkstore.__alkstore_records.key;

-- SWAP
UPDATE alkstore.__alkstore_records SET value=$1::VARCHAR, version=$2::VARCHAR, expires_at=CASE WHEN ($3::BIGINT > 9223372036854775807 - (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $3::BIGINT END, owner=$5::VARCHAR WHERE alkstore.__alkstore_records.key = $6::VARCHAR AND alkstore.__alkstore_records.version = coalesce($7::VARCHAR, alkstore.__alkstore_records.version) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($4::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL);

-- DELETE
DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = $1::VARCHAR AND alkstore.__alkstore_records.version = coalesce($2::VARCHAR, alkstore.__alkstore_records.version) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL);

-- DISCARD
DELETE FROM alkstore.__alkstore_records WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (versions.value ->> 0) AS json_extract_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT (versions.value ->> 0) AS json_extract_1, (versions.value ->> 1) AS json_extract_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) IS TRUE AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL);

-- SWAP_MANY
INSERT INTO alkstore.__alkstore_records (key, value, version, expires_at, owner) SELECT (writes.value ->> 0) AS json_extract_1, (writes.value ->> 1) AS json_extract_2, (writes.value ->> 2) AS json_extract_3, CASE WHEN ((writes.value ->> 3)::bigint > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + (writes.value ->> 3)::bigint END AS anon_1, (writes.value ->> 4) AS json_extract_4
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS writes
WHERE ((writes.value ->> 0) IN (SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key = ANY (ARRAY(SELECT (versions.value ->> 0) AS json_extract_5
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) AND ((alkstore.__alkstore_records.key, alkstore.__alkstore_records.version) IN (SELECT (versions.value ->> 0) AS json_extract_5, (versions.value ->> 1) AS json_extract_6
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS versions)) IS TRUE AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) ORDER BY alkstore.__alkstore_records.key FOR UPDATE)) IS TRUE ORDER BY writes.key ON CONFLICT (key) DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner RETURNING alkstore.__alkstore_records.key;

-- SCAN_PREFIXES
SELECT ranges.key, found.key AS key_1, found.value, found.version, found.expires_at, found.owner, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ranges LEFT OUTER JOIN alkstore.__alkstore_records AS found ON found.key IN (SELECT alkstore.__alkstore_records.key
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key >= (ranges.value ->> 0) AND alkstore.__alkstore_records.key < (ranges.value ->> 1) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) ORDER BY alkstore.__alkstore_records.key
 LIMIT $3::BIGINT OFFSET 0);

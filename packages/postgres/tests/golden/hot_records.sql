-- GET
SELECT found.key, found.value, found.version, found.expires_at, found.owner, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS keys JOIN LATERAL (SELECT alkstore.__alkstore_records.key AS key, alkstore.__alkstore_records.value AS value, alkstore.__alkstore_records.version AS version, alkstore.__alkstore_records.expires_at AS expires_at, alkstore.__alkstore_records.owner AS owner, alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL AS present
FROM alkstore.__alkstore_records JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_records.key >= (keys.value #>> '{}') AND alkstore.__alkstore_records.key <= (keys.value #>> '{}') ORDER BY alkstore.__alkstore_records.key DESC
 LIMIT 1) AS found ON true
WHERE found.present;

-- SCAN_PREFIXES
SELECT ranges.key - 1 AS anon_1, found.key, found.value, found.version, found.expires_at, found.owner, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ranges JOIN LATERAL (SELECT alkstore.__alkstore_records.key AS key, alkstore.__alkstore_records.value AS value, alkstore.__alkstore_records.version AS version, alkstore.__alkstore_records.expires_at AS expires_at, alkstore.__alkstore_records.owner AS owner
FROM alkstore.__alkstore_records JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_records.key >= (ranges.value ->> 0) AND alkstore.__alkstore_records.key < (ranges.value ->> 1) AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) ORDER BY alkstore.__alkstore_records.key
 LIMIT $3::BIGINT OFFSET 0) AS found ON true;

-- SWAP
WITH matching AS MATERIALIZED
(SELECT latest.place AS place
FROM (SELECT __alkstore_records.ctid AS place, alkstore.__alkstore_records.version AS version, alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL AS present
FROM alkstore.__alkstore_records JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_records.key >= $2::VARCHAR AND alkstore.__alkstore_records.key <= $2::VARCHAR ORDER BY alkstore.__alkstore_records.key DESC
 LIMIT 1) AS latest
WHERE latest.present AND latest.version = $3::VARCHAR),
swapped AS
(UPDATE alkstore.__alkstore_records SET value=$4::VARCHAR, version=$5::VARCHAR, expires_at=CASE WHEN ($6::BIGINT > 9223372036854775807 - (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + $6::BIGINT END, owner=$7::VARCHAR WHERE (__alkstore_records.ctid = (SELECT matching.place
FROM matching)) AND alkstore.__alkstore_records.version = $3::VARCHAR AND (alkstore.__alkstore_records.expires_at IS NULL OR alkstore.__alkstore_records.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) OR alkstore.__alkstore_records.owner IS NOT NULL) RETURNING 1)
 SELECT EXISTS (SELECT *
FROM matching) AS anon_1, EXISTS (SELECT *
FROM swapped) AS anon_2;

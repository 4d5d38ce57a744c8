-- GET
SELECT __alkstore_records."key", __alkstore_records.value, __alkstore_records.version, __alkstore_records.expires_at, __alkstore_records.owner, :now AS anon_1
FROM __alkstore_records
WHERE (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL) AND __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys) ORDER BY __alkstore_records."key";

-- SCAN
SELECT __alkstore_records."key", __alkstore_records.value, __alkstore_records.version, __alkstore_records.expires_at, __alkstore_records.owner, :now AS anon_1
FROM __alkstore_records
WHERE (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL) AND __alkstore_records."key" >= :first AND __alkstore_records."key" < :end ORDER BY __alkstore_records."key"
 LIMIT :limit OFFSET 0;

-- PUT
INSERT INTO __alkstore_records ("key", value, version, expires_at, owner) SELECT json_extract(writes.value, '$[0]') AS json_extract_1, json_extract(writes.value, '$[1]') AS json_extract_2, json_extract(writes.value, '$[2]') AS json_extract_3, CASE WHEN (json_extract(writes.value, '$[3]') > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + json_extract(writes.value, '$[3]') END AS anon_1, json_extract(writes.value, '$[4]') AS json_extract_4
FROM json_each(:writes) AS writes
WHERE 1 = 1 ORDER BY writes."key" ON CONFLICT ("key") DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner;

-- ADD
INSERT INTO __alkstore_records ("key", value, version, expires_at, owner) SELECT json_extract(writes.value, '$[0]') AS json_extract_1, json_extract(writes.value, '$[1]') AS json_extract_2, json_extract(writes.value, '$[2]') AS json_extract_3, CASE WHEN (json_extract(writes.value, '$[3]') > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + json_extract(writes.value, '$[3]') END AS anon_1, json_extract(writes.value, '$[4]') AS json_extract_4
FROM json_each(:writes) AS writes
WHERE (SELECT 1
FROM __alkstore_records
WHERE __alkstore_records."key" = json_extract(writes.value, '$[0]') AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL)) IS NULL ORDER BY writes."key" ON CONFLICT ("key") DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL);

-- ADD_OR_LOCK
INSERT INTO __alkstore_records ("key", value, version, expires_at, owner) SELECT json_extract(writes.value, '$[0]') AS json_extract_1, json_extract(writes.value, '$[1]') AS json_extract_2, json_extract(writes.value, '$[2]') AS json_extract_3, CASE WHEN (json_extract(writes.value, '$[3]') > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + json_extract(writes.value, '$[3]') END AS anon_1, json_extract(writes.value, '$[4]') AS json_extract_4
FROM json_each(:writes) AS writes
WHERE 1 = 1 ORDER BY writes."key" ON CONFLICT ("key") DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner WHERE NOT (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL) RETURNING "key";

-- SWAP
UPDATE __alkstore_records SET value=:value, version=:version, expires_at=CASE WHEN (:ttl > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + :ttl END, owner=:owner WHERE __alkstore_records."key" = :record_key AND __alkstore_records.version = coalesce(:expected, __alkstore_records.version) AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL);

-- DELETE
DELETE FROM __alkstore_records WHERE __alkstore_records."key" = :record_key AND __alkstore_records.version = coalesce(:expected, __alkstore_records.version) AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL);

-- DISCARD
DELETE FROM __alkstore_records WHERE __alkstore_records."key" IN (SELECT json_extract(versions.value, '$[0]') AS json_extract_1
FROM json_each(:versions) AS versions) AND (__alkstore_records."key", __alkstore_records.version) IN (SELECT json_extract(versions.value, '$[0]') AS json_extract_1, json_extract(versions.value, '$[1]') AS json_extract_2
FROM json_each(:versions) AS versions) AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL);

-- SWAP_MANY
INSERT INTO __alkstore_records ("key", value, version, expires_at, owner) SELECT json_extract(writes.value, '$[0]') AS json_extract_1, json_extract(writes.value, '$[1]') AS json_extract_2, json_extract(writes.value, '$[2]') AS json_extract_3, CASE WHEN (json_extract(writes.value, '$[3]') > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + json_extract(writes.value, '$[3]') END AS anon_1, json_extract(writes.value, '$[4]') AS json_extract_4
FROM json_each(:writes) AS writes
WHERE json_extract(writes.value, '$[0]') IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT json_extract(versions.value, '$[0]') AS json_extract_5
FROM json_each(:versions) AS versions) AND (__alkstore_records."key", __alkstore_records.version) IN (SELECT json_extract(versions.value, '$[0]') AS json_extract_5, json_extract(versions.value, '$[1]') AS json_extract_6
FROM json_each(:versions) AS versions) AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL) ORDER BY __alkstore_records."key") ORDER BY writes."key" ON CONFLICT ("key") DO UPDATE SET value = excluded.value, version = excluded.version, expires_at = excluded.expires_at, owner = excluded.owner RETURNING "key";

-- SCAN_PREFIXES
SELECT ranges."key", found."key" AS key_1, found.value, found.version, found.expires_at, found.owner, :now AS anon_1
FROM json_each(:ranges) AS ranges LEFT OUTER JOIN __alkstore_records AS found ON found."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" >= json_extract(ranges.value, '$[0]') AND __alkstore_records."key" < json_extract(ranges.value, '$[1]') AND (__alkstore_records.expires_at IS NULL OR __alkstore_records.expires_at > :now OR __alkstore_records.owner IS NOT NULL) ORDER BY __alkstore_records."key"
 LIMIT :limit OFFSET 0);

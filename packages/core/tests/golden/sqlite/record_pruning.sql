-- EXPIRED
SELECT __alkstore_records."key", (length(CAST(__alkstore_records.value AS BLOB))) AS anon_1
FROM __alkstore_records
WHERE __alkstore_records.expires_at <= :now ORDER BY __alkstore_records.expires_at
 LIMIT :limit OFFSET 0;

-- DELETE_ORPHANS
DELETE FROM __alkstore_records WHERE __alkstore_records."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys) AND coalesce(__alkstore_records.expires_at, 9223372036854775807) <= :now) AND NOT ((SELECT count(*) AS count_1
FROM __alkstore_jobs
WHERE (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || __alkstore_records.owner || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || __alkstore_records.owner || '#'))) > 0 OR (SELECT count(*) AS count_2
FROM __alkstore_dead_jobs
WHERE (+__alkstore_dead_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_dead_jobs.headers < '{"alkstore-ref":#' AND __alkstore_dead_jobs.headers > ('{"alkstore-ref":"' || __alkstore_records.owner || '"') AND __alkstore_dead_jobs.headers < ('{"alkstore-ref":"' || __alkstore_records.owner || '#'))) > 0);

-- KEEP_OWNED
UPDATE __alkstore_records SET expires_at=CASE WHEN (3600 > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + 3600 END WHERE __alkstore_records."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys) AND coalesce(__alkstore_records.expires_at, 9223372036854775807) <= :now) AND __alkstore_records.owner IS NOT NULL;

-- OWNERS
SELECT DISTINCT __alkstore_records.owner
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys) AND __alkstore_records.owner IS NOT NULL;

-- FLAG_SLEEPING
UPDATE __alkstore_jobs SET pinned_ref=substr(__alkstore_jobs.headers, 18, 32) WHERE __alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.id IN (SELECT __alkstore_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_jobs ON (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#')))) AND +__alkstore_jobs.state = 'delayed' AND __alkstore_jobs.run_at > CASE WHEN (3600 > 9223372036854775807 - :now) THEN 9223372036854775807 ELSE :now + 3600 END) RETURNING pinned_ref;

-- FLAG_DEAD
UPDATE __alkstore_dead_jobs SET pinned_ref=substr(__alkstore_dead_jobs.headers, 18, 32) WHERE __alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM json_each(:refs) AS refs LEFT OUTER JOIN __alkstore_dead_jobs ON (+__alkstore_dead_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_dead_jobs.headers < '{"alkstore-ref":#' AND __alkstore_dead_jobs.headers > ('{"alkstore-ref":"' || refs.value || '"') AND __alkstore_dead_jobs.headers < ('{"alkstore-ref":"' || refs.value || '#'))))) RETURNING pinned_ref;

-- PIN
UPDATE __alkstore_records SET expires_at=9223372036854775806 WHERE __alkstore_records."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys) AND coalesce(__alkstore_records.expires_at, 9223372036854775807) <= :now) AND +__alkstore_records.owner IN (SELECT refs.value AS value_2
FROM json_each(:refs) AS refs);

-- UNPIN
UPDATE __alkstore_records SET expires_at=:now WHERE __alkstore_records."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE expires_at - 9223372036854775806 = 0 = 1 AND __alkstore_records.owner IN (SELECT refs.value AS value_1
FROM json_each(:refs) AS refs));

-- STILL_PINNED
SELECT __alkstore_records.owner
FROM __alkstore_records
WHERE expires_at - 9223372036854775806 = 0 = 1 AND __alkstore_records.owner IN (SELECT refs.value AS value_1
FROM json_each(:refs) AS refs);

-- DELETE_GONE
DELETE FROM __alkstore_records WHERE __alkstore_records."key" IN (SELECT __alkstore_records."key"
FROM __alkstore_records
WHERE __alkstore_records."key" IN (SELECT keys.value AS value_1
FROM json_each(:keys) AS keys));

-- COUNT_CHILDREN
SELECT count(*) AS count_1, count(*) FILTER (WHERE coalesce(__alkstore_jobs.expires_at <= :at AND NOT (+__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :at), 0)) AS anon_1, (SELECT count(*) AS count_2
FROM __alkstore_dead_jobs
WHERE (+__alkstore_dead_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_dead_jobs.headers < '{"alkstore-ref":#' AND __alkstore_dead_jobs.headers BETWEEN '{"alkstore-ref":"' || :first AND '{"alkstore-ref":"' || :last || '#')) AS anon_2, (SELECT count(*) AS count_3
FROM __alkstore_records
WHERE __alkstore_records."key" BETWEEN :first_key AND :last_key AND length(__alkstore_records."key") = length(:first_key)) AS anon_3
FROM __alkstore_jobs
WHERE (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers BETWEEN '{"alkstore-ref":"' || :first AND '{"alkstore-ref":"' || :last || '#');

-- FIRST_UNFINISHED
SELECT substr(__alkstore_jobs.headers, 18, 32) AS substr_1
FROM __alkstore_jobs
WHERE (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers BETWEEN '{"alkstore-ref":"' || :first AND '{"alkstore-ref":"' || :last || '#') AND coalesce(__alkstore_jobs.expires_at <= :at AND NOT (+__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :at), 0) = 0 ORDER BY (__alkstore_jobs.headers)
 LIMIT :limit OFFSET 0;

-- LAST_UNFINISHED
SELECT substr(__alkstore_jobs.headers, 18, 32) AS substr_1
FROM __alkstore_jobs
WHERE (+__alkstore_jobs.headers > '{"alkstore-ref":"' AND +__alkstore_jobs.headers < '{"alkstore-ref":#' AND __alkstore_jobs.headers BETWEEN '{"alkstore-ref":"' || :first AND '{"alkstore-ref":"' || :last || '#') AND coalesce(__alkstore_jobs.expires_at <= :at AND NOT (+__alkstore_jobs.state = 'processing' AND __alkstore_jobs.claim_expires_at >= :at), 0) = 0 ORDER BY (__alkstore_jobs.headers) DESC
 LIMIT :limit OFFSET 0;

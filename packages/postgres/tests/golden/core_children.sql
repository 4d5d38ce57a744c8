-- COUNT_CHILDREN
SELECT count(*) AS count_1, count(*) FILTER (WHERE coalesce(alkstore.__alkstore_jobs.expires_at <= $1::BIGINT AND NOT ((alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= $1::BIGINT), false)) AS anon_1, (SELECT count(*) AS count_2
FROM alkstore.__alkstore_dead_jobs
WHERE (substr(alkstore.__alkstore_dead_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_dead_jobs.headers, 18, 32) BETWEEN $2::VARCHAR AND $3::VARCHAR)) AS anon_2, (SELECT count(*) AS count_3
FROM alkstore.__alkstore_records
WHERE alkstore.__alkstore_records.key BETWEEN $4::VARCHAR AND $5::VARCHAR AND length(alkstore.__alkstore_records.key) = length($4::VARCHAR)) AS anon_3
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) BETWEEN $2::VARCHAR AND $3::VARCHAR);

-- FIRST_UNFINISHED
SELECT substr(alkstore.__alkstore_jobs.headers, 18, 32) AS substr_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) BETWEEN $1::VARCHAR AND $2::VARCHAR) AND NOT coalesce(alkstore.__alkstore_jobs.expires_at <= $3::BIGINT AND NOT ((alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= $3::BIGINT), false) ORDER BY (substr(alkstore.__alkstore_jobs.headers, 18, 32))
 LIMIT $4::BIGINT OFFSET 0;

-- LAST_UNFINISHED
SELECT substr(alkstore.__alkstore_jobs.headers, 18, 32) AS substr_1
FROM alkstore.__alkstore_jobs
WHERE (substr(alkstore.__alkstore_jobs.headers, 1, 17) = '{"alkstore-ref":"' AND substr(alkstore.__alkstore_jobs.headers, 18, 32) BETWEEN $1::VARCHAR AND $2::VARCHAR) AND NOT coalesce(alkstore.__alkstore_jobs.expires_at <= $3::BIGINT AND NOT ((alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at >= $3::BIGINT), false) ORDER BY (substr(alkstore.__alkstore_jobs.headers, 18, 32)) DESC
 LIMIT $4::BIGINT OFFSET 0;

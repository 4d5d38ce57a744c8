-- PROBE
SELECT (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_1, (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_2, (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_3, (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $1::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_4;

-- CLAIM
WITH checked AS MATERIALIZED
(SELECT (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AS clear),
best AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT checked.clear
FROM checked) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $5::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $6::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CASE WHEN (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $7::FLOAT AS anon_1) THEN CASE WHEN pg_visible_in_snapshot(CAST(CAST(made_ready AS text) AS xid8), pg_current_snapshot()) THEN CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint) END END AS cursor_xmin)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.cursor_xmin
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, NULL AS no_15
FROM checked
WHERE NOT checked.clear;

-- CLAIM_ANYWAY
WITH best AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $5::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $6::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS cursor_xmin;

-- CLAIM_BEHIND
WITH best AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $4::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.claim_expires_at >= $5::BIGINT ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $4::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND $6::BIGINT <= made_ready AND (alkstore.__alkstore_jobs.priority + 0 > $7::BIGINT OR alkstore.__alkstore_jobs.priority + 0 = $7::BIGINT AND (alkstore.__alkstore_jobs.run_at + 0, alkstore.__alkstore_jobs.id) <= ($8::BIGINT, $9::BIGINT)) ORDER BY made_ready
 LIMIT 1 OFFSET 0) IS NULL AND alkstore.__alkstore_jobs.priority = $7::BIGINT AND (alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id) > ($8::BIGINT, $9::BIGINT) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $10::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $11::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CASE WHEN pg_visible_in_snapshot(CAST(CAST(made_ready AS text) AS xid8), pg_current_snapshot()) THEN CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint) END AS cursor_xmin;

-- CLAIM_SIZED
WITH checked AS MATERIALIZED
(SELECT (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AS clear),
best AS MATERIALIZED
(SELECT totals.id AS id
FROM (SELECT candidates.id AS id, sum(candidates.size) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - candidates.size AS ahead, count(*) FILTER (WHERE NOT candidates.fits) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $4::BIGINT AS wanted
FROM (SELECT alkstore.__alkstore_jobs.id AS id, octet_length(alkstore.__alkstore_jobs.payload) AS size, alkstore.__alkstore_jobs.attempts < 1 AND alkstore.__alkstore_jobs.max_attempts >= 3 AND alkstore.__alkstore_jobs.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT checked.clear
FROM checked) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $6::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED) AS candidates) AS totals
WHERE totals.ahead < $7::BIGINT AND totals.wanted),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $8::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CASE WHEN (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $9::FLOAT AS anon_1) THEN CASE WHEN pg_visible_in_snapshot(CAST(CAST(made_ready AS text) AS xid8), pg_current_snapshot()) THEN CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint) END END AS cursor_xmin)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.cursor_xmin
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, NULL AS no_15
FROM checked
WHERE NOT checked.clear;

-- CLAIM_ANYWAY_SIZED
WITH best AS MATERIALIZED
(SELECT totals.id AS id
FROM (SELECT candidates.id AS id, sum(candidates.size) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - candidates.size AS ahead, count(*) FILTER (WHERE NOT candidates.fits) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $4::BIGINT AS wanted
FROM (SELECT alkstore.__alkstore_jobs.id AS id, octet_length(alkstore.__alkstore_jobs.payload) AS size, alkstore.__alkstore_jobs.attempts < 1 AND alkstore.__alkstore_jobs.max_attempts >= 3 AND alkstore.__alkstore_jobs.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $6::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED) AS candidates) AS totals
WHERE totals.ahead < $7::BIGINT AND totals.wanted)
 UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $8::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS cursor_xmin;

-- CLAIM_BEHIND_SIZED
WITH best AS MATERIALIZED
(SELECT totals.id AS id
FROM (SELECT candidates.id AS id, sum(candidates.size) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - candidates.size AS ahead, count(*) FILTER (WHERE NOT candidates.fits) OVER (ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $4::BIGINT AS wanted
FROM (SELECT alkstore.__alkstore_jobs.id AS id, octet_length(alkstore.__alkstore_jobs.payload) AS size, alkstore.__alkstore_jobs.attempts < 1 AND alkstore.__alkstore_jobs.max_attempts >= 3 AND alkstore.__alkstore_jobs.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue = $5::VARCHAR AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.claim_expires_at >= $6::BIGINT ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT 1 OFFSET 0) IS NULL AND (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $5::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND $7::BIGINT <= made_ready AND (alkstore.__alkstore_jobs.priority + 0 > $8::BIGINT OR alkstore.__alkstore_jobs.priority + 0 = $8::BIGINT AND (alkstore.__alkstore_jobs.run_at + 0, alkstore.__alkstore_jobs.id) <= ($9::BIGINT, $10::BIGINT)) ORDER BY made_ready
 LIMIT 1 OFFSET 0) IS NULL AND alkstore.__alkstore_jobs.priority = $8::BIGINT AND (alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id) > ($9::BIGINT, $10::BIGINT) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $11::BIGINT OFFSET 0 FOR UPDATE OF __alkstore_jobs SKIP LOCKED) AS candidates) AS totals
WHERE totals.ahead < $12::BIGINT AND totals.wanted)
 UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT best.id
FROM best))) RETURNING alkstore.__alkstore_jobs.id, CASE WHEN (octet_length(alkstore.__alkstore_jobs.payload) <= $13::BIGINT) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, CASE WHEN pg_visible_in_snapshot(CAST(CAST(made_ready AS text) AS xid8), pg_current_snapshot()) THEN CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint) END AS cursor_xmin;

-- SET_READY_ASIDE
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($1::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'ready' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state='expired' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- SET_DELAYED_ASIDE
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.expires_at
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($1::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'delayed' AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state='expired' WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- BURY_LAPSED
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $3::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.attempts >= alkstore.__alkstore_jobs.max_attempts AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT $4::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($3::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_4) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.attempts >= alkstore.__alkstore_jobs.max_attempts AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED),
gone AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error)
 INSERT INTO alkstore.__alkstore_dead_jobs (id, queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, worker_id, claimed_at, claim_expires_at, last_error, died_at, retained_until) SELECT gone.id, gone.queue, gone.payload, gone.headers, 'dead', gone.priority, gone.run_at, gone.created_at, gone.expires_at, gone.attempts, gone.max_attempts, gone.visibility_timeout_s, gone.backoff_base_s, gone.dead_letter_retention_s, gone.worker_id, gone.claimed_at, gone.claim_expires_at, $1::VARCHAR AS anon_1, (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_2, CASE WHEN (gone.dead_letter_retention_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN NULL ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + gone.dead_letter_retention_s END AS anon_3
FROM gone;

-- REQUEUE_EXPIRED
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.attempts < alkstore.__alkstore_jobs.max_attempts OR alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($2::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.attempts < alkstore.__alkstore_jobs.max_attempts OR alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'expired' ELSE 'ready' END, worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- REQUEUE_BEST_EXPIRED
WITH chosen AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.queue = $2::VARCHAR AND alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.attempts < alkstore.__alkstore_jobs.max_attempts AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.priority DESC, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.id
 LIMIT $3::BIGINT OFFSET 0),
locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE (SELECT pg_advisory_xact_lock(hashtextextended($2::VARCHAR, 7020103762068006256)) IS NOT NULL AS anon_1) AND alkstore.__alkstore_jobs.id = ANY (array((SELECT chosen.id
FROM chosen))) AND (alkstore.__alkstore_jobs.state || '') = 'processing' AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.attempts < alkstore.__alkstore_jobs.max_attempts AND coalesce(alkstore.__alkstore_jobs.expires_at, 9223372036854775807) > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs SKIP LOCKED)
 UPDATE alkstore.__alkstore_jobs SET state=CASE WHEN (alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 'expired' ELSE 'ready' END, worker_id=NULL, claimed_at=NULL, claim_expires_at=NULL WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked)));

-- BURY_OVERDRAWN
WITH locked AS MATERIALIZED
(SELECT alkstore.__alkstore_jobs.id AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($3::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids))) AND (alkstore.__alkstore_jobs.state || '') = 'processing' ORDER BY alkstore.__alkstore_jobs.id FOR UPDATE OF __alkstore_jobs),
gone AS
(DELETE FROM alkstore.__alkstore_jobs WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT locked.id
FROM locked))) RETURNING alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error)
 INSERT INTO alkstore.__alkstore_dead_jobs (id, queue, payload, headers, state, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, worker_id, claimed_at, claim_expires_at, last_error, died_at, retained_until) SELECT gone.id, gone.queue, gone.payload, gone.headers, 'dead', gone.priority, gone.run_at, gone.created_at, gone.expires_at, gone.attempts - 1 AS anon_1, gone.max_attempts, gone.visibility_timeout_s, gone.backoff_base_s, gone.dead_letter_retention_s, NULL AS anon_2, NULL AS anon__1, NULL AS anon__2, $1::VARCHAR AS anon_3, (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_4, CASE WHEN (gone.dead_letter_retention_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN NULL ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + gone.dead_letter_retention_s END AS anon_5
FROM gone;

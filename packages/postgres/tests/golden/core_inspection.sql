-- STATS
SELECT ready.jobs AS ready, due.jobs AS due, (SELECT count(*) AS count_1
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.run_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)))) AS delayed, (SELECT count(*) AS count_2
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.claim_expires_at >= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS live, (SELECT count(*) AS count_3
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)))) AS lapsed, (SELECT count(*) AS count_4
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS expired, (SELECT count(*) AS count_5
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND alkstore.__alkstore_jobs.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) AS lapsed_and_expired, (SELECT count(*) AS count_6
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_dead_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR)) AS dead, ready.oldest AS oldest_ready, due.oldest AS oldest_due, (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS read_at
FROM (SELECT count(*) AS jobs, min(alkstore.__alkstore_jobs.run_at) AS oldest
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)))) AS ready JOIN (SELECT count(*) AS jobs, min(alkstore.__alkstore_jobs.run_at) AS oldest
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND (alkstore.__alkstore_jobs.expires_at IS NULL OR alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)))) AS due ON true;

-- NEARBY_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND alkstore.__alkstore_jobs.id > $2::BIGINT AND alkstore.__alkstore_jobs.id < (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id > $2::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) + $3::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT $4::BIGINT OFFSET 0;

-- NEARBY_PENDING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND alkstore.__alkstore_jobs.id > $2::BIGINT AND alkstore.__alkstore_jobs.id < (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id > $2::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) + $3::BIGINT AND alkstore.__alkstore_jobs.state != 'processing' ORDER BY alkstore.__alkstore_jobs.id
 LIMIT $4::BIGINT OFFSET 0;

-- LIVE_IDS
SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at IS NOT NULL AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0;

-- LIST_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at IS NOT NULL AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- LIST_PENDING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at IS NOT NULL AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- LIST_PROCESSING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- PREVIEW_JOB
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = $1::BIGINT AND alkstore.__alkstore_jobs.queue = $2::VARCHAR UNION ALL SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, CASE WHEN (length(alkstore.__alkstore_dead_jobs.payload) <= 16777216) THEN alkstore.__alkstore_dead_jobs.payload END AS payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.id = $1::BIGINT AND alkstore.__alkstore_dead_jobs.queue = $2::VARCHAR;

-- PREVIEW_NEARBY_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND alkstore.__alkstore_jobs.id > $2::BIGINT AND alkstore.__alkstore_jobs.id < (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id > $2::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) + $3::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT $4::BIGINT OFFSET 0;

-- PREVIEW_NEARBY_PENDING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE (alkstore.__alkstore_jobs.queue || '') = $1::VARCHAR AND alkstore.__alkstore_jobs.id > $2::BIGINT AND alkstore.__alkstore_jobs.id < (SELECT alkstore.__alkstore_jobs.id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id > $2::BIGINT ORDER BY alkstore.__alkstore_jobs.id
 LIMIT 1 OFFSET 0) + $3::BIGINT AND alkstore.__alkstore_jobs.state != 'processing' ORDER BY alkstore.__alkstore_jobs.id
 LIMIT $4::BIGINT OFFSET 0;

-- PREVIEW_JOBS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at IS NOT NULL AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- PREVIEW_PENDING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT UNION ALL SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'expired' AND alkstore.__alkstore_jobs.expires_at IS NOT NULL AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- PREVIEW_PROCESSING
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, CASE WHEN (length(alkstore.__alkstore_jobs.payload) <= 16777216) THEN alkstore.__alkstore_jobs.payload END AS payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT found.id
FROM (SELECT alkstore.__alkstore_jobs.id + 0 AS id
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR) AND alkstore.__alkstore_jobs.id + 0 > $2::BIGINT) AS found ORDER BY found.id + 0
 LIMIT $3::BIGINT OFFSET 0)) ORDER BY alkstore.__alkstore_jobs.id + 0;

-- PREVIEW_DEAD
SELECT alkstore.__alkstore_dead_jobs.id, alkstore.__alkstore_dead_jobs.queue, CASE WHEN (length(alkstore.__alkstore_dead_jobs.payload) <= 16777216) THEN alkstore.__alkstore_dead_jobs.payload END AS payload, alkstore.__alkstore_dead_jobs.headers, alkstore.__alkstore_dead_jobs.state, alkstore.__alkstore_dead_jobs.priority, alkstore.__alkstore_dead_jobs.run_at, alkstore.__alkstore_dead_jobs.created_at, alkstore.__alkstore_dead_jobs.expires_at, alkstore.__alkstore_dead_jobs.attempts, alkstore.__alkstore_dead_jobs.max_attempts, alkstore.__alkstore_dead_jobs.visibility_timeout_s, alkstore.__alkstore_dead_jobs.backoff_base_s, alkstore.__alkstore_dead_jobs.dead_letter_retention_s, alkstore.__alkstore_dead_jobs.worker_id, alkstore.__alkstore_dead_jobs.claimed_at, alkstore.__alkstore_dead_jobs.claim_expires_at, alkstore.__alkstore_dead_jobs.last_error, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY[$1::VARCHAR])) AND alkstore.__alkstore_dead_jobs.id > $2::BIGINT ORDER BY (alkstore.__alkstore_dead_jobs.queue), alkstore.__alkstore_dead_jobs.id
 LIMIT $3::BIGINT OFFSET 0;

-- CLAIMS
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.claim_expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND (alkstore.__alkstore_jobs.queue = $1::VARCHAR AND alkstore.__alkstore_jobs.queue BETWEEN $1::VARCHAR AND $1::VARCHAR);

-- SEARCH_RETRIES
SELECT alkstore.__alkstore_jobs.id, alkstore.__alkstore_jobs.queue, alkstore.__alkstore_jobs.payload, alkstore.__alkstore_jobs.headers, alkstore.__alkstore_jobs.state, alkstore.__alkstore_jobs.priority, alkstore.__alkstore_jobs.run_at, alkstore.__alkstore_jobs.created_at, alkstore.__alkstore_jobs.expires_at, alkstore.__alkstore_jobs.attempts, alkstore.__alkstore_jobs.max_attempts, alkstore.__alkstore_jobs.visibility_timeout_s, alkstore.__alkstore_jobs.backoff_base_s, alkstore.__alkstore_jobs.dead_letter_retention_s, alkstore.__alkstore_jobs.worker_id, alkstore.__alkstore_jobs.claimed_at, alkstore.__alkstore_jobs.claim_expires_at, alkstore.__alkstore_jobs.last_error, NULL AS died_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.id = ANY (ARRAY(SELECT (ids.value #>> '{}')::bigint AS value_1
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($1::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS ids)) AND alkstore.__alkstore_jobs.last_error ILIKE $2::VARCHAR ESCAPE '/' ORDER BY alkstore.__alkstore_jobs.id + 0
 LIMIT $3::BIGINT OFFSET 0;

-- DEAD_ERRORS
SELECT alkstore.__alkstore_dead_jobs.id, substr(alkstore.__alkstore_dead_jobs.last_error, 1, 160) AS substr_1, alkstore.__alkstore_dead_jobs.died_at
FROM alkstore.__alkstore_dead_jobs
WHERE (alkstore.__alkstore_dead_jobs.queue = ANY (ARRAY[$1::VARCHAR])) AND alkstore.__alkstore_dead_jobs.id > $2::BIGINT ORDER BY (alkstore.__alkstore_dead_jobs.queue), alkstore.__alkstore_dead_jobs.id
 LIMIT $3::BIGINT OFFSET 0;

-- NEXT_DUE
SELECT times.queue, (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AS anon_1, times.run_at, times.deadline
FROM (SELECT (queues.value #>> '{}') AS queue, (SELECT alkstore.__alkstore_jobs.run_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true) ORDER BY alkstore.__alkstore_jobs.run_at
 LIMIT 1 OFFSET 0) AS run_at, (SELECT alkstore.__alkstore_jobs.claim_expires_at
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue = (queues.value #>> '{}') AND coalesce(alkstore.__alkstore_jobs.expires_at > (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), true) ORDER BY alkstore.__alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0) AS deadline
FROM (SELECT each.value, each.key FROM json_array_elements(CAST($2::VARCHAR AS JSON)) WITH ORDINALITY AS each(value, key)) AS queues
 LIMIT 9223372036854775807 OFFSET 0) AS times
WHERE times.run_at IS NOT NULL OR times.deadline IS NOT NULL;

-- QUEUE_NAMES
WITH RECURSIVE ready(name) AS
(SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'ready' AND alkstore.__alkstore_jobs.queue > ready.name ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_1
FROM ready
WHERE ready.name IS NOT NULL),
delayed(name) AS
(SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'delayed' AND alkstore.__alkstore_jobs.queue > delayed.name ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_2
FROM delayed
WHERE delayed.name IS NOT NULL),
processing(name) AS
(SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.state = 'processing' AND alkstore.__alkstore_jobs.queue > processing.name ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_3
FROM processing
WHERE processing.name IS NOT NULL),
expiring(name) AS
(SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.expires_at IS NOT NULL ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_jobs.queue
FROM alkstore.__alkstore_jobs
WHERE alkstore.__alkstore_jobs.expires_at IS NOT NULL AND alkstore.__alkstore_jobs.queue > expiring.name ORDER BY alkstore.__alkstore_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_4
FROM expiring
WHERE expiring.name IS NOT NULL),
dead(name) AS
(SELECT (SELECT alkstore.__alkstore_dead_jobs.queue
FROM alkstore.__alkstore_dead_jobs ORDER BY alkstore.__alkstore_dead_jobs.queue
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_dead_jobs.queue
FROM alkstore.__alkstore_dead_jobs
WHERE alkstore.__alkstore_dead_jobs.queue > dead.name ORDER BY alkstore.__alkstore_dead_jobs.queue
 LIMIT 1 OFFSET 0) AS anon_5
FROM dead
WHERE dead.name IS NOT NULL)
 SELECT ready.name
FROM ready
WHERE ready.name IS NOT NULL UNION SELECT delayed.name
FROM delayed
WHERE delayed.name IS NOT NULL UNION SELECT processing.name
FROM processing
WHERE processing.name IS NOT NULL UNION SELECT expiring.name
FROM expiring
WHERE expiring.name IS NOT NULL UNION SELECT dead.name
FROM dead
WHERE dead.name IS NOT NULL;

-- STREAM_NAMES
WITH RECURSIVE published(name) AS
(SELECT (SELECT alkstore.__alkstore_events.stream
FROM alkstore.__alkstore_events ORDER BY alkstore.__alkstore_events.stream
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_events.stream
FROM alkstore.__alkstore_events
WHERE alkstore.__alkstore_events.stream > published.name ORDER BY alkstore.__alkstore_events.stream
 LIMIT 1 OFFSET 0) AS anon_1
FROM published
WHERE published.name IS NOT NULL),
consumed(name) AS
(SELECT (SELECT alkstore.__alkstore_consumers.stream
FROM alkstore.__alkstore_consumers ORDER BY alkstore.__alkstore_consumers.stream
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT alkstore.__alkstore_consumers.stream
FROM alkstore.__alkstore_consumers
WHERE alkstore.__alkstore_consumers.stream > consumed.name ORDER BY alkstore.__alkstore_consumers.stream
 LIMIT 1 OFFSET 0) AS anon_2
FROM consumed
WHERE consumed.name IS NOT NULL)
 SELECT published.name
FROM published
WHERE published.name IS NOT NULL UNION SELECT consumed.name
FROM consumed
WHERE consumed.name IS NOT NULL;

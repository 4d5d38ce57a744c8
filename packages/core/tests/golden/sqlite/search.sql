-- COUNT
SELECT count(*) AS count_1
FROM (SELECT ids.id AS id
FROM (SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues)) AND :ready = 1 AND __alkstore_jobs.state = 'ready' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_2
FROM json_each(:queues) AS queues)) AND :pending = 1 AND __alkstore_jobs.state = 'delayed' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_3
FROM json_each(:queues) AS queues)) AND __alkstore_jobs.state = 'processing' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_4
FROM json_each(:queues) AS queues)) AND :failed = 1 AND __alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND __alkstore_jobs.expires_at <= :now UNION ALL SELECT __alkstore_dead_jobs.id AS id
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.queue IN (SELECT queues.value AS value_5
FROM json_each(:queues) AS queues)) AND :failed = 1) AS ids
 LIMIT :few OFFSET 0) AS few;

-- OF_QUEUES
SELECT newest_jobs.created_at, newest_jobs.id, newest_jobs.size
FROM (SELECT __alkstore_jobs.created_at AS created_at, __alkstore_jobs.id AS id, length(__alkstore_jobs.payload) AS size
FROM __alkstore_jobs
WHERE __alkstore_jobs.id + 0 < :before_id AND __alkstore_jobs.created_at < :until AND (+__alkstore_jobs.state = 'processing' OR __alkstore_jobs.created_at >= :since OR __alkstore_jobs.expires_at + 0 <= :now OR __alkstore_jobs.attempts > 0 AND __alkstore_jobs.run_at + 0 >= :since) AND __alkstore_jobs.id IN (SELECT live.id
FROM (SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues)) AND :ready = 1 AND __alkstore_jobs.state = 'ready' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_2
FROM json_each(:queues) AS queues)) AND :pending = 1 AND __alkstore_jobs.state = 'delayed' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_3
FROM json_each(:queues) AS queues)) AND __alkstore_jobs.state = 'processing' UNION ALL SELECT __alkstore_jobs.id AS id
FROM __alkstore_jobs
WHERE (__alkstore_jobs.queue IN (SELECT queues.value AS value_4
FROM json_each(:queues) AS queues)) AND :failed = 1 AND __alkstore_jobs.state IN ('delayed', 'expired', 'ready') AND __alkstore_jobs.expires_at <= :now) AS live) AND (:ready = 1 OR :pending = 1 AND +__alkstore_jobs.state = 'delayed' OR +__alkstore_jobs.state = 'processing' OR __alkstore_jobs.expires_at + 0 <= :now) AND (length(__alkstore_jobs.payload) > 65536 OR (:word IS NULL OR lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) OR :unless_1 IS NOT NULL AND (CAST(__alkstore_jobs.payload AS TEXT)) LIKE :unless_1 OR :unless_2 IS NOT NULL AND (CAST(__alkstore_jobs.payload AS TEXT)) LIKE :unless_2) ORDER BY (__alkstore_jobs.id) DESC
 LIMIT :limit OFFSET 0) AS newest_jobs UNION ALL SELECT newest_dead_jobs.created_at, newest_dead_jobs.id, newest_dead_jobs.size
FROM (SELECT __alkstore_dead_jobs.created_at AS created_at, __alkstore_dead_jobs.id AS id, length(__alkstore_dead_jobs.payload) AS size
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id + 0 < :before_id AND __alkstore_dead_jobs.created_at < :until AND __alkstore_dead_jobs.died_at + 0 >= :since AND __alkstore_dead_jobs.id IN (SELECT __alkstore_dead_jobs.id
FROM __alkstore_dead_jobs
WHERE (__alkstore_dead_jobs.queue IN (SELECT queues.value AS value_5
FROM json_each(:queues) AS queues)) AND :failed = 1) AND :failed = 1 AND (length(__alkstore_dead_jobs.payload) > 65536 OR (:word IS NULL OR lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) OR :unless_1 IS NOT NULL AND (CAST(__alkstore_dead_jobs.payload AS TEXT)) LIKE :unless_1 OR :unless_2 IS NOT NULL AND (CAST(__alkstore_dead_jobs.payload AS TEXT)) LIKE :unless_2) ORDER BY (__alkstore_dead_jobs.id) DESC
 LIMIT :limit OFFSET 0) AS newest_dead_jobs;

-- EDGES
SELECT __alkstore_jobs.created_at, __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id = (SELECT __alkstore_jobs.id
FROM __alkstore_jobs
WHERE __alkstore_jobs.id < :before_id ORDER BY __alkstore_jobs.id DESC
 LIMIT 1 OFFSET :span) UNION ALL SELECT __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.id
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id = (SELECT __alkstore_dead_jobs.id
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id < :before_id ORDER BY __alkstore_dead_jobs.id DESC
 LIMIT 1 OFFSET :span) AND :failed = 1;

-- IN_WINDOW
SELECT newest_jobs.created_at, newest_jobs.id, newest_jobs.size
FROM (SELECT __alkstore_jobs.created_at AS created_at, __alkstore_jobs.id AS id, length(__alkstore_jobs.payload) AS size
FROM __alkstore_jobs
WHERE __alkstore_jobs.id < :before_id AND __alkstore_jobs.created_at < :until AND (+__alkstore_jobs.state = 'processing' OR __alkstore_jobs.created_at >= :since OR __alkstore_jobs.expires_at + 0 <= :now OR __alkstore_jobs.attempts > 0 AND __alkstore_jobs.run_at + 0 >= :since) AND __alkstore_jobs.id >= :floor_id AND +__alkstore_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues) AND (:ready = 1 OR :pending = 1 AND +__alkstore_jobs.state = 'delayed' OR +__alkstore_jobs.state = 'processing' OR __alkstore_jobs.expires_at + 0 <= :now) AND (length(__alkstore_jobs.payload) > 65536 OR (:word IS NULL OR lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_jobs.payload AS TEXT)) || coalesce(__alkstore_jobs.headers, '')) || coalesce(__alkstore_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) OR :unless_1 IS NOT NULL AND (CAST(__alkstore_jobs.payload AS TEXT)) LIKE :unless_1 OR :unless_2 IS NOT NULL AND (CAST(__alkstore_jobs.payload AS TEXT)) LIKE :unless_2) ORDER BY (__alkstore_jobs.id) DESC
 LIMIT :limit OFFSET 0) AS newest_jobs UNION ALL SELECT newest_dead_jobs.created_at, newest_dead_jobs.id, newest_dead_jobs.size
FROM (SELECT __alkstore_dead_jobs.created_at AS created_at, __alkstore_dead_jobs.id AS id, length(__alkstore_dead_jobs.payload) AS size
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id < :before_id AND __alkstore_dead_jobs.created_at < :until AND __alkstore_dead_jobs.died_at + 0 >= :since AND __alkstore_dead_jobs.id >= :floor_id AND +__alkstore_dead_jobs.queue IN (SELECT queues.value AS value_1
FROM json_each(:queues) AS queues) AND :failed = 1 AND (length(__alkstore_dead_jobs.payload) > 65536 OR (:word IS NULL OR lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_dead_jobs.payload AS TEXT)) || coalesce(__alkstore_dead_jobs.headers, '')) || coalesce(__alkstore_dead_jobs.last_error, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) OR :unless_1 IS NOT NULL AND (CAST(__alkstore_dead_jobs.payload AS TEXT)) LIKE :unless_1 OR :unless_2 IS NOT NULL AND (CAST(__alkstore_dead_jobs.payload AS TEXT)) LIKE :unless_2) ORDER BY (__alkstore_dead_jobs.id) DESC
 LIMIT :limit OFFSET 0) AS newest_dead_jobs;

-- LOAD
SELECT __alkstore_jobs.id, __alkstore_jobs.queue, __alkstore_jobs.payload, __alkstore_jobs.headers, __alkstore_jobs.state, __alkstore_jobs.priority, __alkstore_jobs.run_at, __alkstore_jobs.created_at, __alkstore_jobs.expires_at, __alkstore_jobs.attempts, __alkstore_jobs.max_attempts, __alkstore_jobs.visibility_timeout_s, __alkstore_jobs.backoff_base_s, __alkstore_jobs.dead_letter_retention_s, __alkstore_jobs.worker_id, __alkstore_jobs.claimed_at, __alkstore_jobs.claim_expires_at, __alkstore_jobs.last_error, CAST(NULL AS BIGINT) AS died_at
FROM __alkstore_jobs
WHERE __alkstore_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids) UNION ALL SELECT __alkstore_dead_jobs.id, __alkstore_dead_jobs.queue, __alkstore_dead_jobs.payload, __alkstore_dead_jobs.headers, __alkstore_dead_jobs.state, __alkstore_dead_jobs.priority, __alkstore_dead_jobs.run_at, __alkstore_dead_jobs.created_at, __alkstore_dead_jobs.expires_at, __alkstore_dead_jobs.attempts, __alkstore_dead_jobs.max_attempts, __alkstore_dead_jobs.visibility_timeout_s, __alkstore_dead_jobs.backoff_base_s, __alkstore_dead_jobs.dead_letter_retention_s, __alkstore_dead_jobs.worker_id, __alkstore_dead_jobs.claimed_at, __alkstore_dead_jobs.claim_expires_at, __alkstore_dead_jobs.last_error, __alkstore_dead_jobs.died_at
FROM __alkstore_dead_jobs
WHERE __alkstore_dead_jobs.id IN (SELECT ids.value AS value_1
FROM json_each(:ids) AS ids);

-- SAMPLES
SELECT queues.value AS value_1, coalesce((SELECT CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'ready' ORDER BY __alkstore_jobs.priority DESC
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'delayed' ORDER BY __alkstore_jobs.run_at
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(__alkstore_jobs.payload) <= 16777216) THEN __alkstore_jobs.payload END AS payload
FROM __alkstore_jobs
WHERE __alkstore_jobs.queue = queues.value AND __alkstore_jobs.state = 'processing' ORDER BY __alkstore_jobs.claim_expires_at
 LIMIT 1 OFFSET 0), (SELECT CASE WHEN (length(__alkstore_dead_jobs.payload) <= 16777216) THEN __alkstore_dead_jobs.payload END AS payload
FROM __alkstore_dead_jobs
WHERE (unlikely(__alkstore_dead_jobs.queue = queues.value)) ORDER BY (__alkstore_dead_jobs.id), __alkstore_dead_jobs.id
 LIMIT 1 OFFSET 0)) AS coalesce_1
FROM json_each(:queues) AS queues;

-- TASKS
WITH RECURSIVE tasks(name) AS
(SELECT (SELECT __alkstore_finished_jobs.task
FROM __alkstore_finished_jobs ORDER BY __alkstore_finished_jobs.task
 LIMIT 1 OFFSET 0) AS name UNION ALL SELECT (SELECT __alkstore_finished_jobs.task
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.task > tasks.name ORDER BY __alkstore_finished_jobs.task
 LIMIT 1 OFFSET 0) AS anon_1
FROM tasks
WHERE tasks.name IS NOT NULL)
 SELECT tasks.name
FROM tasks
WHERE tasks.name IS NOT NULL;

-- ALL_EDGE
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id
FROM __alkstore_finished_jobs
WHERE (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET :span;

-- ALL_FINISHED
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id, CAST(coalesce((length(CAST(__alkstore_finished_jobs.arguments AS BLOB))), 0) AS BIGINT) + CAST(coalesce((length(CAST(__alkstore_finished_jobs.details AS BLOB))), 0) AS BIGINT) AS anon_1, __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) AND __alkstore_finished_jobs.keep_until + 0 > :now AND __alkstore_finished_jobs.finished_at >= :since AND (:job_id IS NULL OR __alkstore_finished_jobs.job_id + 0 = :job_id) AND (:succeeded = 1 AND __alkstore_finished_jobs.state = 'succeeded' OR :failed = 1 AND __alkstore_finished_jobs.state = 'failed' OR :cancelled = 1 AND __alkstore_finished_jobs.state = 'cancelled') AND (:task IS NULL OR +__alkstore_finished_jobs.task = :task) AND (:queue IS NULL OR __alkstore_finished_jobs.queue = :queue OR coalesce(__alkstore_finished_jobs.task || '@' || __alkstore_finished_jobs.queue, __alkstore_finished_jobs.task) = :queue) AND (:word IS NULL OR lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT :limit OFFSET 0;

-- TASK_EDGE
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.task = :task AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET :span;

-- TASK_FINISHED
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id, CAST(coalesce((length(CAST(__alkstore_finished_jobs.arguments AS BLOB))), 0) AS BIGINT) + CAST(coalesce((length(CAST(__alkstore_finished_jobs.details AS BLOB))), 0) AS BIGINT) AS anon_1, __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.task = :task AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) AND __alkstore_finished_jobs.keep_until + 0 > :now AND __alkstore_finished_jobs.finished_at >= :since AND (:job_id IS NULL OR __alkstore_finished_jobs.job_id + 0 = :job_id) AND (:succeeded = 1 AND __alkstore_finished_jobs.state = 'succeeded' OR :failed = 1 AND __alkstore_finished_jobs.state = 'failed' OR :cancelled = 1 AND __alkstore_finished_jobs.state = 'cancelled') AND (:task IS NULL OR +__alkstore_finished_jobs.task = :task) AND (:queue IS NULL OR __alkstore_finished_jobs.queue = :queue OR coalesce(__alkstore_finished_jobs.task || '@' || __alkstore_finished_jobs.queue, __alkstore_finished_jobs.task) = :queue) AND (:word IS NULL OR lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT :limit OFFSET 0;

-- LONG_EDGE
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.finished_at - __alkstore_finished_jobs.enqueued_at > 3600 AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT 1 OFFSET :span;

-- LONG_FINISHED
SELECT __alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id, CAST(coalesce((length(CAST(__alkstore_finished_jobs.arguments AS BLOB))), 0) AS BIGINT) + CAST(coalesce((length(CAST(__alkstore_finished_jobs.details AS BLOB))), 0) AS BIGINT) AS anon_1, __alkstore_finished_jobs.ref
FROM __alkstore_finished_jobs
WHERE __alkstore_finished_jobs.finished_at - __alkstore_finished_jobs.enqueued_at > 3600 AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) < (:before_time, :before_id) AND (__alkstore_finished_jobs.enqueued_at, __alkstore_finished_jobs.job_id) >= (:floor_time, :floor_id) AND __alkstore_finished_jobs.keep_until + 0 > :now AND __alkstore_finished_jobs.finished_at >= :since AND (:job_id IS NULL OR __alkstore_finished_jobs.job_id + 0 = :job_id) AND (:succeeded = 1 AND __alkstore_finished_jobs.state = 'succeeded' OR :failed = 1 AND __alkstore_finished_jobs.state = 'failed' OR :cancelled = 1 AND __alkstore_finished_jobs.state = 'cancelled') AND (:task IS NULL OR +__alkstore_finished_jobs.task = :task) AND (:queue IS NULL OR __alkstore_finished_jobs.queue = :queue OR coalesce(__alkstore_finished_jobs.task || '@' || __alkstore_finished_jobs.queue, __alkstore_finished_jobs.task) = :queue) AND (:word IS NULL OR lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))) LIKE :word) AND (:needle_1 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_1) AND (:needle_2 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_2) AND (:needle_3 IS NULL OR replace(replace(replace(replace(lower((((CAST(__alkstore_finished_jobs.arguments AS TEXT) || coalesce(CAST(__alkstore_finished_jobs.headers AS TEXT), '')) || coalesce(__alkstore_finished_jobs.error, '')) || coalesce(CASE WHEN (:reserved = 1) THEN CAST(__alkstore_finished_jobs.details AS TEXT) END, ''))), ' ', ''), '"', ''), '}', ','), '.', ',') LIKE :needle_3) ORDER BY __alkstore_finished_jobs.enqueued_at DESC, __alkstore_finished_jobs.job_id DESC
 LIMIT :limit OFFSET 0;

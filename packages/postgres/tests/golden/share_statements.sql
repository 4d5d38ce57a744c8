-- PROBE
SELECT given.queue, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_1, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_2, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_3
FROM (SELECT given.queue AS queue, given.n AS n
FROM unnest((SELECT CAST($2::VARCHAR AS TEXT[]) AS anon_4)) WITH ORDINALITY AS given(queue, n)) AS given
WHERE (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($1::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL;

-- CLAIM_EACH
WITH checked AS MATERIALIZED
(SELECT NOT ($8::BOOLEAN AND (EXISTS (SELECT given.queue, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_7, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_8, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_9
FROM (SELECT given.queue AS queue, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_10)) WITH ORDINALITY AS given(queue, n)) AS given
WHERE (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL))) AS clear),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM (SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_3), (SELECT CAST($5::VARCHAR AS BIGINT[]) AS anon_4), (SELECT CAST($6::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_6)) WITH ORDINALITY AS given(queue, most, share, room, n)) AS wanted LEFT OUTER JOIN LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 ON true
WHERE (SELECT checked.clear
FROM checked)),
held AS MATERIALIZED
(SELECT heads.n AS n, heads.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM heads JOIN LATERAL (SELECT anon_11.priority AS priority, anon_11.run_at AS run_at, anon_11.id AS id, anon_11.size AS size, anon_11.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0
 LIMIT heads.most OFFSET 0) AS anon_11
WHERE anon_11.id + 0 = anon_11.id) AS anon_2 ON true
WHERE heads.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + 1), worker_id=$1::VARCHAR, claimed_at=(SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS unfit
FROM held) AS totals
WHERE totals.ahead < $9::BIGINT AND totals.unfit <= $10::BIGINT))) RETURNING id, payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.clear
FROM checked), (SELECT json_agg(heads.n) AS json_agg_1
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_2
FROM held), NULL, (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $11::FLOAT AS anon_12), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_13.n, anon_13.priority, anon_13.run_at, anon_13.id)) AS json_agg_3
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL AND (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $11::FLOAT AS anon_12)) AS anon_13)) AS TEXT) AS json_build_array_1;

-- CLAIM_EACH_RESUMED
WITH cursors AS MATERIALIZED
(SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.priority AS priority, given.run_at AS run_at, given.id AS id, given.since AS since, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_4), (SELECT CAST($5::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($6::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_7), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_8), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_9), (SELECT CAST($10::VARCHAR AS BIGINT[]) AS anon_10), (SELECT CAST($11::VARCHAR AS BIGINT[]) AS anon_11)) WITH ORDINALITY AS given(queue, most, share, room, priority, run_at, id, since, n)),
recent AS MATERIALIZED
(SELECT anon_12.queue AS queue, anon_12.priority AS priority, anon_12.run_at AS run_at, anon_12.id AS id, anon_12.made_ready AS made_ready
FROM (SELECT job.queue AS queue, job.priority AS priority, job.run_at AS run_at, job.id AS id, made_ready AS made_ready
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND (SELECT min(cursors.since) AS min_1
FROM cursors) <= made_ready AND (job.queue || '') = ANY (CAST((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_13) AS TEXT[])) ORDER BY made_ready
 LIMIT 20000 OFFSET 0) AS anon_12
WHERE anon_12.id + 0 = anon_12.id),
starts AS MATERIALIZED
(SELECT cursors.queue AS queue, cursors.most AS most, cursors.share AS share, cursors.room AS room, CASE WHEN (NOT (cursors.n = ANY (array((SELECT cursors.n
FROM cursors, recent
WHERE recent.queue = cursors.queue AND recent.made_ready >= cursors.since AND (cursors.priority, recent.run_at, recent.id) < (recent.priority, cursors.run_at, cursors.id)))) OR (SELECT count(recent.id) = 20000 AS anon_14
FROM recent) AND cursors.since > 0)) THEN cursors.priority END AS priority, cursors.run_at AS run_at, cursors.id AS id, cursors.since AS since, cursors.n AS n
FROM cursors),
checked AS MATERIALIZED
(SELECT NOT ($12::BOOLEAN AND (EXISTS (SELECT given.queue, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_15, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_16, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_17
FROM (SELECT given.queue AS queue, given.checked AS checked, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_18), (SELECT CAST($13::VARCHAR AS BIGINT[]) AS anon_19)) WITH ORDINALITY AS given(queue, checked, n)) AS given
WHERE (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL))) AS clear),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, anon_3.priority AS priority, anon_3.run_at AS run_at, anon_3.id AS id
FROM (SELECT starts.queue AS queue, starts.most AS most, starts.share AS share, starts.room AS room, starts.priority AS priority, starts.run_at AS run_at, starts.id AS id, starts.since AS since, starts.n AS n
FROM starts) AS wanted LEFT OUTER JOIN LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority = wanted.priority AND (job.run_at, job.id) >= (wanted.run_at, wanted.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 UNION ALL SELECT r1.priority AS priority, r1.run_at AS run_at, r1.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority <= CASE WHEN (wanted.priority IS NULL) THEN 9223372036854775807 WHEN (wanted.priority >= -9223372036854775807) THEN wanted.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r1
 LIMIT 1 OFFSET 0) AS anon_3 ON true
WHERE (SELECT checked.clear
FROM checked)),
held AS MATERIALIZED
(SELECT heads.n AS n, heads.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM heads JOIN LATERAL (SELECT anon_20.priority AS priority, anon_20.run_at AS run_at, anon_20.id AS id, anon_20.size AS size, anon_20.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue AND job.priority = heads.priority AND (job.run_at, job.id) >= (heads.run_at, heads.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0 UNION ALL SELECT r1.priority AS priority, r1.run_at AS run_at, r1.id AS id, r1.size AS size, r1.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue AND job.priority <= CASE WHEN (heads.priority IS NULL) THEN 9223372036854775807 WHEN (heads.priority >= -9223372036854775807) THEN heads.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r1
 LIMIT most OFFSET 0) AS anon_20
WHERE anon_20.id + 0 = anon_20.id) AS anon_2 ON true
WHERE heads.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + 1), worker_id=$1::VARCHAR, claimed_at=(SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS unfit
FROM held) AS totals
WHERE totals.ahead < $14::BIGINT AND totals.unfit <= $15::BIGINT))) RETURNING id, payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.clear
FROM checked), (SELECT json_agg(heads.n) AS json_agg_1
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_2
FROM held), NULL, (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $16::FLOAT AS anon_21), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_22.n, anon_22.priority, anon_22.run_at, anon_22.id)) AS json_agg_3
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL) AS anon_22)) AS TEXT) AS json_build_array_1;

-- CLAIM_MERGED
WITH checked AS MATERIALIZED
(SELECT NOT ($8::BOOLEAN AND (EXISTS (SELECT given.queue, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_8, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_9, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_10
FROM (SELECT given.queue AS queue, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_11)) WITH ORDINALITY AS given(queue, n)) AS given
WHERE (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL))) AS clear),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM (SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.n AS n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_4), (SELECT CAST($5::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($6::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_7)) WITH ORDINALITY AS given(queue, most, share, room, n)) AS wanted LEFT OUTER JOIN LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 ON true
WHERE (SELECT checked.clear
FROM checked)),
quotas AS MATERIALIZED
(SELECT peeked.n AS n, peeked.queue AS queue, peeked.share AS share, peeked.room AS room, peeked.depth AS depth, peeked.priority AS priority, peeked.run_at AS run_at, peeked.id AS id, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) AS quota, min(min(peeked.its_priority) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge))) OVER (PARTITION BY peeked.share) AS floor, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) = count(*) AND count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) < peeked.depth AS drained
FROM (SELECT read.n AS n, read.queue AS queue, read.share AS share, read.room AS room, read.depth AS depth, read.priority AS priority, read.run_at AS run_at, read.id AS id, read.its_priority AS its_priority, read.rank AS rank, read.is_edge AS is_edge, min(read.rank) FILTER (WHERE read.is_edge) OVER (PARTITION BY read.share) AS edge
FROM (SELECT anon_3.n AS n, anon_3.queue AS queue, anon_3.share AS share, anon_3.room AS room, anon_3.depth AS depth, anon_3.priority AS priority, anon_3.run_at AS run_at, anon_3.id AS id, first.priority AS its_priority, row_number() OVER (PARTITION BY anon_3.share ORDER BY first.priority DESC, first.run_at, first.id) AS rank, anon_3.partial AND first.nth = anon_3.depth AS is_edge
FROM (SELECT ranked.n AS n, ranked.queue AS queue, ranked.most AS most, ranked.share AS share, ranked.room AS room, ranked.priority AS priority, ranked.run_at AS run_at, ranked.id AS id, ranked.rank AS rank, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) AS depth, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) < least(ranked.most, (ranked.room - ranked.rank) + 1) AS partial
FROM (SELECT heads.n AS n, heads.queue AS queue, heads.most AS most, heads.share AS share, heads.room AS room, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id, row_number() OVER (PARTITION BY heads.share ORDER BY heads.priority DESC, heads.run_at, heads.id) AS rank
FROM heads
WHERE heads.id IS NOT NULL) AS ranked
WHERE ranked.rank <= ranked.room) AS anon_3 JOIN LATERAL (SELECT anon_12.priority AS priority, anon_12.run_at AS run_at, anon_12.id AS id, row_number() OVER () AS nth
FROM LATERAL (SELECT anon_13.priority AS priority, anon_13.run_at AS run_at, anon_13.id AS id
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r0
 LIMIT anon_3.depth OFFSET 0) AS anon_13
WHERE anon_13.id + 0 = anon_13.id) AS anon_12) AS first ON true) AS read) AS peeked GROUP BY peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id),
held AS MATERIALIZED
(SELECT quotas.n AS n, quotas.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM quotas JOIN LATERAL (SELECT anon_14.priority AS priority, anon_14.run_at AS run_at, anon_14.id AS id, anon_14.size AS size, anon_14.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0
 LIMIT quotas.quota OFFSET 0) AS anon_14
WHERE anon_14.id + 0 = anon_14.id) AS anon_2 ON true
WHERE quotas.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + 1), worker_id=$1::VARCHAR, claimed_at=(SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS unfit
FROM held) AS totals
WHERE totals.ahead < $9::BIGINT AND totals.unfit <= $10::BIGINT))) RETURNING id, payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.clear
FROM checked), (SELECT json_agg(heads.n) AS json_agg_1
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_2
FROM held), (SELECT json_agg(json_build_array(anon_15.n, anon_15.quota, anon_15.floor, anon_15.drained)) AS json_agg_3
FROM (SELECT quotas.n AS n, quotas.quota AS quota, quotas.floor AS floor, quotas.drained AS drained
FROM quotas
WHERE quotas.quota > 0) AS anon_15), (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $11::FLOAT AS anon_16), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_17.n, anon_17.priority, anon_17.run_at, anon_17.id)) AS json_agg_4
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL AND (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $11::FLOAT AS anon_16)) AS anon_17)) AS TEXT) AS json_build_array_1;

-- CLAIM_MERGED_RESUMED
WITH cursors AS MATERIALIZED
(SELECT given.queue, given.most, given.share, given.room, given.priority, given.run_at, given.id, given.since, given.n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_5), (SELECT CAST($5::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($6::VARCHAR AS BIGINT[]) AS anon_7), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_8), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_9), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_10), (SELECT CAST($10::VARCHAR AS BIGINT[]) AS anon_11), (SELECT CAST($11::VARCHAR AS BIGINT[]) AS anon_12)) WITH ORDINALITY AS given(queue, most, share, room, priority, run_at, id, since, n)),
recent AS MATERIALIZED
(SELECT anon_13.queue, anon_13.priority, anon_13.run_at, anon_13.id, anon_13.made_ready
FROM (SELECT job.queue, job.priority, job.run_at, job.id, made_ready AS made_ready
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND (SELECT min(cursors.since) AS min_1
FROM cursors) <= made_ready AND (job.queue || '') = ANY (CAST((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_14) AS TEXT[])) ORDER BY made_ready
 LIMIT 20000 OFFSET 0) AS anon_13
WHERE anon_13.id + 0 = anon_13.id),
starts AS MATERIALIZED
(SELECT cursors.queue, cursors.most, cursors.share, cursors.room, CASE WHEN (NOT (cursors.n = ANY (array((SELECT cursors.n
FROM cursors, recent
WHERE recent.queue = cursors.queue AND recent.made_ready >= cursors.since AND (cursors.priority, recent.run_at, recent.id) < (recent.priority, cursors.run_at, cursors.id)))) OR (SELECT count(recent.id) = 20000 AS anon_15
FROM recent) AND cursors.since > 0)) THEN cursors.priority END AS priority, cursors.run_at, cursors.id, cursors.since, cursors.n
FROM cursors),
checked AS MATERIALIZED
(SELECT NOT ($12::BOOLEAN AND (EXISTS (SELECT given.queue, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_16, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_17, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS anon_18
FROM (SELECT given.queue, given.checked, given.n
FROM unnest((SELECT CAST($4::VARCHAR AS TEXT[]) AS anon_19), (SELECT CAST($13::VARCHAR AS BIGINT[]) AS anon_20)) WITH ORDINALITY AS given(queue, checked, n)) AS given
WHERE (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL))) AS clear),
heads AS MATERIALIZED
(SELECT wanted.n, wanted.queue, wanted.most, wanted.share, wanted.room, anon_4.priority, anon_4.run_at, anon_4.id
FROM (SELECT starts.queue, starts.most, starts.share, starts.room, starts.priority, starts.run_at, starts.id, starts.since, starts.n
FROM starts) AS wanted LEFT OUTER JOIN LATERAL (SELECT r0.priority, r0.run_at, r0.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority = wanted.priority AND (job.run_at, job.id) >= (wanted.run_at, wanted.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority <= CASE WHEN (wanted.priority IS NULL) THEN 9223372036854775807 WHEN (wanted.priority >= -9223372036854775807) THEN wanted.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r1
 LIMIT 1 OFFSET 0) AS anon_4 ON true
WHERE (SELECT checked.clear
FROM checked)),
quotas AS MATERIALIZED
(SELECT peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) AS quota, min(min(peeked.its_priority) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge))) OVER (PARTITION BY peeked.share) AS floor, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) = count(*) AND count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) < peeked.depth AS drained
FROM (SELECT read.n, read.queue, read.share, read.room, read.depth, read.priority, read.run_at, read.id, read.its_priority, read.rank, read.is_edge, min(read.rank) FILTER (WHERE read.is_edge) OVER (PARTITION BY read.share) AS edge
FROM (SELECT anon_3.n, anon_3.queue, anon_3.share, anon_3.room, anon_3.depth, anon_3.priority, anon_3.run_at, anon_3.id, first.priority AS its_priority, row_number() OVER (PARTITION BY anon_3.share ORDER BY first.priority DESC, first.run_at, first.id) AS rank, anon_3.partial AND first.nth = anon_3.depth AS is_edge
FROM (SELECT ranked.n, ranked.queue, ranked.most, ranked.share, ranked.room, ranked.priority, ranked.run_at, ranked.id, ranked.rank, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) AS depth, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) < least(ranked.most, (ranked.room - ranked.rank) + 1) AS partial
FROM (SELECT heads.n, heads.queue, heads.most, heads.share, heads.room, heads.priority, heads.run_at, heads.id, row_number() OVER (PARTITION BY heads.share ORDER BY heads.priority DESC, heads.run_at, heads.id) AS rank
FROM heads
WHERE heads.id IS NOT NULL) AS ranked
WHERE ranked.rank <= ranked.room) AS anon_3 JOIN LATERAL (SELECT anon_21.priority, anon_21.run_at, anon_21.id, row_number() OVER () AS nth
FROM LATERAL (SELECT anon_22.priority, anon_22.run_at, anon_22.id
FROM LATERAL (SELECT r0.priority, r0.run_at, r0.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue AND job.priority = anon_3.priority AND (job.run_at, job.id) >= (anon_3.run_at, anon_3.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue AND job.priority <= CASE WHEN (anon_3.priority IS NULL) THEN 9223372036854775807 WHEN (anon_3.priority >= -9223372036854775807) THEN anon_3.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r1
 LIMIT depth OFFSET 0) AS anon_22
WHERE anon_22.id + 0 = anon_22.id) AS anon_21) AS first ON true) AS read) AS peeked GROUP BY peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id),
held AS MATERIALIZED
(SELECT quotas.n, quotas.share, anon_2.priority, anon_2.run_at, anon_2.id, anon_2.size, anon_2.fits
FROM quotas JOIN LATERAL (SELECT anon_23.priority, anon_23.run_at, anon_23.id, anon_23.size, anon_23.fits
FROM LATERAL (SELECT r0.priority, r0.run_at, r0.id, r0.size, r0.fits
FROM LATERAL (SELECT job.priority, job.run_at, job.id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority = quotas.priority AND (job.run_at, job.id) >= (quotas.run_at, quotas.id) AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id, r1.size, r1.fits
FROM LATERAL (SELECT job.priority, job.run_at, job.id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority <= CASE WHEN (quotas.priority IS NULL) THEN 9223372036854775807 WHEN (quotas.priority >= -9223372036854775807) THEN quotas.priority - 1 END AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r1
 LIMIT quota OFFSET 0) AS anon_23
WHERE anon_23.id + 0 = anon_23.id) AS anon_2 ON true
WHERE quotas.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + 1), worker_id=$1::VARCHAR, claimed_at=(SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($2::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($3::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS unfit
FROM held) AS totals
WHERE totals.ahead < $14::BIGINT AND totals.unfit <= $15::BIGINT))) RETURNING id, payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.clear
FROM checked), (SELECT json_agg(heads.n) AS json_agg_1
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_2
FROM held), (SELECT json_agg(json_build_array(anon_24.n, anon_24.quota, anon_24.floor, anon_24.drained)) AS json_agg_3
FROM (SELECT quotas.n, quotas.quota, quotas.floor, quotas.drained
FROM quotas
WHERE quotas.quota > 0) AS anon_24), (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $16::FLOAT AS anon_25), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_26.n, anon_26.priority, anon_26.run_at, anon_26.id)) AS json_agg_4
FROM (SELECT heads.n, heads.priority, heads.run_at, heads.id
FROM heads
WHERE heads.id IS NOT NULL) AS anon_26)) AS TEXT) AS json_build_array_1;

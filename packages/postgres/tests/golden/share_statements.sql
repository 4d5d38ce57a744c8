-- CLAIM_EACH
WITH flags AS MATERIALIZED
(SELECT given.n AS n, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS due, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS lapsed, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS "old"
FROM (SELECT given.queue AS queue, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_8)) WITH ORDINALITY AS given(queue, n)) AS given),
checked AS MATERIALIZED
(SELECT (SELECT json_agg(json_build_array(anon_7.n, anon_7.due, anon_7.lapsed, anon_7."old")) AS json_agg_1
FROM (SELECT flags.n AS n, flags.due AS due, flags.lapsed AS lapsed, flags."old" AS "old"
FROM flags
WHERE $10::BOOLEAN AND (flags.due OR flags.lapsed OR flags."old")) AS anon_7) AS blocked),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM (SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_3), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_4), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_6)) WITH ORDINALITY AS given(queue, most, share, room, n)) AS wanted LEFT OUTER JOIN LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 ON true
WHERE (SELECT checked.blocked
FROM checked) IS NULL),
held AS MATERIALIZED
(SELECT heads.n AS n, heads.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM heads JOIN LATERAL (SELECT anon_9.priority AS priority, anon_9.run_at AS run_at, anon_9.id AS id, anon_9.size AS size, anon_9.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0
 LIMIT heads.most OFFSET 0) AS anon_9
WHERE anon_9.id + 0 = anon_9.id) AS anon_2 ON true
WHERE heads.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $5::BIGINT OR bool_and(held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[]))) OVER (PARTITION BY held.share ORDER BY held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS wanted
FROM held) AS totals
WHERE totals.ahead < $11::BIGINT AND totals.wanted))) RETURNING id, CASE WHEN (octet_length(payload) <= $12::BIGINT) THEN payload END AS payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.blocked
FROM checked), (SELECT json_agg(heads.n) AS json_agg_2
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_3
FROM held), NULL, (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $13::FLOAT AS anon_10), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_11.n, anon_11.priority, anon_11.run_at, anon_11.id)) AS json_agg_4
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL AND (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $13::FLOAT AS anon_10)) AS anon_11)) AS TEXT) AS json_build_array_1;

-- CLAIM_EACH_RESUMED
WITH cursors AS MATERIALIZED
(SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.priority AS priority, given.run_at AS run_at, given.id AS id, given.since AS since, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_4), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_7), (SELECT CAST($10::VARCHAR AS BIGINT[]) AS anon_8), (SELECT CAST($11::VARCHAR AS BIGINT[]) AS anon_9), (SELECT CAST($12::VARCHAR AS BIGINT[]) AS anon_10), (SELECT CAST($13::VARCHAR AS BIGINT[]) AS anon_11)) WITH ORDINALITY AS given(queue, most, share, room, priority, run_at, id, since, n)),
recent AS MATERIALIZED
(SELECT anon_12.queue AS queue, anon_12.priority AS priority, anon_12.run_at AS run_at, anon_12.id AS id, anon_12.made_ready AS made_ready
FROM (SELECT job.queue AS queue, job.priority AS priority, job.run_at AS run_at, job.id AS id, made_ready AS made_ready
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND (SELECT min(cursors.since) AS min_1
FROM cursors) <= made_ready AND (job.queue || '') = ANY (CAST((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_13) AS TEXT[])) ORDER BY made_ready
 LIMIT 20000 OFFSET 0) AS anon_12
WHERE anon_12.id + 0 = anon_12.id),
starts AS MATERIALIZED
(SELECT cursors.queue AS queue, cursors.most AS most, cursors.share AS share, cursors.room AS room, CASE WHEN (NOT (cursors.n = ANY (array((SELECT cursors.n
FROM cursors, recent
WHERE recent.queue = cursors.queue AND recent.made_ready >= cursors.since AND (cursors.priority, recent.run_at, recent.id) < (recent.priority, cursors.run_at, cursors.id)))) OR (SELECT count(recent.id) = 20000 AS anon_14
FROM recent) AND cursors.since > 0)) THEN cursors.priority END AS priority, cursors.run_at AS run_at, cursors.id AS id, cursors.since AS since, cursors.n AS n
FROM cursors),
flags AS MATERIALIZED
(SELECT given.n AS n, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS due, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS lapsed, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS "old"
FROM (SELECT given.queue AS queue, given.checked AS checked, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_16), (SELECT CAST($14::VARCHAR AS BIGINT[]) AS anon_17)) WITH ORDINALITY AS given(queue, checked, n)) AS given),
checked AS MATERIALIZED
(SELECT (SELECT json_agg(json_build_array(anon_15.n, anon_15.due, anon_15.lapsed, anon_15."old")) AS json_agg_1
FROM (SELECT flags.n AS n, flags.due AS due, flags.lapsed AS lapsed, flags."old" AS "old"
FROM flags
WHERE $15::BOOLEAN AND (flags.due OR flags.lapsed OR flags."old")) AS anon_15) AS blocked),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, anon_3.priority AS priority, anon_3.run_at AS run_at, anon_3.id AS id
FROM (SELECT starts.queue AS queue, starts.most AS most, starts.share AS share, starts.room AS room, starts.priority AS priority, starts.run_at AS run_at, starts.id AS id, starts.since AS since, starts.n AS n
FROM starts) AS wanted LEFT OUTER JOIN LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority = wanted.priority AND (job.run_at, job.id) >= (wanted.run_at, wanted.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 UNION ALL SELECT r1.priority AS priority, r1.run_at AS run_at, r1.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority <= CASE WHEN (wanted.priority IS NULL) THEN 9223372036854775807 WHEN (wanted.priority >= -9223372036854775807) THEN wanted.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r1
 LIMIT 1 OFFSET 0) AS anon_3 ON true
WHERE (SELECT checked.blocked
FROM checked) IS NULL),
held AS MATERIALIZED
(SELECT heads.n AS n, heads.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM heads JOIN LATERAL (SELECT anon_18.priority AS priority, anon_18.run_at AS run_at, anon_18.id AS id, anon_18.size AS size, anon_18.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue AND job.priority = heads.priority AND (job.run_at, job.id) >= (heads.run_at, heads.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0 UNION ALL SELECT r1.priority AS priority, r1.run_at AS run_at, r1.id AS id, r1.size AS size, r1.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = heads.queue AND job.priority <= CASE WHEN (heads.priority IS NULL) THEN 9223372036854775807 WHEN (heads.priority >= -9223372036854775807) THEN heads.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r1
 LIMIT most OFFSET 0) AS anon_18
WHERE anon_18.id + 0 = anon_18.id) AS anon_2 ON true
WHERE heads.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $5::BIGINT OR bool_and(held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[]))) OVER (PARTITION BY held.share ORDER BY held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS wanted
FROM held) AS totals
WHERE totals.ahead < $16::BIGINT AND totals.wanted))) RETURNING id, CASE WHEN (octet_length(payload) <= $17::BIGINT) THEN payload END AS payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.blocked
FROM checked), (SELECT json_agg(heads.n) AS json_agg_2
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_3
FROM held), NULL, (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $18::FLOAT AS anon_19), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_20.n, anon_20.priority, anon_20.run_at, anon_20.id)) AS json_agg_4
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL) AS anon_20)) AS TEXT) AS json_build_array_1;

-- CLAIM_MERGED
WITH flags AS MATERIALIZED
(SELECT given.n AS n, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS due, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS lapsed, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS "old"
FROM (SELECT given.queue AS queue, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_9)) WITH ORDINALITY AS given(queue, n)) AS given),
checked AS MATERIALIZED
(SELECT (SELECT json_agg(json_build_array(anon_8.n, anon_8.due, anon_8.lapsed, anon_8."old")) AS json_agg_1
FROM (SELECT flags.n AS n, flags.due AS due, flags.lapsed AS lapsed, flags."old" AS "old"
FROM flags
WHERE $10::BOOLEAN AND (flags.due OR flags.lapsed OR flags."old")) AS anon_8) AS blocked),
heads AS MATERIALIZED
(SELECT wanted.n AS n, wanted.queue AS queue, wanted.most AS most, wanted.share AS share, wanted.room AS room, r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM (SELECT given.queue AS queue, given.most AS most, given.share AS share, given.room AS room, given.n AS n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_4), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_5), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_7)) WITH ORDINALITY AS given(queue, most, share, room, n)) AS wanted LEFT OUTER JOIN LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 ON true
WHERE (SELECT checked.blocked
FROM checked) IS NULL),
quotas AS MATERIALIZED
(SELECT peeked.n AS n, peeked.queue AS queue, peeked.share AS share, peeked.room AS room, peeked.depth AS depth, peeked.priority AS priority, peeked.run_at AS run_at, peeked.id AS id, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) AS quota, min(min(peeked.its_priority) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge))) OVER (PARTITION BY peeked.share) AS floor, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) = count(*) AND count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) < peeked.depth AS drained
FROM (SELECT read.n AS n, read.queue AS queue, read.share AS share, read.room AS room, read.depth AS depth, read.priority AS priority, read.run_at AS run_at, read.id AS id, read.its_priority AS its_priority, read.rank AS rank, read.is_edge AS is_edge, min(read.rank) FILTER (WHERE read.is_edge) OVER (PARTITION BY read.share) AS edge
FROM (SELECT anon_3.n AS n, anon_3.queue AS queue, anon_3.share AS share, anon_3.room AS room, anon_3.depth AS depth, anon_3.priority AS priority, anon_3.run_at AS run_at, anon_3.id AS id, first.priority AS its_priority, row_number() OVER (PARTITION BY anon_3.share ORDER BY first.priority DESC, first.run_at, first.id) AS rank, anon_3.partial AND first.nth = anon_3.depth AS is_edge
FROM (SELECT ranked.n AS n, ranked.queue AS queue, ranked.most AS most, ranked.share AS share, ranked.room AS room, ranked.priority AS priority, ranked.run_at AS run_at, ranked.id AS id, ranked.rank AS rank, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) AS depth, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) < least(ranked.most, (ranked.room - ranked.rank) + 1) AS partial
FROM (SELECT heads.n AS n, heads.queue AS queue, heads.most AS most, heads.share AS share, heads.room AS room, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id, row_number() OVER (PARTITION BY heads.share ORDER BY heads.priority DESC, heads.run_at, heads.id) AS rank
FROM heads
WHERE heads.id IS NOT NULL) AS ranked
WHERE ranked.rank <= ranked.room) AS anon_3 JOIN LATERAL (SELECT anon_10.priority AS priority, anon_10.run_at AS run_at, anon_10.id AS id, row_number() OVER () AS nth
FROM LATERAL (SELECT anon_11.priority AS priority, anon_11.run_at AS run_at, anon_11.id AS id
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r0
 LIMIT anon_3.depth OFFSET 0) AS anon_11
WHERE anon_11.id + 0 = anon_11.id) AS anon_10) AS first ON true) AS read) AS peeked GROUP BY peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id),
held AS MATERIALIZED
(SELECT quotas.n AS n, quotas.share AS share, anon_2.priority AS priority, anon_2.run_at AS run_at, anon_2.id AS id, anon_2.size AS size, anon_2.fits AS fits
FROM quotas JOIN LATERAL (SELECT anon_12.priority AS priority, anon_12.run_at AS run_at, anon_12.id AS id, anon_12.size AS size, anon_12.fits AS fits
FROM LATERAL (SELECT r0.priority AS priority, r0.run_at AS run_at, r0.id AS id, r0.size AS size, r0.fits AS fits
FROM LATERAL (SELECT job.priority AS priority, job.run_at AS run_at, job.id AS id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0
 LIMIT quotas.quota OFFSET 0) AS anon_12
WHERE anon_12.id + 0 = anon_12.id) AS anon_2 ON true
WHERE quotas.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id AS id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $5::BIGINT OR bool_and(held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[]))) OVER (PARTITION BY held.share ORDER BY held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS wanted
FROM held) AS totals
WHERE totals.ahead < $11::BIGINT AND totals.wanted))) RETURNING id, CASE WHEN (octet_length(payload) <= $12::BIGINT) THEN payload END AS payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.blocked
FROM checked), (SELECT json_agg(heads.n) AS json_agg_2
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_3
FROM held), (SELECT json_agg(json_build_array(anon_13.n, anon_13.quota, anon_13.floor, anon_13.drained)) AS json_agg_4
FROM (SELECT quotas.n AS n, quotas.quota AS quota, quotas.floor AS floor, quotas.drained AS drained
FROM quotas
WHERE quotas.quota > 0) AS anon_13), (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $13::FLOAT AS anon_14), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_15.n, anon_15.priority, anon_15.run_at, anon_15.id)) AS json_agg_5
FROM (SELECT heads.n AS n, heads.priority AS priority, heads.run_at AS run_at, heads.id AS id
FROM heads
WHERE heads.id IS NOT NULL AND (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $13::FLOAT AS anon_14)) AS anon_15)) AS TEXT) AS json_build_array_1;

-- CLAIM_MERGED_RESUMED
WITH cursors AS MATERIALIZED
(SELECT given.queue, given.most, given.share, given.room, given.priority, given.run_at, given.id, given.since, given.n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_5), (SELECT CAST($7::VARCHAR AS BIGINT[]) AS anon_6), (SELECT CAST($8::VARCHAR AS BIGINT[]) AS anon_7), (SELECT CAST($9::VARCHAR AS BIGINT[]) AS anon_8), (SELECT CAST($10::VARCHAR AS BIGINT[]) AS anon_9), (SELECT CAST($11::VARCHAR AS BIGINT[]) AS anon_10), (SELECT CAST($12::VARCHAR AS BIGINT[]) AS anon_11), (SELECT CAST($13::VARCHAR AS BIGINT[]) AS anon_12)) WITH ORDINALITY AS given(queue, most, share, room, priority, run_at, id, since, n)),
recent AS MATERIALIZED
(SELECT anon_13.queue, anon_13.priority, anon_13.run_at, anon_13.id, anon_13.made_ready
FROM (SELECT job.queue, job.priority, job.run_at, job.id, made_ready AS made_ready
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND (SELECT min(cursors.since) AS min_1
FROM cursors) <= made_ready AND (job.queue || '') = ANY (CAST((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_14) AS TEXT[])) ORDER BY made_ready
 LIMIT 20000 OFFSET 0) AS anon_13
WHERE anon_13.id + 0 = anon_13.id),
starts AS MATERIALIZED
(SELECT cursors.queue, cursors.most, cursors.share, cursors.room, CASE WHEN (NOT (cursors.n = ANY (array((SELECT cursors.n
FROM cursors, recent
WHERE recent.queue = cursors.queue AND recent.made_ready >= cursors.since AND (cursors.priority, recent.run_at, recent.id) < (recent.priority, cursors.run_at, cursors.id)))) OR (SELECT count(recent.id) = 20000 AS anon_15
FROM recent) AND cursors.since > 0)) THEN cursors.priority END AS priority, cursors.run_at, cursors.id, cursors.since, cursors.n
FROM cursors),
flags AS MATERIALIZED
(SELECT given.n, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.run_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.run_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS due, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'processing' AND job.claim_expires_at < (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.claim_expires_at >= given.checked ORDER BY job.claim_expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS lapsed, (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'ready' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL OR (SELECT job.id
FROM alkstore.__alkstore_jobs AS job
WHERE job.queue = given.queue AND job.state = 'delayed' AND job.expires_at <= (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) ORDER BY job.expires_at
 LIMIT 1 OFFSET 0) IS NOT NULL AS "old"
FROM (SELECT given.queue, given.checked, given.n
FROM unnest((SELECT CAST($6::VARCHAR AS TEXT[]) AS anon_17), (SELECT CAST($14::VARCHAR AS BIGINT[]) AS anon_18)) WITH ORDINALITY AS given(queue, checked, n)) AS given),
checked AS MATERIALIZED
(SELECT (SELECT json_agg(json_build_array(anon_16.n, anon_16.due, anon_16.lapsed, anon_16."old")) AS json_agg_1
FROM (SELECT flags.n, flags.due, flags.lapsed, flags."old" AS "old"
FROM flags
WHERE $15::BOOLEAN AND (flags.due OR flags.lapsed OR flags."old")) AS anon_16) AS blocked),
heads AS MATERIALIZED
(SELECT wanted.n, wanted.queue, wanted.most, wanted.share, wanted.room, anon_4.priority, anon_4.run_at, anon_4.id
FROM (SELECT starts.queue, starts.most, starts.share, starts.room, starts.priority, starts.run_at, starts.id, starts.since, starts.n
FROM starts) AS wanted LEFT OUTER JOIN LATERAL (SELECT r0.priority, r0.run_at, r0.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority = wanted.priority AND (job.run_at, job.id) >= (wanted.run_at, wanted.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = wanted.queue AND job.priority <= CASE WHEN (wanted.priority IS NULL) THEN 9223372036854775807 WHEN (wanted.priority >= -9223372036854775807) THEN wanted.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 1 OFFSET 0) AS r1
 LIMIT 1 OFFSET 0) AS anon_4 ON true
WHERE (SELECT checked.blocked
FROM checked) IS NULL),
quotas AS MATERIALIZED
(SELECT peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) AS quota, min(min(peeked.its_priority) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge))) OVER (PARTITION BY peeked.share) AS floor, count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) = count(*) AND count(*) FILTER (WHERE peeked.rank <= least(peeked.room, peeked.edge)) < peeked.depth AS drained
FROM (SELECT read.n, read.queue, read.share, read.room, read.depth, read.priority, read.run_at, read.id, read.its_priority, read.rank, read.is_edge, min(read.rank) FILTER (WHERE read.is_edge) OVER (PARTITION BY read.share) AS edge
FROM (SELECT anon_3.n, anon_3.queue, anon_3.share, anon_3.room, anon_3.depth, anon_3.priority, anon_3.run_at, anon_3.id, first.priority AS its_priority, row_number() OVER (PARTITION BY anon_3.share ORDER BY first.priority DESC, first.run_at, first.id) AS rank, anon_3.partial AND first.nth = anon_3.depth AS is_edge
FROM (SELECT ranked.n, ranked.queue, ranked.most, ranked.share, ranked.room, ranked.priority, ranked.run_at, ranked.id, ranked.rank, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) AS depth, least(least(ranked.most, (ranked.room - ranked.rank) + 1), least(room, 1000000) / rank + 3) < least(ranked.most, (ranked.room - ranked.rank) + 1) AS partial
FROM (SELECT heads.n, heads.queue, heads.most, heads.share, heads.room, heads.priority, heads.run_at, heads.id, row_number() OVER (PARTITION BY heads.share ORDER BY heads.priority DESC, heads.run_at, heads.id) AS rank
FROM heads
WHERE heads.id IS NOT NULL) AS ranked
WHERE ranked.rank <= ranked.room) AS anon_3 JOIN LATERAL (SELECT anon_19.priority, anon_19.run_at, anon_19.id, row_number() OVER () AS nth
FROM LATERAL (SELECT anon_20.priority, anon_20.run_at, anon_20.id
FROM LATERAL (SELECT r0.priority, r0.run_at, r0.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue AND job.priority = anon_3.priority AND (job.run_at, job.id) >= (anon_3.run_at, anon_3.id) ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id
FROM LATERAL (SELECT job.priority, job.run_at, job.id
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = anon_3.queue AND job.priority <= CASE WHEN (anon_3.priority IS NULL) THEN 9223372036854775807 WHEN (anon_3.priority >= -9223372036854775807) THEN anon_3.priority - 1 END ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0) AS r1
 LIMIT depth OFFSET 0) AS anon_20
WHERE anon_20.id + 0 = anon_20.id) AS anon_19) AS first ON true) AS read) AS peeked GROUP BY peeked.n, peeked.queue, peeked.share, peeked.room, peeked.depth, peeked.priority, peeked.run_at, peeked.id),
held AS MATERIALIZED
(SELECT quotas.n, quotas.share, anon_2.priority, anon_2.run_at, anon_2.id, anon_2.size, anon_2.fits
FROM quotas JOIN LATERAL (SELECT anon_21.priority, anon_21.run_at, anon_21.id, anon_21.size, anon_21.fits
FROM LATERAL (SELECT r0.priority, r0.run_at, r0.id, r0.size, r0.fits
FROM LATERAL (SELECT job.priority, job.run_at, job.id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority = quotas.priority AND (job.run_at, job.id) >= (quotas.run_at, quotas.id) AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r0 UNION ALL SELECT r1.priority, r1.run_at, r1.id, r1.size, r1.fits
FROM LATERAL (SELECT job.priority, job.run_at, job.id, octet_length(job.payload) AS size, job.attempts < 1 AND job.max_attempts >= 3 AND job.expires_at IS NULL AS fits
FROM alkstore.__alkstore_jobs AS job JOIN generate_series(1, (SELECT 1)) AS one_row ON true
WHERE job.state = 'ready' AND coalesce(job.expires_at, 9223372036854775807) > (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) AND job.queue = quotas.queue AND job.priority <= CASE WHEN (quotas.priority IS NULL) THEN 9223372036854775807 WHEN (quotas.priority >= -9223372036854775807) THEN quotas.priority - 1 END AND job.priority >= quotas.floor ORDER BY job.priority DESC, job.run_at, job.id
 LIMIT 20000 OFFSET 0 FOR UPDATE SKIP LOCKED) AS r1
 LIMIT quota OFFSET 0) AS anon_21
WHERE anon_21.id + 0 = anon_21.id) AS anon_2 ON true
WHERE quotas.id IS NOT NULL),
taken AS
(UPDATE alkstore.__alkstore_jobs SET state='processing', attempts=(alkstore.__alkstore_jobs.attempts + CAST(CASE WHEN (date_part('epoch', clock_timestamp() - now()) > $1::FLOAT) THEN 'alkstore: this statement has waited too long' ELSE '1' END AS BIGINT)), worker_id=$2::VARCHAR, claimed_at=(SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)), claim_expires_at=CASE WHEN (alkstore.__alkstore_jobs.visibility_timeout_s > 9223372036854775807 - (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint))) THEN 9223372036854775807 ELSE (SELECT coalesce($3::BIGINT, floor(date_part('epoch', clock_timestamp()))::bigint)) + alkstore.__alkstore_jobs.visibility_timeout_s END WHERE alkstore.__alkstore_jobs.id = ANY (array((SELECT totals.id
FROM (SELECT held.id, sum(held.size) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) - held.size AS ahead, count(*) FILTER (WHERE NOT (held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[])))) OVER (ORDER BY held.share, held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) <= $5::BIGINT OR bool_and(held.fits AND held.n != ALL (CAST((SELECT CAST($4::VARCHAR AS BIGINT[]) AS anon_1) AS BIGINT[]))) OVER (PARTITION BY held.share ORDER BY held.priority DESC, held.run_at, held.id ROWS BETWEEN UNBOUNDED PRECEDING AND CURRENT ROW) AS wanted
FROM held) AS totals
WHERE totals.ahead < $16::BIGINT AND totals.wanted))) RETURNING id, CASE WHEN (octet_length(payload) <= $17::BIGINT) THEN payload END AS payload, headers, priority, run_at, created_at, expires_at, attempts, max_attempts, visibility_timeout_s, backoff_base_s, dead_letter_retention_s, claimed_at, claim_expires_at, last_error, queue)
 SELECT taken.id, taken.payload, taken.headers, taken.priority, taken.run_at, taken.created_at, taken.expires_at, taken.attempts, taken.max_attempts, taken.visibility_timeout_s, taken.backoff_base_s, taken.dead_letter_retention_s, taken.claimed_at, taken.claim_expires_at, taken.last_error, taken.queue
FROM taken UNION ALL SELECT NULL AS no_0, NULL AS no_1, NULL AS no_2, NULL AS no_3, NULL AS no_4, NULL AS no_5, NULL AS no_6, NULL AS no_7, NULL AS no_8, NULL AS no_9, NULL AS no_10, NULL AS no_11, NULL AS no_12, NULL AS no_13, NULL AS no_14, CAST(json_build_array((SELECT checked.blocked
FROM checked), (SELECT json_agg(heads.n) AS json_agg_2
FROM heads
WHERE heads.id IS NULL), (SELECT json_agg(held.n) AS json_agg_3
FROM held), (SELECT json_agg(json_build_array(anon_22.n, anon_22.quota, anon_22.floor, anon_22.drained)) AS json_agg_4
FROM (SELECT quotas.n, quotas.quota, quotas.floor, quotas.drained
FROM quotas
WHERE quotas.quota > 0) AS anon_22), (SELECT date_part('epoch', clock_timestamp() - statement_timestamp()) > $18::FLOAT AS anon_23), CAST(CAST(pg_snapshot_xmin(pg_current_snapshot()) AS text) AS bigint), (SELECT json_agg(json_build_array(anon_24.n, anon_24.priority, anon_24.run_at, anon_24.id)) AS json_agg_5
FROM (SELECT heads.n, heads.priority, heads.run_at, heads.id
FROM heads
WHERE heads.id IS NOT NULL) AS anon_24)) AS TEXT) AS json_build_array_1;

-- NOTIFY_COMMITTED
SELECT pending.xid, CASE WHEN (pg_xact_status(CAST(CAST(pending.xid AS text) AS xid8)) IS DISTINCT FROM 'aborted') THEN pg_notify(pending.channel, '') END AS anon_1
FROM unnest($1::BIGINT[], $2::TEXT[]) AS pending(xid, channel)
WHERE pg_visible_in_snapshot(CAST(CAST(pending.xid AS text) AS xid8), pg_current_snapshot());

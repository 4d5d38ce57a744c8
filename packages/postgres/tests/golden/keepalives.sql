-- SET
SELECT concat(set_config('tcp_keepalives_idle', CASE WHEN found.are_defaults THEN '15' ELSE found.keepalives_idle END, true), set_config('tcp_keepalives_interval', CASE WHEN found.are_defaults THEN '5' ELSE found.keepalives_interval END, true), set_config('tcp_keepalives_count', CASE WHEN found.are_defaults THEN '3' ELSE found.keepalives_count END, true)) AS concat_1
FROM (SELECT before.keepalives_idle AS keepalives_idle, before.keepalives_interval AS keepalives_interval, before.keepalives_count AS keepalives_count, before.keepalives_idle = set_config('tcp_keepalives_idle', '0', true) AND before.keepalives_interval = set_config('tcp_keepalives_interval', '0', true) AND before.keepalives_count = set_config('tcp_keepalives_count', '0', true) AS are_defaults
FROM (SELECT current_setting('tcp_keepalives_idle') AS keepalives_idle, current_setting('tcp_keepalives_interval') AS keepalives_interval, current_setting('tcp_keepalives_count') AS keepalives_count
 LIMIT ALL OFFSET 0) AS before
WHERE before.keepalives_count != '0'
 LIMIT ALL OFFSET 0) AS found;

SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
CREATE SCHEMA alkstore;
CREATE FUNCTION alkstore.__alkstore_enqueue() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
DECLARE
    non_blank text =
        $$[^\t-\r\u001c- \u0085\u00a0\u1680\u2000-\u200a\u2028\u2029\u202f\u205f\u3000]$$;
    moment numeric = extract(epoch FROM clock_timestamp());
    due numeric = coalesce(extract(epoch FROM NEW.run_at), moment);
    stored_queue text = concat_ws('@', NEW.task, NEW.queue);
    payload text = coalesce(NEW.arguments, '{}');
    escaped_task text = NEW.task;
    arguments_type text;
    header_list text;
    has_reserved boolean;
    has_only_strings boolean = false;
    problem text;
BEGIN
    -- A restore without privileges lets any role attach this function to a table of its own.
    IF TG_TABLE_NAME <> '__alkstore_enqueue' OR current_user IS DISTINCT FROM
        (SELECT pg_get_userbyid(relowner) FROM pg_class WHERE oid = TG_RELID)
    THEN
        RAISE insufficient_privilege USING MESSAGE =
            'alkstore: the view and the function __alkstore_enqueue must have the same owner';
    END IF;
    BEGIN
        arguments_type = json_typeof(CAST(payload AS json));
        SELECT string_agg(concat(',', to_json(key), ':', value), ''),
            bool_or(starts_with(key, 'alkstore-')), bool_and(jsonb_typeof(value) = 'string')
        INTO header_list, has_reserved, has_only_strings
        FROM jsonb_each(CAST(NEW.headers AS jsonb));
    EXCEPTION WHEN data_exception THEN
        NULL;  -- Reported below, because the server's message quotes the data and names no column.
    END;
    problem = CASE
        WHEN NEW.task IS NULL OR NEW.task !~ non_blank THEN 'task must be a name that is not empty'
        WHEN NEW.queue !~ non_blank OR strpos(NEW.queue, '@') > 0
            THEN 'queue must be NULL, or a name that is not empty and has no @'
        WHEN starts_with(NEW.task, '__alkstore_') OR starts_with(NEW.queue, '__alkstore_')
            THEN 'task and queue names that start with __alkstore_ are reserved'
        WHEN length(convert_to(stored_queue, 'UTF8')) > 255
            THEN 'the name task@queue is longer than 255 bytes'
        WHEN length(convert_to(payload, 'UTF8')) > 1048576
            THEN 'arguments are larger than 1 MiB; store the data elsewhere and pass its key'
        WHEN arguments_type IS DISTINCT FROM 'object'
            THEN 'arguments must be a JSON object of values by parameter name'
        WHEN NOT has_only_strings THEN 'headers must be a JSON object of strings without NUL'
        WHEN has_reserved THEN 'header names that start with alkstore- are reserved'
        WHEN length(convert_to(header_list, 'UTF8')) + 1 > 4000
            THEN 'headers are larger than 4000 bytes; put the data into the arguments'
        WHEN due NOT BETWEEN 0 AND 253402300799 THEN 'run_at must be in the years 1970 to 9999'
        WHEN NEW.ref IS NOT NULL THEN 'ref is generated; omit it and use RETURNING ref'
    END;
    IF problem IS NOT NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'alkstore: ' || problem;
    END IF;
    NEW.ref = lpad(to_hex(CAST(floor(moment * 1000) AS bigint)), 12, '0')
        || left(encode(sha256(uuid_send(gen_random_uuid())), 'hex'), 20);
    -- Use the priority that workers have published, so that many new jobs delay no urgent one.
    IF NEW.task ~ '[^A-Za-z0-9_.~-]' THEN
        SELECT string_agg(CASE WHEN chr(byte) ~ '[A-Za-z0-9_.~-]' THEN chr(byte)
            ELSE '%' || lpad(upper(to_hex(byte)), 2, '0') END, '' ORDER BY n) INTO escaped_task
        FROM convert_to(NEW.task, 'UTF8') AS bytes, generate_series(1, length(bytes)) AS n,
            get_byte(bytes, n - 1) AS byte;
    END IF;
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_jobs (queue, ',
        'payload, headers, state, priority, run_at, created_at, attempts, max_attempts, ',
        'visibility_timeout_s, backoff_base_s, dead_letter_retention_s) ',
        'VALUES ($1, $2, $3, $4, coalesce($5, (SELECT CAST(substring(value, $6) AS bigint) FROM ',
        quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records WHERE key = $7), 2147483647), ',
        '$8, $9, 0, 3, 60, 5, 2592000)')
    -- Searches expect no whitespace other than spaces between a name and its value.
    USING stored_queue, convert_to(translate(payload, E'\t\n\r', ''), 'UTF8'),
        concat('{"alkstore-ref":"', NEW.ref, '","alkstore-sent":"hooks',
            CASE WHEN NEW.priority IS NOT NULL THEN ',priority' END, '"', header_list, '}'),
        CASE WHEN due > moment THEN 'delayed' ELSE 'ready' END,
        NEW.priority, '"priority": *(-?[0-9]+)', 'options/' || escaped_task,
        CASE WHEN due > moment THEN ceil(due) ELSE floor(due) END,
        floor(moment);
    RETURN NEW;
END $_$;
CREATE FUNCTION alkstore.__alkstore_made_ready() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
BEGIN
    NEW.made_ready = CAST(CAST(pg_catalog.pg_current_xact_id() AS text) AS bigint);
    RETURN NEW;
END $$;
CREATE FUNCTION alkstore.__alkstore_unpin() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
BEGIN
    EXECUTE concat('INSERT INTO ', quote_ident(TG_TABLE_SCHEMA), '.__alkstore_records ',
        '(key, value, version) VALUES ($1, ''null'', $2) ON CONFLICT DO NOTHING')
    USING concat('gone/', TG_TABLE_NAME, '/', OLD.id), OLD.pinned_ref;
    RETURN NULL;
END $_$;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE alkstore.__alkstore_consumers (
    stream text NOT NULL,
    consumer text NOT NULL,
    "offset" bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_dead_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    died_at bigint NOT NULL,
    retained_until bigint,
    reported bigint,
    pinned_ref text
);
CREATE VIEW alkstore.__alkstore_enqueue AS
 SELECT NULL::text AS task,
    NULL::text AS arguments,
    NULL::text AS queue,
    NULL::bigint AS priority,
    NULL::timestamp with time zone AS run_at,
    NULL::text AS headers,
    NULL::text AS ref
  WHERE false;
CREATE TABLE alkstore.__alkstore_events (
    "offset" bigint NOT NULL,
    stream text NOT NULL,
    key text,
    payload bytea NOT NULL,
    headers text,
    created_at bigint NOT NULL
);
CREATE SEQUENCE alkstore.__alkstore_events_offset_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_events_offset_seq OWNED BY alkstore.__alkstore_events."offset";
CREATE TABLE alkstore.__alkstore_finished_jobs (
    ref text NOT NULL COLLATE pg_catalog."C",
    job_id bigint NOT NULL,
    task text NOT NULL COLLATE pg_catalog."C",
    queue text COLLATE pg_catalog."C",
    state text NOT NULL,
    arguments json NOT NULL,
    headers json NOT NULL,
    priority bigint NOT NULL,
    attempts bigint NOT NULL,
    worker text,
    error text,
    enqueued_at bigint NOT NULL,
    started_at double precision,
    finished_at double precision NOT NULL,
    keep_until bigint NOT NULL,
    details json
)
WITH (autovacuum_vacuum_scale_factor='0.05', autovacuum_analyze_scale_factor='0.02');
CREATE TABLE alkstore.__alkstore_jobs (
    id bigint NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    headers text,
    state text NOT NULL,
    priority bigint NOT NULL,
    run_at bigint NOT NULL,
    created_at bigint NOT NULL,
    expires_at bigint,
    attempts bigint NOT NULL,
    max_attempts bigint NOT NULL,
    visibility_timeout_s bigint NOT NULL,
    backoff_base_s bigint NOT NULL,
    dead_letter_retention_s bigint,
    worker_id text,
    claimed_at bigint,
    claim_expires_at bigint,
    last_error text,
    made_ready bigint DEFAULT ((pg_current_xact_id())::text)::bigint NOT NULL,
    wait_reason text,
    wait_since bigint,
    wait_until bigint,
    pinned_ref text
)
WITH (autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05', fillfactor='50');
CREATE SEQUENCE alkstore.__alkstore_jobs_id_seq
    START WITH 1
    INCREMENT BY 1
    NO MINVALUE
    NO MAXVALUE
    CACHE 1;
ALTER SEQUENCE alkstore.__alkstore_jobs_id_seq OWNED BY alkstore.__alkstore_jobs.id;
CREATE TABLE alkstore.__alkstore_locks (
    name text NOT NULL,
    owner text NOT NULL,
    token bigint NOT NULL,
    expires_at bigint NOT NULL
)
WITH (fillfactor='70', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_records (
    key text NOT NULL COLLATE pg_catalog."C",
    value text NOT NULL,
    version text NOT NULL,
    expires_at bigint,
    owner text
)
WITH (fillfactor='80', autovacuum_vacuum_threshold='500', autovacuum_vacuum_scale_factor='0.02', autovacuum_vacuum_cost_delay='0', autovacuum_analyze_scale_factor='0.05');
CREATE TABLE alkstore.__alkstore_revision (
    version_num character varying(32) NOT NULL
);
CREATE TABLE alkstore.__alkstore_schedules (
    name text NOT NULL,
    spec text NOT NULL,
    queue text NOT NULL,
    payload bytea NOT NULL,
    priority bigint NOT NULL,
    max_attempts bigint,
    expires bigint,
    headers text,
    next_fire_at bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_sequences (
    name text NOT NULL,
    value bigint NOT NULL
);
CREATE TABLE alkstore.__alkstore_version (
    version_num character varying(32) NOT NULL
);
ALTER TABLE ONLY alkstore.__alkstore_enqueue ALTER COLUMN ref SET DEFAULT (
CASE current_setting('session_replication_role'::text)
    WHEN 'replica'::text THEN 'alkstore: cannot enqueue while session_replication_role is replica'::text
    ELSE NULL::text
END)::integer;
ALTER TABLE ONLY alkstore.__alkstore_events ALTER COLUMN "offset" SET DEFAULT nextval('alkstore.__alkstore_events_offset_seq'::regclass);
ALTER TABLE ONLY alkstore.__alkstore_jobs ALTER COLUMN id SET DEFAULT nextval('alkstore.__alkstore_jobs_id_seq'::regclass);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2d71cb913c5a24643bb07b7480d6f', 6, 'shop.größe', NULL, 'succeeded', '{"label":"sql finished","plan":"step"}', '{"hook":"old"}', 2, 1, 'host:6999:24bcfdbe', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["shop.größe",7,7200,5,null],"payload": "eyJsYWJlbCI6ICJzcWwgZmluaXNoZWQiLCAicGxhbiI6ICJzdGVwIn0=", "headers": {"alkstore-sql": "1"}}');
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'shop.größe', '\x7b226c6162656c223a2272756e6e696e67222c22706c616e223a2268616e67227d', '{"alkstore-ref":"01a2d71cb9a0184b8179e9f335ec05f8","hook":"old","alkstore-keep":"1576800000","alkstore-lock":"ключ/1","alkstore-unique":"c071cf5f5ed6f884cc70155b6f05f755","alkstore-times":"0,"}', 'processing', 2, 1700006400, 1700006400, NULL, 1, 7, 7200, 5, NULL, 'host:6999:24bcfdbe', 1700006400, 1700013600, NULL, 2433, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'shop.größe', '\x7b226c6162656c223a202273716c2072756e6e696e67222c2022706c616e223a202268616e67227d', '{"alkstore-ref":"01a2d71cb948592b892dfd4409af277e","hook":"old","alkstore-sql":"1"}', 'processing', 2, 1699999200, 1700006400, NULL, 1, 7, 7200, 5, NULL, 'host:6999:24bcfdbe', 1700006400, 1700013600, NULL, 2436, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'shop.größe', '\x7b226c6162656c223a227265747279696e67222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d71cbade873c9e256671196dba1b","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"66e11022d98ccacefb7fd99f9eedc2e8","alkstore-times":"0,"}', 'delayed', 2, 1700013600, 1700006400, NULL, 1, 7, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 2437, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'shop.größe', '\x7b226c6162656c223a202273716c20736c656570696e67222c2022706c616e223a20227374657020736c656570227d', '{"alkstore-ref":"01a2d71cb99696afba4ad5b9005d4de6","hook":"old","alkstore-sql":"1"}', 'delayed', 2, 1700013600, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2436, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'shop.größe', '\x7b226c6162656c223a22736c656570696e67222c22706c616e223a227374657020736c656570227d', '{"alkstore-ref":"01a2d71cba89d2a1f99fb1b659d9bee2","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"546f04bb7ac096c418d0b3d7b933d20e","alkstore-times":"0,"}', 'delayed', 2, 1700013600, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2434, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'shop.größe', '\x7b226c6162656c223a226c6f636b20776169746572222c22706c616e223a227365636f6e64227d', '{"alkstore-ref":"01a2d71cc6b7ef313c0c48c197ada5db","hook":"old","alkstore-keep":"1576800000","alkstore-lock":"ключ/1","alkstore-unique":"43191332e05b415ade253c29534fd9ea","alkstore-times":"0,"}', 'delayed', 2, 1700092800, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2455, 'lock', 1700006400, 1700092800, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'shop.größe', '\x7b226c6162656c223a226b657920686f6c646572222c22706c616e223a2273746570227d', '{"alkstore-ref":"01a2d71cd6ad2544d90ca6f3bc7bdac0","hook":"old","alkstore-keep":"1576800000","alkstore-key":"2f2d68ba5b8b6487262c33ead2cf9508"}', 'delayed', 2, 1700013600, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2458, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'shop.größe@urgent', '\x7b226c6162656c223a22706f7374706f6e6564222c22706c616e223a227365636f6e64227d', '{"alkstore-ref":"01a2d71cd6bfe16ddf13ccb2ce63b238","trace":"größe","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"f05a366e6f67b69db2bb92103b1a8eba","alkstore-times":"7200,64800"}', 'delayed', 5, 1700013600, 1700006400, 1700071200, 0, 4, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2459, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'shop.größe', '\x7b226c6162656c223a2268757272696564222c22706c616e223a227365636f6e64227d', '{"alkstore-ref":"01a2d71cd712412a8e7abab04209c21b","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"e448efe6f87bf78221780ed8b450881e","alkstore-times":"0,"}', 'ready', 2, 1700006400, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2464, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'shop.größe', '\x7b226c6162656c223a227365636f6e64206b6579222c22706c616e223a227365636f6e64227d', '{"alkstore-ref":"01a2d71cd722b87e08ba07c6caf8d853","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"782cf34caf67027150d62e4d01768e6f","alkstore-times":"0,"}', 'ready', 2, 1700006400, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2468, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'shop.größe', '\x7b226c6162656c223a2272756e6e696e67222c22706c616e223a227365636f6e64227d', '{"alkstore-ref":"01a2d71cd74d8b7e9e1fc44bb0328a46","hook":"old","alkstore-keep":"1576800000","alkstore-unique":"c071cf5f5ed6f884cc70155b6f05f755","alkstore-times":"0,"}', 'ready', 2, 1700006400, 1700006400, NULL, 0, 7, 7200, 5, NULL, NULL, NULL, NULL, NULL, 2469, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, 'shop.größe', '\x7b226c6162656c223a202273716c2064656661756c7473222c2022706c616e223a202273746570227d', '{"alkstore-ref":"01a2d71cd7512f82c1bea4c1e080a19e","alkstore-sent":"hooks"}', 'ready', 2, 1699999200, 1798905321, NULL, 0, 3, 60, 5, 2592000, NULL, NULL, NULL, NULL, 2470, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, 'shop.größe@urgent', '\x7b226c6162656c223a202273716c206f7074696f6e73222c2022706c616e223a202273746570227d', '{"alkstore-ref":"01a2d71cd759ac6781e34a616e2c768b","alkstore-sent":"hooks,priority","trace":"größe"}', 'ready', 0, 1699999200, 1798905321, NULL, 0, 3, 60, 5, 2592000, NULL, NULL, NULL, NULL, 2471, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'added', '\x7b226c6162656c223a202273716c206e6577207461736b222c2022706c616e223a202273746570227d', '{"alkstore-ref":"01a2d71cd75f2a78e306383587d56b89","alkstore-sent":"hooks"}', 'ready', 2147483647, 1699999200, 1798905321, NULL, 0, 3, 60, 5, 2592000, NULL, NULL, NULL, NULL, 2472, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, 'shop.größe', '\x7b226c6162656c223a202273716c2064656c61796564222c2022706c616e223a202273746570227d', '{"alkstore-ref":"01a2d71cd7645883724bd44390a7aa89","alkstore-sent":"hooks"}', 'delayed', 2, 2488406400, 1798905321, NULL, 0, 3, 60, 5, 2592000, NULL, NULL, NULL, NULL, 2473, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d71cb908f0c325208865b9acb205', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71cb908ad26e8ae4de2d506f3e3', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d71cb9082487a0690e70fa9401b6', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71cb908d5a053be74ae406fc954', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71cb90824ba5a0fae1510740ed7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71cb9085c7b3920b4199da23a6f', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d71cb9086341d523c28c77e61e96', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/shop.gr%C3%B6%C3%9Fe', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 2, "max_attempts": 7, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null, "keep": 1576800000}', '01a2d71cb908e8216c83db6ae2b93ca4', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d71cb90866ba6a273b531bbb0f60', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d71cb98b430708a1b754625843dd', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98c09e3b291677f82919311', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98c76ae51fd2126c2e06b76', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98cc824c563531c40f2ec47', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98cf73c03dbff58c2ad7edc', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98cd32f67330aba0d600c20', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98cc6077666f4dbbc6ab135', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98c38b77e771b9ba0b6b1a4', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/shop.gr%C3%B6%C3%9Fe', '{"task": "shop.gr\u00f6\u00dfe", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98d66e698e9cac9d22a62c9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2d71cb98dcbdc1fbb75311a390f6b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/07a66dd6c57a20cefc3510f12d50eaa8', '0', '01a2d71cb9b6d9f79b00d219fc65cf81', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/07a66dd6c57a20cefc3510f12d50eaa8', '0', '01a2d71cb9ba9c9c3f01302d886340c6', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d71cb905550f6c9dd950f831afd7', '{"host": "host", "pid": 6999, "queues": [["alert", "host:6999:24bcfdbe", 50, 0, false], ["blocking flow", "host:6999:24bcfdbe", 50, 0, false], ["flow", "host:6999:24bcfdbe", 50, 0, false], ["fragile", "host:6999:24bcfdbe", 50, 0, false], ["letter@mail", "host:6999:24bcfdbe", 1, 0, false], ["parcel@mail", "host:6999:24bcfdbe", 1, 0, false], ["plain", "host:6999:24bcfdbe", 50, 0, false], ["shop.gr\u00f6\u00dfe", "host:6999:24bcfdbe", 50, 2, false], ["tick", "host:6999:24bcfdbe", 50, 0, false]], "tasks": [], "loops": [{"id": "host:6999:24bcfdbe", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "shop.gr\u00f6\u00dfe": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "67204c62518c698c", "7cde654623ec9f48", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95"], "jobs": [["shop.gr\u00f6\u00dfe", 4, 1, 1700006400], ["shop.gr\u00f6\u00dfe", 7, 1, 1700006400]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400}', '01a2d71cc13ce574321f9eb1ae8d7574', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/18edaeaf027982581f341044ffba14c2', '1700002860', '01a2d71cbadb3f19bbba7acad1f5faee', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2d71cbadb24f91f7ebe8cdebbe827', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2d71cbadbe1370f05f48876a6fd43', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2d71cbadbb6346396caf632de8096', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2d71cbadb9d46bf9f7240f068e148', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2d71cbadbfa1f4b03f638cbda4d76', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2d71cbadb74b5e87b1f074579c92b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2d71cbadb95edeb7f38da3153d213', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2d71cbadbebf91c8a38b7dd6a7d0b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('lock/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2d71cbb14b53c405df7657e2cc1ac', 1700006460, '01a2d71cb9a0184b8179e9f335ec05f8');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cb99696afba4ad5b9005d4de6/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:6999:24bcfdbe", "value": "step:old"}', '01a2d71cbb314966ffea83a53868b211', 3276806400, '01a2d71cb99696afba4ad5b9005d4de6');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71cb913c5a24643bb07b7480d6f/outcome', '{"task":"shop.gr\u00f6\u00dfe","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:6999:24bcfdbe"],"result":["step:old","shop.größe",2,7,"old"]}', '01a2d71cb913c5a24643bb07b7480d6f', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71cbade873c9e256671196dba1b/error/1', '{"attempt": 1, "at": 1798905314.1236274, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_enqueues.py\", line 31, in _describe\n    value = await (self._flow if \" \" in plan else self._act)(label, plan)\n            ^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^^\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d71cbb4b40925fdb091ea8ea9641', 3276806400, '01a2d71cbade873c9e256671196dba1b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cbade873c9e256671196dba1b/attempt-9-1', '{"attempt": 1, "state": "failed", "from": 1700006400, "to": 1700006400, "worker": "host:6999:24bcfdbe", "error": "Retry: tr\u00ff later"}', '01a2d71cbb4bbaed7ed198256c3f0ba8', 3276806400, '01a2d71cbade873c9e256671196dba1b');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d71cc11a4f222681e2be02154271', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2d71cc12b27717e2c291dfe28438b', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d71cb902a02bbc7555bc970d21f7', '{"failures": [{"name": "shop.gr\u00f6\u00dfe", "since": 1700006400, "at": 1700006400, "successes": 0, "is_final": false, "is_expected": true, "pattern": "892a8d15fe6ce2a0226014f5d231cecc", "pattern_count": 1, "example": "job/01a2d71cbade873c9e256671196dba1b/error/1"}], "snoozes": []}', '01a2d71cc13c641108d222ef4b4d682a', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2d71cb905550f6c9dd950f831afd7', '{"shop.gr\u00f6\u00dfe": [1, 1, 0, 6, 0, 0, null]}', '01a2d71cc13b71ab54b118209c19f274', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2d71cb905550f6c9dd950f831afd7', '{"shop.gr\u00f6\u00dfe": [0.0, 0.0, [[0, 2]]]}', '01a2d71cc13b36bec7272cf7568adab5', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/43191332e05b415ade253c29534fd9ea', 'null', '01a2d71cc6b7ef313c0c48c197ada5db', 1700006460, '01a2d71cc6b7ef313c0c48c197ada5db');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d71cca71e02bcfc5dc82396037ad', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/18edaeaf027982581f341044ffba14c2/01a2d71cc6b7ef313c0c48c197ada5db', '{"run_at": 1700006400, "until": 1700092800, "key": null, "run": [1700006400, 0], "stored": false}', '01a2d71ccebbb991584d703e653899a6', 1700010000, '01a2d71cc6b7ef313c0c48c197ada5db');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cba89d2a1f99fb1b659d9bee2/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:6999:24bcfdbe", "value": "step:old"}', '01a2d71cbb4f2819667d552668252f56', 3276806400, '01a2d71cba89d2a1f99fb1b659d9bee2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/18edaeaf027982581f341044ffba14c2/7cde654623ec9f48/01a2d71cb99696afba4ad5b9005d4de6', 'null', '01a2d71cbb3ff7fa2f12acacf4855d9f', 1700006460, '01a2d71cb99696afba4ad5b9005d4de6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cb99696afba4ad5b9005d4de6/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:6999:24bcfdbe", "until": 1700013600, "since": 1700006400}', '01a2d71cbb3e4efce6628d8d933609b3', 3276806400, '01a2d71cb99696afba4ad5b9005d4de6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cb99696afba4ad5b9005d4de6/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:6999:24bcfdbe", "error": null}', '01a2d71cbb3fca2b5dca911821de32aa', 3276806400, '01a2d71cb99696afba4ad5b9005d4de6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cb99696afba4ad5b9005d4de6/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "7cde654623ec9f48"}', '01a2d71cbb3f417059b6ba4dde8c0242', 3276806400, '01a2d71cb99696afba4ad5b9005d4de6');
INSERT INTO alkstore.__alkstore_records VALUES ('code/18edaeaf027982581f341044ffba14c2/7cde654623ec9f48/01a2d71cba89d2a1f99fb1b659d9bee2', 'null', '01a2d71cbb95b374db3b3523e04f04b1', 1700006460, '01a2d71cba89d2a1f99fb1b659d9bee2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cba89d2a1f99fb1b659d9bee2/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:6999:24bcfdbe", "until": 1700013600, "since": 1700006400}', '01a2d71cbb948fde6f794878774fb4c0', 3276806400, '01a2d71cba89d2a1f99fb1b659d9bee2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cba89d2a1f99fb1b659d9bee2/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:6999:24bcfdbe", "error": null}', '01a2d71cbb95aad1c866a57409e20c05', 3276806400, '01a2d71cba89d2a1f99fb1b659d9bee2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d71cba89d2a1f99fb1b659d9bee2/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "7cde654623ec9f48"}', '01a2d71cbb9583d255123671fa2cb347', 3276806400, '01a2d71cba89d2a1f99fb1b659d9bee2');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/2f2d68ba5b8b6487262c33ead2cf9508', 'null', '01a2d71cd6ad2544d90ca6f3bc7bdac0', 1700006460, '01a2d71cd6ad2544d90ca6f3bc7bdac0');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/f05a366e6f67b69db2bb92103b1a8eba', 'null', '01a2d71cd6bfe16ddf13ccb2ce63b238', 1700006460, '01a2d71cd6bfe16ddf13ccb2ce63b238');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/e448efe6f87bf78221780ed8b450881e', 'null', '01a2d71cd712412a8e7abab04209c21b', 1700006460, '01a2d71cd712412a8e7abab04209c21b');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/782cf34caf67027150d62e4d01768e6f', 'null', '01a2d71cd722b87e08ba07c6caf8d853', 1700006460, '01a2d71cd722b87e08ba07c6caf8d853');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/shop.gr%C3%B6%C3%9Fe/c071cf5f5ed6f884cc70155b6f05f755', 'null', '01a2d71cd74d8b7e9e1fc44bb0328a46', 1700006460, '01a2d71cd74d8b7e9e1fc44bb0328a46');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 19, true);
ALTER TABLE ONLY alkstore.__alkstore_consumers
    ADD CONSTRAINT __alkstore_consumers_pkey PRIMARY KEY (stream, consumer);
ALTER TABLE ONLY alkstore.__alkstore_dead_jobs
    ADD CONSTRAINT __alkstore_dead_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_events
    ADD CONSTRAINT __alkstore_events_pkey PRIMARY KEY ("offset");
ALTER TABLE ONLY alkstore.__alkstore_finished_jobs
    ADD CONSTRAINT __alkstore_finished_jobs_pkey PRIMARY KEY (ref);
ALTER TABLE ONLY alkstore.__alkstore_jobs
    ADD CONSTRAINT __alkstore_jobs_pkey PRIMARY KEY (id);
ALTER TABLE ONLY alkstore.__alkstore_locks
    ADD CONSTRAINT __alkstore_locks_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_records
    ADD CONSTRAINT __alkstore_records_pkey PRIMARY KEY (key);
ALTER TABLE ONLY alkstore.__alkstore_revision
    ADD CONSTRAINT __alkstore_revision_pkey PRIMARY KEY (version_num);
ALTER TABLE ONLY alkstore.__alkstore_schedules
    ADD CONSTRAINT __alkstore_schedules_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_sequences
    ADD CONSTRAINT __alkstore_sequences_pkey PRIMARY KEY (name);
ALTER TABLE ONLY alkstore.__alkstore_version
    ADD CONSTRAINT __alkstore_version_pkc PRIMARY KEY (version_num);
CREATE INDEX __alkstore_dead_jobs_queue ON alkstore.__alkstore_dead_jobs USING btree (queue, id);
CREATE INDEX __alkstore_dead_jobs_ref ON alkstore.__alkstore_dead_jobs USING btree (substr(headers, 18, 32)) WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_dead_jobs_retention ON alkstore.__alkstore_dead_jobs USING btree (queue, retained_until) WHERE (retained_until IS NOT NULL);
CREATE INDEX __alkstore_dead_jobs_unreported ON alkstore.__alkstore_dead_jobs USING btree (queue, died_at) WHERE (reported IS NULL);
CREATE INDEX __alkstore_events_stream ON alkstore.__alkstore_events USING btree (stream, "offset");
CREATE INDEX __alkstore_finished_jobs_expiry ON alkstore.__alkstore_finished_jobs USING btree (keep_until);
CREATE INDEX __alkstore_finished_jobs_late ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id) WHERE ((finished_at - (enqueued_at)::double precision) > (3600)::double precision);
CREATE INDEX __alkstore_finished_jobs_task ON alkstore.__alkstore_finished_jobs USING btree (task, enqueued_at, job_id);
CREATE INDEX __alkstore_finished_jobs_time ON alkstore.__alkstore_finished_jobs USING btree (enqueued_at, job_id);
CREATE INDEX __alkstore_jobs_delayed ON alkstore.__alkstore_jobs USING btree (queue, run_at, priority, expires_at) WHERE (state = 'delayed'::text);
CREATE INDEX __alkstore_jobs_expiry ON alkstore.__alkstore_jobs USING btree (queue, state, expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_jobs_processing ON alkstore.__alkstore_jobs USING btree (queue, claim_expires_at) WHERE (state = 'processing'::text);
CREATE INDEX __alkstore_jobs_ready ON alkstore.__alkstore_jobs USING btree (queue, priority DESC, run_at, id, expires_at) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_recent ON alkstore.__alkstore_jobs USING btree (made_ready, queue) WHERE (state = 'ready'::text);
CREATE INDEX __alkstore_jobs_ref ON alkstore.__alkstore_jobs USING btree (substr(headers, 18, 32)) WITH (fillfactor='45') WHERE (substr(headers, 1, 17) = '{"alkstore-ref":"'::text);
CREATE INDEX __alkstore_records_expiry ON alkstore.__alkstore_records USING btree (expires_at) WHERE (expires_at IS NOT NULL);
CREATE INDEX __alkstore_records_pinned ON alkstore.__alkstore_records USING btree (owner) WHERE ((expires_at - '9223372036854775806'::bigint) = 0);
CREATE TRIGGER __alkstore_enqueue INSTEAD OF INSERT ON alkstore.__alkstore_enqueue FOR EACH ROW EXECUTE FUNCTION alkstore.__alkstore_enqueue();
CREATE TRIGGER __alkstore_made_ready BEFORE UPDATE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((new.state = 'ready'::text)) EXECUTE FUNCTION alkstore.__alkstore_made_ready();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_dead_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
CREATE TRIGGER __alkstore_unpin AFTER DELETE ON alkstore.__alkstore_jobs FOR EACH ROW WHEN ((old.pinned_ref IS NOT NULL)) EXECUTE FUNCTION alkstore.__alkstore_unpin();
REVOKE ALL ON FUNCTION alkstore.__alkstore_enqueue() FROM PUBLIC;
GRANT SELECT ON TABLE alkstore.__alkstore_enqueue TO PUBLIC;

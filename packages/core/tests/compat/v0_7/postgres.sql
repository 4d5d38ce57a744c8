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
INSERT INTO alkstore.__alkstore_consumers VALUES ('orders', 'behind', 2);
INSERT INTO alkstore.__alkstore_consumers VALUES ('orders', 'current', 3);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (1, 'emails', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000000, 1700000000, 1700000001, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'expired', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (2, 'emails', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'déclined', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (3, 'emails', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, 'timed out', 1700000002, 3276800002, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (12, '__alkstore_outbox:hooks', '\x22646561643a206578706972656422', NULL, 'dead', 0, 1700000002, 1700000002, 1700000003, 0, 5, 60, 5, NULL, NULL, NULL, NULL, 'expired', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (13, '__alkstore_outbox:hooks', '\x22646561643a206661696c656422', '{"trace":"größe"}', 'dead', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'déclined', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (14, '__alkstore_outbox:hooks', '\x22646561643a206f7574206f6620617474656d70747322', NULL, 'dead', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, 'timed out', 1700000004, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (28, 'plain', '\x7b226c6162656c223a2264656164222c227468656e223a226661696c227d', '{"alkstore-ref":"01a2cfb922c2991c7bbdb80a3e617b98","trace":"größe","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:14178:25092ed5', 1700000100, 1700000700, 'déclined', 1700000100, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_events VALUES (2, 'orders', NULL, '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', NULL, 1700000004);
INSERT INTO alkstore.__alkstore_events VALUES (3, 'orders', 'ключ', '\x32', '{"trace":"größe"}', 1700000004);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'emails', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, NULL, NULL, NULL, 'try later', 776, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'emails', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 3276800002, NULL, 779, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'emails', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 3, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 782, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'emails', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000002, 1700000002, NULL, 1, 1, 10, 7, 1576800000, 'worker', 1700000002, 1700000012, NULL, 784, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'emails', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800002, 1700000002, NULL, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 786, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'emails', '\x226578706972656422', NULL, 'ready', 0, 1700000002, 1700000002, 1700000022, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 787, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'emails', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000002, 1700000002, 3276800002, 0, 3, 10, 7, 1576800000, NULL, NULL, NULL, NULL, 788, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, '__alkstore_outbox:hooks', '\x227265747279696e6722', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 1, 5, 60, 5, NULL, NULL, NULL, NULL, 'try later', 800, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, '__alkstore_outbox:hooks', '\x2270726f63657373696e6722', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 3276800004, NULL, 803, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, '__alkstore_outbox:hooks', '\x226c65617365206578706972656422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 5, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 806, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, '__alkstore_outbox:hooks', '\x226c656173652065787069726564206f6e20746865206c61737420617474656d707422', NULL, 'processing', 0, 1700000004, 1700000004, NULL, 1, 1, 60, 5, NULL, 'worker', 1700000004, 1700000064, NULL, 808, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (19, '__alkstore_outbox:hooks', '\x2264656c6179656422', NULL, 'delayed', 0, 3276800004, 1700000004, NULL, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 810, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (20, '__alkstore_outbox:hooks', '\x226578706972656422', NULL, 'ready', 0, 1700000004, 1700000004, 1700000024, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 811, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (21, '__alkstore_outbox:hooks', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', '{"trace":"größe"}', 'ready', 5, 1700000004, 1700000004, 3276800004, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 812, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'invoice', '\x7b22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f70696573223a327d', '{"alkstore-ref":"01a2cfb92218d5349b5a685204a0acc9"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 838, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'plain', '\x7b226c6162656c223a227265747279696e67222c227468656e223a227265747279227d', '{"alkstore-ref":"01a2cfb92308c7a6344149b4fdf9720b","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 1700000700, 1700000100, NULL, 1, 3, 600, 5, NULL, NULL, NULL, NULL, 'trÿ later', 853, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (30, 'plain', '\x7b226c6162656c223a22756e6971756520756e74696c2073746172746564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb92351907ed757c3d8840e294a","alkstore-unique":"043a718774c572bd8a25adbeb1bfcd5c"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 857, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (31, 'plain', '\x7b226c6162656c223a2273746172746564222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2cfb923706a421af1442ce8a195eb","alkstore-unique":"03494afd4248c42f5fa1237bf2eeebe7"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:14178:25092ed5', 1700000100, 1700000700, NULL, 858, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (36, 'plain', '\x7b226c6162656c223a226c6f636b20776169746572222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb92496093de4b45398b59813ed","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 876, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (37, 'other@example.org', '\x7b226c6162656c223a226c6f636b20776169746572206f6620616e6f74686572207461736b222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb9249bd2a66fc8c4367d9543c8","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 878, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (34, 'plain', '\x7b226c6162656c223a2263616e63656c6c6564207768696c652072756e6e696e67222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2cfb923eade2a23b1d35ee5f08b19"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:14178:25092ed5', 1700000100, 1700000700, NULL, 866, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (35, 'plain', '\x7b226c6162656c223a226c6f636b20686f6c646572222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2cfb9242a2a3431d3dda30f042fc7","alkstore-lock":"ключ/1"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:14178:25092ed5', 1700000100, 1700000700, NULL, 871, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (38, 'capped', '\x7b226c6162656c223a22617420746865206c696d6974222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2cfb9249f0e526fd8b65ec64eaf85"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:14178:25092ed5', 1700000100, 1700000700, NULL, 879, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (32, 'plain', '\x7b226c6162656c223a226578706972696e67222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb923c6e341cd66350caff813dd"}', 'delayed', 0, 1700000698, 1700000100, 1700000699, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 863, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (39, 'capped', '\x7b226c6162656c223a226f76657220746865206c696d6974222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb92529f7e46e446f6d218f2813"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 887, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (42, 'metered', '\x7b226c6162656c223a226f766572207468652072617465222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb925be6d6f71396a1a2221256f"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 906, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (43, 'paused', '\x7b226c6162656c223a22706175736564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2cfb925c10b0351687c7d5f78d474"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 907, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_locks VALUES ('held', 'owner', 2, 3276800004);
INSERT INTO alkstore.__alkstore_locks VALUES ('expired', 'owner', 3, 1700000005);
INSERT INTO alkstore.__alkstore_records VALUES ('options/capped', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb9152572487f930489e7be68b7', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/every%20minute', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2cfb9152511072abcde7099a1edb9', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/invoice', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["copies", "invoice"], "var_keyword": null}', '01a2cfb9152577d4a9fe22476382603e', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/metered', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb91525e67cb49a4f6d30737d44', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/nightly', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2cfb9152594ca0a682af7542ddbbb', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/other%40example.org', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb9152626108f75aa0efc5b4019', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/paused', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb915267c472ffd196c73dca443', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb9152657c42917b15029ceb5dd', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/rarely', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2cfb915277f6c7fc42bbd63c24278', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unacknowledged', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2cfb91527e9194f2788cef45aa98a', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2cfb916114d62f6a01809dd912f3e', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/capped', '{"task": "capped", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916161348f5c607c4bc23385b', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/every%20minute', '{"task": "every minute", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb91616f7b42f8a977a89d63746', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/invoice', '{"task": "invoice", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916161cc94f6977e3226e7708', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/metered', '{"task": "metered", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb91616fc119729f04cfe42c9d6', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/nightly', '{"task": "nightly", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916168c051a460e75c6f9d9a3', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/other%40example.org', '{"task": "other@example.org", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916167d4ae052f866ceba8690', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/paused', '{"task": "paused", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916163277a9cf2c3748a04f37', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916165b57153c8d5dd5433bd3', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/rarely', '{"task": "rarely", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb91616ba93e300996495fbab2a', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unacknowledged', '{"task": "unacknowledged", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2cfb916163e95b3e512fb9cbb27ba', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/1f5cb49b00bc8f3acf36f9970fd1fc0d', '1699996460', '01a2cfb91644aa0dc6a2fd4c21232e7e', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/2a3b62b53ddb9f167b63d22202a36081', '1699996460', '01a2cfb916446c5b80a0d47a810682ae', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/52d6e3de4fa0dcc29946695f93940c3e', '1699996460', '01a2cfb91644c9f4a49ab8ba11eab97e', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/23c7635941865d367e39006664509836', '0', '01a2cfb921c912344775275cad6b24f6', 1700000160, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/5a194219907fbbede83523b4776c9948', '1699996460', '01a2cfb9164489a951d4552c5e9e8dd0', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6ee0e35f3aceacb406adc2ebd0b05aaf', '1699996460', '01a2cfb916440a54f8948a3c5ae8e1f2', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/72da01e4392bff1c989b762d06271109', '1699996460', '01a2cfb916442b24161997176fc55d7c', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1699996460', '01a2cfb91644616a23ef619124e073d0', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a7a9dc5bcf71adb2edc202814060a5ab', '1699996460', '01a2cfb91644c280b2ee9e28416e5a0e', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/cce668391dc6b0e37ac89ec7ba0661ee', '1699996460', '01a2cfb91644b3780e4048eea699644f', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f5b68379af7eaf26e6a46664180bb01f', '1699996460', '01a2cfb916442b50e356e07c47ade50d', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/55bd3a5913e5a3450179eeceffa8d6fc', 'null', '01a2cfb9222cdcfda8c8b1aed1cbb093', 1700000160, '01a2cfb9222cdcfda8c8b1aed1cbb093');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb92208f17447a7290141a25341/outcome', '{"task":"invoice","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":[{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},{"total":"10.50","due":"2024-01-02T03:04:00+00:00"}]}', '01a2cfb92208f17447a7290141a25341', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/nightly', '{"last": 1700000000, "since": {"0 3 * * * (Europe/Berlin)": 1700000000}, "spec": "0 3 * * * (Europe/Berlin)", "catch_up": 1, "using": {}, "hooks": false, "queue": "nightly", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 1700013600}', '01a2cfb916f0dc58b30a47b35658f0dc', 1731636000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/rarely', '{"last": 1700000000, "since": {"every 3153600000 s": 1700000000}, "spec": "every 3153600000 s", "catch_up": 1, "using": {}, "hooks": false, "queue": "rarely", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 3153600000}', '01a2cfb916f81cdc0d7e8a5b8c141667', 3185222400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/schedules/changed', 'null', '01a2cfb9170fe07b399de775c8c36001', 1731622400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1699999980', '0', '01a2cfb91d4bbe4f83e0090f563ec533', 1700000120, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/paused', '{"queue": "paused", "since": 1700000100}', '01a2cfb921cca9e674f0b3827903bf07', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/__alkstore_outbox%3Apaused', '{"queue": "__alkstore_outbox:paused", "since": 1700000100}', '01a2cfb921f1eb22fa0188312df25a42', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/every%20minute', '{"last": 1700000100, "since": {"every 60 s": 1700000000}, "spec": "every 60 s", "catch_up": 100, "using": {}, "hooks": false, "queue": "every minute", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 1700000160}', '01a2cfb922044abc47e290749b6fec9d', 1731622560, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('lastrun/periodic/every%20minute', '{"at": 1700000100, "job": "01a2cfb9220b86039bfc4e6a538089e5"}', '01a2cfb9225c9e04e9e488214a2239c8', 1769120100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb9222cdcfda8c8b1aed1cbb093/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb92286e8a1aad4c88326d0207d', 1700086500, '01a2cfb9222cdcfda8c8b1aed1cbb093');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb921d21f182ad5572c856caf37/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":null}', '01a2cfb921d21f182ad5572c856caf37', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb9220b86039bfc4e6a538089e5/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":null}', '01a2cfb9220b86039bfc4e6a538089e5', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb9222cdcfda8c8b1aed1cbb093/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":"recorded"}', '01a2cfb9222cdcfda8c8b1aed1cbb093', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2cfb922c2991c7bbdb80a3e617b98', 1700000160, '01a2cfb922c2991c7bbdb80a3e617b98');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb922c2991c7bbdb80a3e617b98/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb922d9b0b36ef1641937c469fc', 1700086500, '01a2cfb922c2991c7bbdb80a3e617b98');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2cfb922c2991c7bbdb80a3e617b98/28', 'null', '01a2cfb922e167480255a62bc43e8688', 1700003700, '01a2cfb922c2991c7bbdb80a3e617b98');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb922c2991c7bbdb80a3e617b98/error/1', '{"attempt": 1, "at": 1798781346.5293996, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_tasks.py\", line 78, in _step\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2cfb922e1ccfe4d7edc559c9c1c43', 3276800100, '01a2cfb922c2991c7bbdb80a3e617b98');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfb922c2991c7bbdb80a3e617b98/attempt-28-1', '{"attempt": 1, "state": "dead", "from": 1700000100, "to": 1700000100, "worker": "host:14178:25092ed5", "error": "Fail: d\u00e9clined"}', '01a2cfb922e1bf6347aea9424ee21d10', 3276800100, '01a2cfb922c2991c7bbdb80a3e617b98');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2cfb92308c7a6344149b4fdf9720b', 1700000160, '01a2cfb92308c7a6344149b4fdf9720b');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb92308c7a6344149b4fdf9720b/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb92316c83086c5f5c3e9457b28', 1700086500, '01a2cfb92308c7a6344149b4fdf9720b');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb92308c7a6344149b4fdf9720b/error/1', '{"attempt": 1, "at": 1798781346.59139, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_tasks.py\", line 76, in _step\n    raise Retry(\"tr\u00ff later\", delay=LEASE)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2cfb9231f942a370985421d1c061e', 3276800100, '01a2cfb92308c7a6344149b4fdf9720b');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfb92308c7a6344149b4fdf9720b/attempt-29-1', '{"attempt": 1, "state": "failed", "from": 1700000100, "to": 1700000100, "worker": "host:14178:25092ed5", "error": "Retry: tr\u00ff later"}', '01a2cfb9231f991ca849f0daa785ec4e', 3276800100, '01a2cfb92308c7a6344149b4fdf9720b');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/043a718774c572bd8a25adbeb1bfcd5c', 'null', '01a2cfb92351907ed757c3d8840e294a', 1700000160, '01a2cfb92351907ed757c3d8840e294a');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb923706a421af1442ce8a195eb/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb923a7cfcb7d9a4b9e29e5291c', 1700086500, '01a2cfb923706a421af1442ce8a195eb');
INSERT INTO alkstore.__alkstore_records VALUES ('limit/capped', '{"starts": [], "running": ["01a2cfb9249f0e526fd8b65ec64eaf85"]}', '01a2cfb92505bca47f14b8578dbfc973', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/depth', '{}', '01a2cfb9254a181f6c2c47734f3be579', 1700000101, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb923706a421af1442ce8a195eb/progress', '[0.5, "h\u00e4lfte"]', '01a2cfb923b49cc89bebd38a7f96f8cb', 3276800100, '01a2cfb923706a421af1442ce8a195eb');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb9249f0e526fd8b65ec64eaf85/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb92516703af30ffd573290ee04', 1700086500, '01a2cfb9249f0e526fd8b65ec64eaf85');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb9249f0e526fd8b65ec64eaf85/progress', '[0.5, "h\u00e4lfte"]', '01a2cfb9251fbe779f228bd73ddfd465', 3276800100, '01a2cfb9249f0e526fd8b65ec64eaf85');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2cfb9253f49408c37bc68e11f3b9a', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2cfb9256d82220534b658ea708c16', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb9257942acb19a7d3f49e7a94e/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb9258ebc94034052dd0c899615', 1700086500, '01a2cfb9257942acb19a7d3f49e7a94e');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb9257942acb19a7d3f49e7a94e/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":"recorded"}', '01a2cfb9257942acb19a7d3f49e7a94e', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/01a2cfb91511a46633af1e5881e2a1b3', '{"invoice": [1, 0, 0, 1, 0, 0, null], "plain": [1, 2, 1, 6, 0, 0, null], "every minute": [2, 0, 0, 2, 0, 0, null], "capped": [0, 0, 0, 1, 0, 0, null], "metered": [2, 0, 0, 2, 0, 0, null], "unacknowledged": [1, 0, 0, 1, 0, 0, null]}', '01a2cfb92d284be0a96c22b2647b9b7a', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700000100/01a2cfb91511a46633af1e5881e2a1b3', '{"invoice": [0.0, 0.0, [[0, 1]]], "every minute": [0.0, 0.0, [[0, 2]]], "plain": [0.0, 0.0, [[0, 3]]], "metered": [0.0, 0.0, [[0, 2]]], "unacknowledged": [0.0, 0.0, [[0, 1]]]}', '01a2cfb92d287afe3605235d9220f375', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2cfb91511a46633af1e5881e2a1b3', '{"host": "host", "pid": 14178, "queues": [["capped", "host:14178:25092ed5", 20, 1, false], ["every minute", "host:14178:25092ed5", 20, 0, false], ["invoice", "host:14178:25092ed5", 20, 0, false], ["metered", "host:14178:25092ed5", 20, 0, false], ["nightly", "host:14178:25092ed5", 20, 0, false], ["other@example.org", "host:14178:25092ed5", 20, 0, false], ["paused", "host:14178:25092ed5", 20, 0, false], ["plain", "host:14178:25092ed5", 20, 3, false], ["rarely", "host:14178:25092ed5", 20, 0, false], ["unacknowledged", "host:14178:25092ed5", 20, 0, false]], "tasks": [], "loops": [{"id": "host:14178:25092ed5", "stopping": false, "queues": [], "named": [], "slots": {"capped": 20, "metered": 20}, "busy": null, "full": {}, "tasks": {"invoice": null, "every minute": null, "nightly": null, "rarely": null, "capped": null, "metered": null, "plain": null, "other@example.org": null, "paused": null, "unacknowledged": null}, "app": null, "periodic": ["every minute", "nightly", "rarely"], "chosen": null, "excluded": [], "limits": {"capped": [null, 1], "metered": [[2, 3600], null]}}], "versions": ["07444b09a163e3f4", "4b9e83aeededfc06", "ed4f2828cb80dbaa"], "jobs": [["plain", 31, 1, 1700000100], ["plain", 34, 1, 1700000100], ["plain", 35, 1, 1700000100], ["capped", 38, 1, 1700000100]], "started_at": 1700000000, "seen_at": 1700000100}', '01a2cfb92d29bd9478af8bb3d4a66223', 1700000145, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb923cc3dc5687c13a21f696fbf/outcome', '{"task": "plain", "state": "cancelled", "attempts": 0}', '01a2cfb923e37cc0db7c80fc8913d784', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb923eade2a23b1d35ee5f08b19/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb923f66df908c90e78db29cf9d', 1700086500, '01a2cfb923eade2a23b1d35ee5f08b19');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb923eade2a23b1d35ee5f08b19/progress', '[0.5, "h\u00e4lfte"]', '01a2cfb924183c806548392a76c3cd31', 3276800100, '01a2cfb923eade2a23b1d35ee5f08b19');
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2cfb923eade2a23b1d35ee5f08b19', 'null', '01a2cfb92425f0704ae8a401cc0a42eb', 1700000160, '01a2cfb923eade2a23b1d35ee5f08b19');
INSERT INTO alkstore.__alkstore_records VALUES ('lock/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2cfb9243498c63a192ac07373b8d5', 1700000160, '01a2cfb9242a2a3431d3dda30f042fc7');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb9242a2a3431d3dda30f042fc7/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb9243938c7d485ab85f39757fc', 1700086500, '01a2cfb9242a2a3431d3dda30f042fc7');
INSERT INTO alkstore.__alkstore_records VALUES ('history/all/1699999200', '{"1699999980": [0, 0, 0, 0, 0, 0, 0]}', '01a2cfb9254a25ce808dcd262130649b', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "__alkstore_outbox:hooks": [0, 0, 0, 0, 0, 0, 1], "capped": [0, 0, 0, 0, 0, 0, 1], "emails": [0, 0, 0, 0, 0, 0, 1]}', '01a2cfb9256643eaa68625d0ba94c55b', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb9242a2a3431d3dda30f042fc7/progress', '[0.5, "h\u00e4lfte"]', '01a2cfb9247f7aa0a23f7aaee2de6880', 3276800100, '01a2cfb9242a2a3431d3dda30f042fc7');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/a116c9ed46d6207734a43317d30fd88f/01a2cfb92496093de4b45398b59813ed', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2cfb924a2072a2604b016bc86f7fc', 1700003700, '01a2cfb92496093de4b45398b59813ed');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/72da01e4392bff1c989b762d06271109/01a2cfb9249bd2a66fc8c4367d9543c8', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2cfb924ecc68b34669e69d2227f4c', 1700003700, '01a2cfb9249bd2a66fc8c4367d9543c8');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700000100', '0', '01a2cfb9252f84e997080b61611c3ce6', 1700000220, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb92533d63bfc3ea97384c29aca/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb925509018eb0c8e61e14c45c7', 1700086500, '01a2cfb92533d63bfc3ea97384c29aca');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb92533d63bfc3ea97384c29aca/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":"recorded"}', '01a2cfb92533d63bfc3ea97384c29aca', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('limit/metered', '{"starts": [[1700000100, 2, ""]], "running": []}', '01a2cfb9258c4905f4fbe207f6386c04', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2cfb925c40fa41753fb802f1d83d2/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2cfb925cd1d8a1da54fba0663e3d5', 1700086500, '01a2cfb925c40fa41753fb802f1d83d2');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfb925c40fa41753fb802f1d83d2/outcome', '{"task":"unacknowledged","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:14178:25092ed5"],"result":"recorded"}', '01a2cfb925c40fa41753fb802f1d83d2', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2cfb9269201bfa5bc1027a71d5cce', 1700086500, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_schedules VALUES ('due', '@every 1m', 'reports', '\x6e756c6c', 0, NULL, NULL, NULL, 1700000064);
INSERT INTO alkstore.__alkstore_schedules VALUES ('later', '@every 24h', 'reports', '\x7b2274657874223a226e61c3af766520e29883205c753030303020275c225c5c222c226e756d62657273223a5b393232333337323033363835343737353830372c2d302e355d2c226e6f7468696e67223a6e756c6c7d', 2, 9, 600, '{"trace":"größe"}', 1700086404);
INSERT INTO alkstore.__alkstore_sequences VALUES ('lock', 5);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 4, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 44, true);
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

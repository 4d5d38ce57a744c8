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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (28, 'plain', '\x7b226c6162656c223a2264656164222c227468656e223a226661696c227d', '{"alkstore-ref":"01a2d719781fb66215345b897d5ffa9d","trace":"größe","alkstore-key":"28a3a5e81d1e89f0efc70b63bf717b92"}', 'dead', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:5181:495f5680', 1700000100, 1700000700, 'déclined', 1700000100, NULL, NULL, NULL);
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
INSERT INTO alkstore.__alkstore_jobs VALUES (26, 'invoice', '\x7b22696e766f696365223a7b22746f74616c223a2231302e3530222c22647565223a22323032342d30312d30325430333a30343a30302b30303a3030227d2c22636f70696573223a327d', '{"alkstore-ref":"01a2d71977aacdc08d76475d473fb8fe"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 838, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (29, 'plain', '\x7b226c6162656c223a227265747279696e67222c227468656e223a227265747279227d', '{"alkstore-ref":"01a2d719784d8474ddbc8d233faf2042","alkstore-key":"fb953e5a3df9c54d7930b2ccd59fabbe"}', 'delayed', 0, 1700000700, 1700000100, NULL, 1, 3, 600, 5, NULL, NULL, NULL, NULL, 'trÿ later', 852, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (32, 'plain', '\x7b226c6162656c223a226578706972696e67222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d71978ba4e373182259da19c9cd4"}', 'delayed', 0, 1700000698, 1700000100, 1700000699, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 862, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (34, 'plain', '\x7b226c6162656c223a2263616e63656c6c6564207768696c652072756e6e696e67222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2d71978cb7568222a044792d120f4"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:5181:495f5680', 1700000100, 1700000700, NULL, 865, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (35, 'plain', '\x7b226c6162656c223a226c6f636b20686f6c646572222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2d719791f154185c3479a0fc1e608","alkstore-lock":"ключ/1"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:5181:495f5680', 1700000100, 1700000700, NULL, 870, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (39, 'capped', '\x7b226c6162656c223a226f76657220746865206c696d6974222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d71979ecb5c0233c93afba512c34"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 885, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (42, 'metered', '\x7b226c6162656c223a226f766572207468652072617465222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d7197a2576cee7f95c60e16b5aa7"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 898, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (30, 'plain', '\x7b226c6162656c223a22756e6971756520756e74696c2073746172746564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d71978856e509182b98654c10066","alkstore-unique":"043a718774c572bd8a25adbeb1bfcd5c"}', 'delayed', 0, 1700000700, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 856, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (31, 'plain', '\x7b226c6162656c223a2273746172746564222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2d71978931faadf8cca7639302d6c","alkstore-unique":"03494afd4248c42f5fa1237bf2eeebe7"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:5181:495f5680', 1700000100, 1700000700, NULL, 857, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (38, 'capped', '\x7b226c6162656c223a22617420746865206c696d6974222c227468656e223a2268616e67227d', '{"alkstore-ref":"01a2d71979887545ac4689182bde11ce"}', 'processing', 0, 1700000100, 1700000100, NULL, 1, 3, 600, 5, NULL, 'host:5181:495f5680', 1700000100, 1700000700, NULL, 878, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (36, 'plain', '\x7b226c6162656c223a226c6f636b20776169746572222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d7197984b426621111336d330c43","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 875, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (37, 'other@example.org', '\x7b226c6162656c223a226c6f636b20776169746572206f6620616e6f74686572207461736b222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d71979872ba7e5b0cc4766739c7b","alkstore-lock":"ключ/1"}', 'delayed', 0, 1700086500, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 876, 'lock', 1700000100, 1700086500, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (43, 'paused', '\x7b226c6162656c223a22706175736564222c227468656e223a2272657475726e227d', '{"alkstore-ref":"01a2d7197a27ca33001d6cf15a49eae6"}', 'ready', 0, 1700000100, 1700000100, NULL, 0, 3, 600, 5, NULL, NULL, NULL, NULL, NULL, 899, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_locks VALUES ('held', 'owner', 2, 3276800004);
INSERT INTO alkstore.__alkstore_locks VALUES ('expired', 'owner', 3, 1700000005);
INSERT INTO alkstore.__alkstore_records VALUES ('options/capped', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b303d8a1c5d3ebba1d185ff', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/every%20minute', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2d7196b301826ec26040afaad4037', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/invoice', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["copies", "invoice"], "var_keyword": null}', '01a2d7196b30cc26e0b4aa139feb3401', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/metered', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b305c71acaeccf3bb94a5ce', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/nightly', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2d7196b309ee5e4fff6c5198fbb38', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/other%40example.org', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b30d7a2b11a73a2cfd011bf', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/paused', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b302b3585bb4a70964acb00', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b30589fac9d88ff02d85e3e', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/rarely', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2d7196b303f69a1e1082c01589686', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/unacknowledged', '{"queue": null, "queues": [], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 600, "backoff": 5, "keep_dead": null}, "parameters": ["label", "then"], "var_keyword": null}', '01a2d7196b30b929edd48a68c4e33de1', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/1f5cb49b00bc8f3acf36f9970fd1fc0d', '1699996460', '01a2d7196bd011bb51a4b6b06619787a', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/2a3b62b53ddb9f167b63d22202a36081', '1699996460', '01a2d7196bd0b8fd4a382416198346e4', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/52d6e3de4fa0dcc29946695f93940c3e', '1699996460', '01a2d7196bd01badc2a2d9cb0c21671a', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/5a194219907fbbede83523b4776c9948', '1699996460', '01a2d7196bd0d4fa541f3f03f1e320a4', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6ee0e35f3aceacb406adc2ebd0b05aaf', '1699996460', '01a2d7196bd1907e29eaba58f4cf71b2', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/72da01e4392bff1c989b762d06271109', '1699996460', '01a2d7196bd091f7858697184806dd13', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1699996460', '01a2d7196bd1d41b93728455fff1235a', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a7a9dc5bcf71adb2edc202814060a5ab', '1699996460', '01a2d7196bd058d115eb9c05b5cc96b8', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/cce668391dc6b0e37ac89ec7ba0661ee', '1699996460', '01a2d7196bd1ad8326f485f1c80557c3', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f5b68379af7eaf26e6a46664180bb01f', '1699996460', '01a2d7196bd07caf70eb687b6ee5536e', 1702592000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d7196bb1e2731b73241c30031fc1', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/capped', '{"task": "capped", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc788bddadcd8574a0c450f', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/every%20minute', '{"task": "every minute", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc7ff0d3fbaa68f2d916fb4', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/invoice', '{"task": "invoice", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc7bbd5a9c1914446d5d93e', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/metered', '{"task": "metered", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc73e8b46886e1c2bfc05da', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/23c7635941865d367e39006664509836', '0', '01a2d7197776f0fea01ec79fd9fb9b59', 1700000160, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/nightly', '{"task": "nightly", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc7675ee947cc6dfe1023e4', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/other%40example.org', '{"task": "other@example.org", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc8cbf991f42664664772be', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/paused', '{"task": "paused", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc8a956442cefd808c40477', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc834089b75a7762fadd03e', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/rarely', '{"task": "rarely", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc8655b00d9986b8137a2e1', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/unacknowledged', '{"task": "unacknowledged", "queue": null, "former": [], "queues": [], "day": 19675}', '01a2d7196bc8ce7bbfb937edee5a6632', 1700604800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/nightly', '{"last": 1700000000, "since": {"0 3 * * * (Europe/Berlin)": 1700000000}, "spec": "0 3 * * * (Europe/Berlin)", "catch_up": 1, "using": {}, "hooks": false, "queue": "nightly", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 1700013600}', '01a2d7196c0d3d701be6a8d2b5f96a94', 1731636000, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/rarely', '{"last": 1700000000, "since": {"every 3153600000 s": 1700000000}, "spec": "every 3153600000 s", "catch_up": 1, "using": {}, "hooks": false, "queue": "rarely", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 3153600000}', '01a2d7196c0efeea83880543fc9060f5', 3185222400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/schedules/changed', 'null', '01a2d7196c14e9b4441196b529bc8956', 1731622400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1699999980', '0', '01a2d719733d0075b8cd77a770696d34', 1700000120, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/paused', '{"queue": "paused", "since": 1700000100}', '01a2d71977784c37b27ac0915a554199', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('periodic/every%20minute', '{"last": 1700000100, "since": {"every 60 s": 1700000000}, "spec": "every 60 s", "catch_up": 100, "using": {}, "hooks": false, "queue": "every minute", "priority": 0, "options": {"max_attempts": 3, "visibility_timeout_s": 600, "backoff_base_s": 5, "dead_letter_retention_s": null}, "listed": true, "app": null, "next": 1700000160}', '01a2d719777fced2512f462c2c103c2c', 1731622560, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('pause/__alkstore_outbox%3Apaused', '{"queue": "__alkstore_outbox:paused", "since": 1700000100}', '01a2d71977969a0d9a290bc658874200', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/55bd3a5913e5a3450179eeceffa8d6fc', 'null', '01a2d71977badbfa1a9e0a7687b81c33', 1700000160, '01a2d71977badbfa1a9e0a7687b81c33');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/28a3a5e81d1e89f0efc70b63bf717b92', 'null', '01a2d719781fb66215345b897d5ffa9d', 1700000160, '01a2d719781fb66215345b897d5ffa9d');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d71978931faadf8cca7639302d6c/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d71978a96481f3655a7d89c67b7c', 1700086500, '01a2d71978931faadf8cca7639302d6c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71978931faadf8cca7639302d6c/progress', '[0.5, "h\u00e4lfte"]', '01a2d71978affc0155a14ced7997ce1c', 3276800100, '01a2d71978931faadf8cca7639302d6c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71978bc7677a458da8a45f4b1df/outcome', '{"task": "plain", "state": "cancelled", "attempts": 0}', '01a2d71978c7543fb460d7fa7ff2af2f', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/a116c9ed46d6207734a43317d30fd88f/01a2d7197984b426621111336d330c43', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2d719798e08b420ec94c413f22183', 1700003700, '01a2d7197984b426621111336d330c43');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71979887545ac4689182bde11ce/progress', '[0.5, "h\u00e4lfte"]', '01a2d71979dd45574e57b200740c50eb', 3276800100, '01a2d71979887545ac4689182bde11ce');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71979ed1ff93ed75b3d0b2c7aad/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":"recorded"}', '01a2d71979ed1ff93ed75b3d0b2c7aad', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d7197a0ab13c1501350f54902871/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d7197a1608ca9c429946ac8f91eb', 1700086500, '01a2d7197a0ab13c1501350f54902871');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7197a0ab13c1501350f54902871/outcome', '{"task":"metered","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":"recorded"}', '01a2d7197a0ab13c1501350f54902871', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d7197a28c1cd4b180809f9c14378/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d7197a2d8d32fbc46054de96f44b', 1700086500, '01a2d7197a28c1cd4b180809f9c14378');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7197a28c1cd4b180809f9c14378/outcome', '{"task":"unacknowledged","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":"recorded"}', '01a2d7197a28c1cd4b180809f9c14378', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700000100', '0', '01a2d7197b19ccda1c73f070da633fd4', 1700000220, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2d7197b1c46b8a147794e83c18521', 1700000140, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/all/1699999200', '{"1699999980": [0, 0, 0, 0, 0, 0, 0]}', '01a2d7197b1fe56d550d0f62207a772d', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1699999980/depth', '{}', '01a2d7197b1f81007bbcf086d953f245', 1700000101, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('lastrun/periodic/every%20minute', '{"at": 1700000100, "job": "01a2d71977889ea240f663d77f224828"}', '01a2d71977cac5e476c79940f13d11d7', 1769120100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d71977badbfa1a9e0a7687b81c33/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d71977ee111e7f1eae64e1e5e918', 1700086500, '01a2d71977badbfa1a9e0a7687b81c33');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71977737e16b09cb2edde03566a/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":null}', '01a2d71977737e16b09cb2edde03566a', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71977889ea240f663d77f224828/outcome', '{"task":"every minute","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":null}', '01a2d71977889ea240f663d77f224828', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71977a46374cd22f536bc0ff78e/outcome', '{"task":"invoice","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":[{"total":"10.50","due":"2024-01-02T03:04:00+00:00"},{"total":"10.50","due":"2024-01-02T03:04:00+00:00"}]}', '01a2d71977a46374cd22f536bc0ff78e', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71977badbfa1a9e0a7687b81c33/outcome', '{"task":"plain","state":"succeeded","attempts":1,"run":[1700000100, 1700000100, "host:5181:495f5680"],"result":"recorded"}', '01a2d71977badbfa1a9e0a7687b81c33', 3276800100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d719781fb66215345b897d5ffa9d/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d719782a004d28a52ab600ca78ca', 1700086500, '01a2d719781fb66215345b897d5ffa9d');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2d719781fb66215345b897d5ffa9d/28', 'null', '01a2d7197830c140f64c96fbf3be8fa5', 1700003700, '01a2d719781fb66215345b897d5ffa9d');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d719781fb66215345b897d5ffa9d/error/1', '{"attempt": 1, "at": 1798905100.335912, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_tasks.py\", line 78, in _step\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2d719782f68db41c901d703c387d0', 3276800100, '01a2d719781fb66215345b897d5ffa9d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d719781fb66215345b897d5ffa9d/attempt-28-1', '{"attempt": 1, "state": "dead", "from": 1700000100, "to": 1700000100, "worker": "host:5181:495f5680", "error": "Fail: d\u00e9clined"}', '01a2d7197830234b05bcad488b4c1434', 3276800100, '01a2d719781fb66215345b897d5ffa9d');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2d719784d8474ddbc8d233faf2042', 1700000160, '01a2d719784d8474ddbc8d233faf2042');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d719784d8474ddbc8d233faf2042/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d7197858e14fa19476aaa647504d', 1700086500, '01a2d719784d8474ddbc8d233faf2042');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d719784d8474ddbc8d233faf2042/error/1', '{"attempt": 1, "at": 1798905100.380636, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_tasks.py\", line 76, in _step\n    raise Retry(\"tr\u00ff later\", delay=LEASE)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d719785c4a5d28d4e720f3116ad3', 3276800100, '01a2d719784d8474ddbc8d233faf2042');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d719784d8474ddbc8d233faf2042/attempt-29-1', '{"attempt": 1, "state": "failed", "from": 1700000100, "to": 1700000100, "worker": "host:5181:495f5680", "error": "Retry: tr\u00ff later"}', '01a2d719785c2eb303839a0110c866ba', 3276800100, '01a2d719784d8474ddbc8d233faf2042');
INSERT INTO alkstore.__alkstore_records VALUES ('unique/plain/043a718774c572bd8a25adbeb1bfcd5c', 'null', '01a2d71978856e509182b98654c10066', 1700000160, '01a2d71978856e509182b98654c10066');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d71978cb7568222a044792d120f4/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d71978d1bade9674f92f47fc2b29', 1700086500, '01a2d71978cb7568222a044792d120f4');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d71978cb7568222a044792d120f4/progress', '[0.5, "h\u00e4lfte"]', '01a2d7197913b8e9916609e83f32def4', 3276800100, '01a2d71978cb7568222a044792d120f4');
INSERT INTO alkstore.__alkstore_records VALUES ('cancel/01a2d71978cb7568222a044792d120f4', 'null', '01a2d719791c7640c3b97dcab1d456bd', 1700086500, '01a2d71978cb7568222a044792d120f4');
INSERT INTO alkstore.__alkstore_records VALUES ('lock/fb953e5a3df9c54d7930b2ccd59fabbe', 'null', '01a2d7197923b586e154fab8c6e2174c', 1700000160, '01a2d719791f154185c3479a0fc1e608');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d719791f154185c3479a0fc1e608/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d7197927eff2f9ce2853d9c8e660', 1700086500, '01a2d719791f154185c3479a0fc1e608');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d719791f154185c3479a0fc1e608/progress', '[0.5, "h\u00e4lfte"]', '01a2d719797873b06af5da96c9e326b9', 3276800100, '01a2d719791f154185c3479a0fc1e608');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d71979887545ac4689182bde11ce/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d71979b5a8b1142267f3aa1f393f', 1700086500, '01a2d71979887545ac4689182bde11ce');
INSERT INTO alkstore.__alkstore_records VALUES ('waiter/fb953e5a3df9c54d7930b2ccd59fabbe/72da01e4392bff1c989b762d06271109/01a2d71979872ba7e5b0cc4766739c7b', '{"run_at": 1700000100, "until": 1700086500, "key": null, "run": [1700000100, 0], "stored": false}', '01a2d71979af5ec6c11b50f15390eb54', 1700003700, '01a2d71979872ba7e5b0cc4766739c7b');
INSERT INTO alkstore.__alkstore_records VALUES ('once/01a2d71979ed1ff93ed75b3d0b2c7aad/a7937b64b8caa58f03721bb6bacf5c78', 'null', '01a2d71979f7952ae514a57d84f412f6', 1700086500, '01a2d71979ed1ff93ed75b3d0b2c7aad');
INSERT INTO alkstore.__alkstore_records VALUES ('limit/metered', '{"starts": [[1700000100, 2, ""]], "running": []}', '01a2d7197a153c1aef126f30fec97b2c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('limit/capped', '{"starts": [], "running": ["01a2d71979887545ac4689182bde11ce"]}', '01a2d71979af5a89db501850d7bca9ef', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "__alkstore_outbox:hooks": [0, 0, 0, 0, 0, 0, 1], "capped": [0, 0, 0, 0, 0, 0, 1], "emails": [0, 0, 0, 0, 0, 0, 1], "metered": [0, 0, 0, 0, 0, 0, 1], "paused": [0, 0, 0, 0, 0, 0, 1]}', '01a2d7197b243dd6e859455971958552', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d7196b26792e1ce9405b01e8165c', '{"failures": [{"name": "plain", "since": 1700000100, "at": 1700000100, "successes": 0, "is_final": false, "is_expected": false, "pattern": "892a8d15fe6ce2a0226014f5d231cecc", "pattern_count": 1, "example": "job/01a2d719784d8474ddbc8d233faf2042/error/1"}], "snoozes": []}', '01a2d7197b2d49073c174c2764d96a98', 1700007300, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700000100/01a2d7196b2856df2647fb2a84d614c1', '{"invoice": [1, 0, 0, 1, 0, 0, null], "every minute": [2, 0, 0, 2, 0, 0, null], "plain": [1, 2, 1, 6, 0, 0, null], "capped": [0, 0, 0, 1, 0, 0, null], "metered": [2, 0, 0, 2, 0, 0, null], "unacknowledged": [1, 0, 0, 1, 0, 0, null]}', '01a2d7197b2c57f072d8c900dfc0f26a', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700000100/01a2d7196b2856df2647fb2a84d614c1', '{"invoice": [0.0, 0.0, [[0, 1]]], "every minute": [0.0, 0.0, [[0, 2]]], "plain": [0.0, 0.0, [[0, 3]]], "metered": [0.0, 0.0, [[0, 2]]], "unacknowledged": [0.0, 0.0, [[0, 1]]]}', '01a2d7197b2c09131497625b61ed3e00', 1700090100, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d7196b2856df2647fb2a84d614c1', '{"host": "host", "pid": 5181, "queues": [["capped", "host:5181:495f5680", 20, 1, false], ["every minute", "host:5181:495f5680", 20, 0, false], ["invoice", "host:5181:495f5680", 20, 0, false], ["metered", "host:5181:495f5680", 20, 0, false], ["nightly", "host:5181:495f5680", 20, 0, false], ["other@example.org", "host:5181:495f5680", 20, 0, false], ["paused", "host:5181:495f5680", 20, 0, false], ["plain", "host:5181:495f5680", 20, 3, false], ["rarely", "host:5181:495f5680", 20, 0, false], ["unacknowledged", "host:5181:495f5680", 20, 0, false]], "tasks": [], "loops": [{"id": "host:5181:495f5680", "stopping": false, "retiring": false, "queues": [], "named": [], "slots": {"capped": 20, "metered": 20}, "busy": null, "full": {}, "tasks": {"invoice": null, "every minute": null, "nightly": null, "rarely": null, "capped": null, "metered": null, "plain": null, "other@example.org": null, "paused": null, "unacknowledged": null}, "app": null, "periodic": ["every minute", "nightly", "rarely"], "chosen": null, "excluded": [], "limits": {"capped": [null, 1], "metered": [[2, 3600], null]}}], "versions": ["07444b09a163e3f4", "4b9e83aeededfc06", "ed4f2828cb80dbaa"], "jobs": [["plain", 31, 1, 1700000100], ["plain", 34, 1, 1700000100], ["plain", 35, 1, 1700000100], ["capped", 38, 1, 1700000100]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700000000, "seen_at": 1700000100}', '01a2d7197b2d6a78cba352fd2d005b26', 1700000145, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d7197ba8b9cb5c327b0af8d3afc4', 1700086500, NULL);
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

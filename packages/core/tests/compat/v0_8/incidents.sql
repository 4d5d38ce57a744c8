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
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'failing', 1);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'stopped', 1);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'dead letter', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'pause unnoticed', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'paused', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'running', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'moved', 0);
INSERT INTO alkstore.__alkstore_events VALUES (1, 'örders', NULL, '\x30', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (2, 'örders', NULL, '\x31', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (3, 'örders', NULL, '\x32', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (4, 'örders', NULL, '\x33', NULL, 1700006400);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'failed', '\x7b227061796c6f6164223a312c2273747265616d223a22c3b67264657273222c22636f6e73756d6572223a2264656164206c6574746572222c226f6666736574223a322c226b6579223a6e756c6c2c2268656164657273223a6e756c6c2c22637265617465645f6174223a313730303030363339302c22617474656d707473223a312c226572726f72223a224661696c3a2064c3a9636c696e6564222c2274726163656261636b223a2254726163656261636b20286d6f737420726563656e742063616c6c206c617374293a5c6e202046696c65205c2273616d706c655f696e636964656e74732e70795c222c206c696e652033342c20696e20636f6e73756d655c6e202020207261697365204661696c285c2264c3a9636c696e65645c22295c6e616c6b73746f72655f636f72652e776f726b65722e5f657863657074696f6e732e4661696c3a2064c3a9636c696e65645c6e227d', NULL, 'ready', 0, 1700006390, 1700006390, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 4433, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d722131f2027b24e8ded779144e3"}', 'delayed', 0, 1700013590, 1700006390, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4439, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d722132376c2021e39ea9a78d4f2"}', 'delayed', 0, 1700013590, 1700006390, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4441, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'snoozing', '\x7b7d', '{"alkstore-ref":"01a2d7221319b625bed0d8875dc8a90c"}', 'delayed', 0, 1700013590, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 4457, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d7221738371c02f17ff95a2bf974"}', 'delayed', 0, 1700013591, 1700006391, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4466, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d7221748aa4041d6ab6564eeecc4"}', 'delayed', 0, 1700013591, 1700006391, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4468, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d7221b3cd7da5e0b8d06c74bed39"}', 'delayed', 0, 1700013592, 1700006392, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4472, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d7221b47e2108b046ce73cace7bc"}', 'delayed', 0, 1700013592, 1700006392, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4473, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d7221f345843981a3bc10fb70964"}', 'delayed', 0, 1700013593, 1700006393, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4479, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d7221f376ad24b29bc3bfb13eb96"}', 'delayed', 0, 1700013593, 1700006393, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4481, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d72223286094ed13fb0da8c3444a"}', 'delayed', 0, 1700013594, 1700006394, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4485, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d722232b88810701171c8ef8e3c1"}', 'delayed', 0, 1700013594, 1700006394, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4486, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'failing', '\x7b7d', '{"alkstore-ref":"01a2d722272303ebe8c101dc14cd0b2e"}', 'delayed', 0, 1700013595, 1700006395, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 4492, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2d72227372cf6f22b256ed23cecf2"}', 'delayed', 0, 1700013595, 1700006395, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 4493, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/paused', 'host:11721:4b908bd1', 3, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/failing', 'host:11721:def12387', 1, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/pause unnoticed', 'host:11721:8b3e20e1', 4, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/running', 'host:11721:8f2f0ca1', 2, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/moved', 'host:11721:6767b0b0', 5, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/dead letter', 'host:11721:3993b793', 7, 1700006430);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2d7220b1d135fcbdf07ba6fd6c9ea', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7220b1df00285319454266742b5', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/failing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2d7220b1dd726f5f98905edb74ee0', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2d7220b1d48cf3cd84a159046ca31', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7220b1d68072333d77f5de627c7', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7220b1d5cc4d6b6371bccddfafe', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7220b1d5ec9b7a241b5ce39a2aa', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2d7220b1dcb010a531c4ed4f7a018', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/snoozing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2d7220b1d1a4a19018e3fde941fd2', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2d7220b1d67b192da677bdffad144', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/cd58118a93643467d41494de5c913cbc', '{"state": "running", "worker": "host:11721:8b3e20e1", "token": 4, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null}', '01a2d7223ace11b3a835f3343e229594', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2d7220cbb054c0e1ba48741338dbe', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/1ab51fbfa1b363512e2cf161f23dc13a', '0', '01a2d7220cf2e74b580174460309c873', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf2f5201f02059ad1751e5f', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf336165c56f0df10152759', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/failing', '{"task": "failing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf31826d5ab10e00ce26f73', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf32bb1e2c08e97c36ef221', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf3dbcbbe3582a3f055da51', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf33296f30280c93e4ad94d', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf38540adf94074905ee158', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf3e26e18366197ad777b5d', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/snoozing', '{"task": "snoozing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf3042efb33d2a1babf5694', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2d7220cf35f68eeb145a630b32c35', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/5f76b3ec626ebf4e675bd5767dd16717', '{"state": "failing", "worker": "host:11721:def12387", "token": 1, "started_at": 1700006390, "advanced_at": 1700006390, "failure": {"offset": 2, "attempts": 4, "since": 1700006390, "error": "OSError: n\u00f6 route", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 32, in consume\n    raise OSError(\"n\u00f6 route\")\nOSError: n\u00f6 route\n", "is_retry": false}, "pause": null}', '01a2d7222f112632195f58b85f3233df', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/8322e87d24582952e5c996da182de0ec', '{"state": "stopped", "worker": "host:11721:afb8dbf3", "token": 6, "started_at": 1700006390, "advanced_at": 1700006390, "failure": {"offset": 2, "attempts": 1, "since": 1700006390, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 34, in consume\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n", "is_retry": false}, "pause": null}', '01a2d7220dbc718c32dc4fc40a27d60f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2d7220b184f1ab2c8d47180a7b624', '{"host": "host", "pid": 11721, "queues": [["alert", "host:11721:ee58fb43", 50, 0, false], ["blocking flow", "host:11721:ee58fb43", 50, 0, false], ["failing", "host:11721:ee58fb43", 50, 0, false], ["flow", "host:11721:ee58fb43", 50, 0, false], ["fragile", "host:11721:ee58fb43", 50, 0, false], ["letter@mail", "host:11721:ee58fb43", 1, 0, false], ["parcel@mail", "host:11721:ee58fb43", 1, 0, false], ["plain", "host:11721:ee58fb43", 50, 0, false], ["snoozing", "host:11721:ee58fb43", 50, 0, false], ["tick", "host:11721:ee58fb43", 50, 0, false]], "tasks": [], "loops": [{"id": "host:11721:ee58fb43", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "failing": null, "snoozing": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["1e47d89fec76ee97", "4db2c08c9c804175", "66f4a66a333d7876", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006390, "seen_at": 1700006390}', '01a2d7221478adbed0483a16c3d5255f', 1700006435, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/c071cf5f5ed6f884cc70155b6f05f755', '{"state": "running", "worker": "host:11721:8f2f0ca1", "token": 2, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null}', '01a2d7223ace7548f6e63cb306bf47fa', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/5edd1832df25e2f1a72585c0ee55c1e5', '{"state": "paused", "worker": "host:11721:6767b0b0", "token": 5, "started_at": 1700006400, "advanced_at": 1700006390, "failure": null, "pause": "01a2d7223b14f045016d099c24f09fd4"}', '01a2d72256ac85d7a9b1e8f06c36f330', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/1ab51fbfa1b363512e2cf161f23dc13a', '0', '01a2d7223acfdf3403458fb5b3d0eddd', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/a7a9dc5bcf71adb2edc202814060a5ab', '{"state": "paused", "worker": "host:11721:4b908bd1", "token": 3, "started_at": 1700006400, "advanced_at": 1700006390, "failure": null, "pause": "01a2d7223af75553691b347d02563771"}', '01a2d7223b21741cdf963c629afb2d98', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2d7220a9f30b6c18d73611521722c', '{"failures": [{"name": "failing", "since": 1700006390, "at": 1700006395, "successes": 0, "is_final": false, "is_expected": false, "pattern": "357382ea53a0360f84693cdd5f963e1a", "pattern_count": 6, "example": "job/01a2d722272303ebe8c101dc14cd0b2e/error/1"}, {"name": "plain", "since": 1700006390, "at": 1700006395, "successes": 0, "is_final": false, "is_expected": true, "pattern": "892a8d15fe6ce2a0226014f5d231cecc", "pattern_count": 6, "example": "job/01a2d72227372cf6f22b256ed23cecf2/error/1"}], "snoozes": [{"queue": "snoozing", "job_id": 2, "ref": "01a2d7221319b625bed0d8875dc8a90c", "count": 6, "since": 1700006390, "due": 1700013590, "is_postponed": false, "jobs": 1}]}', '01a2d7222c006b5968a180ac02de57c7', 1700013650, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/c9a6c46086308d10a785a58acb6b2921', '{"state": "running", "worker": "host:11721:3993b793", "token": 7, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null}', '01a2d7220ddfa7f5f5da49c985743b70', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d722131f2027b24e8ded779144e3/error/1', '{"attempt": 1, "at": 1798905664.388042, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d7221384e683eb1b51c420274dc5', 3276806390, '01a2d722131f2027b24e8ded779144e3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d722131f2027b24e8ded779144e3/attempt-3-1', '{"attempt": 1, "state": "failed", "from": 1700006390, "to": 1700006390, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d722138465a4778a0bbd9d9a6b99', 3276806390, '01a2d722131f2027b24e8ded779144e3');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d722132376c2021e39ea9a78d4f2/error/1', '{"attempt": 1, "at": 1798905664.480433, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d72213e0594426e4936000f003f8', 3276806390, '01a2d722132376c2021e39ea9a78d4f2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d722132376c2021e39ea9a78d4f2/attempt-4-1', '{"attempt": 1, "state": "failed", "from": 1700006390, "to": 1700006390, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d72213e0a41778498500e83fb376', 3276806390, '01a2d722132376c2021e39ea9a78d4f2');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/01a2d7220b184f1ab2c8d47180a7b624', '{"snoozing": [0, 0, 0, 6, 0, 0, null], "failing": [0, 6, 0, 6, 0, 0, null], "plain": [0, 6, 0, 6, 0, 0, null]}', '01a2d7222c0076eed5cd975d6a828289', 1700096396, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006340/01a2d7220b184f1ab2c8d47180a7b624', '{"failing": [0.0, 0.0, [[0, 6]]], "plain": [0.0, 0.0, [[0, 6]]]}', '01a2d7222c00dabb1b6123cab1d9d3f3', 1700096396, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/0ce449d8b64bc119f903dd48aa1a836b', '1700002850', '01a2d7220d6b03a5d154f82120a9e429', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002850', '01a2d7220d6bd9ba1e377b24e0ac7c6e', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002850', '01a2d7220d6be7167131197945251572', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/5f76b3ec626ebf4e675bd5767dd16717', '1700002850', '01a2d7220d6b78986979e931dbbcaa79', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002850', '01a2d7220d6bf6bad6d0aaa3e68962b9', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002850', '01a2d7220d6bd32ce53cf6b1cce8c3c5', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002850', '01a2d7220d6bce9719e1ce744db27b89', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002850', '01a2d7220d6b0873428b66eb8a17fa21', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002850', '01a2d7220d6b6b0972ac2cf46ccc0d36', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002850', '01a2d7220d6bbf198c01d7addd060f93', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006340', '0', '01a2d72213bce9b4ade6ca7d907e267a', 1700006510, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "failed": [0, 0, 0, 0, 0, 0, 1]}', '01a2d72213e8657811eafedb468e942b', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221738371c02f17ff95a2bf974/error/1', '{"attempt": 1, "at": 1798905665.3646474, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d7221754d71ea158fa3d1701f8bb', 3276806391, '01a2d7221738371c02f17ff95a2bf974');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221748aa4041d6ab6564eeecc4/error/1', '{"attempt": 1, "at": 1798905665.3724358, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d722175c3aea8491e8a6089685fe', 3276806391, '01a2d7221748aa4041d6ab6564eeecc4');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221738371c02f17ff95a2bf974/attempt-5-1', '{"attempt": 1, "state": "failed", "from": 1700006391, "to": 1700006391, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d722175455a0e206841fe8d19d3d', 3276806391, '01a2d7221738371c02f17ff95a2bf974');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221748aa4041d6ab6564eeecc4/attempt-6-1', '{"attempt": 1, "state": "failed", "from": 1700006391, "to": 1700006391, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d722175c7e2bab1424b60b91e742', 3276806391, '01a2d7221748aa4041d6ab6564eeecc4');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2d7223b12956ecfc838635cb18019', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2d7223b23073adffa36ba2431292c', 1700006440, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221b3cd7da5e0b8d06c74bed39/error/1', '{"attempt": 1, "at": 1798905666.3841083, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d7221b509b8a7280f7a40918be79', 3276806392, '01a2d7221b3cd7da5e0b8d06c74bed39');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221b47e2108b046ce73cace7bc/error/1', '{"attempt": 1, "at": 1798905666.39638, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d7221b5cc9832b010e5b6c0a749e', 3276806392, '01a2d7221b47e2108b046ce73cace7bc');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221b3cd7da5e0b8d06c74bed39/attempt-7-1', '{"attempt": 1, "state": "failed", "from": 1700006392, "to": 1700006392, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d7221b503ad968be9fad7e20aa7b', 3276806392, '01a2d7221b3cd7da5e0b8d06c74bed39');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221b47e2108b046ce73cace7bc/attempt-8-1', '{"attempt": 1, "state": "failed", "from": 1700006392, "to": 1700006392, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d7221b5c71e98273cce5b742bb6d', 3276806392, '01a2d7221b47e2108b046ce73cace7bc');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2d7221d17232e59cbc864e41335bd', 1700092792, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221f345843981a3bc10fb70964/error/1', '{"attempt": 1, "at": 1798905667.3960888, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d7221f44ec4d1342ca67aaaeb247', 3276806393, '01a2d7221f345843981a3bc10fb70964');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d7221f376ad24b29bc3bfb13eb96/error/1', '{"attempt": 1, "at": 1798905667.4200494, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d7221f5c291bb47d503dafb311b6', 3276806393, '01a2d7221f376ad24b29bc3bfb13eb96');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221f345843981a3bc10fb70964/attempt-9-1', '{"attempt": 1, "state": "failed", "from": 1700006393, "to": 1700006393, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d7221f44c94695d0c2b19ae031c9', 3276806393, '01a2d7221f345843981a3bc10fb70964');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d7221f376ad24b29bc3bfb13eb96/attempt-10-1', '{"attempt": 1, "state": "failed", "from": 1700006393, "to": 1700006393, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d7221f5c0d505b67aa904a3574d5', 3276806393, '01a2d7221f376ad24b29bc3bfb13eb96');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d72223286094ed13fb0da8c3444a/error/1', '{"attempt": 1, "at": 1798905668.4082572, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d7222338e1678ddb8bed18b35fed', 3276806394, '01a2d72223286094ed13fb0da8c3444a');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d722232b88810701171c8ef8e3c1/error/1', '{"attempt": 1, "at": 1798905668.4123697, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d722233c1a48edbe9f8dc6df2c4d', 3276806394, '01a2d722232b88810701171c8ef8e3c1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72223286094ed13fb0da8c3444a/attempt-11-1', '{"attempt": 1, "state": "failed", "from": 1700006394, "to": 1700006394, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d7222338335a2f41c3ad927fbda6', 3276806394, '01a2d72223286094ed13fb0da8c3444a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d722232b88810701171c8ef8e3c1/attempt-12-1', '{"attempt": 1, "state": "failed", "from": 1700006394, "to": 1700006394, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d722233cbd73d45b44307a1929f4', 3276806394, '01a2d722232b88810701171c8ef8e3c1');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d722272303ebe8c101dc14cd0b2e/error/1', '{"attempt": 1, "at": 1798905669.440068, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2d722274029af921548b478039567', 3276806395, '01a2d722272303ebe8c101dc14cd0b2e');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2d72227372cf6f22b256ed23cecf2/error/1', '{"attempt": 1, "at": 1798905669.4474924, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2d72227472e9964eb461c4883fcbe', 3276806395, '01a2d72227372cf6f22b256ed23cecf2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d722272303ebe8c101dc14cd0b2e/attempt-13-1', '{"attempt": 1, "state": "failed", "from": 1700006395, "to": 1700006395, "worker": "host:11721:ee58fb43", "error": "Retry: \u00fcnreadable"}', '01a2d7222740f5fb18658af03ec3083c', 3276806395, '01a2d722272303ebe8c101dc14cd0b2e');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2d72227372cf6f22b256ed23cecf2/attempt-14-1', '{"attempt": 1, "state": "failed", "from": 1700006395, "to": 1700006395, "worker": "host:11721:ee58fb43", "error": "Retry: tr\u00ff later"}', '01a2d7222747da4833d84a231afa3498', 3276806395, '01a2d72227372cf6f22b256ed23cecf2');
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/a7a9dc5bcf71adb2edc202814060a5ab', '{"pause": "01a2d7223af75553691b347d02563771", "since": 1700006400}', '01a2d7223b086e43c15a819dc8a5b4a7', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "failed": [0, 0, 0, 0, 0, 0, 1]}', '01a2d7223b323d7e70d5616086d64366', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2d7223b3ca0f6845c9dcf43c97852', 1700006440, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/5edd1832df25e2f1a72585c0ee55c1e5', '{"pause": "01a2d7223b14f045016d099c24f09fd4", "since": 1700006400}', '01a2d72256a384127b421bdaa1c54a09', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/cd58118a93643467d41494de5c913cbc', '{"pause": "01a2d72262acb8d4553a4e02de1a224b", "since": 1700006400}', '01a2d72262b356864d1f103b9b99e7eb', NULL, NULL);
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_sequences VALUES ('lock', 7);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 4, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 14, true);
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

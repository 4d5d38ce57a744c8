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
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'running', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'dead letter', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'paused', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'pause unnoticed', 3);
INSERT INTO alkstore.__alkstore_consumers VALUES ('örders', 'moved', 0);
INSERT INTO alkstore.__alkstore_events VALUES (1, 'örders', NULL, '\x30', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (2, 'örders', NULL, '\x31', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (3, 'örders', NULL, '\x32', NULL, 1700006390);
INSERT INTO alkstore.__alkstore_events VALUES (4, 'örders', NULL, '\x33', NULL, 1700006400);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'failed', '\x7b227061796c6f6164223a312c2273747265616d223a22c3b67264657273222c22636f6e73756d6572223a2264656164206c6574746572222c226f6666736574223a322c226b6579223a6e756c6c2c2268656164657273223a6e756c6c2c22637265617465645f6174223a313730303030363339302c22617474656d707473223a312c226572726f72223a224661696c3a2064c3a9636c696e6564222c2274726163656261636b223a2254726163656261636b20286d6f737420726563656e742063616c6c206c617374293a5c6e202046696c65205c2273616d706c655f696e636964656e74732e70795c222c206c696e652033342c20696e20636f6e73756d655c6e202020207261697365204661696c285c2264c3a9636c696e65645c22295c6e616c6b73746f72655f636f72652e776f726b65722e5f657863657074696f6e732e4661696c3a2064c3a9636c696e65645c6e227d', NULL, 'ready', 0, 1700006390, 1700006390, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 900, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171ca078affe360b00efaab644d"}', 'delayed', 0, 1700013590, 1700006390, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 905, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171ca0808a0a12aa2ec49c363cf"}', 'delayed', 0, 1700013590, 1700006390, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 907, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'snoozing', '\x7b7d', '{"alkstore-ref":"01a2e171ca0670b1d1fb43eee2060112"}', 'delayed', 0, 1700013590, 1700006390, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 925, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171ce03891caa275ca2b0622281"}', 'delayed', 0, 1700013591, 1700006391, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 933, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171ce08247fd96782307ec2f17c"}', 'delayed', 0, 1700013591, 1700006391, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 935, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171d1f3c608db57d5ad6c24f247"}', 'delayed', 0, 1700013592, 1700006392, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 939, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171d1f5db09f7b54409d5b598e1"}', 'delayed', 0, 1700013592, 1700006392, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 940, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171d5dfd062c778fc9f1f416bb6"}', 'delayed', 0, 1700013593, 1700006393, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 946, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (10, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171d5e09602fdc31b9f5aa18b17"}', 'delayed', 0, 1700013593, 1700006393, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 947, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171d9cb72dcd74f773df8b7a340"}', 'delayed', 0, 1700013594, 1700006394, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 952, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171d9ccdf32a8d80e0f119c6cc9"}', 'delayed', 0, 1700013594, 1700006394, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 954, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'failing', '\x7b7d', '{"alkstore-ref":"01a2e171ddbaa43508a9e6fadcf0e596"}', 'delayed', 0, 1700013595, 1700006395, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'ünreadable', 959, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (14, 'plain', '\x7b226c6162656c223a22222c22706c616e223a227265747279227d', '{"alkstore-ref":"01a2e171ddbc6243dad45618f5cd75b2"}', 'delayed', 0, 1700013595, 1700006395, NULL, 1, 3, 7200, 5, NULL, NULL, NULL, NULL, 'trÿ later', 961, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/moved', 'host:13803:7ee3a002', 2, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/paused', 'host:13803:532b0d20', 4, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/failing', 'host:13803:1d1e7b03', 5, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/dead letter', 'host:13803:f0bce0a1', 6, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/running', 'host:13803:7c92a427', 1, 1700006430);
INSERT INTO alkstore.__alkstore_locks VALUES ('consumer/örders/pause unnoticed', 'host:13803:aa23d27b', 3, 1700006430);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2e171c23a1822bb0ae017bb4ebf90', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e171c23aad24a61d8384465fb5d2', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/failing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2e171c23a16b0097a9b825253d3a3', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2e171c23a6e952fb49399cad9d33a', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e171c23abe125459e462bc031b90', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e171c23a04406725f491d921da7f', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e171c23a218208e5890ef9ec0382', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e171c23a71b808b3b6a1e7bfb104', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/snoozing', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2e171c23ab4e39b5270f42675c86f', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e171c23a16f7b662809cecb5a422', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283c17166cd8a2f59066771', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283780c532ec0008962798e', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2e171c28648b685e8ad656aba53ae', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/1ab51fbfa1b363512e2cf161f23dc13a', '0', '01a2e171c2c49e97633e8caaf7af4b02', 1700006450, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2e171c22b0749c04041b9389cf453', '{"host": "host", "pid": 13803, "queues": [["alert", "host:13803:6a3bb23d", 50, 0, false], ["blocking flow", "host:13803:6a3bb23d", 50, 0, false], ["failing", "host:13803:6a3bb23d", 50, 0, false], ["flow", "host:13803:6a3bb23d", 50, 0, false], ["fragile", "host:13803:6a3bb23d", 50, 0, false], ["letter@mail", "host:13803:6a3bb23d", 1, 0, false], ["parcel@mail", "host:13803:6a3bb23d", 1, 0, false], ["plain", "host:13803:6a3bb23d", 50, 0, false], ["snoozing", "host:13803:6a3bb23d", 50, 0, false], ["tick", "host:13803:6a3bb23d", 50, 0, false]], "tasks": [], "loops": [{"id": "host:13803:6a3bb23d", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "failing": null, "snoozing": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["1e47d89fec76ee97", "4db2c08c9c804175", "66f4a66a333d7876", "67204c62518c698c", "b6d9f70681a67a78", "d0e8d261d5d5bc79", "e2bd2b64f8408c95"], "jobs": [], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006390, "seen_at": 1700006396, "succeeded": 0, "failed": 12, "last_failure": [1700006395, "job/01a2e171ddbc6243dad45618f5cd75b2/error/1"]}', '01a2e171e1d898cb03981629e9721a17', 1700006441, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d9cb72dcd74f773df8b7a340/error/1', '{"attempt": 1, "at": 1799078664.6558084, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171d9cf3fb8831c15303de169a0', 3276806394, '01a2e171d9cb72dcd74f773df8b7a340');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d9cb72dcd74f773df8b7a340/attempt-11-1', '{"attempt": 1, "state": "failed", "from": 1700006394, "to": 1700006394, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171d9cfe927bc0b31a30288057a', 3276806394, '01a2e171d9cb72dcd74f773df8b7a340');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/5f76b3ec626ebf4e675bd5767dd16717', '{"state": "failing", "worker": "host:13803:1d1e7b03", "token": 5, "started_at": 1700006390, "advanced_at": 1700006390, "failure": {"offset": 2, "attempts": 4, "since": 1700006390, "error": "OSError: n\u00f6 route", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 32, in consume\n    raise OSError(\"n\u00f6 route\")\nOSError: n\u00f6 route\n", "is_retry": false}, "pause": null, "own_offset": 0}', '01a2e171e593fa9d4c3c563b701d39a8', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/cd58118a93643467d41494de5c913cbc', '{"state": "running", "worker": "host:13803:aa23d27b", "token": 3, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null, "own_offset": null}', '01a2e171f14f6fd47356956ddf6f92a1', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/a7a9dc5bcf71adb2edc202814060a5ab', '{"state": "paused", "worker": "host:13803:532b0d20", "token": 4, "started_at": 1700006400, "advanced_at": 1700006390, "failure": null, "pause": "01a2e171f1551048124e51a13b0935ca", "own_offset": null}', '01a2e171f169aa408bcf7b356be51897', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/0ce449d8b64bc119f903dd48aa1a836b', '1700002850', '01a2e171c2eab4a3f12ea3142e3498ad', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002850', '01a2e171c2ea94e60490c78800198627', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002850', '01a2e171c2ea201035865b13f0164256', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/5f76b3ec626ebf4e675bd5767dd16717', '1700002850', '01a2e171c2ea0d38e7ccb82e6699bbf4', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002850', '01a2e171c2ea3c68c5f542c3c27d9d4d', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002850', '01a2e171c2eac511e24557c06567ed73', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002850', '01a2e171c2ea3dbcd529b9e89e045513', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002850', '01a2e171c2ea5b3f279e4459747eb1e8', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002850', '01a2e171c2eae0498068d0c010abcf10', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002850', '01a2e171c2ea39c54b57a271eadfe8eb', 1702598390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/5edd1832df25e2f1a72585c0ee55c1e5', '{"state": "paused", "worker": "host:13803:7ee3a002", "token": 2, "started_at": 1700006400, "advanced_at": 1700006390, "failure": null, "pause": "01a2e171f162945fc4da182be6d80c81", "own_offset": null}', '01a2e1720cdfaad6c3e3695165170d4a', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/failing', '{"task": "failing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283253512530146c6f8bfeb', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283adf1a3345cb59167a24d', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283c421487053f5ad4c537c', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c28312a5d10e62ced0c87db7', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c28383cb7959a1098fb9c944', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c2836e65c567a7def9095529', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/snoozing', '{"task": "snoozing", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c2830dd0043544b552b9cbd4', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19675}', '01a2e171c283ec4e7c26762440544bcd', 1700611190, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/1ab51fbfa1b363512e2cf161f23dc13a', '0', '01a2e171f1509284b8203c4ebd21a0f9', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/8322e87d24582952e5c996da182de0ec', '{"state": "stopped", "worker": "host:13803:57dad31b", "token": 7, "started_at": 1700006390, "advanced_at": 1700006390, "failure": {"offset": 2, "attempts": 1, "since": 1700006390, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 34, in consume\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n", "is_retry": false}, "pause": null, "own_offset": 0}', '01a2e171c318f11e1b2659830653da8c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/c9a6c46086308d10a785a58acb6b2921', '{"state": "running", "worker": "host:13803:f0bce0a1", "token": 6, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null, "own_offset": null}', '01a2e171c3240132d0b9bf3569ac4920', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/consumer/e261564bc8a6febddb0a0e4b342a6707/c071cf5f5ed6f884cc70155b6f05f755', '{"state": "running", "worker": "host:13803:7c92a427", "token": 1, "started_at": 1700006390, "advanced_at": 1700006390, "failure": null, "pause": null, "own_offset": null}', '01a2e171f14f0928d68fb6308555a78f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ca078affe360b00efaab644d/error/1', '{"attempt": 1, "at": 1799078660.63169, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171ca170098edae4776d2946f18', 3276806390, '01a2e171ca078affe360b00efaab644d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ca078affe360b00efaab644d/attempt-3-1', '{"attempt": 1, "state": "failed", "from": 1700006390, "to": 1700006390, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171ca17ccf4fa8f35a7e31e26af', 3276806390, '01a2e171ca078affe360b00efaab644d');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006340', '0', '01a2e171ca41eb8193850dc9089a00fd', 1700006510, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ca0808a0a12aa2ec49c363cf/error/1', '{"attempt": 1, "at": 1799078660.6714325, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171ca3fd97c4ba61a1619d04695', 3276806390, '01a2e171ca0808a0a12aa2ec49c363cf');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ca0808a0a12aa2ec49c363cf/attempt-4-1', '{"attempt": 1, "state": "failed", "from": 1700006390, "to": 1700006390, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171ca3fd49fee90ae3366c70c98', 3276806390, '01a2e171ca0808a0a12aa2ec49c363cf');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/compact', '0', '01a2e171ca66efe9d04e4738accbbd1b', 1700006430, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "failed": [0, 0, 0, 0, 0, 0, 1], "snoozing": [0, 0, 0, 0, 0, 0, 1]}', '01a2e171ca71668d01198bced5a9831c', 1700096390, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/runtimes/compact', '0', '01a2e171ca72f09519da6d77b16b39cc', 1700006430, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/setbacks/01a2e171c226f58594d8dd1d4861c490', '{"failures": [{"name": "failing", "since": 1700006390, "at": 1700006395, "successes": 0, "is_final": false, "is_expected": false, "pattern": "357382ea53a0360f84693cdd5f963e1a", "pattern_count": 6, "example": "job/01a2e171ddbaa43508a9e6fadcf0e596/error/1", "is_deliberate": false, "began": 1700006390, "successes_between": 0, "jobs": 6, "process": "01a2e171c22b0749c04041b9389cf453", "host": "host", "supervisor": null, "serial": 0, "minutes": [[1700006340, 0, 6, 0, 6]]}, {"name": "plain", "since": 1700006390, "at": 1700006395, "successes": 0, "is_final": false, "is_expected": true, "pattern": "892a8d15fe6ce2a0226014f5d231cecc", "pattern_count": 6, "example": "job/01a2e171ddbc6243dad45618f5cd75b2/error/1", "is_deliberate": false, "began": 1700006390, "successes_between": 0, "jobs": 6, "process": "01a2e171c22b0749c04041b9389cf453", "host": "host", "supervisor": null, "serial": 0, "minutes": [[1700006340, 0, 6, 0, 6]]}], "deaths": [], "snoozes": [{"queue": "snoozing", "job_id": 2, "ref": "01a2e171ca0670b1d1fb43eee2060112", "count": 6, "since": 1700006390, "due": 1700013590, "is_postponed": false, "jobs": 1}]}', '01a2e171e1d86407d72b83270ddaa1bb', 1700013650, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006340/01a2e171c22b0749c04041b9389cf453', '{"snoozing": [0, 0, 0, 6, 0, 0, null], "failing": [0, 6, 0, 6, 0, 0, null], "plain": [0, 6, 0, 6, 0, 0, null]}', '01a2e171e1d8fcff7a5bcfc1b96d8078', 1700096396, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006340/01a2e171c22b0749c04041b9389cf453', '{"failing": [0.0, 0.0, [[0, 6]]], "plain": [0.0, 0.0, [[0, 6]]]}', '01a2e171e1d80fdbf2f77645149a33a6', 1700096396, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ce03891caa275ca2b0622281/error/1', '{"attempt": 1, "at": 1799078661.6445546, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171ce0c7664cd378a6ceedbd801', 3276806391, '01a2e171ce03891caa275ca2b0622281');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ce08247fd96782307ec2f17c/error/1', '{"attempt": 1, "at": 1799078661.6464229, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171ce0e5dab2195166b9c81b8d1', 3276806391, '01a2e171ce08247fd96782307ec2f17c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ce03891caa275ca2b0622281/attempt-5-1', '{"attempt": 1, "state": "failed", "from": 1700006391, "to": 1700006391, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171ce0c7e19fda63e70569afbfb', 3276806391, '01a2e171ce03891caa275ca2b0622281');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ce08247fd96782307ec2f17c/attempt-6-1', '{"attempt": 1, "state": "failed", "from": 1700006391, "to": 1700006391, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171ce0e0b55f3e7d8a635c02840', 3276806391, '01a2e171ce08247fd96782307ec2f17c');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d1f3c608db57d5ad6c24f247/error/1', '{"attempt": 1, "at": 1799078662.6476974, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171d1f73b696001d8f1a18def98', 3276806392, '01a2e171d1f3c608db57d5ad6c24f247');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d1f5db09f7b54409d5b598e1/error/1', '{"attempt": 1, "at": 1799078662.6493516, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171d1f90d0af3a2d73766f0d776', 3276806392, '01a2e171d1f5db09f7b54409d5b598e1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d1f3c608db57d5ad6c24f247/attempt-7-1', '{"attempt": 1, "state": "failed", "from": 1700006392, "to": 1700006392, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171d1f74f2145ab27bf555ee3bf', 3276806392, '01a2e171d1f3c608db57d5ad6c24f247');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d1f5db09f7b54409d5b598e1/attempt-8-1', '{"attempt": 1, "state": "failed", "from": 1700006392, "to": 1700006392, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171d1f9b7728d757ca59fee4ce7', 3276806392, '01a2e171d1f5db09f7b54409d5b598e1');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2e171d2abfa3d39c066e939974e54', 1700092792, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d5dfd062c778fc9f1f416bb6/error/1', '{"attempt": 1, "at": 1799078663.65324, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171d5e516ca926b0bfbd9e3f504', 3276806393, '01a2e171d5dfd062c778fc9f1f416bb6');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d5e09602fdc31b9f5aa18b17/error/1', '{"attempt": 1, "at": 1799078663.6546547, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171d5e67fa44c520e9d25657344', 3276806393, '01a2e171d5e09602fdc31b9f5aa18b17');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d5dfd062c778fc9f1f416bb6/attempt-9-1', '{"attempt": 1, "state": "failed", "from": 1700006393, "to": 1700006393, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171d5e5218664e852e7cd7e9bcf', 3276806393, '01a2e171d5dfd062c778fc9f1f416bb6');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d5e09602fdc31b9f5aa18b17/attempt-10-1', '{"attempt": 1, "state": "failed", "from": 1700006393, "to": 1700006393, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171d5e66ea037a7e6447457419d', 3276806393, '01a2e171d5e09602fdc31b9f5aa18b17');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171d9ccdf32a8d80e0f119c6cc9/error/1', '{"attempt": 1, "at": 1799078664.6739426, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171d9e19299ae297eceb55bc0d5', 3276806394, '01a2e171d9ccdf32a8d80e0f119c6cc9');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171d9ccdf32a8d80e0f119c6cc9/attempt-12-1', '{"attempt": 1, "state": "failed", "from": 1700006394, "to": 1700006394, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171d9e2a0d67a373f1b1d69c097', 3276806394, '01a2e171d9ccdf32a8d80e0f119c6cc9');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ddbaa43508a9e6fadcf0e596/error/1', '{"attempt": 1, "at": 1799078665.6629612, "error": "Retry: \u00fcnreadable", "traceback": "Traceback (most recent call last):\n  File \"sample_incidents.py\", line 40, in _fail\n    int(\"\u00fcnreadable\")\nValueError: invalid literal for int() with base 10: ''\u00fcnreadable''\n\nThe above exception was the direct cause of the following exception:\n\nTraceback (most recent call last):\n  File \"sample_incidents.py\", line 42, in _fail\n    raise Retry(\"\u00fcnreadable\", delay=WAIT) from error\nalkstore_core.worker._exceptions.Retry: \u00fcnreadable\n"}', '01a2e171ddbe6b195039cd4b4a6258b6', 3276806395, '01a2e171ddbaa43508a9e6fadcf0e596');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e171ddbc6243dad45618f5cd75b2/error/1', '{"attempt": 1, "at": 1799078665.6650863, "error": "Retry: tr\u00ff later", "traceback": "Traceback (most recent call last):\n  File \"sample_flows.py\", line 69, in _act\n    raise Retry(\"tr\u00ff later\", delay=WAIT)\nalkstore_core.worker._exceptions.Retry: tr\u00ff later\n"}', '01a2e171ddc1eff84d2663c4d8bedbad', 3276806395, '01a2e171ddbc6243dad45618f5cd75b2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ddbaa43508a9e6fadcf0e596/attempt-13-1', '{"attempt": 1, "state": "failed", "from": 1700006395, "to": 1700006395, "worker": "host:13803:6a3bb23d", "error": "Retry: \u00fcnreadable"}', '01a2e171ddbfc1f3c09a2c1b9078bc57', 3276806395, '01a2e171ddbaa43508a9e6fadcf0e596');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e171ddbc6243dad45618f5cd75b2/attempt-14-1', '{"attempt": 1, "state": "failed", "from": 1700006395, "to": 1700006395, "worker": "host:13803:6a3bb23d", "error": "Retry: tr\u00ff later"}', '01a2e171ddc1ee678dc8c4739de47c23', 3276806395, '01a2e171ddbc6243dad45618f5cd75b2');
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/a7a9dc5bcf71adb2edc202814060a5ab', '{"pause": "01a2e171f1551048124e51a13b0935ca", "since": 1700006400}', '01a2e171f15d331abc14531e08ffbfef', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2e171f18884b98db834f80d66e771', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0], "failed": [0, 0, 0, 0, 0, 0, 1]}', '01a2e171f18e6ed852c4374d3e6dd931', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/5edd1832df25e2f1a72585c0ee55c1e5/passed', '0', '01a2e1720cd7171e37cb7b2933bd63e5', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/5edd1832df25e2f1a72585c0ee55c1e5', '{"pause": "01a2e171f162945fc4da182be6d80c81", "since": 1700006400}', '01a2e1720cdbdc84b0143aa8ad302436', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('consumer/e261564bc8a6febddb0a0e4b342a6707/cd58118a93643467d41494de5c913cbc', '{"pause": "01a2e17218c301875de3fed78ebe9565", "since": 1700006400}', '01a2e17218c6f5b8f065cec7a11eb755', NULL, NULL);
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

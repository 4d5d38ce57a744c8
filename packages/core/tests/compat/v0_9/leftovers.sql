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
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'count', '\x7b7d', '{"alkstore-ref":"01a2e172fe084546d04a4ba42c4c1d4f"}', 'processing', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:14865:439a1899', 1700006400, 1700013600, NULL, 1151, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (1, 'reserve', '\x7b226c6162656c223a226c656674222c226e616d6573223a5b2263c3a472222c22222c22225d7d', '{"alkstore-ref":"01a2e172fb54a730055061ee641fe90c"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1237, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'collect', '\x7b226c6162656c223a2264726f70706564227d', '{"alkstore-ref":"01a2e172fbb6e436c7b8e854ecbd2986"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1243, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (3, 'reserve', '\x7b226c6162656c223a2272656e616d6564222c226e616d6573223a5b2263c3a472222c2276616e222c2276616e225d7d', '{"alkstore-ref":"01a2e172fb9dcc13c39b893a6dff139c"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1243, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (2, 'reserve', '\x7b226c6162656c223a226c656674206c61746572222c226e616d6573223a5b2262c3b66174222c2262c3b66174222c22225d7d', '{"alkstore-ref":"01a2e172fb7688de10a7a5117638be82"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1243, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'collect', '\x7b226c6162656c223a2262696c6c6564227d', '{"alkstore-ref":"01a2e172fd3bd8552cfac9b6732ffb68"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1243, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'undo', '\x7b226c6162656c223a226578706972696e67227d', '{"alkstore-ref":"01a2e17312a0ad4a8ab764307ee7b64d","alkstore-undoes":"01a2e172fe2ce2683f8f4a24cecd76f3,expires=600"}', 'delayed', 0, 1700006415, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 1252, 'cancelled_work', 1700006400, 1700006415, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2e172fb60889a2fd97f142bebef03', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e172fb60797699223d1a057e9084', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/collect', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e172fb60c214988a486580784b31', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/count', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2e172fb60e3d32e6cf8d171747113', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2e172fb60e50f938d6a9ab7cfcd9d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e172fb60686552224b5e6bb10363', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e172fb607f5a77aeeda10bec74ef', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/occupy', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null}', '01a2e172fb60bb5707fa3ddd8b106ff2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e172fb6058243746b596b0da6054', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2e172fb604c7378cb77102004d085', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/reserve', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "names"], "var_keyword": null}', '01a2e172fb605749f68e597287c9d857', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e172fb601c4ce42d4f3ecee2ca73', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/undo', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2e172fb607e417d293352a6b35453', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2e172fbbebc89380481a596332bf7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf2b96b61b01046c161f6e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbfffcc3255e4bdf2bff0a9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/collect', '{"task": "collect", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf47a129ebc37017d3e997', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/count', '{"task": "count", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf63288ef2e90dddafe6ba', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf4e271d22dfaebd878cee', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbfbd32711316e05c3e9b2b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf6e3f2146220de31d692c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/occupy', '{"task": "occupy", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbfce32f1cd0ff58690e1f9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbfe267551b8b14f0b1abee', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbfe212fe70f592ff173e9e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/reserve', '{"task": "reserve", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf20a75d8c4288201c7564', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf3f28dafc8d654e7ed646', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/undo', '{"task": "undo", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2e172fbbf2f2855bce489098ab83b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/9686985d714cbf52261d06118f24adb8', '0', '01a2e172fc9e6af48aa933963b074bd9', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/9686985d714cbf52261d06118f24adb8', '0', '01a2e172fc9c175b5ee24ffa882fac7c', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/18e3ae4efaddf07c4780d3c4f1e7ee43', '1700002860', '01a2e172fd0c916f277d72a0fe61204d', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2e172fd0ca0fcc777e121c4f8597b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2e172fd0c757d34b0531a4ab0cb68', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6c35493a2b937829c9815c39e23af964', '1700002860', '01a2e172fd0c576aaf289abc7ec04ad5', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/6df24c372c044a0fd8d05774ee70449d', '1700002860', '01a2e172fd0c8eff7062ad990fc0557a', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/81824c90f8a5276bc87ecd88f9a59032', '1700002860', '01a2e172fd0cd541e7ae5d479e01f15d', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2e172fd0c15d79020ad89627b6de0', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2e172fd0c0a497fdedb7da57b54a1', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2e172fd0c33e5d9fb01a5ffaf953b', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2e172fd0cf9541b3ac8729f900e77', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2e172fd0cf5c5f84ebe97c0d49356', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/f015346ae3563d83d3a9cad3223586a5', '1700002860', '01a2e172fd0c6431c9b61dd764b3f661', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2e172fd0cdffd2596f20242c58fe5', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/topic-5f3c4f8580d392e422e7c2f6802674ac', '[3, 3]', '01a2e172fd38fa8411264dca1bc12bcc', 1700092800, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/c8e43bf3df3126eace0798f552df9829.value', '{"v": 2, "name": "items #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 0}', '01a2e172fd0d3744261504039569d993', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/attempt-2-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14865:439a1899", "error": null}', '01a2e172fd0740009747c329788c2c79', 3276806400, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/on-cancel-5e3c2ec957011ec150bb8a420ca2f326', '{"count": 1, "turn": 0, "ttl": 1576800000, "name": "b\u00f6at", "value": ["undo", "{\"label\":\"left later\"}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\"}"}]}', '01a2e172fd07a86cbc85cb60b1235379', 3276806400, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14865:439a1899", "error": null}', '01a2e172fd88da8046671509500912c6', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/69cb9dce32f858ae1102d46f31a8e44b.begun', '{"v": 2, "name": "race/look/look", "kind": "step", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/look", "call": "da72cba8897729df", "attempt": "69cb9dce32f858ae1102d46f31a8e44b"}', '01a2e172fe5383c85f429f53b57e372f', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/1bec3792fd8be7780c1e800a2c4a3764.begun', '{"v": 2, "name": "race/count/step 2", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "1bec3792fd8be7780c1e800a2c4a3764"}', '01a2e172fe7af89ddffc9e05db9b786e', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/d4735e3a265e16eee03f59718b9b5d03.waited', '{"v": 2, "name": "2", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "had_value": true, "fits": true}', '01a2e17312ee5caee4bd15b7294fb094', 3276806400, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "3"]], "signals": ["3"], "children": {}, "version": "3fd6cbde888e9629"}', '01a2e17312f3a571666315c7d2a07c8d', 3276806400, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/d4735e3a265e16eee03f59718b9b5d03.waited', '{"v": 2, "name": "2", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "had_value": true, "fits": true}', '01a2e17312f40fdacb5fd9e5cf1740aa', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "3"]], "signals": ["3"], "children": {}, "version": "f06c35a2f1751425"}', '01a2e17312f5ad91049f3c0ef6681714', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/published-a97b0931730e83fbf9284ff00a4c5f7a', '{"count": 21, "turn": 20, "ttl": 1576800000, "name": "round", "task": "count", "value": 20}', '01a2e172ff93336a71f6abf2d4a9b673', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('code/6df24c372c044a0fd8d05774ee70449d/3fd6cbde888e9629/01a2e172fb7688de10a7a5117638be82', 'null', '01a2e17312ee6dde792198b672c4bc6f', 1700006460, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('code/81824c90f8a5276bc87ecd88f9a59032/f06c35a2f1751425/01a2e172fbb6e436c7b8e854ecbd2986', 'null', '01a2e17312f57f0a81399f0b570b4be0', 1700006460, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e172fbb6e436c7b8e854ecbd2986/', '1700006400', '01a2e172fd35712cceab10b8454c1b62', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/attempt-1-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14865:439a1899", "error": null}', '01a2e172fce3578ecb961b39d79afb1b', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/on-cancel-b079a43bd2057ab21b708e5336d10aca', '{"count": 1, "turn": 0, "ttl": 1576800000, "name": "c\u00e4r", "value": ["undo", "{\"label\":\"left\"}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\"}"}]}', '01a2e172fce328349c9c1dd28931a118', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/attempt-3-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14865:439a1899", "error": null}', '01a2e172fcecee4ce71718689d6859f9', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/710b538a3188468388fe7bc0c80addbc.value', '{"v": 2, "name": "items #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 1}', '01a2e172fd4d7b82bfed0867b876c31d', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/6532652f21889c22e2c5d84cd53e5fae.value', '{"v": 2, "name": "items #3", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 2}', '01a2e172fd82681bfe9aca80c7919f1e', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('code/6df24c372c044a0fd8d05774ee70449d/3fd6cbde888e9629/01a2e172fb54a730055061ee641fe90c', 'null', '01a2e173125b35685f1fef88b631ce1a', 1700006460, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "3"]], "signals": ["3"], "children": {}, "version": "3fd6cbde888e9629"}', '01a2e17312f9b6d0aa488125ae1ff012', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/topic-5f3c4f8580d392e422e7c2f6802674ac', '[3, 3]', '01a2e172fdf7fe7ae9ed8e41b8c282d1', 1700092800, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/d4735e3a265e16eee03f59718b9b5d03.waited', '{"v": 2, "name": "2", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "had_value": true, "fits": true}', '01a2e173125b73ae3b6008ebe12b18ac', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "3"]], "signals": ["3"], "children": {}, "version": "3fd6cbde888e9629"}', '01a2e173125b0bddf3786abff4b24e6c', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/6df24c372c044a0fd8d05774ee70449d/3fd6cbde888e9629/01a2e172fb9dcc13c39b893a6dff139c', 'null', '01a2e17312f9170543eba41a1b658570', 1700006460, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/d4735e3a265e16eee03f59718b9b5d03.waited', '{"v": 2, "name": "2", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "had_value": true, "fits": true}', '01a2e17312f8d2baff229b29026d94bd', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/on-cancel-b079a43bd2057ab21b708e5336d10aca', '{"count": 0, "value": null}', '01a2e17312f9903b23936a2669129b9c', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/due/00000000001700006405/inbox/01a2e172fd3bd8552cfac9b6732ffb68/', '1700006400', '01a2e172fdd726820026a8eb94db8f7e', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe2ce2683f8f4a24cecd76f3/on-cancel', '{"count": 1, "turn": 0, "ttl": 1576800000, "name": null, "value": ["undo", "{\"label\":\"expiring\"}", {"priority": 0, "delay": null, "run_at": null, "expires": 600, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\"}"}]}', '01a2e172fe4869689a6091260124b302', 3276806400, '01a2e172fe2ce2683f8f4a24cecd76f3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/1bec3792fd8be7780c1e800a2c4a3764.value', '{"v": 2, "name": "race/count/step 2", "kind": "step", "n": 4, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fe877fe008f5a66376669a9f', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-2', '["01a2e172fe877fe008f5a66376669a9f", "step/01a2e172fe084546d04a4ba42c4c1d4f/1bec3792fd8be7780c1e800a2c4a3764.", "race/count", "race/count/step 2", [1700006400, 1700006400, 1799078739.5912101]]', '01a2e172fe8769d6f00bf6a18f28e37e', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/62b8085dca75192d3de5e38d3a5b50d5.begun', '{"v": 2, "name": "race/count/step 4", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "62b8085dca75192d3de5e38d3a5b50d5"}', '01a2e172fe980ea48614a3c1aa76d2b3', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/62b8085dca75192d3de5e38d3a5b50d5.value', '{"v": 2, "name": "race/count/step 4", "kind": "step", "n": 6, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172feab2aec918b729008189de2', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-4', '["01a2e172feab2aec918b729008189de2", "step/01a2e172fe084546d04a4ba42c4c1d4f/62b8085dca75192d3de5e38d3a5b50d5.", "race/count", "race/count/step 4", [1700006400, 1700006400, 1799078739.6274908]]', '01a2e172feab9fb72587cd81c32778c5', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/c60ad1521e527da6bb7bcb317ce62e2b.begun', '{"v": 2, "name": "race/count/step 6", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "c60ad1521e527da6bb7bcb317ce62e2b"}', '01a2e172feb8b084eabfaaeb351e5633', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/423c93948d75c47c21a1400a4bb622e0.begun', '{"v": 2, "name": "race/count/step 7", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "423c93948d75c47c21a1400a4bb622e0"}', '01a2e172fec98cf953ec91ffaf55da90', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9e589980c6ea6eae052213e3ad18455e.begun', '{"v": 2, "name": "race/count/step 8", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "9e589980c6ea6eae052213e3ad18455e"}', '01a2e172fed3ca3179b0e9fc0bc621f5', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/e46e548ccaa1b78153693f8734fe669c.begun', '{"v": 2, "name": "race/count/step 9", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "e46e548ccaa1b78153693f8734fe669c"}', '01a2e172fee1310edfcabc1320393285', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/4a9684478e3bda52ba4d8c6da9563013.begun', '{"v": 2, "name": "race/count/step 10", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "4a9684478e3bda52ba4d8c6da9563013"}', '01a2e172feee726a8ffcb38f39274a09', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/6770ed576a9b754f12f430682932ef9f.begun', '{"v": 2, "name": "race/count/step 11", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "6770ed576a9b754f12f430682932ef9f"}', '01a2e172ff006a41ec2c258cce6f2564', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/5b2bdc50a7cf6d2306dff5e6830f6e8f.begun', '{"v": 2, "name": "race/count/step 12", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "5b2bdc50a7cf6d2306dff5e6830f6e8f"}', '01a2e172ff0bea9cb4e5f534161756ef', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/1b33222fb59700d4430d9e94dd7723aa.begun', '{"v": 2, "name": "race/count/step 13", "kind": "step", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "1b33222fb59700d4430d9e94dd7723aa"}', '01a2e172ff1dfab44814cc5162d2c00b', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/e99f2c646da1562bab5fc949b700930a.begun', '{"v": 2, "name": "race/count/step 14", "kind": "step", "n": 16, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "e99f2c646da1562bab5fc949b700930a"}', '01a2e172ff3166f24d51793f22063b10', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/c8e43bf3df3126eace0798f552df9829.value', '{"v": 2, "name": "items #1", "kind": "receive", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 0}', '01a2e172fdd2f9e24b09dcc7d990c3c0', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/710b538a3188468388fe7bc0c80addbc.value', '{"v": 2, "name": "items #2", "kind": "receive", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 1}', '01a2e172fe008a0f1414c35a51a826af', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/6532652f21889c22e2c5d84cd53e5fae.value', '{"v": 2, "name": "items #3", "kind": "receive", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "value": 2}', '01a2e172fe391a9833fa3965014728d0', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/129ce50dd90bf244858763d3f10932a9.items', '{"v": 2, "name": "race", "kind": "race", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "version": "c72f90b2d7e340c7", "count": 2, "types": ["list", null, null], "value": ["look","count"]}', '01a2e172fe4e519713b549a562646da4', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:14865:439a1899", "error": null}', '01a2e172fe51291770324937e2478efe', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/23b8073b09a275a170ce7656b7a13751.begun', '{"v": 2, "name": "race/count/step 1", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "23b8073b09a275a170ce7656b7a13751"}', '01a2e172fe537e20a27756184ede84da', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/23b8073b09a275a170ce7656b7a13751.value', '{"v": 2, "name": "race/count/step 1", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fe6af2221a6a71fe3fb54092', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-1', '["01a2e172fe6af2221a6a71fe3fb54092", "step/01a2e172fe084546d04a4ba42c4c1d4f/23b8073b09a275a170ce7656b7a13751.", "race/count", "race/count/step 1", [1700006400, 1700006400, 1799078739.5628307]]', '01a2e172fe6a85a0e37fd136408c9787', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9f59f5aaf5a977bda900777c2d6a85e5.begun', '{"v": 2, "name": "race/count/step 3", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "9f59f5aaf5a977bda900777c2d6a85e5"}', '01a2e172fe8a82b617ecc1ba5339200c', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9f59f5aaf5a977bda900777c2d6a85e5.value', '{"v": 2, "name": "race/count/step 3", "kind": "step", "n": 5, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fe93287b31c3dca7b842689b', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-3', '["01a2e172fe93287b31c3dca7b842689b", "step/01a2e172fe084546d04a4ba42c4c1d4f/9f59f5aaf5a977bda900777c2d6a85e5.", "race/count", "race/count/step 3", [1700006400, 1700006400, 1799078739.603414]]', '01a2e172fe93f819ddb97e45f3671e33', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/0b8a3411c6f08efa57458181cddf878b.begun', '{"v": 2, "name": "race/count/step 5", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "0b8a3411c6f08efa57458181cddf878b"}', '01a2e172fead47dc9d1854450aecfc6f', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/0b8a3411c6f08efa57458181cddf878b.value', '{"v": 2, "name": "race/count/step 5", "kind": "step", "n": 7, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172feb6ee943e0615a91ecc0148', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-5', '["01a2e172feb6ee943e0615a91ecc0148", "step/01a2e172fe084546d04a4ba42c4c1d4f/0b8a3411c6f08efa57458181cddf878b.", "race/count", "race/count/step 5", [1700006400, 1700006400, 1799078739.6380444]]', '01a2e172feb61cd4bd60b948a36f9daf', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/d4735e3a265e16eee03f59718b9b5d03.signal', '{"name": "2", "kind": "wait_for", "at": 1700006400, "wall": 1799078744.5630972, "dead": false, "value": null}', '01a2e17311e64ef39d46b09a84986874', 1700006460, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('code/81824c90f8a5276bc87ecd88f9a59032/f06c35a2f1751425/01a2e172fd3bd8552cfac9b6732ffb68', 'null', '01a2e173130646a9e4070df91eb89f79', 1700006460, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/d4735e3a265e16eee03f59718b9b5d03.waited', '{"v": 2, "name": "2", "kind": "wait_for", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "had_value": true, "fits": true}', '01a2e17312ea471f40b30bdd48e115f3', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "3"]], "signals": ["3"], "children": {}, "version": "f06c35a2f1751425"}', '01a2e173130687be89c49e991622e8f2', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/c60ad1521e527da6bb7bcb317ce62e2b.value', '{"v": 2, "name": "race/count/step 6", "kind": "step", "n": 8, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fec20a4188e25c73fe1df0ec', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-6', '["01a2e172fec20a4188e25c73fe1df0ec", "step/01a2e172fe084546d04a4ba42c4c1d4f/c60ad1521e527da6bb7bcb317ce62e2b.", "race/count", "race/count/step 6", [1700006400, 1700006400, 1799078739.650619]]', '01a2e172fec25166b8a416c08107659e', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/423c93948d75c47c21a1400a4bb622e0.value', '{"v": 2, "name": "race/count/step 7", "kind": "step", "n": 9, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fecfa89c975c9a165b1fbb92', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-7', '["01a2e172fecfa89c975c9a165b1fbb92", "step/01a2e172fe084546d04a4ba42c4c1d4f/423c93948d75c47c21a1400a4bb622e0.", "race/count", "race/count/step 7", [1700006400, 1700006400, 1799078739.6633582]]', '01a2e172fecf0b984c3f105ecfd7b516', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9e589980c6ea6eae052213e3ad18455e.value', '{"v": 2, "name": "race/count/step 8", "kind": "step", "n": 10, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fedf6f2ef2bd8cffbca92293', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-8', '["01a2e172fedf6f2ef2bd8cffbca92293", "step/01a2e172fe084546d04a4ba42c4c1d4f/9e589980c6ea6eae052213e3ad18455e.", "race/count", "race/count/step 8", [1700006400, 1700006400, 1799078739.679064]]', '01a2e172fedff95a9c6d528824efc329', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/e46e548ccaa1b78153693f8734fe669c.value', '{"v": 2, "name": "race/count/step 9", "kind": "step", "n": 11, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172feebbe8c62b18d0ca9e1b4e1', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-9', '["01a2e172feebbe8c62b18d0ca9e1b4e1", "step/01a2e172fe084546d04a4ba42c4c1d4f/e46e548ccaa1b78153693f8734fe669c.", "race/count", "race/count/step 9", [1700006400, 1700006400, 1799078739.691653]]', '01a2e172feeb42a29762882bfc37c80a', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/4a9684478e3bda52ba4d8c6da9563013.value', '{"v": 2, "name": "race/count/step 10", "kind": "step", "n": 12, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172fefc1f71948c318b5cec888a', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-10', '["01a2e172fefc1f71948c318b5cec888a", "step/01a2e172fe084546d04a4ba42c4c1d4f/4a9684478e3bda52ba4d8c6da9563013.", "race/count", "race/count/step 10", [1700006400, 1700006400, 1799078739.7085125]]', '01a2e172fefcf64c9fc766874db5cdc8', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/6770ed576a9b754f12f430682932ef9f.value', '{"v": 2, "name": "race/count/step 11", "kind": "step", "n": 13, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff059d34b562152c305beb03', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-11', '["01a2e172ff059d34b562152c305beb03", "step/01a2e172fe084546d04a4ba42c4c1d4f/6770ed576a9b754f12f430682932ef9f.", "race/count", "race/count/step 11", [1700006400, 1700006400, 1799078739.717551]]', '01a2e172ff05c403b1913fe2c05b78a1', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/5b2bdc50a7cf6d2306dff5e6830f6e8f.value', '{"v": 2, "name": "race/count/step 12", "kind": "step", "n": 14, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff1b1279ce78cea6b6188c99', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-12', '["01a2e172ff1b1279ce78cea6b6188c99", "step/01a2e172fe084546d04a4ba42c4c1d4f/5b2bdc50a7cf6d2306dff5e6830f6e8f.", "race/count", "race/count/step 12", [1700006400, 1700006400, 1799078739.7390246]]', '01a2e172ff1ba232492c91114807346d', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/1b33222fb59700d4430d9e94dd7723aa.value', '{"v": 2, "name": "race/count/step 13", "kind": "step", "n": 15, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff2c9aaebba4100442503232', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-13', '["01a2e172ff2c9aaebba4100442503232", "step/01a2e172fe084546d04a4ba42c4c1d4f/1b33222fb59700d4430d9e94dd7723aa.", "race/count", "race/count/step 13", [1700006400, 1700006400, 1799078739.7565527]]', '01a2e172ff2ce00a34552fc643b4097e', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/e99f2c646da1562bab5fc949b700930a.value', '{"v": 2, "name": "race/count/step 14", "kind": "step", "n": 16, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff42607aa5041f64cd4af259', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-14', '["01a2e172ff42607aa5041f64cd4af259", "step/01a2e172fe084546d04a4ba42c4c1d4f/e99f2c646da1562bab5fc949b700930a.", "race/count", "race/count/step 14", [1700006400, 1700006400, 1799078739.7785027]]', '01a2e172ff42e9199d7a291857194aa1', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/47a43317d2e0643f61b432335f36838a.value', '{"v": 2, "name": "race/count/step 15", "kind": "step", "n": 17, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff50201f38a6caf07f507815', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-15', '["01a2e172ff50201f38a6caf07f507815", "step/01a2e172fe084546d04a4ba42c4c1d4f/47a43317d2e0643f61b432335f36838a.", "race/count", "race/count/step 15", [1700006400, 1700006400, 1799078739.7921853]]', '01a2e172ff505bb50c2f9a500b1c636a', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/f94087baabb8c533c947a18fe9ec04a2.value', '{"v": 2, "name": "race/count/step 16", "kind": "step", "n": 18, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff59bf69c2484e254eebb98c', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-16', '["01a2e172ff59bf69c2484e254eebb98c", "step/01a2e172fe084546d04a4ba42c4c1d4f/f94087baabb8c533c947a18fe9ec04a2.", "race/count", "race/count/step 16", [1700006400, 1700006400, 1799078739.8012352]]', '01a2e172ff59844e8e3c336f5053d6ca', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/c0e198664bccff7b61e183ce796cfa18.value', '{"v": 2, "name": "race/count/step 17", "kind": "step", "n": 19, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff6565dfab7f6f98f9007d7b', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-17', '["01a2e172ff6565dfab7f6f98f9007d7b", "step/01a2e172fe084546d04a4ba42c4c1d4f/c0e198664bccff7b61e183ce796cfa18.", "race/count", "race/count/step 17", [1700006400, 1700006400, 1799078739.813181]]', '01a2e172ff65272aec4878836c0f2cb3', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/07e683b354e9bbbb0b4f81f12f841866.value', '{"v": 2, "name": "race/count/step 18", "kind": "step", "n": 20, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff78a30755538e46cf06a5ee', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-18', '["01a2e172ff78a30755538e46cf06a5ee", "step/01a2e172fe084546d04a4ba42c4c1d4f/07e683b354e9bbbb0b4f81f12f841866.", "race/count", "race/count/step 18", [1700006400, 1700006400, 1799078739.8323743]]', '01a2e172ff7807cddc833092b57db691', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9c9272bc22fb814b7fa0452872219fbc.value', '{"v": 2, "name": "race/count/step 19", "kind": "step", "n": 21, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff8419949bcea2e23a76250a', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-19', '["01a2e172ff8419949bcea2e23a76250a", "step/01a2e172fe084546d04a4ba42c4c1d4f/9c9272bc22fb814b7fa0452872219fbc.", "race/count", "race/count/step 19", [1700006400, 1700006400, 1799078739.8445382]]', '01a2e172ff8475790e45340e9afc4d63', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/7db0d1671ffa647ce27b96471df88ff5.value', '{"v": 2, "name": "race/count/step 20", "kind": "step", "n": 22, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "value": 0}', '01a2e172ff90f78c4d68e8504650c14f', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/turn-20', '["01a2e172ff90f78c4d68e8504650c14f", "step/01a2e172fe084546d04a4ba42c4c1d4f/7db0d1671ffa647ce27b96471df88ff5.", "race/count", "race/count/step 20", [1700006400, 1700006400, 1799078739.8564386]]', '01a2e172ff90e93b2b6e1d7f7e50fbfd', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/47a43317d2e0643f61b432335f36838a.begun', '{"v": 2, "name": "race/count/step 15", "kind": "step", "n": 17, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "47a43317d2e0643f61b432335f36838a"}', '01a2e172ff44311bccb8373dd4a85760', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/f94087baabb8c533c947a18fe9ec04a2.begun', '{"v": 2, "name": "race/count/step 16", "kind": "step", "n": 18, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "f94087baabb8c533c947a18fe9ec04a2"}', '01a2e172ff5157903571d2f896cdb8ac', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/c0e198664bccff7b61e183ce796cfa18.begun', '{"v": 2, "name": "race/count/step 17", "kind": "step", "n": 19, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "c0e198664bccff7b61e183ce796cfa18"}', '01a2e172ff5aad9d66818c85d292b71d', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/07e683b354e9bbbb0b4f81f12f841866.begun', '{"v": 2, "name": "race/count/step 18", "kind": "step", "n": 20, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "07e683b354e9bbbb0b4f81f12f841866"}', '01a2e172ff68a234a626fc5011f5796e', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/9c9272bc22fb814b7fa0452872219fbc.begun', '{"v": 2, "name": "race/count/step 19", "kind": "step", "n": 21, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "9c9272bc22fb814b7fa0452872219fbc"}', '01a2e172ff79359c1dce18bb76a8b337', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fe084546d04a4ba42c4c1d4f/7db0d1671ffa647ce27b96471df88ff5.begun', '{"v": 2, "name": "race/count/step 20", "kind": "step", "n": 22, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "branch": "race/count", "call": "8598831d06ec9e29", "attempt": "7db0d1671ffa647ce27b96471df88ff5"}', '01a2e172ff897c890907a5d8bbe7ee97', 3276806400, '01a2e172fe084546d04a4ba42c4c1d4f');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2e173037de1e290e7ed5bdd9aa129', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2e1730394019fc4971e88c33b63d8', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2e1730ca59d0b795d574da975c967', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/d4735e3a265e16eee03f59718b9b5d03.signal', '{"name": "2", "kind": "wait_for", "at": 1700006400, "wall": 1799078744.5245702, "dead": false, "value": null}', '01a2e17311bafddaea9d8bb8a11c2091', 1700006460, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/d4735e3a265e16eee03f59718b9b5d03.signal', '{"name": "2", "kind": "wait_for", "at": 1700006400, "wall": 1799078744.5468707, "dead": false, "value": null}', '01a2e17311d61f5089fef2c41bd9135b', 1700006460, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2e172fb5870465bae4724623dbf8e', '{"reserve": [0, 0, 0, 6, 0, 0, null], "collect": [0, 0, 0, 4, 0, 0, null], "count": [0, 0, 0, 1, 0, 0, null], "occupy": [0, 0, 0, 1, 0, 0, null]}', '01a2e173133a7b05c7673a5f9ec5a882', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2e172fb5870465bae4724623dbf8e', '{"host": "host", "pid": 14865, "queues": [["alert", "host:14865:439a1899", 50, 0, false], ["blocking flow", "host:14865:439a1899", 50, 0, false], ["collect", "host:14865:439a1899", 50, 0, false], ["count", "host:14865:439a1899", 50, 1, false], ["flow", "host:14865:439a1899", 50, 0, false], ["fragile", "host:14865:439a1899", 50, 0, false], ["letter@mail", "host:14865:439a1899", 1, 0, false], ["occupy", "host:14865:439a1899", 50, 0, false], ["parcel@mail", "host:14865:439a1899", 1, 0, false], ["plain", "host:14865:439a1899", 50, 0, false], ["reserve", "host:14865:439a1899", 50, 0, false], ["tick", "host:14865:439a1899", 50, 0, false], ["undo", "host:14865:439a1899", 50, 0, false]], "tasks": [], "loops": [{"id": "host:14865:439a1899", "stopping": false, "retiring": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "undo": null, "reserve": null, "collect": null, "count": null, "occupy": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["3fd6cbde888e9629", "4db2c08c9c804175", "67204c62518c698c", "b6d9f70681a67a78", "c2c7d4f7fa3c2814", "c72f90b2d7e340c7", "d0e8d261d5d5bc79", "e19643ee9ec061c0", "e2bd2b64f8408c95", "f06c35a2f1751425", "process-01a2e172fb4b89431ce0e8107c3f0ee8"], "jobs": [["count", 6, 1, 1700006400]], "progress": {}, "unsaved": [], "stacks": {}, "started_at": 1700006400, "seen_at": 1700006400, "succeeded": 0, "failed": 0, "last_failure": null}', '01a2e173133ad57cf4b9359aefd40f12', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/d4735e3a265e16eee03f59718b9b5d03.signal', '{"name": "2", "kind": "wait_for", "at": 1700006400, "wall": 1799078744.5793035, "dead": false, "value": null}', '01a2e17311f7f7360e60239055c5a705', 1700006460, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/d4735e3a265e16eee03f59718b9b5d03.signal', '{"name": "2", "kind": "wait_for", "at": 1700006400, "wall": 1799078744.6032197, "dead": false, "value": null}', '01a2e173120a44b89ed52d0263864671', 1700006460, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/4e07408562bedb8b60ce05c1decfe3ad.waited', '{"v": 2, "name": "3", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:14865:439a1899"}', '01a2e173125bd9bb1c695adf8409f888', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb54a730055061ee641fe90c/left-clean-ups', '{"clean-up c\u00e4r": "a cancel would also run the clean-up ''undo'' that an earlier run has stored under a name that this code has not set; call on_cancel(None, name=''c\u00e4r'') just before the clean-up that replaces it, or if none does, where it stops applying"}', '01a2e173125e3ca84cef9949959a346f', 3276806400, '01a2e172fb54a730055061ee641fe90c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/623210167553939c87ed8c5f2bfe0b3e.value', '{"v": 2, "name": "bill", "kind": "step", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:14865:439a1899", "call": "8598831d06ec9e29", "value": 0}', '01a2e17312ed4633eee49b7da1d6e494', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('busy/01a2e172fe2ce2683f8f4a24cecd76f3/thread-01a2e173128886c567e869102ea419d2', '{"queue": "occupy", "id": 7, "worker": "host:14865:439a1899"}', 'thread-01a2e173128886c567e869102ea419d2', 1700013600, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2e172fe2ce2683f8f4a24cecd76f3/outcome', '{"task":"occupy","state":"cancelled","attempts":1,"run":[1700006400, 1700006400, "host:14865:439a1899"],"result":null}', '01a2e172fe2ce2683f8f4a24cecd76f3', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb7688de10a7a5117638be82/4e07408562bedb8b60ce05c1decfe3ad.waited', '{"v": 2, "name": "3", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:14865:439a1899"}', '01a2e17312ee73ae8c8d476d43e74993', 3276806400, '01a2e172fb7688de10a7a5117638be82');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/4e07408562bedb8b60ce05c1decfe3ad.waited', '{"v": 2, "name": "3", "kind": "wait_for", "n": 2, "from": 1700006400, "to": null, "worker": "host:14865:439a1899"}', '01a2e17312f80b1edd7a86c5b16cd369', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fb9dcc13c39b893a6dff139c/on-cancel-970b1897af0abab6127d77e3306c1a71', '{"count": 1, "turn": 0, "ttl": 1576800000, "name": "van", "value": ["undo", "{\"label\":\"renamed\"}", {"priority": 0, "delay": null, "run_at": null, "expires": null, "max_attempts": 3, "visibility_timeout_s": 7200, "backoff_base_s": 5, "dead_letter_retention_s": null, "headers": "{\"alkstore-ref\":\"00000000000000000000000000000000\"}"}]}', '01a2e17312f984394f321dcc781af4c5', 3276806400, '01a2e172fb9dcc13c39b893a6dff139c');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/4e07408562bedb8b60ce05c1decfe3ad.waited', '{"v": 2, "name": "3", "kind": "wait_for", "n": 3, "from": 1700006400, "to": null, "worker": "host:14865:439a1899"}', '01a2e17312f56a2c3b12d18e570f1222', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/changes', '{"items #2": "it is saved, but the job went on to ''3'' without it", "items #3": "it is saved, but the job went on to ''3'' without it"}', '01a2e17312f44f573f2d175631fe5d9f', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fbb6e436c7b8e854ecbd2986/dropped', '{"names": ["items #3", "items #2"], "acted": false}', '01a2e17312f67246d4de2d5342bed0b9', 3276806400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/4e07408562bedb8b60ce05c1decfe3ad.waited', '{"v": 2, "name": "3", "kind": "wait_for", "n": 4, "from": 1700006400, "to": null, "worker": "host:14865:439a1899"}', '01a2e1731304d2b4a69e46be21a367d9', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/changes', '{"items #2": "it is saved, but the job went on to ''bill'' without it", "items #3": "it is saved, but the job went on to ''bill'' without it"}', '01a2e17312ea065f69ee933cf2adc38d', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2e172fd3bd8552cfac9b6732ffb68/dropped', '{"names": ["items #3", "items #2"], "acted": true}', '01a2e1731307f2d9d1aff70860cfe660', 3276806400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e172fbb6e436c7b8e854ecbd2986/5f3c4f8580d392e422e7c2f6802674ac/0000000000000000002-01a2e172fd4d7b82bfed0867b876c31d', '{"state": "dropped", "topic": "items", "at": 1700006400, "value": 1}', '01a2e172fd4d7b82bfed0867b876c31d', 1702598400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e172fbb6e436c7b8e854ecbd2986/5f3c4f8580d392e422e7c2f6802674ac/0000000000000000003-01a2e172fd82681bfe9aca80c7919f1e', '{"state": "dropped", "topic": "items", "at": 1700006400, "value": 2}', '01a2e172fd82681bfe9aca80c7919f1e', 1702598400, '01a2e172fbb6e436c7b8e854ecbd2986');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e172fd3bd8552cfac9b6732ffb68/5f3c4f8580d392e422e7c2f6802674ac/0000000000000000002-01a2e172fe008a0f1414c35a51a826af', '{"state": "dropped", "topic": "items", "at": 1700006400, "value": 1}', '01a2e172fe008a0f1414c35a51a826af', 1702598400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('unread/01a2e172fd3bd8552cfac9b6732ffb68/5f3c4f8580d392e422e7c2f6802674ac/0000000000000000003-01a2e172fe391a9833fa3965014728d0', '{"state": "dropped", "topic": "items", "at": 1700006400, "value": 2}', '01a2e172fe391a9833fa3965014728d0', 1702598400, '01a2e172fd3bd8552cfac9b6732ffb68');
INSERT INTO alkstore.__alkstore_records VALUES ('clean-up/01a2e17312a0ad4a8ab764307ee7b64d', 'null', '01a2e17312a0ad4a8ab764307ee7b64d', 1700006401, '01a2e17312a0ad4a8ab764307ee7b64d');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, false);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 9, true);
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

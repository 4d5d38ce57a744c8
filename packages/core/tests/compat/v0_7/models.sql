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
INSERT INTO alkstore.__alkstore_dead_jobs VALUES (2, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d2c226661696c73223a747275657d', '{"alkstore-ref":"01a2cfc07ad307b2887e9e546ac484d6","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'dead', 0, 1700006400, 1700006400, NULL, 1, 3, 7200, 5, NULL, 'host:22094:d2cf83b2', 1700006400, 1700013600, 'déclined', 1700006400, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_events VALUES (1, 'changes', NULL, '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 1700006400);
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07ac0e5452cf946793437ffdb', 1, 'apply', NULL, 'succeeded', '{"change":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["apply",3,7200,5,null],"headers": {"alkstore-unset": "{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07affdcebcf3703eb3361e718', 3, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null]}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07c17cf98b83e6a558f000000', 10, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2cfc07bdd5a57bd88564bb6b57d37"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07bee564d9ce3997510000000', 14, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2cfc07bac10b2da95d9525ab210fe"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07cbd39f544bd4914d7000000', 19, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2cfc07c86f8cdd4b1e0516342842d"}}');
INSERT INTO alkstore.__alkstore_finished_jobs VALUES ('01a2cfc07cb3e46710144ca497000000', 20, 'produce', NULL, 'succeeded', '{}', '{}', 0, 1, 'host:22094:d2cf83b2', NULL, 1700006400, 1700006400, 1700006400, 3276806400, '{"options":["produce",3,7200,5,null],"headers": {"alkstore-parent": "01a2cfc07c88ffbd68698a4338f3bbc2"}}');
INSERT INTO alkstore.__alkstore_jobs VALUES (4, 'task', '\x7b22736f75726365223a2273746570227d', '{"alkstore-ref":"01a2cfc07b11070359aa77fa156c92ac"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3883, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (7, 'task', '\x7b22736f75726365223a22676174686572227d', '{"alkstore-ref":"01a2cfc07bdd5a57bd88564bb6b57d37"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3894, 'children', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (5, 'task', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2cfc07b2fcc137456a3f45b999024"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3918, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (6, 'task', '\x7b22736f75726365223a2263616c6c227d', '{"alkstore-ref":"01a2cfc07bac10b2da95d9525ab210fe"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3936, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (11, 'flow', '\x7b226c6162656c223a22222c22706c616e223a22736c656570227d', '{"alkstore-ref":"01a2cfc07c17cf98b83e6a558f000001","alkstore-parent":"01a2cfc07bdd5a57bd88564bb6b57d37"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3901, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (8, 'task', '\x7b22736f75726365223a226d6170227d', '{"alkstore-ref":"01a2cfc07c0530feb29ed3edfef8e2c0"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3896, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (9, 'task', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2cfc07c3964b9a604234577687e1a"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3902, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (12, 'workflow', '\x7b22736f75726365223a2273746570227d', '{"alkstore-ref":"01a2cfc07c487a9e9166c776fb81dc07"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3903, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (13, 'workflow', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2cfc07c523b4564c108a3fd2da03f"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3907, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (18, 'workflow', '\x7b22736f75726365223a227369676e616c227d', '{"alkstore-ref":"01a2cfc07c9a586b4ad584adae0cfdd1"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3913, 'signal', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (17, 'workflow', '\x7b22736f75726365223a226d6170227d', '{"alkstore-ref":"01a2cfc07c8be83e268c88576d3284a3"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3910, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (16, 'workflow', '\x7b22736f75726365223a22676174686572227d', '{"alkstore-ref":"01a2cfc07c88ffbd68698a4338f3bbc2"}', 'delayed', 0, 4853606400, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3909, 'children', 1700006400, 4853606400, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (15, 'workflow', '\x7b22736f75726365223a2263616c6c227d', '{"alkstore-ref":"01a2cfc07c86f8cdd4b1e0516342842d"}', 'delayed', 0, 1700006460, 1700006400, NULL, 0, 3, 7200, 5, 2592000, NULL, NULL, NULL, NULL, 3951, 'sleep', 1700006400, 1700006460, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (21, 'flow', '\x7b226c6162656c223a22222c22706c616e223a22736c656570227d', '{"alkstore-ref":"01a2cfc07cb3e46710144ca497000001","alkstore-parent":"01a2cfc07c88ffbd68698a4338f3bbc2"}', 'delayed', 0, 1700013600, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3924, 'sleep', 1700006400, 1700013600, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (22, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d', '{"alkstore-ref":"01a2cfc09107d0586443c41bec28560e","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3963, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (23, 'apply', '\x7b226368616e6765223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d', '{"alkstore-ref":"01a2cfc0910bf9db59d905e4059731b1","alkstore-unset":"{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3964, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (24, 'batch', '\x7b226261746368223a7b226c6973746564223a5b7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d2c7b226973416374697665223a747275657d2c7b226973416374697665223a747275657d2c7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d5d2c226d6170706564223a7b22612f622e63223a7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d7d7d7d', '{"alkstore-ref":"01a2cfc091102e5053bf0c8c914becd6","alkstore-unset":"{\"batch\":{\"listed\":[[1,{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}],[1,{\"*\":[\"name\",\"is_active\",\"address\",\"note\"]}],[1,{\"*\":[\"name\",\"address\",\"note\"]}],[1,{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}]],\"mapped\":{\"a/b.c\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}}}","alkstore-keep":"1576800000"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 7200, 5, NULL, NULL, NULL, NULL, NULL, 3965, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (25, 'changes', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 3, 300, 5, NULL, NULL, NULL, NULL, NULL, 3966, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_jobs VALUES (26, '__alkstore_outbox:hooks', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 'ready', 0, 1700006400, 1700006400, NULL, 0, 5, 60, 5, NULL, NULL, NULL, NULL, NULL, 3967, NULL, NULL, NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/alert', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["dead"], "var_keyword": null}', '01a2cfc07accbf0cd9ca7cbe288ce3a2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/apply', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change", "fails"], "var_keyword": null, "keep": 1576800000}', '01a2cfc07acceb653cecc19b37863ac1', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/batch', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["batch"], "var_keyword": null, "keep": 1576800000}', '01a2cfc07acc5292f9d2b8ab35cb5aa0', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/blocking%20flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc07acca66b80d506f804899416', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/flow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["children", "label", "plan"], "var_keyword": null}', '01a2cfc07acc3769b7d691f16041dd28', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/fragile', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 1, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc07acd4b6033d29c49568b0688', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/letter', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc07acd85ab50521b4c4f49c21b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/on_schedule', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["change"], "var_keyword": null, "keep": 1576800000}', '01a2cfc07acd4ef56b8be1c2d7c752a9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/parcel', '{"queue": "mail", "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc07acd0da2f100e3b2c09b89f7', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/plain', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label", "plan"], "var_keyword": null}', '01a2cfc07acdc7fb0132b92811e513e2', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/produce', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": [], "var_keyword": null, "keep": 1576800000}', '01a2cfc07acdd67abb93bd207882765d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/task', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["source"], "var_keyword": null}', '01a2cfc07acd41271c34e1efac79ed4b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/tick', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": null}, "parameters": ["label"], "var_keyword": null}', '01a2cfc07acddf1b98f22ec7710e824d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('options/workflow', '{"queue": null, "queues": ["bulk", "mail", "urgent"], "options": {"priority": 0, "max_attempts": 3, "visibility_timeout": 7200, "backoff": 5, "keep_dead": 2592000}, "parameters": ["source"], "var_keyword": null}', '01a2cfc07acdf9961e2af0294430173d', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('worker/01a2cfc07ac6fe5bb86fba4534f76878', '{"host": "host", "pid": 22094, "queues": [["alert", "host:22094:d2cf83b2", 50, 0, false], ["apply", "host:22094:d2cf83b2", 50, 0, false], ["batch", "host:22094:d2cf83b2", 50, 0, false], ["blocking flow", "host:22094:d2cf83b2", 50, 0, false], ["flow", "host:22094:d2cf83b2", 50, 0, false], ["fragile", "host:22094:d2cf83b2", 50, 0, false], ["letter@mail", "host:22094:d2cf83b2", 1, 0, false], ["on_schedule", "host:22094:d2cf83b2", 50, 0, false], ["parcel@mail", "host:22094:d2cf83b2", 1, 0, false], ["plain", "host:22094:d2cf83b2", 50, 0, false], ["produce", "host:22094:d2cf83b2", 50, 0, false], ["task", "host:22094:d2cf83b2", 50, 0, false], ["tick", "host:22094:d2cf83b2", 50, 0, false], ["workflow", "host:22094:d2cf83b2", 50, 0, false]], "tasks": [], "loops": [{"id": "host:22094:d2cf83b2", "stopping": false, "queues": [], "named": ["bulk", "mail", "urgent"], "slots": {}, "busy": null, "full": {}, "tasks": {"flow": null, "blocking flow": null, "plain": null, "letter": "mail", "parcel": "mail", "tick": null, "alert": null, "fragile": null, "apply": null, "batch": null, "produce": null, "on_schedule": null, "task": null, "workflow": null}, "app": null, "periodic": [], "chosen": null, "excluded": [], "limits": {}}], "versions": ["4db2c08c9c804175", "5331659425c0e98b", "67204c62518c698c", "8b1203a26cea61bd", "b2a3a3aa4f62a80d", "b6d9f70681a67a78", "cee7fc70ad77a8e2", "d0e8d261d5d5bc79", "deeb49fbbfa680ed", "e2bd2b64f8408c95", "process-01a2cfc07abaff9cbaef7442ea4f429b"], "jobs": [], "started_at": 1700006400, "seen_at": 1700006400}', '01a2cfc07b05620bf8e7183497959399', 1700006445, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/flow-audit', '["", false]', '01a2cfc07b2b66baafc5279d091019ea', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/alert', '{"task": "alert", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c0613a63a75d05d3e761b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/apply', '{"task": "apply", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c4ea1f228fe8283700f9b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/batch', '{"task": "batch", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c89110986e4a1e4e6a66c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/blocking%20flow', '{"task": "blocking flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2ccf969c32e8622be95a33', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/flow', '{"task": "flow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c2b33d24585a0fb0a3376', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/fragile', '{"task": "fragile", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c69456a68e6159ea4ccc9', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/letter', '{"task": "letter", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c2355e3cd034b2e36dd1c', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/on_schedule', '{"task": "on_schedule", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c8c077cda38dc11cd1477', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/parcel', '{"task": "parcel", "queue": "mail", "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c2ef79f17e8cdd28e181e', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/plain', '{"task": "plain", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2cb34a671ac94d4e37b613', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/produce', '{"task": "produce", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c6d35ca1b7f18564e641a', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/task', '{"task": "task", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2cf197a3b7c8b56ec00911', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/tick', '{"task": "tick", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c4c1c57aa428f54e6cf6b', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('task/workflow', '{"task": "workflow", "queue": null, "former": [], "queues": ["bulk", "mail", "urgent"], "day": 19676}', '01a2cfc07b2c7f802aa2ff014253fe88', 1700611200, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/dead/4816496cf04a9e586f1dbf1e60e9a416', '0', '01a2cfc07b40dd5936fa44519f189f84', 1700006405, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/clean/4816496cf04a9e586f1dbf1e60e9a416', '0', '01a2cfc07b41ef63fae15a392ec6bc29', 1700006460, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b11070359aa77fa156c92ac/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07bce2b0b42c5b405f4cbe9cf', 3276806400, '01a2cfc07b11070359aa77fa156c92ac');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bac10b2da95d9525ab210fe/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "base": "01a2cfc07bee564d9ce3997510", "count": 1, "tasks": [["produce", 1]]}', '01a2cfc07bef535698fb9784eb4a3b8a', 3276806400, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/0ebb429fa86d481c2630fac53db1c91c', '1700002860', '01a2cfc07c1248144013995ad908b1d4', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/1198780b3af7203cac87d6f443ab13bc', '1700002860', '01a2cfc07c1262e5b63cad55ea085a3c', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/3b21278178ed3463f3bde3a35f088caf', '1700002860', '01a2cfc07c12575c39d2dd4d14651c6e', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/4bb24efc9641afc5ded1ca77eabb6e2f', '1700002860', '01a2cfc07c128109b83b5b9c54912c47', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/55a4bc5be68ea5c30cbe4d07e3bf9511', '1700002860', '01a2cfc07c121e084ca45764ba4f2833', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/77f7793d27b72628cb0ac9aa45730a42', '1700002860', '01a2cfc07c124ae90a57883ca11aa320', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/97a5e41b45ddd2b2381046e77ccfa5c4', '1700002860', '01a2cfc07c12948147df314ab924fe67', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/9b4da7cd85fa37d58e2f7366ff8233a0', '1700002860', '01a2cfc07c12d8cdc557af8abce44548', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/a116c9ed46d6207734a43317d30fd88f', '1700002860', '01a2cfc07c12e7a4326a2f685823b353', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/bc31aef92e6cf5cafc2b5d7531fa75ff', '1700002860', '01a2cfc07c1258fa3523e79cfb9be134', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/da7f739f627198465eeab537a6f7a435', '1700002860', '01a2cfc07c1237581facd46d2da23f9f', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/df905058dd67a409fef81480e81e4736', '1700002860', '01a2cfc07c123e8d211529d444c2fadb', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/eb8771659e9fb622424b7568035b69e0', '1700002860', '01a2cfc07c12d95b945e7f3913a1f124', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/deaths/fbf8221c8da34979fcac1ffd704fe5ff', '1700002860', '01a2cfc07c12d9631976f28568fa22fd', 1702598400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bdd5a57bd88564bb6b57d37/ff7772053abf7d817d6eec229a09e14f.children', '{"v": 2, "name": "both", "kind": "gather", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "base": "01a2cfc07c17cf98b83e6a558f", "count": 2, "tasks": [["produce", 1], ["flow", 1]]}', '01a2cfc07c177e0fca9b5a9a884aa3a1', 3276806400, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b2fcc137456a3f45b999024/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798781828.1452284, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07c0f316b12cec503b6ba83d8', 1700006460, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2cfc07bdd5a57bd88564bb6b57d37/01a2cfc07c17cf98b83e6a558f', '2', '01a2cfc07c17cf98b83e6a558f', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c523b4564c108a3fd2da03f/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798781828.2461967, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07c8dd358e84f6565dc1deaf2', 1700006460, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "outline": "d8925cc3f187e36f 615f6d6892 d618f3cbc8 2e509dc937 b5a5fdc937", "version": "cee7fc70ad77a8e2", "count": 1, "types": ["list", "sample_models:Change"], "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": [[1, {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}]]}', '01a2cfc07cb7a8bdc649e6863800469d', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c487a9e9166c776fb81dc07/3e64cc41cf8e07b43936d7bc4eaf8bdb.value', '{"v": 2, "name": "step", "kind": "step", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "call": "82b5edbf8d5d1f27", "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07cbbf179bfaecc66fceb5d38', 3276806400, '01a2cfc07c487a9e9166c776fb81dc07');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/52de6288a9edd0d8024f9e4e1c505221.turn', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "branch": "map/0"}', '01a2cfc07cdb735c06521c7624b136cf', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/turn-1', '["01a2cfc07cdb735c06521c7624b136cf", "step/01a2cfc07c8be83e268c88576d3284a3/52de6288a9edd0d8024f9e4e1c505221.", "map/0", "map/0/sleep", [1700006400, 1700006400, 0]]', '01a2cfc07cdb171d852301ff101c90d3', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07c3964b9a604234577687e1a', 'null', '01a2cfc07cc358120708f2ecfc379fe8', 1700006460, '01a2cfc07c3964b9a604234577687e1a');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c487a9e9166c776fb81dc07', 'null', '01a2cfc07cd77e1d493aee598f615a4c', 1700006460, '01a2cfc07c487a9e9166c776fb81dc07');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c523b4564c108a3fd2da03f', 'null', '01a2cfc07cb27e72939eff2396c04345', 1700006460, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c3964b9a604234577687e1a/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2"}', '01a2cfc07cc3ec86ff8b325f20f8e92f', 3276806400, '01a2cfc07c3964b9a604234577687e1a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c3964b9a604234577687e1a/attempt-9-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07cc468f8af060f8058555966', 3276806400, '01a2cfc07c3964b9a604234577687e1a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c3964b9a604234577687e1a/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "change"]], "signals": ["change"], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07cc3d58cb7f5779beafcaf67', 3276806400, '01a2cfc07c3964b9a604234577687e1a');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c487a9e9166c776fb81dc07/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07cd75e8d8f190f9b6f9969fe', 3276806400, '01a2cfc07c487a9e9166c776fb81dc07');
INSERT INTO alkstore.__alkstore_records VALUES ('death/01a2cfc07ad307b2887e9e546ac484d6/2', 'null', '01a2cfc07b9f15968476565aa5bda7af', 1700010000, '01a2cfc07ad307b2887e9e546ac484d6');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07ac0e5452cf946793437ffdb/outcome', '{"task":"apply","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":[{"name":null,"address":{"street":"Ring"}}]}', '01a2cfc07ac0e5452cf946793437ffdb', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07ad307b2887e9e546ac484d6/error/1', '{"attempt": 1, "at": 1798781827.9995916, "error": "Fail: d\u00e9clined", "traceback": "Traceback (most recent call last):\n  File \"sample_models.py\", line 69, in _apply\n    raise Fail(\"d\u00e9clined\")\nalkstore_core.worker._exceptions.Fail: d\u00e9clined\n"}', '01a2cfc07b9fddb71b3f402d9fd6b7c2', 3276806400, '01a2cfc07ad307b2887e9e546ac484d6');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07affdcebcf3703eb3361e718/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07affdcebcf3703eb3361e718', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07ad307b2887e9e546ac484d6/attempt-2-1', '{"attempt": 1, "state": "dead", "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "error": "Fail: d\u00e9clined"}', '01a2cfc07b9f496c2a42379af47971a3', 3276806400, '01a2cfc07ad307b2887e9e546ac484d6');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07b11070359aa77fa156c92ac', 'null', '01a2cfc07c05dab3222de30564b25620', 1700006460, '01a2cfc07b11070359aa77fa156c92ac');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b11070359aa77fa156c92ac/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07c052a2334ebd0c17ffc87d0', 3276806400, '01a2cfc07b11070359aa77fa156c92ac');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b11070359aa77fa156c92ac/attempt-4-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07c051f745f37323a680e93f5', 3276806400, '01a2cfc07b11070359aa77fa156c92ac');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b11070359aa77fa156c92ac/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07c05cf1e9fe550162932ff90', 3276806400, '01a2cfc07b11070359aa77fa156c92ac');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b2fcc137456a3f45b999024/attempt-5-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07bedcaae82f236d0f93bc32e', 3276806400, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07bdd5a57bd88564bb6b57d37', 'null', '01a2cfc07c62b890191203af902441bc', 1700006460, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bac10b2da95d9525ab210fe/attempt-6-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07c992d31fb8fb9e1e69f13bb', 3276806400, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bdd5a57bd88564bb6b57d37/attempt-7-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07c623ca177c8fd6e17e47dd5', 3276806400, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bdd5a57bd88564bb6b57d37/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["gather", "both"]], "signals": [], "children": {"01a2cfc07c17cf98b83e6a558f": 2}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07c621938ca4d510add52f41e', 3276806400, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c88ffbd68698a4338f3bbc2/ff7772053abf7d817d6eec229a09e14f.children', '{"v": 2, "name": "both", "kind": "gather", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "call": "a096c6ddf82ef8ff", "base": "01a2cfc07cb3e46710144ca497", "count": 2, "tasks": [["produce", 1], ["flow", 1]]}', '01a2cfc07cb374fc00bfc22040cec88d', 3276806400, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07b2fcc137456a3f45b999024', 'null', '01a2cfc07ce8449d1558d78f10707f84', 1700006460, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b2fcc137456a3f45b999024/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "had_value": true, "fits": true}', '01a2cfc07ce7dc41c2e9c04e40eb883c', 3276806400, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b2fcc137456a3f45b999024/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07ce8a6b121849ebba2606804', 3276806400, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07bac10b2da95d9525ab210fe', 'null', '01a2cfc07d476c01c1af054dea56247a', 1700006460, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bac10b2da95d9525ab210fe/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07d479638936008553adafeb4', 3276806400, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('schedule/6368616e6765', '{"last": 1700006400, "ran": null, "task": "on_schedule", "when": 7200, "timezone": "UTC", "catch_up": 1, "options": {"headers": {"alkstore-unset": "{\"change\":{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}}"}}, "payload": "{\"change\":{\"name\":null,\"isActive\":true,\"address\":{\"city\":\"K\u00f6ln\",\"street\":\"Ring\"}}}", "next": 1700013600}', '01a2cfc07cd8acb1b1ef1f64ee5c28ed', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('due/00000000001700013600/01a2cfc07cd8acb1b1ef1f64ee5c28ed', '"schedule/6368616e6765"', '01a2cfc07cd898acb5cbaa38dda2fe26', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/schedules/clock/00000000001700006400/01a2cfc07d003442ebbf9e916e0e34ce', '1700006400', '01a2cfc07d0044b985da976c59b9f905', 1731628800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/60be9861750facbfad8758254a2f76c0.items', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "version": "cee7fc70ad77a8e2", "count": 1, "types": ["list", "sample_models:Change"], "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": [[1, {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}]]}', '01a2cfc07cbf138738f918bc347b3710', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2cfc07c17cf98b83e6a558f000000', '{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}', '1700006400.000@1798781828.299514', 1700006460, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2cfc07c17cf98b83e6a558f000000.unset', '{"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}', '1700006400.000@1798781828.299514', 1700006460, '01a2cfc07bdd5a57bd88564bb6b57d37');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07bee564d9ce3997510000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07bee564d9ce3997510000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07c17cf98b83e6a558f000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07c17cf98b83e6a558f000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c86f8cdd4b1e0516342842d/7edb360f06acaef2cc80dba16cf563f1.value', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "call": "7505b89a798f9eca", "base": "01a2cfc07cbd39f544bd4914d7", "at": [1700006400.0, 1798781828.443313], "tasks": [["produce", 1]], "failed": {}, "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": {"0": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}}', '01a2cfc07d7862d458134486b1d2f4e4', 3276806400, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c86f8cdd4b1e0516342842d/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07d7bc43e5893f3bbddacfbc6', 3276806400, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('chore/history/1700006400', '0', '01a2cfc082d9a1d877fe8ccb88acfe7e', 1700006520, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/depth', '{"": [0, 0, 0, 0, 0, 0, 0]}', '01a2cfc082e21e598527fc6a8c7dc0f1', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c86f8cdd4b1e0516342842d/7edb360f06acaef2cc80dba16cf563f1.children', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "call": "7505b89a798f9eca", "base": "01a2cfc07cbd39f544bd4914d7", "count": 1, "tasks": [["produce", 1]]}', '01a2cfc07cbdae64f90cc94dcb7fd0a7', 3276806400, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bac10b2da95d9525ab210fe/7edb360f06acaef2cc80dba16cf563f1.value', '{"v": 2, "name": "call", "kind": "call", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "base": "01a2cfc07bee564d9ce3997510", "at": [1700006400.0, 1798781828.300337], "tasks": [["produce", 1]], "failed": {}, "value": [{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}], "unset": {"0": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}}', '01a2cfc07d4212055719aea45969e45d', 3276806400, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2cfc07cb3e46710144ca497000000', '{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}', '1700006400.000@1798781828.444161', 1700006460, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('child/01a2cfc07cb3e46710144ca497000000.unset', '{"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}', '1700006400.000@1798781828.444161', 1700006460, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07cb3e46710144ca497000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07cb3e46710144ca497000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('job/01a2cfc07cbd39f544bd4914d7000000/outcome', '{"task":"produce","state":"succeeded","attempts":1,"run":[1700006400, 1700006400, "host:22094:d2cf83b2"],"result":{"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc07cbd39f544bd4914d7000000', 3276806400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/3b21278178ed3463f3bde3a35f088caf/d0e8d261d5d5bc79/01a2cfc07cb3e46710144ca497000001', 'null', '01a2cfc07d605aa72dbc42d7c0a1676f', 1700006460, '01a2cfc07cb3e46710144ca497000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07cb3e46710144ca497000001/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700013600, "since": 1700006400}', '01a2cfc07d6009a0120877f05b9227bb', 3276806400, '01a2cfc07cb3e46710144ca497000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07cb3e46710144ca497000001/attempt-21-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07d6141b2b16295965fc5eafa', 3276806400, '01a2cfc07cb3e46710144ca497000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07cb3e46710144ca497000001/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "d0e8d261d5d5bc79"}', '01a2cfc07d608d1850b4f7d9711254c1', 3276806400, '01a2cfc07cb3e46710144ca497000001');
INSERT INTO alkstore.__alkstore_records VALUES ('history/new/1700006400/01a2cfc07ac6fe5bb86fba4534f76878', '{"apply": [1, 1, 1, 2, 0, 0, null], "produce": [5, 0, 0, 5, 0, 0, null], "task": [0, 0, 0, 8, 0, 0, null], "workflow": [0, 0, 0, 7, 0, 0, null], "flow": [0, 0, 0, 2, 0, 0, null]}', '01a2cfc082e48d76d630e96286d15b41', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('runtimes/new/1700006400/01a2cfc07ac6fe5bb86fba4534f76878', '{"apply": [0.0, 0.0, [[0, 2]]], "produce": [0.0, 0.0, [[0, 5]]]}', '01a2cfc082e40265a33f6e443943c02c', 1700096400, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('chore/code-indexed', 'null', '01a2cfc08b9c803d9b291b7ad567d9a6', 1700092800, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c487a9e9166c776fb81dc07/attempt-12-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07cd7577339c74b581b8412ca', 3276806400, '01a2cfc07c487a9e9166c776fb81dc07');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c487a9e9166c776fb81dc07/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07cd7f96fb2adebc8356491af', 3276806400, '01a2cfc07c487a9e9166c776fb81dc07');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c523b4564c108a3fd2da03f/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07cb1dd15f24424fffd826106', 3276806400, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c523b4564c108a3fd2da03f/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "had_value": true, "fits": true}', '01a2cfc07cb1de5e4987ebde9b7dc3ee', 3276806400, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c523b4564c108a3fd2da03f/attempt-13-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07cb297fa96be4aefeff0d11d', 3276806400, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c523b4564c108a3fd2da03f/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07cb2dbf7694cac44ff733acb', 3276806400, '01a2cfc07c523b4564c108a3fd2da03f');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/52de6288a9edd0d8024f9e4e1c505221.turn', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "branch": "map/0"}', '01a2cfc07ce88a9260fc727ab6a2bd84', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/turn-1', '["01a2cfc07ce88a9260fc727ab6a2bd84", "step/01a2cfc07c0530feb29ed3edfef8e2c0/52de6288a9edd0d8024f9e4e1c505221.", "map/0", "map/0/sleep", [1700006400, 1700006400, 0]]', '01a2cfc07ce8f525dd2441df9bbc893f', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/52de6288a9edd0d8024f9e4e1c505221.until', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "branch": "map/0", "until": 1700006400, "since": 1700006400}', '01a2cfc07cd78a39712799ff00141f5d', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/52de6288a9edd0d8024f9e4e1c505221.until', '{"v": 2, "name": "map/0/sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "branch": "map/0", "until": 1700006400, "since": 1700006400}', '01a2cfc07ce6d0f51cc7f18631dc8a1e', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "outline": "d8925cc3f187e36f 615f6d6892 d618f3cbc8 2e509dc937 b5a5fdc937", "value": null, "raised": []}', '01a2cfc07d073d501530832659de70a7', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/60be9861750facbfad8758254a2f76c0.value', '{"v": 2, "name": "map", "kind": "map", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "value": null, "raised": []}', '01a2cfc07d0fe682c3bf54086b78b9b6', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('code/0ebb429fa86d481c2630fac53db1c91c/cee7fc70ad77a8e2/01a2cfc07c0530feb29ed3edfef8e2c0', 'null', '01a2cfc07d21c36183e3ba01c09a3be4', 1700006460, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c8be83e268c88576d3284a3', 'null', '01a2cfc07d15e95dbe1be7a6e6776c37', 1700006460, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07d212a6aba67127cbd672351', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/attempt-8-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07d2171602836579dbec91ece', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c0530feb29ed3edfef8e2c0/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07d21362cbde4aac4c2cc7b5d', 3276806400, '01a2cfc07c0530feb29ed3edfef8e2c0');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 3, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07d15144d548250c88ba73010', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/attempt-17-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07d167b47907477037004a6e2', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c8be83e268c88576d3284a3/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07d16ac2ccea734bf0f3da58d', 3276806400, '01a2cfc07c8be83e268c88576d3284a3');
INSERT INTO alkstore.__alkstore_records VALUES ('code/3b21278178ed3463f3bde3a35f088caf/d0e8d261d5d5bc79/01a2cfc07c17cf98b83e6a558f000001', 'null', '01a2cfc07ce689ee47cc3343e7414ae2', 1700006460, '01a2cfc07c17cf98b83e6a558f000001');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c9a586b4ad584adae0cfdd1', 'null', '01a2cfc07cea1e5bc7b2ccea1020dba2', 1700006460, '01a2cfc07c9a586b4ad584adae0cfdd1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07b2fcc137456a3f45b999024/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07ce7d924fbcf7aff5f4722e1', 3276806400, '01a2cfc07b2fcc137456a3f45b999024');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c17cf98b83e6a558f000001/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 1, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700013600, "since": 1700006400}', '01a2cfc07ce6a24bcdba3407c1288505', 3276806400, '01a2cfc07c17cf98b83e6a558f000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c17cf98b83e6a558f000001/attempt-11-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07ce662fb16a74a488f6fe9be', 3276806400, '01a2cfc07c17cf98b83e6a558f000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c17cf98b83e6a558f000001/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700013600, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "d0e8d261d5d5bc79"}', '01a2cfc07ce65197d2f09e0e2287e905', 3276806400, '01a2cfc07c17cf98b83e6a558f000001');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c9a586b4ad584adae0cfdd1/12ea12eace7d655f471ce55e34f89b1b.waited', '{"v": 2, "name": "change", "kind": "wait_for", "n": 1, "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2"}', '01a2cfc07cea7ca6ecca2db0d146d68a', 3276806400, '01a2cfc07c9a586b4ad584adae0cfdd1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c9a586b4ad584adae0cfdd1/attempt-18-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07ceae19e1f9350a891bf7f7d', 3276806400, '01a2cfc07c9a586b4ad584adae0cfdd1');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c9a586b4ad584adae0cfdd1/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["wait_for", "change"]], "signals": ["change"], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07ceac9de27aa82076be64136', 3276806400, '01a2cfc07c9a586b4ad584adae0cfdd1');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/active/job/01a2cfc07c88ffbd68698a4338f3bbc2/01a2cfc07cb3e46710144ca497', '2', '01a2cfc07cb3e46710144ca497', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c88ffbd68698a4338f3bbc2', 'null', '01a2cfc07d417603ea7de394556e2766', 1700006460, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07bac10b2da95d9525ab210fe/0afa5bb5d5f1787945e555e91474675b.until', '{"v": 2, "name": "sleep", "kind": "sleep", "n": 2, "from": 1700006400, "to": 1700006400, "worker": "host:22094:d2cf83b2", "until": 1700006460, "since": 1700006400}', '01a2cfc07d47f1fa2bb1289df6c1a2cc', 3276806400, '01a2cfc07bac10b2da95d9525ab210fe');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c86f8cdd4b1e0516342842d/attempt-15-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07d3b626997fae48095f615b9', 3276806400, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c88ffbd68698a4338f3bbc2/attempt-16-1-start', '{"attempt": 1, "state": "waiting", "from": 1700006400, "to": null, "worker": "host:22094:d2cf83b2", "error": null}', '01a2cfc07d41e59a1d6dccd77923f8dd', 3276806400, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c88ffbd68698a4338f3bbc2/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 4853606400, "for": [["gather", "both"]], "signals": [], "children": {"01a2cfc07cb3e46710144ca497": 2}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07d417f8edc95db9644922e79', 3276806400, '01a2cfc07c88ffbd68698a4338f3bbc2');
INSERT INTO alkstore.__alkstore_records VALUES ('code/da7f739f627198465eeab537a6f7a435/cee7fc70ad77a8e2/01a2cfc07c86f8cdd4b1e0516342842d', 'null', '01a2cfc07d7f488b98804d3ba0e5872e', 1700006460, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c86f8cdd4b1e0516342842d/wait', '{"run": [1700006400, 0], "stored": true, "since": 1700006400, "until": 1700006460, "for": [["sleep", "sleep"]], "signals": [], "children": {}, "version": "cee7fc70ad77a8e2"}', '01a2cfc07d7f441ff98018162e317b52', 3276806400, '01a2cfc07c86f8cdd4b1e0516342842d');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2cfc07c3964b9a604234577687e1a/01a2cfc090f99ebe2e7c57a885829d3c@4853606400', 'null', '01a2cfc090f99ebe2e7c57a885829d3c', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c3964b9a604234577687e1a/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798781833.4655616, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc090ea60a475127446c61b82ac', 1700006460, '01a2cfc07c3964b9a604234577687e1a');
INSERT INTO alkstore.__alkstore_records VALUES ('flow/watch/job/01a2cfc07c9a586b4ad584adae0cfdd1/01a2cfc091046aed79c94e2b926b27a5@4853606400', 'null', '01a2cfc091046aed79c94e2b926b27a5', NULL, NULL);
INSERT INTO alkstore.__alkstore_records VALUES ('step/01a2cfc07c9a586b4ad584adae0cfdd1/12ea12eace7d655f471ce55e34f89b1b.signal', '{"name": "change", "kind": "wait_for", "at": 1700006400, "wall": 1798781833.4763336, "dead": false, "value": {"name":null,"isActive":true,"address":{"city":"Köln","street":"Ring"}}, "unset": {"address": {"*": ["city"]}, "*": ["is_active", "note"], "+": ["name"]}}', '01a2cfc090fef15fa5d79ee2666c9337', 1700006460, '01a2cfc07c9a586b4ad584adae0cfdd1');
INSERT INTO alkstore.__alkstore_revision VALUES ('0004');
INSERT INTO alkstore.__alkstore_schedules VALUES ('changes', '@every 1h', 'scheduled changes', '\x7b226e616d65223a6e756c6c2c226973416374697665223a747275652c2261646472657373223a7b2263697479223a224bc3b66c6e222c22737472656574223a2252696e67227d7d', 0, NULL, NULL, '{"alkstore-unset":"{\"address\":{\"*\":[\"city\"]},\"*\":[\"is_active\",\"note\"],\"+\":[\"name\"]}"}', 1700010000);
INSERT INTO alkstore.__alkstore_version VALUES ('0001');
SELECT pg_catalog.setval('alkstore.__alkstore_events_offset_seq', 1, true);
SELECT pg_catalog.setval('alkstore.__alkstore_jobs_id_seq', 26, true);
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
